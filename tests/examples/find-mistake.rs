//! Checks that the tests detect a deliberately injected bug (a "mistake"). `cargo xtask simulate --mistakes` runs this
//! program in a copy of the workspace with the bug enabled. The program prints one line, and exits with 0 if the tests
//! found the bug.

use std::process::ExitCode;

use gc_tests::simulation::small_worlds::{Bound, bound, explore, reading};
use gc_tests::simulation::{Check, KNOWN, RULES, Rule, TRIALS};

/// Injected bugs that the exhaustive search of small worlds (clusters of at most three objects) must find. Each entry
/// has the name of the bug, the limits of the search, and the check that must fail.
const IN_SMALL_WORLDS: [(&str, Bound, Check); 3] = [
    ("OrphanedForgotten", bound(2, 1, 1), Check::OrphanDeleted),
    ("DependentsNotAskedAgain", bound(2, 1, 1), Check::ForegroundTooEarly),
    ("ConflictRepeatsDelete", reading(bound(2, 1, 2)), Check::LiveOwner),
];

/// Succeeds if the trial of `rule` fails without it.
fn miss_rule(rule: &Rule) -> ExitCode {
    let Rule { name, trial, .. } = rule;
    match TRIALS.iter().find(|it| it.name == *trial).map(|trial| trial.run()) {
        Some(Err(failure)) => {
            println!("found {name} in {trial}: {failure}");
            ExitCode::SUCCESS
        }
        result => {
            println!("MISSED {name} in {trial}: {result:?}");
            ExitCode::FAILURE
        }
    }
}

fn main() -> ExitCode {
    let name = std::env::args().nth(1).unwrap_or_default();
    if let Some(rule) = RULES.iter().find(|rule| rule.name == name) {
        return miss_rule(rule);
    }
    let Some(known) = KNOWN.iter().find(|known| known.name == name) else {
        println!("MISSED {name}: there is no such mistake");
        return ExitCode::FAILURE;
    };
    for (_, bound, check) in IN_SMALL_WORLDS.iter().filter(|(mistake, ..)| *mistake == name) {
        let found = explore(bound).err().map(|found| found.violation.check);
        if found != Some(*check) {
            println!("MISSED {name} in small worlds: expected {check:?}, found {found:?}");
            return ExitCode::FAILURE;
        }
    }
    match known.find() {
        Ok(seed) => {
            println!("found {name} at seed {seed}");
            ExitCode::SUCCESS
        }
        Err(others) => {
            println!("MISSED {name} in seeds {:?}; others: {others:?}", known.seeds);
            ExitCode::FAILURE
        }
    }
}
