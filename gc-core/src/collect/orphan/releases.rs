//! Hands out the releases of one attempt in batches, and collects their outcomes.

use std::time::Duration;

use gc_api::Outcome;
use gc_graph::Uid;
use hashbrown::HashSet;

use super::RELEASES_MAX;
use super::release::ReleaseAttempt;
use super::step::OrphanStep;
use crate::State;

/// The maximum total length of the dependents' names in one batch of releases from the graph. `RELEASES_MAX` alone does
/// not bound memory well, because the name of a single Role can take thousands of bytes (F3).
const RELEASED_NAME_BYTES_MAX: usize = 256 << 10;

#[derive(Clone, Debug, Default)]
pub(super) struct Releases {
    /// Dependents in the graph that wait for their release.
    waiting: std::vec::IntoIter<Uid>,
    /// The dependents that a sweep has found, and that are being released.
    missed: HashSet<Uid>,
    /// Whether a batch has had a late dependent.
    has_tried_late: bool,
    /// The outcome of a failed release, which determines when the owner is retried. If several releases fail,
    /// [`Releases::record`] chooses one outcome.
    failure: Option<Outcome>,
}

impl Releases {
    pub(super) fn set_waiting(&mut self, dependents: Vec<Uid>) {
        self.waiting = dependents.into_iter();
    }

    /// The next batch of the waiting dependents. Skips those that have left the graph.
    pub(super) fn next_batch(&mut self, state: &State, owner: &Uid) -> Option<OrphanStep> {
        let mut batch = Vec::new();
        let mut name_bytes = 0;
        while batch.len() < RELEASES_MAX
            && name_bytes < RELEASED_NAME_BYTES_MAX
            && let Some(uid) = self.waiting.next()
        {
            let Some(node) = state.graph().get(&uid) else { continue };
            self.has_tried_late |= state.late.is_late(owner, node);
            let dependent = node.coordinate();
            name_bytes += dependent.name.len();
            batch.push(ReleaseAttempt::new(state, dependent, owner.clone(), true));
        }
        if self.waiting.len() == 0 {
            // Free the buffer, since the attempt may wait for a search.
            self.waiting = std::vec::IntoIter::default();
        }
        (!batch.is_empty()).then_some(OrphanStep::Release(batch))
    }

    /// Releases the dependents that a sweep has found (O4). The owner is usually gone by now.
    pub(super) fn begin_missed(&mut self, state: &State, owner: &Uid) -> Option<OrphanStep> {
        let missed = state.orphan_record.missed(owner).iter().take(RELEASES_MAX);
        let missed = missed.filter(|it| state.is_recorded_as_orphaned(owner, &it.namespace));
        let batch: Vec<_> =
            missed.map(|it| ReleaseAttempt::new(state, it.clone(), owner.clone(), false)).collect();
        self.missed = batch.iter().map(|release| release.uid().clone()).collect();
        (!batch.is_empty()).then_some(OrphanStep::Release(batch))
    }

    /// Tells the orphan record which releases of [`Releases::begin_missed`] have succeeded.
    pub(super) fn report_missed(&mut self, state: &mut State, owner: &Uid) {
        if !self.missed.is_empty() {
            state.orphan_record.released(owner, &std::mem::take(&mut self.missed));
        }
    }

    pub(super) fn record(&mut self, dependent: &Uid, outcome: Outcome) {
        if matches!(outcome, Outcome::Forget(_)) {
            return;
        }
        self.missed.remove(dependent);
        if self.failure.as_ref().is_none_or(|before| rank(before) < rank(&outcome)) {
            self.failure = Some(outcome);
        }
    }

    pub(super) fn has_tried_late(&self) -> bool {
        self.has_tried_late
    }

    pub(super) fn has_failed(&self) -> bool {
        self.failure.is_some()
    }

    pub(super) fn take_failure(&mut self) -> Option<Outcome> {
        self.failure.take()
    }
}

/// Retries outrank `WaitForKind`, so that one unserved kind does not delay the other dependents.
fn rank(failure: &Outcome) -> (u8, Duration) {
    match failure {
        Outcome::WaitForKind { .. } => (0, Duration::ZERO),
        Outcome::RetryAfter(delay, _) => (2, *delay),
        _ => (1, Duration::ZERO),
    }
}
