//! Deletes an object (the *item*) if the check of its owners finds that it is garbage (D1 to D17).

mod hints;
mod recurrence;

use std::ops::ControlFlow;
use std::time::Duration;

use gc_api::{Finding, HUGE_OBJECT_THRESHOLD, ObjectMeta, Outcome, Propagation, Reply, Request, Step, Why};
use gc_graph::{Node, Uid};

use super::decision::{Decision, Item, Source};
use super::foreground;
use super::owner_check::{OwnerCheck, Pending, Progress, keeps_changing, read_item};
use super::patch_attempt::PatchAttempt;
use super::step::{EVIDENCE_VOID, forget, require_uid, retry, unprocessed};
use crate::cascades::DefinitionRead;
use crate::{Reason, State, Verdict};

/// One attempt to delete a node. Step it with `None` first, then with the reply to each request, until it is done.
///
/// Several workers often need the same owner, because its dependents are processed together. If another attempt is
/// already reading the owner ([`DeleteAttempt::reads_owner`]), the caller may wait for that read instead of sending a
/// second request. The caller then steps this attempt with `None`, and this attempt uses the result that the other one
/// has recorded in the state.
///
/// ```
/// use gc_core::{DeleteAttempt, Options, Outcome, State, Step, Why};
/// use std::time::Duration;
///
/// let mut state = State::new(Options::default());
/// let mut attempt = DeleteAttempt::new(gc_graph::Uid::new("a-uid-that-the-graph-does-not-hold"));
/// let step = attempt.step(&mut state, Duration::ZERO, None);
/// assert_eq!(step, Step::Done(Outcome::Forget(Why::LeftGraph)));
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct DeleteAttempt {
    check: OwnerCheck,
    stage: Stage,
    /// The resourceVersion in the last DELETE request. If the server refused that request, this attempt does not send
    /// another one with the same version.
    deleted_version: String,
    /// Set if the removal of the item's references counts towards a back-off (D19).
    release_key: Option<u64>,
    begins_back_off: bool,
}

/// The state of the attempt. Each stage except the first and the last waits for a reply.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Start,
    CheckOwners(Pending),
    /// Checks whether the owners were deleted with their CustomResourceDefinition (R5f).
    ReadDefinition(Decision, DefinitionRead),
    Delete(Decision, Propagation),
    /// The item is in foreground deletion. The patch removes its finalizer or breaks a blocking cycle.
    Foreground(PatchAttempt),
    Done(Outcome),
}

impl DeleteAttempt {
    /// Creates an attempt for the node with this UID.
    pub fn new(uid: Uid) -> DeleteAttempt {
        DeleteAttempt { check: OwnerCheck::new(uid), ..DeleteAttempt::default() }
    }

    /// The node's UID.
    pub fn uid(&self) -> &Uid {
        &self.check.uid
    }

    /// The reason for the write request in flight, for logs and the journal.
    pub fn reason(&self) -> Reason<'_> {
        match &self.stage {
            Stage::Delete(decision, _) | Stage::CheckOwners(Pending::PatchReferences(decision)) => {
                decision.reason()
            }
            Stage::Foreground(patch) if patch.breaks_cycle() => Reason::BlockingCycle,
            _ => Reason::DependentsDone,
        }
    }

    /// Whether the last request is the patch that removes the finalizer `foregroundDeletion`. A caller that has waited
    /// since the step must not send it if a dependent blocks the node by now (D3).
    pub fn removes_foreground_finalizer(&self) -> bool {
        matches!(&self.stage, Stage::Foreground(patch) if patch.is_removing_finalizer())
    }

    /// Records that the next reply comes from a request that was sent earlier, for example as a prefetch. The age of
    /// that reply is then measured from `sent_at`.
    pub fn was_sent_at(&mut self, sent_at: Duration) {
        self.check.request_evidence.include(sent_at);
    }

    /// Processes the reply to the last request, and returns the next request or the outcome. `now` is monotonic time,
    /// with the same origin for all attempts on this state.
    pub fn step(&mut self, state: &mut State, now: Duration, reply: Option<Reply>) -> Step {
        state.begin_step(now, reply.as_ref());
        if let Some(outcome) = unprocessed(reply.as_ref()) {
            self.stage = Stage::Done(outcome.clone());
            return Step::Done(outcome);
        }
        let stage = std::mem::take(&mut self.stage);
        match &stage {
            Stage::Start => self.check.begin_evidence(state),
            Stage::CheckOwners(pending) => self.check.update_evidence(state, Some(pending), reply.is_some()),
            _ => self.check.update_evidence(state, None, reply.is_some()),
        }
        let step = match (stage, require_uid(reply)) {
            (Stage::Done(outcome), _) => Step::Done(outcome),
            _ if self.check.is_void(state) => retry(EVIDENCE_VOID),
            (Stage::Start, _) => self.start(state),
            (Stage::Foreground(patch), reply) => self.finish_foreground(state, patch, reply),
            (Stage::CheckOwners(pending), reply) => {
                let progress = self.check.resume(state, pending, reply);
                self.advance(state, progress)
            }
            (Stage::ReadDefinition(decision, read), Some(reply)) => {
                self.definition_read(state, decision, &read, reply)
            }
            (Stage::Delete(decision, policy), Some(reply)) => {
                self.deleted(state, decision.item, policy, reply)
            }
            (_, None) => retry(Reply::describe(None)),
        };
        if let Step::Done(Outcome::Forget(Why::ReferencesRemoved(_))) = step
            && let Some(key) = self.release_key
        {
            recurrence::count_release(state, key);
        }
        match &step {
            Step::Done(outcome) => self.stage = Stage::Done(outcome.clone()),
            Step::Call(_) => self.check.request_evidence = state.evidence(),
        }
        step
    }

    /// Begins the attempt from the item's node in the graph. Items that need no decision end here (D1, D4, D17).
    fn start(&mut self, state: &mut State) -> Step {
        let Some(node) = state.graph().get(&self.check.uid) else {
            state.watches.forget(&self.check.uid);
            return forget(Why::LeftGraph);
        };
        if node.is_malformed() {
            return forget(Why::Malformed);
        }
        if node.is_in_foreground_deletion() {
            return match foreground::begin(state, &self.check.uid) {
                ControlFlow::Continue(patch) => self.finish_foreground(state, patch, None),
                ControlFlow::Break(step) => step,
            };
        }
        if node.is_being_deleted() {
            return forget(Why::BeingDeleted);
        }
        if !node.is_virtual() {
            if node.named_owners().next().is_none() {
                return forget(Why::NoOwners);
            }
            if state.all_owners_alive(&node) {
                return forget(Why::OwnerAlive);
            }
        }
        let (coordinate, is_virtual) = (node.coordinate(), node.is_virtual());
        let from_graph = object_from_graph(state, &node);
        let Some(target) = state.target(&coordinate) else {
            // Wait until the kind is served, unless the coordinate is invalid (D6). Also do not wait if other
            // dependents refer to this UID with a kind that is served, because waiting would delay them.
            if state.is_impossible(&coordinate) || state.has_readable_coordinate(&self.check.uid) {
                return Step::Done(Outcome::Found(Finding::Impossible(coordinate)));
            }
            return Step::Done(state.wait_for_kind(
                &self.check.uid,
                &coordinate.api_version,
                &coordinate.kind,
            ));
        };
        self.release_key = recurrence::release_key(state, &self.check.uid);
        if let Some(delay) = self.release_key.and_then(|key| state.back_off.delay(key, state.clock.now())) {
            let reason = format!("the reference of {target} to an orphaned owner keeps being put back");
            return Step::Done(Outcome::RetryAfter(delay.time, reason));
        }
        let item = Item { coordinate, target, is_virtual };
        let progress = match from_graph {
            Some(live) => self.check.classify_anew(state, Decision::new(state, item, live, Source::Graph)),
            None => read_item(item),
        };
        self.advance(state, progress)
    }

    fn finish_foreground(
        &mut self,
        state: &mut State,
        mut patch: PatchAttempt,
        reply: Option<Reply>,
    ) -> Step {
        let step = foreground::step(state, &self.check.uid, &mut patch, self.check.request_evidence, reply);
        self.stage = Stage::Foreground(patch);
        step
    }

    /// Continues the check of the owners until the attempt has a request to send, or has ended.
    fn advance(&mut self, state: &mut State, progress: Progress) -> Step {
        match progress {
            Progress::Call(pending, request) => {
                self.stage = Stage::CheckOwners(pending);
                Step::Call(request)
            }
            Progress::Read(item, live) => {
                let progress = self.check.decide(state, item, live);
                self.advance(state, progress)
            }
            Progress::Decided(decision) => self.decided(state, decision),
            Progress::Garbage(decision, policy) => self.delete(state, decision, policy),
            Progress::KeepsChanging(item, _) => Step::Done(keeps_changing(&item.target)),
            Progress::Done(outcome) => Step::Done(outcome),
        }
    }

    /// Applies the guards that only a deletion needs, and then executes the verdict.
    fn decided(&mut self, state: &mut State, mut decision: Decision) -> Step {
        if let Verdict::Delete { .. } = decision.verdict {
            if let Some(read) = state.definition_to_read(&decision.live.owner_references) {
                let request = Request::Read(read.target.clone());
                self.stage = Stage::ReadDefinition(decision, read);
                return Step::Call(request);
            }
            if let Some(indexes) = decision.dangling_after_slow_reads(state.now()) {
                // Check for a held cascade before removing the references to absent owners (R5). Only these references
                // link the item to those owners' cascades, so a later attempt would miss the hold.
                if let Some(held) = state.hold(&self.check.uid, decision.namespace(), &decision.live) {
                    return Step::Done(held);
                }
                decision.verdict = Verdict::RemoveReferences(indexes);
            }
        }
        let progress = self.check.execute(state, decision);
        self.advance(state, progress)
    }

    /// Records the state of an owner's definition. Then classifies the owners again, because the facts about them have
    /// aged during the read.
    fn definition_read(
        &mut self,
        state: &mut State,
        Decision { item, live, source, .. }: Decision,
        read: &DefinitionRead,
        reply: Reply,
    ) -> Step {
        if let Err(reply) = state.definition_read(read, reply) {
            let reason = Reply::describe(Some(*reply));
            return retry(format!("--cascade-limit must read {}: {reason}", read.target));
        }
        let progress = self.check.classify_anew(state, Decision::new(state, item, live, source));
        self.advance(state, progress)
    }

    /// The only place where the garbage collector creates a delete request, always with UID and resourceVersion
    /// preconditions (D11, D15). If the object's cascade is held, the deletion is postponed (R5).
    fn delete(&mut self, state: &mut State, decision: Decision, policy: Propagation) -> Step {
        let (target, live) = (decision.item.target.clone(), &decision.live);
        if live.resource_version.is_empty() || live.uid.is_empty() {
            return retry(format!(
                "{target} was read without a UID or a resourceVersion, so it is not deleted"
            ));
        }
        let deletion = recurrence::Deletion::of(state, &decision);
        if let Some(delay) = deletion.as_ref().and_then(|deletion| deletion.delay(state)) {
            self.begins_back_off = delay.is_first;
            return Step::Done(Outcome::RetryAfter(delay.time, format!("{target} keeps coming back")));
        }
        if let Some(held) = state.hold(&self.check.uid, &target.namespace, live) {
            return Step::Done(held);
        }
        let resource_version = live.resource_version.clone();
        if resource_version == self.deleted_version {
            return retry(format!(
                "{target} not deleted: the server refuses it, although it has not changed"
            ));
        }
        if let Some(deletion) = deletion {
            deletion.count(state, &decision);
        }
        self.deleted_version.clone_from(&resource_version);
        let request = Request::Delete { target, uid: self.check.uid.clone(), resource_version, policy };
        self.stage = Stage::Delete(decision, policy);
        Step::Call(request)
    }

    /// Handles the reply to the DELETE. After a conflict, the attempt rereads the object and decides again (D11), using
    /// cached proofs for owners that were just found absent.
    fn deleted(&mut self, state: &mut State, item: Item, policy: Propagation, reply: Reply) -> Step {
        match reply {
            Reply::Deleted | Reply::Object(_) => forget(Why::Deleted(policy)),
            // A webhook can refuse a deletion with 404, so only a read proves that the object is gone (D16).
            Reply::Conflict | Reply::NotFound { .. } => self.advance(state, read_item(item)),
            other => retry(format!("{} not deleted: {}", item.target, Reply::describe(Some(other)))),
        }
    }
}

/// The object's metadata from the graph (D15). `None` if `decides_from_graph` is off, or if the object must be read: it
/// is virtual, has no resourceVersion, has the finalizer `orphan` or `foregroundDeletion`, is served under two kinds,
/// or has too many owner references to copy under the state lock.
fn object_from_graph(state: &State, node: &Node<'_>) -> Option<ObjectMeta> {
    if !state.options.decides_from_graph
        || node.is_virtual()
        || node.has_policy_finalizer()
        || node.has_two_kinds()
        || node.version() == 0
        || node.named_owners().nth(HUGE_OBJECT_THRESHOLD).is_some()
    {
        return None;
    }
    Some(ObjectMeta {
        uid: node.uid().to_string(),
        resource_version: node.version().to_string(),
        owner_references: node.owner_references().collect(),
        ..ObjectMeta::default()
    })
}
