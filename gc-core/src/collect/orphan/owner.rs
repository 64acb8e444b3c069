//! The attempt for an owner that is deleted with the Orphan policy: releases its dependents, searches the server for
//! more unless the owner is recorded, and removes the finalizer (O2 to O4).
//!
//! | Phase | What ends it | Next phase |
//! |---|---|---|
//! | `Starting` | The owner is recorded, and has dependents | `FirstRound` |
//! | `Starting` | The owner is not recorded, or has none | `LastRound` |
//! | `FirstRound` | All are released | `LastRound` |
//! | `LastRound` | All are released; the owner is read | `Removing` |
//! | `Removing` | The owner is read, and cannot rely on the record | `Searching` |
//! | `Searching` | The search is complete, and what it has found is released; the finalizer is patched | `Removing` |
//! | Any | A release has failed | `Failing` |
//!
//! Each phase can end the attempt. Before `Removing`, the dependents that a sweep has found come first.

use std::time::Duration;

use gc_api::{Outcome, Reply, Step, Why};
use gc_graph::{Coordinate, Node, Uid};
use hashbrown::HashSet;

use super::dependents::{Late, dependents_in_graph, late_dependents, to_release_first};
use super::releases::Releases;
use super::removal::{Removal, Search, check_orphaning};
use super::search::FoundDependents;
use super::step::{OrphanStep, stays};
use crate::State;
use crate::cluster::Wait;
use crate::collect::step::{EVIDENCE_VOID, forget, retry, unprocessed};
use crate::orphan_record::Entered;

/// One attempt to orphan the dependents of an owner that is being deleted with the finalizer `orphan`.
#[derive(Clone, Debug, Default)]
pub struct OrphanAttempt {
    uid: Uid,
    phase: Phase,
    /// A phase goes on only when the releases that it has begun have ended.
    releases: Releases,
}

#[derive(Clone, Debug, Default)]
enum Phase {
    /// No dependent in the graph has been released yet.
    #[default]
    Starting,
    /// Releases all dependents of a recorded owner. `late` has those that were late at the start.
    FirstRound { late: HashSet<Uid> },
    /// The last releases before the owner is read.
    LastRound(Late),
    /// The read of the owner, or the patch of its finalizer, is in flight.
    Removing(Box<Removal>),
    /// Waits for a search, or releases what it has found.
    Searching(Box<Removal>, Box<Search>),
    /// Releases the late dependents, if no earlier phase has, and ends with a retry.
    Failing,
}

impl Phase {
    fn late(&self) -> Late {
        match self {
            Phase::Starting => Late::LeftOut,
            Phase::FirstRound { .. } | Phase::Failing => Late::Included,
            Phase::LastRound(late) => *late,
            Phase::Removing(removal) | Phase::Searching(removal, _) => removal.late(),
        }
    }
}

impl OrphanAttempt {
    /// Creates an attempt for the owner with this UID.
    pub fn new(uid: Uid) -> OrphanAttempt {
        OrphanAttempt { uid, ..OrphanAttempt::default() }
    }

    /// The owner's UID.
    pub fn uid(&self) -> &Uid {
        &self.uid
    }

    /// The approximate memory that this attempt uses while it waits for the search for dependents.
    pub fn memory_bytes(&self) -> usize {
        let Phase::Searching(_, search) = &self.phase else { return size_of::<OrphanAttempt>() };
        size_of::<OrphanAttempt>() + size_of::<Removal>() + search.memory_bytes()
    }

    /// Whether the attempt has tried to release a dependent that appeared during the deletion. An operator may replace
    /// it at once, so if the attempt fails, the caller should retry with back-off, whatever the outcome says.
    pub fn has_tried_late_dependents(&self) -> bool {
        self.releases.has_tried_late()
    }

    /// Records the outcome of the release of one dependent.
    pub fn released(&mut self, dependent: &Uid, outcome: Outcome) {
        self.releases.record(dependent, outcome);
    }

    /// Stores the result of an [`OrphanStep::Search`] for the next step.
    pub fn searched(&mut self, found: FoundDependents) {
        if let Phase::Searching(_, search) = &mut self.phase {
            search.found = Some(found);
        }
    }

    /// The result that [`OrphanAttempt::searched`] has stored. `None` once a step has used it.
    pub fn found(&self) -> Option<&FoundDependents> {
        let Phase::Searching(_, search) = &self.phase else { return None };
        search.found.as_ref()
    }

    /// Returns the next step. Pass the reply after an `OrphanStep::Call`, and `None` in all other cases.
    pub fn step(&mut self, state: &mut State, now: Duration, reply: Option<Reply>) -> OrphanStep {
        state.begin_step(now, reply.as_ref());
        if self.releases.has_failed() {
            state.owners.make_policy_final(&self.uid);
        }
        if let Some(step) = self.releases.next_batch(state, &self.uid) {
            return step;
        }
        self.releases.report_missed(state, &self.uid);
        if let Some(step) = self.end_after_failure(state) {
            return step;
        }
        if let Some(outcome) = unprocessed(reply.as_ref()) {
            return OrphanStep::Done(outcome);
        }
        let step = self.advance(state, reply);
        if let OrphanStep::Done(Outcome::Forget(_)) = step {
            state.watches.forget(&self.uid);
        }
        step
    }

    /// O2: the finalizer stays until every dependent has been released.
    fn end_after_failure(&mut self, state: &mut State) -> Option<OrphanStep> {
        if !self.releases.has_failed() {
            return None;
        }
        // The owner may now stay until somebody removes its finalizer. The next process would then delete the late
        // dependents, so they cannot wait for the search.
        let late = self.phase.late();
        self.phase = Phase::Failing;
        if late == Late::LeftOut
            && let Some(step) = self.release(state, late_dependents(state, &self.uid))
        {
            return Some(step);
        }
        let failure = self.releases.take_failure()?;
        state.orphan_record.count_failed_release(&self.uid);
        Some(self.after_failure(state, failure).into())
    }

    /// Converts the outcome of a failed release to the outcome for the owner.
    fn after_failure(&self, state: &State, failure: Outcome) -> Step {
        match &failure {
            Outcome::WaitForKind { api_version, kind } if self.waits_for(state, api_version, kind) => {
                Step::Done(failure)
            }
            Outcome::RetryAfter(..) => Step::Done(failure),
            Outcome::Enqueue(_) => {
                retry("a dependent with many owners must first lose its references to deleted ones")
            }
            Outcome::Retry(reason) => retry(format!("a dependent was not orphaned: {reason}")),
            other => retry(format!("a dependent was not orphaned: it {other}")),
        }
    }

    /// Whether `kind` is not served and one of the owner's dependents has that kind. The owner may wait for
    /// the kind only in this case. In any other case, no event would requeue the owner.
    fn waits_for(&self, state: &State, api_version: &str, kind: &str) -> bool {
        let is_of_kind = |d: Node<'_>| d.api_version() == api_version && d.kind() == kind;
        state.kinds.resolve(api_version, kind).is_none()
            && dependents_in_graph(state, &self.uid).any(is_of_kind)
    }

    fn advance(&mut self, state: &mut State, reply: Option<Reply>) -> OrphanStep {
        match std::mem::take(&mut self.phase) {
            // The search for dependents can take minutes, so the server may have been restored since the owner was read.
            Phase::Removing(removal) | Phase::Searching(removal, _) if removal.is_void(state) => {
                retry(EVIDENCE_VOID).into()
            }
            Phase::Removing(mut removal) => {
                removal.note_reply(reply.as_ref());
                self.remove_finalizer(state, removal, reply, None)
            }
            Phase::Searching(removal, search) => {
                let Search { owner_read, found } = *search;
                self.remove_finalizer(state, removal, owner_read, found)
            }
            phase => {
                self.phase = phase;
                self.release_known(state)
            }
        }
    }

    /// Records the owner, releases its known dependents, and then begins to remove its finalizer.
    fn release_known(&mut self, state: &mut State) -> OrphanStep {
        if let Some(step) = self.releases.begin_missed(state, &self.uid) {
            return step;
        }
        let owner = match state.graph().get(&self.uid) {
            None => return forget(Why::LeftGraph).into(),
            Some(owner) if !owner.is_orphaning() => return forget(Why::BeingDeleted).into(),
            Some(owner) => owner.coordinate(),
        };
        let entered = state.orphan_record.enter(&owner, state.clock.now());
        let round = match (&self.phase, entered) {
            // In later phases, a search is better than a new attempt, which could repeat the releases for ever.
            (Phase::Starting, Entered::Soon(delay)) => {
                return stays(&owner, Wait { delay, reason: "it is not in the orphan record yet".into() });
            }
            (Phase::Starting, _) => self.begin_first_round(state),
            // The releases can take seconds, and kube-controller-manager would delete the dependents that have appeared
            // meanwhile. There is only one more round, because an operator can replace each released object.
            (Phase::FirstRound { late }, _) => {
                let mut newest = late_dependents(state, &self.uid);
                newest.retain(|uid| !late.contains(uid));
                self.phase = Phase::LastRound(Late::Included);
                newest
            }
            _ => Vec::new(),
        };
        self.release(state, round).unwrap_or_else(|| self.begin_removal(state, &owner))
    }

    /// Returns the dependents to release.
    fn begin_first_round(&mut self, state: &mut State) -> Vec<Uid> {
        state.late.begin_releases(&self.uid);
        // No search follows for a recorded owner, and kube-controller-manager does not read the record.
        let late = if state.orphan_record.is_stored(&self.uid) { Late::Included } else { Late::LeftOut };
        let round = to_release_first(state, &self.uid, late);
        self.phase = if late == Late::Included && !round.is_empty() {
            Phase::FirstRound { late: late_dependents(state, &self.uid).into_iter().collect() }
        } else {
            Phase::LastRound(late)
        };
        round
    }

    /// Returns the first batch of releases, unless there is nothing to release.
    fn release(&mut self, state: &State, dependents: Vec<Uid>) -> Option<OrphanStep> {
        self.releases.set_waiting(dependents);
        self.releases.next_batch(state, &self.uid)
    }

    fn begin_removal(&mut self, state: &mut State, owner: &Coordinate) -> OrphanStep {
        if !state.orphan_record.may_rely_on(&self.uid, state.now())
            && let Some(wait) = check_orphaning(state, &self.uid, None)
        {
            return stays(owner, wait);
        }
        match Removal::new(state, owner.clone(), self.phase.late()) {
            Some(removal) => self.remove_finalizer(state, Box::new(removal), None, None),
            None => OrphanStep::Done(state.wait_for_kind(&self.uid, &owner.api_version, &owner.kind)),
        }
    }

    /// Advances the removal of the owner's finalizer (O2). Unless the owner is recorded, the server is searched for
    /// remaining dependents between the read and the patch (O3).
    fn remove_finalizer(
        &mut self,
        state: &mut State,
        mut removal: Box<Removal>,
        reply: Option<Reply>,
        found: Option<FoundDependents>,
    ) -> OrphanStep {
        if removal.needs_search(state, reply.as_ref())
            && let Some(step) = removal.search(state, found, &mut self.releases)
        {
            self.phase = Phase::Searching(removal, Box::new(Search::after(reply)));
            return step;
        }
        // If the owner was recorded during the search, `found` is dropped: it must not count for a later read.
        let step = removal.step(state, reply);
        self.phase = Phase::Removing(removal);
        step.into()
    }
}
