//! Changes the metadata of one object: reads it, patches the version that was read, and does both again after a
//! conflict.

use gc_api::{
    Evidence, ORPHAN_FINALIZER, ObjectMeta, Outcome, OwnerReference, Reply, Request, Step, Target, Why,
    json_patch,
};
use gc_graph::{Coordinate, Uid};

use super::patch::{self, Edit, OrphaningOwners};
use super::step::{forget, require_uid, retry};
use crate::State;

/// How many times an attempt starts again after a rejected patch. The next rejection ends the attempt with a retry.
/// Most rejections are conflicts with other writers, but a 404, a 415 or a 422 counts too.
const CONFLICTS_MAX: u32 = 10;
/// After this many conflicts, the search for dependents is no longer repeated before each patch. Otherwise an owner
/// that changes during every search would keep its finalizer for ever.
const SEARCHES_MAX: u32 = 5;

/// The change that a [`PatchAttempt`] makes.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Change {
    /// Removes this finalizer (D13).
    RemoveFinalizer(&'static str),
    /// Removes the references to these owners (O1).
    RemoveOwners(OrphaningOwners),
    /// Makes the references to these owners non-blocking, to break a cycle. The UIDs must be sorted.
    Unblock(Vec<Uid>),
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct PatchAttempt {
    pub(crate) object: Coordinate,
    /// If the decision to patch is based on the graph, the resourceVersion that the object must still have.
    pub(crate) graph_version: Option<u64>,
    target: Target,
    change: Change,
    conflicts: u32,
    sent: Sent,
}

/// The request in flight.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Sent {
    Nothing,
    Read,
    /// A patch of the version that was read.
    Patch,
    /// A patch that removes the references that the graph shows.
    PatchFromGraph,
}

impl PatchAttempt {
    /// Returns `None` if no request can be made for the object: its kind is not served, its name is invalid, or it
    /// lacks a required namespace.
    pub(crate) fn new(state: &State, object: Coordinate, change: Change) -> Option<PatchAttempt> {
        let target = state.target(&object)?;
        Some(PatchAttempt { object, graph_version: None, target, change, conflicts: 0, sent: Sent::Nothing })
    }

    /// Processes `reply` (`None` at first) and returns the next step. `request_evidence` has the time and epoch at
    /// which the answered request was created. `keeps_finalizer` is called just before a finalizer is removed, and can
    /// prevent the removal by returning an outcome.
    pub(crate) fn step(
        &mut self,
        state: &mut State,
        request_evidence: Evidence,
        keeps_finalizer: impl FnOnce(&mut State) -> Option<Outcome>,
        reply: Option<Reply>,
    ) -> Step {
        let is_patch = matches!(self.sent, Sent::Patch | Sent::PatchFromGraph);
        match (self.sent, require_uid(reply)) {
            (Sent::Read, Some(Reply::NotFound { proof: true })) => {
                Step::Done(state.gone(&self.object, &self.target, request_evidence))
            }
            (Sent::Nothing, _) => Step::Call(self.first_request(state)),
            (Sent::Read, Some(Reply::Object(live))) => self.patch(state, keeps_finalizer, &live),
            // The graph may have been stale, so the object can still have another reference to the same owner.
            (Sent::PatchFromGraph, Some(Reply::Object(live))) if self.reason_to_skip(&live).is_none() => {
                self.patch(state, keeps_finalizer, &live)
            }
            (_, Some(Reply::Object(_) | Reply::Deleted)) if is_patch => forget(match &self.change {
                Change::RemoveFinalizer(finalizer) => Why::FinalizerRemoved(finalizer),
                Change::RemoveOwners(_) => Why::ReferencesRemoved(1),
                Change::Unblock(owners) => Why::ReferencesUnblocked(owners.len()),
            }),
            (_, Some(Reply::UnsupportedMediaType)) if is_patch && self.conflicts < CONFLICTS_MAX => {
                self.conflicts += 1;
                state.stop_strategic_merge(&self.target.resource);
                Step::Call(self.first_request(state))
            }
            // 409 and 422 mean a failed precondition, and a 404 may come from a webhook (D16). Reread the object to
            // find out whether it was changed, recreated or deleted.
            (_, Some(Reply::Conflict | Reply::Invalid(_) | Reply::NotFound { .. }))
                if is_patch && self.conflicts < CONFLICTS_MAX =>
            {
                self.conflicts += 1;
                Step::Call(self.read())
            }
            (_, reply) => self.retry(&Reply::describe(reply)),
        }
    }

    /// Whether the patch makes owner references non-blocking to break a cycle.
    pub(crate) fn breaks_cycle(&self) -> bool {
        matches!(self.change, Change::Unblock(_))
    }

    /// Whether the request in flight is the patch that removes a finalizer.
    pub(crate) fn is_removing_finalizer(&self) -> bool {
        self.sent == Sent::Patch && matches!(self.change, Change::RemoveFinalizer(_))
    }

    /// Whether `reply` shows that the object's resourceVersion is no longer `graph_version`.
    pub(crate) fn shows_stale_graph(&self, reply: Option<&Reply>) -> bool {
        self.graph_version.is_some_and(|version| match (self.sent, reply) {
            (Sent::Patch | Sent::PatchFromGraph, Some(Reply::Conflict | Reply::Invalid(_))) => true,
            (Sent::Read, Some(Reply::Object(live))) => live.resource_version != version.to_string(),
            _ => false,
        })
    }

    /// Returns a patch if the graph is enough to create it, and a read otherwise. Pass the reply to the next `step`.
    pub(crate) fn first_request(&mut self, state: &State) -> Request {
        let (target, uid) = (&self.target, &self.object.uid);
        if let Change::RemoveOwners(owners) = &self.change
            && let Some(patch) = patch::remove_owners(state, target, uid, self.graph_version, owners)
        {
            self.sent = Sent::PatchFromGraph;
            return patch;
        }
        self.read()
    }

    fn read(&mut self) -> Request {
        self.sent = Sent::Read;
        Request::Read(self.target.clone())
    }

    fn send_patch(&mut self, patch: Request) -> Step {
        self.sent = Sent::Patch;
        Step::Call(patch)
    }

    fn patch(
        &mut self,
        state: &mut State,
        keeps_finalizer: impl FnOnce(&mut State) -> Option<Outcome>,
        live: &ObjectMeta,
    ) -> Step {
        if Uid::new(&live.uid) != self.object.uid {
            return forget(Why::Gone);
        }
        // The graph is behind. If another foreground deletion follows, a relist shows no change, and queues no attempt.
        if self.breaks_cycle() && !live.is_in_foreground_deletion() {
            return self.retry("its foreground deletion has ended, but no watch has shown that");
        }
        if let Some(why) = self.reason_to_skip(live) {
            return forget(why);
        }
        if live.resource_version.is_empty() {
            return self.retry("it was read without a version");
        }
        let Change::RemoveFinalizer(finalizer) = self.change else {
            let edits = live.owner_references.iter().map(|reference| self.edit(reference));
            return self.send_patch(patch::edit_references(state, &self.target, live, edits));
        };
        if let Some(outcome) = keeps_finalizer(state) {
            return Step::Done(outcome);
        }
        if finalizer == ORPHAN_FINALIZER {
            state.owners.record_orphaned(self.object.clone(), &live.resource_version);
        }
        self.send_patch(json_patch::remove_finalizer(&self.target, live, finalizer))
    }

    fn edit(&self, reference: &OwnerReference) -> Option<Edit> {
        let owner = || Uid::new(&reference.uid);
        match &self.change {
            Change::RemoveOwners(owners) if owners.contains(&owner()) => Some(Edit::Remove),
            // Use a binary search, because an object may have 100,000 references.
            Change::Unblock(owners) if reference.blocks() && owners.binary_search(&owner()).is_ok() => {
                Some(Edit::Unblock)
            }
            _ => None,
        }
    }

    /// Why the change is not needed: somebody else has made it, or it does not apply any more.
    fn reason_to_skip(&self, live: &ObjectMeta) -> Option<Why> {
        let is_edited = live.owner_references.iter().any(|reference| self.edit(reference).is_some());
        match self.change {
            Change::RemoveFinalizer(finalizer) => {
                // If the object is not being deleted, skip the patch as if the finalizer were already removed.
                let is_removed = !live.has_finalizer(finalizer) || !live.being_deleted;
                is_removed.then_some(Why::FinalizerRemoved(finalizer))
            }
            Change::RemoveOwners(_) => (!is_edited).then_some(Why::ReferencesRemoved(0)),
            Change::Unblock(_) => (!is_edited).then_some(Why::WaitsForDependents),
        }
    }

    /// Whether the server must be searched for dependents now, because `reply` would lead to the removal of the
    /// finalizer `orphan` (O3).
    pub(crate) fn needs_search(&self, reply: Option<&Reply>) -> bool {
        self.sent == Sent::Read
            && self.conflicts < SEARCHES_MAX
            && matches!(reply, Some(Reply::Object(live))
                if Uid::new(&live.uid) == self.object.uid && self.reason_to_skip(live).is_none())
    }

    fn retry(&self, reason: &str) -> Step {
        let target = &self.target;
        let Change::RemoveFinalizer(finalizer) = self.change else {
            return retry(format!("owner references of {target} not changed: {reason}"));
        };
        retry(format!("finalizer {finalizer} of {target} not removed: {reason}"))
    }
}
