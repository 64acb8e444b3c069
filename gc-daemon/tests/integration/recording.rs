//! R5d: recorded decisions can be replayed without a cluster.

use std::fs;
use std::path::PathBuf;

use clap::Parser;
use gc_recording_run::{Args, LINE_START, replay};
use gc_tests::sim::{FaultRule, Request};
use serde_json::json;

use crate::process::{DEADLINE, eventually};
use crate::ttl::{JOBS, complete, job};
use crate::world::{World, too_many_requests, write};

const OBJECTS: &str = "cm/top @ns\ncm/middle @ns owners=[cm/top]\ncm/bottom @ns owners=[cm/middle]\n\
                       cm/first @ns\ncm/blocks @ns owners=[cm/first!]\n\
                       cm/left @ns\ncm/stays @ns owners=[cm/left]";

/// A temporary directory for a recording, which is removed on drop.
struct Dir(PathBuf, #[allow(dead_code, reason = "removes the directory")] tempfile::TempDir);

impl Dir {
    fn new(name: &str) -> Dir {
        let parent = tempfile::TempDir::new().unwrap();
        Dir(parent.path().join(name), parent)
    }

    fn path(&self) -> &str {
        self.0.to_str().unwrap()
    }

    fn file(&self) -> PathBuf {
        self.0.join("00000001.jsonl")
    }

    /// Replays the recording. Returns the output and the error, if any.
    fn replay(&self, flags: &[&str]) -> (String, Option<String>) {
        let args = [self.path()].into_iter().chain(flags.iter().copied());
        let mut out = Vec::new();
        let error = replay(Args::try_parse_from(args).unwrap(), &mut out).err();
        (String::from_utf8(out).unwrap(), error)
    }
}

/// Records a background, a foreground and an orphan deletion.
fn record(name: &str) -> Dir {
    record_with(name, &[])
}

fn record_with(name: &str, flags: &[&str]) -> Dir {
    let dir = Dir::new(name);
    let secret = json!({"metadata": {"name": "s"}, "data": {"password": "aHVudGVyMg=="}});
    let world = World::with(OBJECTS, &[&["--record", dir.path()], flags].concat(), |server| {
        write(server, &Request::post("/api/v1/namespaces/ns/secrets", &secret));
    });
    world.delete("cm/top @ns", "Background");
    world.delete("cm/first @ns", "Foreground");
    world.delete("cm/left @ns", "Orphan");
    world.until("only one object is left", |world| {
        ["top", "middle", "bottom", "first", "blocks", "left"]
            .iter()
            .all(|name| !world.show().contains(&format!("cm/{name}")))
    });
    world.settle();
    eventually("the recording is complete", DEADLINE, || {
        let text = fs::read_to_string(dir.file()).ok()?;
        let is_gone = |name| text.contains(&format!(r#""deleted":[{{"name":"{name}""#));
        ["bottom", "first", "left"].into_iter().all(is_gone).then_some(())
    });
    dir
}

#[test]
fn r5d_replay_repeats_all_decisions() {
    let dir = record("replay");
    let (story, error) = dir.replay(&["--namespace=ns", "--name=bottom"]);
    assert_eq!(error, None, "{story}");
    assert!(story.contains(" decisions repeated: 0 differ, 0 cannot be compared"), "{story}");
    for step in [
        "a watch shows that its owner configmaps ns/middle",
        "is queued for a check",
        "gc-daemon checks whether to delete ConfigMap ns/bottom",
        "delete configmaps ns/bottom if it has UID",
        "owner ConfigMap middle does not exist, according to",
        "answer: accepted",
        "result: deleted (Background)",
    ] {
        assert!(story.contains(step), "{step} is missing:\n{story}");
    }
    let (story, _) = dir.replay(&["--namespace=ns", "--name=stays"]);
    assert!(story.contains("patch configmaps ns/stays"), "{story}");
    let text = fs::read_to_string(dir.file()).unwrap();
    assert!(text.contains(r#""name":"s""#) && !text.contains("aHVudGVyMg"), "only metadata is recorded");
}

#[test]
fn r5d_replay_shows_waits_for_the_rate_limit() {
    let (story, error) =
        record_with("rate", &["--kube-api-qps=50"]).replay(&["--namespace=ns", "--name=bottom"]);
    assert_eq!(error, None, "{story}");
    assert!(story.contains("has put off that request"), "{story}");
}

/// A 429 is recorded with the server's own message, and the attempts that it ends can be replayed.
#[test]
fn r5d_429_is_recorded_and_replayed() {
    for (policy, left) in [("Background", 0), ("Orphan", 40)] {
        let dir = Dir::new(&format!("postponed-{policy}"));
        let dependents: String =
            (0..40).map(|i| format!("\nsecret/child-{i} @ns owners=[cm/owner]")).collect();
        let world = World::with(&format!("cm/owner @ns{dependents}"), &["--record", dir.path()], |_| {});
        world.fault(FaultRule::new("/api/v1/namespaces/ns/secrets/*", too_many_requests("busy")));
        world.delete("cm/owner @ns", policy);
        world.until("a request is refused", World::is_refused);
        world.no_more_faults();
        world.until(policy, |world| {
            let objects = world.show();
            !objects.contains("cm/owner") && objects.lines().count() == left
        });
        world.load("cm/last @ns");
        let text = eventually("the recording is complete", DEADLINE, || {
            fs::read_to_string(dir.file()).ok().filter(|text| text.contains(r#""name":"last""#))
        });
        let busy: Vec<&str> = text.lines().filter(|line| line.contains("tooManyRequests")).collect();
        assert!(
            !busy.is_empty() && busy.iter().all(|line| line.contains("the server answered 429")),
            "{busy:#?}"
        );
        let (story, error) = dir.replay(&[]);
        assert!(error.is_none() && story.contains(" 0 differ, 0 cannot"), "{policy}: {story}");
    }
}

#[test]
fn r5d_replay_reports_different_decisions() {
    let dir = record("changed");
    let text = fs::read_to_string(dir.file()).unwrap();
    // Remove the owner's deletion from the recording. The replay must then decide differently about the dependent.
    let is_kept = |line: &&str| !line.contains(r#""deleted":[{"name":"top""#);
    let changed: String = text.lines().filter(is_kept).map(|line| format!("{line}\n")).collect();
    assert_ne!(text, changed);
    fs::write(dir.file(), changed).unwrap();
    let (story, error) = dir.replay(&[]);
    assert!(error.is_some_and(|error| error.ends_with("differ from the recorded ones")), "{story}");
    assert!(story.contains("DIFFERENT: gc-daemon checks whether to delete ConfigMap ns/middle"), "{story}");
}

#[test]
fn r5d_replay_continues_after_a_power_cut() {
    let dir = record("power-cut");
    let text = fs::read_to_string(dir.file()).unwrap();
    let (whole, _) = dir.replay(&[]);
    assert!(text.starts_with(LINE_START));
    fs::write(dir.0.join("00000002.jsonl"), &text).unwrap();
    let first = text.split_inclusive('\n').next().unwrap();
    let zeros = "\0".repeat(10_000);
    for end in [r#"{"at":{"se"#.to_owned(), format!(r#"{{"at":{{"se{zeros}"#), zeros] {
        fs::write(dir.file(), format!("{first}{end}")).unwrap();
        let (story, error) = dir.replay(&[]);
        assert_eq!(error, None);
        assert!(story.contains("00000001.jsonl: skipped from line 2, which is cut off"), "{story}");
        assert_eq!(story.lines().last(), whole.lines().last());
    }
}

#[test]
fn r5d_replay_refuses_other_files() {
    let dir = Dir::new("other");
    fs::create_dir(&dir.0).unwrap();
    for (content, cause) in [
        ("x".repeat(2 << 20), "line 1 is not from a recording, and is longer than the limit of 1 MiB"),
        ("\0".repeat(2 << 20), "has no recording"),
        ("hello\n".into(), "line 1 is damaged"),
    ] {
        fs::write(dir.file(), content).unwrap();
        let error = dir.replay(&[]).1.unwrap();
        assert!(error.contains(cause), "{error}");
    }
}

#[test]
fn r5d_replay_covers_jobs_and_namespaces() {
    let dir = Dir::new("controllers");
    let flags = ["--record", dir.path(), "--controllers=*", "--namespace-finalize-delay=0"];
    let world =
        World::with("ns/ns\nns/old\ncm/inside @old", &flags, |it| it.switches.namespace_controller = false);
    world.server(|server| {
        job(server, JOBS, "forever", &json!(null), &complete(100));
        job(server, JOBS, "due", &json!(61), &complete(100));
        let annotated = json!({"metadata": {"annotations": {"note": "hunter2"}}});
        write(server, &Request::merge_patch("/api/v1/namespaces/old", &annotated));
        write(server, &Request::delete("/api/v1/namespaces/old"));
    });
    let text = eventually("the recording is complete", DEADLINE, || {
        let text = fs::read_to_string(dir.file()).ok()?;
        (text.contains("result: finalized") && text.contains("result: deleted\"")).then_some(text)
    });
    drop(world);
    assert!(!text.contains("hunter2"), "annotations are not recorded");
    for (namespace, name, step) in [
        ("ns", "forever", "it has no TTL"),
        ("ns", "due", "delete jobs.batch ns/due if it has UID"),
        ("old", "inside", "its namespace old is being deleted: delete configmaps old/inside"),
        ("", "old", "namespace old: remove its finalizer"),
    ] {
        let (story, _) = dir.replay(&["--namespace", namespace, "--name", name]);
        assert!(story.contains(step) && story.contains(" 0 differ, 0 cannot"), "{step}:\n{story}");
    }
    for (recorded, changed, decision) in [
        (r#"{"Value":61}"#, r#"{"Value":6100}"#, "replayed: result: not expired"),
        (r#"["kubernetes"]"#, "[]", "replayed: result: it is not terminating"),
    ] {
        fs::write(dir.file(), text.replace(recorded, changed)).unwrap();
        let (story, error) = dir.replay(&[]);
        assert!(error.is_some() && story.contains(decision), "{decision}:\n{story}");
    }
}
