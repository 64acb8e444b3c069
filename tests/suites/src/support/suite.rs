//! Test selection and result reporting, shared by the suites that use real servers.

use std::time::Instant;

use crate::support::dirs;
use crate::support::failure::{Result, ensure};

/// Returns the tests whose name contains any string in `only`, or all tests if `only` is empty.
pub fn choose<'t, T>(tests: &'t [T], name: fn(&T) -> &str, only: &[String]) -> Result<Vec<&'t T>> {
    let is_chosen = |test: &&T| only.is_empty() || only.iter().any(|part| name(test).contains(part.as_str()));
    let chosen: Vec<&T> = tests.iter().filter(is_chosen).collect();
    ensure(!chosen.is_empty(), || format!("--only {}: no test has this name; see --list", only.join(",")))?;
    Ok(chosen)
}

/// The numbers of passed and failed tests.
#[derive(Clone, Copy, Debug, Default)]
pub struct Tally {
    pub passed: u64,
    pub failed: u64,
}

impl Tally {
    /// Counts a test.
    pub fn add(&mut self, has_passed: bool) {
        let count = if has_passed { &mut self.passed } else { &mut self.failed };
        *count += 1;
    }

    /// Prints the totals, and returns whether all tests passed. A run without any tests counts as failed.
    pub fn finish(self) -> bool {
        println!("{} passed, {} failed", self.passed, self.failed);
        self.failed == 0 && self.passed > 0
    }
}

/// Runs `test`, prints its result, and returns whether it passed. On success, `test` returns a remark to print after
/// the result, or an empty string.
pub fn run(name: &str, test: impl FnOnce() -> Result<String>) -> bool {
    let start = Instant::now();
    let result = test();
    let took_s = start.elapsed().as_secs_f64();
    match &result {
        Ok(remark) if remark.is_empty() => println!("ok {name} {took_s:.1}s"),
        Ok(remark) => println!("ok {name} {took_s:.1}s: {remark}"),
        Err(failure) => {
            dirs::keep();
            println!("FAILED {name} {took_s:.1}s: {failure}");
        }
    }
    result.is_ok()
}
