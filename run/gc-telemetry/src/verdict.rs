//! Gives gc-verdict the facts about the process, and logs the verdict of a dry run (R4b).

use std::time::Instant;

use gc_threads::lock;
pub use gc_verdict::Conclusion;
use gc_verdict::{Conditions, NAMED_MAX, Verdict};
use jiff::Timestamp;
use log::info;

use crate::dry_run::DryRun;
use crate::sources::Sources;

impl DryRun {
    /// Lists up to `limit` objects. The caller must not hold the lock of the state.
    pub(crate) fn verdict(&self, sources: &Sources, limit: usize) -> Verdict {
        // The queue is read first, so that an object that is just being checked is in it or in the comparison.
        let queue = sources.to_delete.metrics();
        let health = sources.health.status(Instant::now());
        let conditions = Conditions {
            timestamp: Timestamp::now(),
            duration: sources.health.ready_since().map(|since| since.elapsed()).unwrap_or_default(),
            not_ready: health.not_ready,
            failing_resources: health.failing_kinds.items.into_iter().map(|kind| kind.name).collect(),
            ignored_resources: self.ignored_resources.clone(),
            queued: queue.depth + queue.processing,
            limit,
        };
        let state = lock(&sources.state);
        self.compare(|comparison, now| comparison.verdict(now, &state, &conditions))
    }

    /// Takes the last verdict, unless there is one. Call this before the shutdown ends the watches.
    pub fn end(&self, sources: &Sources) {
        self.last_verdict.get_or_init(|| self.verdict(sources, NAMED_MAX));
    }

    /// Like [`DryRun::end`], but does nothing while the verdict is inconclusive. Returns whether it has ended.
    pub fn end_if_conclusive(&self, sources: &Sources) -> bool {
        let verdict = self.verdict(sources, NAMED_MAX);
        if verdict.conclusion() != Conclusion::Inconclusive {
            self.last_verdict.get_or_init(|| verdict);
        }
        self.last_verdict.get().is_some()
    }

    /// Writes the last verdict to the log, and returns its conclusion.
    pub fn log(&self) -> Option<Conclusion> {
        let verdict = self.last_verdict.get()?;
        for line in verdict.lines() {
            info!("{line}");
        }
        Some(verdict.conclusion())
    }
}
