//! Checks that the simulated API server gives the same responses as a real kube-apiserver, by replaying the recorded
//! requests in `tests/tests/wire/`. The end-to-end tests replay the same requests against a real server.
//! `gc_tests::conversation` describes the format of the recordings.
//!
//! To record the responses again, start an API server without controllers (`cargo xtask rig --run`), and run
//! `GC_TESTS_RECORD=KUBECONFIG cargo test -p gc-tests wire`.

use std::collections::BTreeSet;
use std::path::{Path, PathBuf};

use expect_test::expect_file;
use gc_client::{Client, Config, Options};
use gc_tests::conversation::{RECORDED, Real, Simulator, converse, differences};

#[test]
fn simulator_matches_the_recorded_responses() {
    if let Ok(kubeconfig) = std::env::var("GC_TESTS_RECORD") {
        return record(Path::new(&kubeconfig));
    }
    let differences = differences(Simulator::new);
    assert!(differences.is_empty(), "{differences}");
}

/// The requests were recorded from kubectl 1.32. `UPDATE_EXPECT=1 cargo test` updates the responses.
#[test]
fn kubectl_gets_the_same_responses_as_before() {
    let file = expect_file!["kubectl.txt"];
    let answered = converse(&file.data(), &mut Simulator::new()).unwrap();
    file.assert_eq(&answered);
}

#[test]
fn every_recording_is_tested() {
    let names: BTreeSet<String> = RECORDED.iter().map(|(name, _)| format!("{name}.txt")).collect();
    let files = std::fs::read_dir(directory()).unwrap();
    let files: BTreeSet<String> =
        files.map(|file| file.unwrap().file_name().into_string().unwrap()).collect();
    assert_eq!(names, files);
}

/// Updates the recorded responses with those of a real server.
fn record(kubeconfig: &Path) {
    let config = Config::load(Some(kubeconfig), None).unwrap();
    let client = Client::new(&config, &Options::default()).unwrap();
    for (name, _) in RECORDED {
        let path = directory().join(format!("{name}.txt"));
        let script = std::fs::read_to_string(&path).unwrap();
        std::fs::write(&path, converse(&script, &mut Real::new(&client)).unwrap()).unwrap();
    }
}

fn directory() -> PathBuf {
    Path::new(env!("CARGO_MANIFEST_DIR")).join("tests/wire")
}
