//! The state of a dry run's comparison, which the event loop, the workers and the pages share (R4b).

use std::sync::{Mutex, OnceLock};
use std::time::{Duration, Instant};

use gc_threads::lock;
use gc_verdict::{Comparison, Verdict};

/// The comparison of a dry run with others. Whoever also needs the lock of the state takes that one first.
#[derive(Debug)]
pub struct DryRun {
    start: Instant,
    comparison: Mutex<Comparison>,
    pub(crate) ignored_resources: Vec<String>,
    pub(crate) last_verdict: OnceLock<Verdict>,
}

impl DryRun {
    /// `ignored_resources` are those of `--gc-ignored-resources`.
    pub fn new(ignored_resources: Vec<String>) -> DryRun {
        DryRun {
            start: Instant::now(),
            comparison: Mutex::default(),
            ignored_resources,
            last_verdict: OnceLock::new(),
        }
    }

    /// Calls `act` with the comparison and the current time.
    pub fn compare<T>(&self, act: impl FnOnce(&mut Comparison, Duration) -> T) -> T {
        act(&mut lock(&self.comparison), self.start.elapsed())
    }
}
