//! Runs the first seeds of the simulation, and checks that the simulation detects known bugs that are injected on
//! purpose ("mistakes").
//!
//! Seeds that found a bug are not kept here, because a change to the collector or the simulation changes what a seed
//! does. Instead, each bug has a regression test next to the fixed code, with the comment "found by simulation". Bugs
//! in gc-graph are covered by its property tests (`gc-graph/src/tests/properties.rs`).

use std::path::Path;

use gc_tests::simulation::{KNOWN, Mistake, Options, edited, run, run_traced, shrink};

#[test]
fn first_seeds_pass_all_checks() {
    for seed in 0..50 {
        if let Err(failure) = run(seed, &Options::default()) {
            panic!("{failure}\nstep by step: cargo xtask simulate --from {seed} --seeds 1 --trace");
        }
    }
}

/// In these seeds, a restore undoes a write of the orphan record, a kind recovers while the owner is still terminating,
/// and an owner is deleted with Orphan a second time during its attempt.
#[test]
fn o4_rare_seeds_pass_all_checks() {
    for seed in [1_009_600, 2_012_441, 3_002_905, 4_011_145] {
        run(seed, &Options::default()).unwrap();
    }
}

/// A dependent of a recorded owner names a version that is not served, and a relist hides that an object which owns itself
/// was deleted with Orphan in between.
#[test]
fn d3_o4_rare_seeds_come_to_an_end() {
    for seed in [131_108_795, 131_201_316] {
        run(seed, &Options::default()).unwrap();
    }
}

/// A Node is replaced while its watch lags, and a restore brings back an owner that cannot be read.
#[test]
fn known_gaps_fail_no_seed() {
    for seed in [6_009_512, 880_106_782] {
        run(seed, &Options::default()).unwrap();
    }
}

#[test]
fn same_seed_repeats_the_same_run() {
    for seed in [3, 21, 77, 189] {
        let trace = || {
            let mut lines = Vec::new();
            let report =
                run_traced(seed, &Options::default(), Some(&mut |line| lines.push(line.to_owned()))).unwrap();
            (lines, report)
        };
        // Discovery results are cached per thread. Run the first trace on a new thread, so that its cache is empty: a
        // run must not depend on what is cached.
        let first = std::thread::scope(|scope| scope.spawn(trace).join().unwrap());
        let second = trace();
        assert!(first.0.len() > 100);
        assert_eq!(first, second);
    }
}

/// Checks that the simulation finds the known bugs that it can inject without editing gc-core. `cargo xtask simulate
/// --mistakes` checks the other known bugs.
#[test]
fn historical_mistakes_are_found() {
    let soon = KNOWN.iter().filter(|known| known.edits.is_empty());
    let missed: Vec<_> = soon.filter_map(|known| Some((known.name, known.find().err()?))).collect();
    assert_eq!(missed, []);
}

/// `tests/src/simulation/known.rs` quotes the code of gc-core that it edits to inject known bugs. If this test fails,
/// that code has changed: update the quote.
#[test]
fn known_mistakes_match_the_code() {
    let root = Path::new(env!("CARGO_MANIFEST_DIR")).parent().unwrap();
    let files = edited(|file| std::fs::read_to_string(root.join(file)).map_err(|e| format!("{file}: {e}")));
    assert!(files.unwrap().len() > 3);
}

#[test]
fn failing_worlds_shrink() {
    let mistake = Some(Mistake::DeleteWithoutVersion);
    // Use a mistake that fails early, because shrinking repeats the run hundreds of times.
    let options = Options { mistake, ..Options::default() };
    let (seed, failure) =
        (0..200).find_map(|seed| run(seed, &options).err().map(|failure| (seed, failure))).unwrap();
    let (smaller, found) = shrink(seed, &options, &failure);
    assert_eq!(found.violation.check, failure.violation.check);
    assert!(smaller.objects_max < 10 && !smaller.skip.is_empty(), "{smaller:?}");
    assert!(run(seed, &smaller).is_err());
}
