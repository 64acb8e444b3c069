//! Files that a released gc-daemon has written or read still open. `tests/stored/README.md` describes them.

use std::fs;

use gc_daemon::flags::Flags;
use serde_json::{Value, json};

use crate::process::{TempFile, command};
use crate::ttl::{VOLCANO, define_volcano, exists, job, phase};
use crate::world::World;

fn stored(name: &str) -> String {
    format!("{}/tests/stored/{name}", env!("CARGO_MANIFEST_DIR"))
}

/// Runs `gc-daemon replay`, which must succeed, and returns its output.
fn replay(directory: &str) -> String {
    let run = command().args(["replay", &stored(directory)]).output().unwrap();
    let [out, errors] = [run.stdout, run.stderr].map(|bytes| String::from_utf8(bytes).unwrap());
    assert!(run.status.success(), "{out}{errors}");
    out
}

#[test]
fn r5c_stored_journal_is_served_whole() {
    let text = fs::read_to_string(stored("journal.jsonl")).unwrap();
    // A copy, because the daemon appends to the file.
    let file = TempFile::new(&text);
    let world = World::with("", &["--journal-file", &file.path], |_| {});
    let (code, page) = world.daemon.page("/debug/journal");
    assert_eq!(code, 200, "{page}");
    let served: Vec<Value> = serde_json::from_str(&page).unwrap();
    assert_eq!((served.len(), text.lines().count()), (35, 35));
    for (served, line) in served.iter().rev().zip(text.lines()) {
        assert_eq!(*served, serde_json::from_str::<Value>(line).unwrap());
    }
}

#[test]
fn r5d_stored_recording_replays_without_differences() {
    let out = replay("recording");
    assert!(out.starts_with("127 decisions repeated: 0 differ, 0 cannot be compared"), "{out}");
}

/// The file begins with a snapshot of a busy collector, so it has fields that are empty at a start.
#[test]
fn r5d_stored_snapshot_opens() {
    let out = replay("rotated-recording");
    assert!(out.starts_with("9 decisions repeated: 0 differ"), "{out}");
}

/// The file has the exemptions as a limit, and the events of the orphan record as releases.
#[test]
fn r5d_stored_exemptions_and_orphan_record_still_apply() {
    let out = replay("exemptions-recording");
    assert!(out.starts_with("10 decisions repeated: 0 differ, 0 cannot be compared"), "{out}");
}

#[test]
fn r1_stored_configuration_sets_each_flag() {
    let flags = Flags::from_args(["gc-daemon", "--config", &stored("config.yaml")]).unwrap();
    let text = fs::read_to_string(stored("config.yaml")).unwrap();
    for line in text.lines().filter(|line| !line.starts_with("apiVersion:")) {
        let (name, value) = line.split_once(": ").unwrap();
        assert_eq!(flags.values[name], value.replace(['[', ']', '"', ' '], ""), "{name}");
    }
}

#[test]
fn r1_configuration_from_powershell_means_the_same() {
    let file = tempfile::NamedTempFile::new().unwrap();
    let values_of = |bytes: &[u8]| {
        fs::write(&file, bytes).unwrap();
        Flags::from_args(["gc-daemon", "--config", file.path().to_str().unwrap()]).unwrap().values
    };
    let text = fs::read_to_string(stored("config.yaml")).unwrap();
    let marked = format!("\u{feff}{}", text.replace('\n', "\r\n"));
    let utf16: Vec<u8> = marked.encode_utf16().flat_map(u16::to_le_bytes).collect();
    assert_eq!(values_of(marked.as_bytes()), values_of(text.as_bytes()));
    assert_eq!(values_of(&utf16), values_of(text.as_bytes()));
}

#[test]
fn t1_stored_ttl_configuration_applies() {
    let flags = ["--config", &stored("config.yaml"), "--ttl-config", &stored("ttl-config.yaml")];
    let world = World::with("ns/ns", &flags, |server| {
        define_volcano(server);
        // Without the file, neither Job would ever be deleted.
        job(server, VOLCANO, "aborted", &json!(40), &phase("Aborted", 100));
        job(server, VOLCANO, "without-ttl", &json!(null), &phase("Completed", 4_000));
    });
    for name in ["aborted", "without-ttl"] {
        world.until(name, |world| !exists(world, &format!("{VOLCANO}/{name}")));
    }
}
