//! Decides whether an object (the *item*) is garbage, and executes the decision one request at a time (D1 to D17).

use std::time::Duration;

use gc_graph::{Coordinate, Node, Uid, quoted};

use super::blocking_cycle::owners_in_a_cycle;
use super::classify::Known;
use super::patch::{Edit, edit_references};
use super::patch_attempt::{Change, PatchAttempt};
use super::reason::{FactSource, OwnerFact, Reason};
use super::step::{EVIDENCE_EXPIRED, EVIDENCE_VOID, forget, require_uid, retry, unprocessed};
use crate::cascades::DefinitionRead;
use crate::cluster::Wait;
use crate::state::CONFIRM_DELAY;
use crate::state::State;
use crate::{
    Class, Evidence, FOREGROUND_FINALIZER, Facts, Finding, HUGE_OBJECT_THRESHOLD, MANY_OWNERS_THRESHOLD,
    ObjectMeta, Outcome, OwnerReference, Propagation, Reply, Request, Step, Target, Verdict, Why,
    policy_of_finalizers, verdict,
};

/// The maximum number of decisions in one attempt, if the item or its owners keep changing (D11). After that, the item
/// returns to the queue with back-off.
const DECISIONS_MAX: u32 = 10;
/// How long an attempt may spend on further reads after it has found an owner in foreground deletion. If it takes
/// longer, it removes the item's references to absent owners instead of deleting the item (D9). The next attempt then
/// has fewer owners to read.
const WAITING_DELAY_MAX: Duration = Duration::from_secs(2);

/// The retry delay while it is unknown whether an owner's kind still exists. Usually the reason is that the CRD watch
/// is interrupted, or that another kind of the same API group is missing from discovery. The delay is fixed, without
/// back-off, because thousands of dependents can wait for the same kind.
const KIND_RECHECK_DELAY: Duration = Duration::from_secs(10);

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
    uid: Uid,
    stage: Stage,
    decisions: u32,
    /// The resourceVersion in the last DELETE request. If the server refused that request, this attempt does not send
    /// another one with the same version.
    deleted_version: String,
    /// Whether the references were already made non-blocking (D9). This is done only once, because a webhook may keep
    /// reverting the patch.
    has_unblocked: bool,
    /// Whether this attempt only checks a dependent before it is orphaned; see [`DeleteAttempt::before_release`].
    is_before_release: bool,
    /// The UID of an existing owner whose reference the last patch kept. Only set if `is_before_release` is true.
    solid_owner: Option<String>,
    /// See [`DeleteAttempt::polls_owner`].
    polls_owner: bool,
    /// The age and epoch of the facts from which the owners were classified.
    evidence: Evidence,
    /// The time and epoch at which the request in flight was created. The age of its reply is measured from then.
    request_evidence: Evidence,
}

/// The node as it was when the attempt began.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Item {
    coordinate: Coordinate,
    target: Target,
    is_virtual: bool,
}

/// The state of the attempt. Each stage except the first and the last waits for a reply.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
enum Stage {
    #[default]
    Start,
    ReadItem(Item),
    ReadOwner(Decision),
    /// Confirms that the owner that keeps the item alive still exists (D8). The number is the index of its reference.
    ConfirmOwner(Decision, usize),
    /// Checks whether the owners were deleted with their CustomResourceDefinition (R5f).
    ReadDefinition(Decision, DefinitionRead),
    /// Removes owner references (D8), or makes them non-blocking before the deletion (D9).
    PatchReferences(Decision),
    Delete(Decision, Propagation),
    /// The item is in foreground deletion. The patch removes its finalizer or breaks a blocking cycle.
    Release(PatchAttempt),
    Done(Outcome),
}

/// An object, and what the attempt has decided about it so far.
#[derive(Clone, Debug, PartialEq, Eq)]
struct Decision {
    item: Item,
    live: ObjectMeta,
    source: Source,
    /// The classes of the owner references that were classified so far, in order.
    classes: Vec<Class>,
    /// The source and time of each entry in `classes`.
    facts: Vec<OwnerFact>,
    /// [`Verdict::Keep`] until all references are classified.
    verdict: Verdict,
    /// True if a read found an owner that the graph has only as a virtual node at a wrong coordinate. That coordinate
    /// comes from another dependent's reference. The graph could miss this owner's deletion, so the item must be
    /// retried.
    has_untracked_owner: bool,
    /// Whether an owner was orphaning the object, or had orphaned it, when the decision began.
    is_orphaned: bool,
    /// Whether an owner counts as existing only because it cannot be read.
    has_unreadable_owner: bool,
    /// True after a read contradicted the graph about an existing owner. The remaining owners are then read too, until
    /// one is found that keeps the item alive.
    is_graph_stale: bool,
}

/// Where an object's metadata comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum Source {
    /// The graph, which may be stale. This is sufficient for a delete, which the server refuses if the object has
    /// changed (D15), but not for other writes.
    Graph,
    /// A read by this attempt.
    Read,
}

impl DeleteAttempt {
    /// Creates an attempt for the node with this UID.
    pub fn new(uid: Uid) -> DeleteAttempt {
        DeleteAttempt { uid, ..DeleteAttempt::default() }
    }

    /// Creates an attempt that checks the owners of a dependent before the dependent is orphaned (O1). The dependent
    /// need not be in the graph. Cascade limits do not apply (R5), because the caller never sends this attempt's delete
    /// request.
    pub(crate) fn before_release(state: &State, coordinate: Coordinate) -> Option<DeleteAttempt> {
        let (uid, target) = (coordinate.uid.clone(), state.target(&coordinate)?);
        let stage = Stage::ReadItem(Item { coordinate, target, is_virtual: false });
        let evidence = state.evidence();
        Some(DeleteAttempt { is_before_release: true, stage, evidence, ..DeleteAttempt::new(uid) })
    }

    /// Whether the last patch kept a reference to an existing owner. Always false unless the attempt was
    /// created by [`DeleteAttempt::before_release`].
    pub(crate) fn has_solid_owner(&self) -> bool {
        self.solid_owner.is_some()
    }

    /// The node's UID.
    pub fn uid(&self) -> &Uid {
        &self.uid
    }

    /// The reason for the write request in flight, for logs and the journal.
    pub fn reason(&self) -> Reason<'_> {
        match &self.stage {
            Stage::Delete(decision, _) | Stage::PatchReferences(decision) => {
                Reason::Owners(&decision.live.owner_references, &decision.classes, &decision.facts)
            }
            Stage::Release(patch) if patch.breaks_cycle() => Reason::BlockingCycle,
            _ => Reason::DependentsDone,
        }
    }

    /// Whether the request in flight is a read of an owner that other attempts may share. False for the read that
    /// confirms an owner just before a patch, because that read must be sent after the verdict.
    pub fn reads_owner(&self) -> bool {
        matches!(self.stage, Stage::ReadOwner(..))
    }

    /// Whether the request in flight reads the item itself, and the item is only known from owner references.
    pub fn reads_virtual_item(&self) -> bool {
        matches!(self.stage, Stage::ReadItem(Item { is_virtual: true, .. }))
    }

    /// Whether the attempt has ended with [`Outcome::Retry`] although nothing failed: an owner exists, but its kind is
    /// not watched, so only further reads can detect its deletion (S1).
    pub fn polls_owner(&self) -> bool {
        self.polls_owner
    }

    /// Whether the attempt needs the owner references in the next reply. If not, the caller may skip them to save
    /// memory (F3).
    pub fn needs_owner_references(&self) -> bool {
        match &self.stage {
            Stage::ReadOwner(..) | Stage::ConfirmOwner(..) | Stage::ReadDefinition(..) => false,
            Stage::ReadItem(item) => !item.is_virtual,
            _ => true,
        }
    }

    /// The number of the item's owner references, if the request in flight reads one of the owners.
    pub fn owners_len(&self) -> Option<usize> {
        let Stage::ReadOwner(decision) = &self.stage else { return None };
        Some(decision.live.owner_references.len())
    }

    /// Up to `max` owners that this attempt reads next, including the read in flight. The caller may prefetch them in
    /// parallel and pass the replies to later steps. See [`DeleteAttempt::was_sent_at`].
    ///
    /// The lookahead is bounded, because it would otherwise scan all references if none needs a read.
    pub fn next_owner_reads(&self, state: &mut State, max: usize) -> Vec<Target> {
        let Stage::ReadOwner(decision) = &self.stage else { return Vec::new() };
        let unclassified = decision.live.owner_references.iter().skip(decision.classes.len());
        let reads = unclassified.take(HUGE_OBJECT_THRESHOLD).filter_map(|it| {
            match decision.classify_reference(state, it) {
                Known::NeedsRead(target) => Some(target),
                _ => None,
            }
        });
        reads.take(max).collect()
    }

    /// Records that the next reply comes from a request that was sent earlier, for example as a prefetch. The age of
    /// that reply is then measured from `sent_at`.
    pub fn was_sent_at(&mut self, sent_at: Duration) {
        self.request_evidence.include(sent_at);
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
        self.update_evidence(state, &stage, reply.is_some());
        let step = match (stage, require_uid(reply)) {
            (Stage::Done(outcome), _) => Step::Done(outcome),
            _ if state.clock.is_void(self.evidence) => retry(EVIDENCE_VOID),
            (Stage::Start, _) => self.start(state),
            (Stage::Release(patch), reply) => self.release(state, patch, reply),
            (Stage::ReadItem(item), None) if self.is_before_release => self.read_item(item),
            // There is no reply, because the caller waited for another attempt's read of the same owner.
            (Stage::ReadOwner(decision), None) => self.classify(state, decision),
            (Stage::ReadItem(item), Some(reply)) => self.item_read(state, item, reply),
            (Stage::ReadOwner(decision), Some(reply)) => self.owner_read(state, decision, reply),
            (Stage::ConfirmOwner(decision, index), Some(reply)) => {
                self.owner_confirmed(state, decision, index, reply)
            }
            (Stage::ReadDefinition(decision, read), Some(reply)) => {
                self.definition_read(state, decision, read, reply)
            }
            (Stage::PatchReferences(decision), Some(reply)) => {
                self.references_patched(state, decision, reply)
            }
            (Stage::Delete(decision, policy), Some(reply)) => self.deleted(decision.item, policy, reply),
            (_, None) => retry(Reply::describe(None)),
        };
        match &step {
            Step::Done(outcome) => self.stage = Stage::Done(outcome.clone()),
            Step::Call(_) => self.request_evidence = state.evidence(),
        }
        step
    }

    /// Updates `self.evidence` at the beginning of a step. `stage` is the stage that has waited for the reply.
    fn update_evidence(&mut self, state: &State, stage: &Stage, is_answered: bool) {
        self.evidence = match stage {
            Stage::Start => {
                self.request_evidence = state.evidence();
                self.request_evidence
            }
            // Only the fact that an owner is absent or in foreground deletion can expire. Until there is such a fact,
            // the evidence starts again with each request. The age of the item's own read does not matter, because each
            // write has the item's resourceVersion as a precondition.
            Stage::ReadOwner(decision) | Stage::ConfirmOwner(decision, _)
                if !decision.has_expiring_facts() =>
            {
                self.request_evidence
            }
            _ if is_answered => self.evidence.followed_by(self.request_evidence, &state.clock),
            _ => self.evidence.followed_by(self.evidence, &state.clock),
        };
    }
}

/// The first step, and items in foreground deletion.
impl DeleteAttempt {
    /// Begins the attempt from the item's node in the graph. Items that need no decision end here (D1, D4, D17).
    fn start(&mut self, state: &mut State) -> Step {
        let Some(node) = state.graph().get(&self.uid) else {
            state.watches.forget(&self.uid);
            return forget(Why::LeftGraph);
        };
        if node.is_malformed() {
            return forget(Why::Malformed);
        }
        if node.is_in_foreground_deletion() {
            return self.delete_dependents(state);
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
            if state.is_impossible(&coordinate) || state.has_readable_coordinate(&self.uid) {
                return Step::Done(Outcome::Found(Finding::Impossible(coordinate)));
            }
            return state.wait_for_kind(&self.uid, &coordinate.api_version, &coordinate.kind);
        };
        let item = Item { coordinate, target, is_virtual };
        match from_graph {
            Some(live) => self.classify(state, Decision::new(state, item, live, Source::Graph)),
            None => self.read_item(item),
        }
    }

    /// Handles an item in foreground deletion (D3).
    fn delete_dependents(&mut self, state: &mut State) -> Step {
        let Some(node) = state.graph.get(&self.uid) else { return forget(Why::LeftGraph) };
        if node.is_blocked() {
            // Before the finalizer is removed, the watches must catch up to the time when the item became unblocked.
            // The item is still blocked, so discard any wait that began earlier.
            state.watches.forget(&self.uid);
        }
        if node.has_idle_blocking_dependents() {
            let idle = node.blocking_dependents().filter(|d| !d.is_being_deleted());
            return Step::Done(Outcome::Enqueue(idle.map(Node::uid).collect()));
        }
        let coordinate = node.coordinate();
        let change = if node.is_blocked() {
            let owners = owners_in_a_cycle(node);
            if owners.is_empty() {
                // The item is queued again when its last blocking dependent is gone.
                return forget(Why::WaitsForDependents);
            }
            Change::Unblock(owners)
        } else {
            if let Some(Wait { delay, reason }) = check_foreground(state, &self.uid) {
                return Step::Done(Outcome::RetryAfter(delay, format!("{coordinate} stays: {reason}")));
            }
            Change::RemoveFinalizer(FOREGROUND_FINALIZER)
        };
        match PatchAttempt::new(state, coordinate.clone(), change) {
            Some(patch) => self.release(state, patch, None),
            None => state.wait_for_kind(&self.uid, &coordinate.api_version, &coordinate.kind),
        }
    }

    /// Advances the patch that removes the finalizer `foregroundDeletion` or breaks a blocking cycle.
    fn release(&mut self, state: &mut State, mut patch: PatchAttempt, reply: Option<Reply>) -> Step {
        let step = patch.step(state, self.request_evidence, |state| keeps_finalizer(state, &self.uid), reply);
        if let Step::Done(Outcome::Forget(_)) = step {
            state.watches.forget(&self.uid);
        }
        self.stage = Stage::Release(patch);
        step
    }
}

/// Classification of the owners.
impl DeleteAttempt {
    fn read_item(&mut self, item: Item) -> Step {
        let request = Request::Read(item.target.clone());
        self.stage = Stage::ReadItem(item);
        Step::Call(request)
    }

    /// Handles the answer to the read of the item (D2).
    fn item_read(&mut self, state: &mut State, item: Item, reply: Reply) -> Step {
        match reply {
            Reply::Object(live) if Uid::new(&live.uid) == self.uid => {
                state.owners.forget_absent(&self.uid);
                if item.is_virtual {
                    // Retry until a watch reports the object. If the object is created and deleted while its watch is
                    // down, only another read can detect the deletion (kubernetes/kubernetes#56121).
                    self.polls_owner =
                        !state.watches.is_watched(&item.coordinate.api_version, &item.coordinate.kind);
                    return retry("it exists, but no watch has shown it yet");
                }
                self.decide(state, item, live)
            }
            Reply::Malformed(live) if Uid::new(&live.uid) == self.uid => {
                retry(format!("{} is malformed, and its watch has not shown that yet", item.target))
            }
            Reply::Object(_) | Reply::Malformed(_) | Reply::NotFound { proof: true } => {
                Step::Done(state.gone(&item.coordinate, &item.target, self.request_evidence))
            }
            other => retry(Reply::describe(Some(other))),
        }
    }

    /// Decides about an object that was just read.
    fn decide(&mut self, state: &mut State, item: Item, live: ObjectMeta) -> Step {
        if live.being_deleted {
            return forget(Why::BeingDeleted);
        }
        if live.owner_references.is_empty() {
            return forget(Why::NoOwners);
        }
        let target = &item.target;
        if self.is_before_release && MANY_OWNERS_THRESHOLD < live.owner_references.len() {
            // The object has too many owners to read them all, so `ReleaseAttempt` looks them up in the graph instead.
            // Retry until the graph has the same owner references as this read.
            return match has_same_owners(state, &self.uid, &live) {
                true => forget(Why::OwnerAlive),
                false => retry(format!("no watch has shown the owners of {target} yet")),
            };
        }
        if live.resource_version.is_empty() {
            return retry(format!("{target} was read without a resourceVersion, so it is not changed"));
        }
        self.decisions += 1;
        if DECISIONS_MAX < self.decisions {
            let is_orphaned = |it: &OwnerReference| state.is_orphaning(&Uid::new(&it.uid), &target.namespace);
            let references = &live.owner_references;
            self.solid_owner.take_if(|uid| !references.iter().any(|it| it.uid == *uid && !is_orphaned(it)));
            // The caller builds its patch from the graph, so the graph must have the same owners.
            let is_in_graph = references.len() == 1 || has_same_owners(state, &self.uid, &live);
            if self.is_before_release
                && (self.has_solid_owner() || is_in_graph && references.iter().all(is_orphaned))
            {
                // The object keeps changing, but orphaning it cannot cause its deletion: either another owner exists,
                // or all owners are orphaning it. So let the caller patch it without a resourceVersion precondition.
                return forget(Why::OwnerAlive);
            }
            return retry(format!("{target} not deleted: another client keeps changing it"));
        }
        self.evidence = self.request_evidence;
        self.classify(state, Decision::new(state, item, live, Source::Read))
    }

    /// Classifies the remaining owner references (D5), and then executes the verdict. Returns a read request if the
    /// state does not know enough about an owner.
    fn classify(&mut self, state: &mut State, mut decision: Decision) -> Step {
        while let Some(reference) = decision.live.owner_references.get(decision.classes.len()) {
            match decision.classify_reference(state, reference) {
                Known::Class(class) => decision.add(class, FactSource::Watch, state.now()),
                Known::Absent(proved_at) => {
                    self.evidence.include(proved_at);
                    decision.add(Class::Dangling, FactSource::Earlier, proved_at);
                }
                Known::Waiting(read_at) => decision.add(Class::Waiting, FactSource::Earlier, read_at),
                Known::NeedsRead(target) => {
                    self.stage = Stage::ReadOwner(decision);
                    return Step::Call(Request::Read(target));
                }
                Known::KindNotServed | Known::Unresolvable if decision.is_orphaned => {
                    decision.add_unreadable();
                }
                Known::KindNotServed => {
                    return state.wait_for_kind(&self.uid, &reference.api_version, &reference.kind);
                }
                Known::KindMayReturn => {
                    let (api_version, kind) = (quoted(&reference.api_version), quoted(&reference.kind));
                    let reason = format!("{kind} of {api_version} may be served again soon");
                    return Step::Done(Outcome::RetryAfter(KIND_RECHECK_DELAY, reason));
                }
                Known::Unresolvable => return forget(Why::UnresolvableOwner),
            }
        }
        self.execute(state, decision)
    }

    /// Classifies an owner that was read (D5, D16).
    fn owner_read(&mut self, state: &mut State, mut decision: Decision, reply: Reply) -> Step {
        let Some(reference) = decision.live.owner_references.get(decision.classes.len()) else {
            return retry(Reply::describe(Some(reply)));
        };
        let namespace = decision.namespace();
        let Some(owner) = state.coordinate_in_any_version(reference, namespace) else {
            return retry("the owner's kind has just stopped being served");
        };
        if decision.is_orphaned && is_unreadable(state, &owner, &reply) {
            decision.add_unreadable();
            return self.classify(state, decision);
        }
        let class = match reply {
            Reply::Object(live) | Reply::Malformed(live) if live.uid == reference.uid => {
                // An owner with the finalizer `orphan` counts as existing here. The owner's `OrphanAttempt` removes the
                // reference later.
                let is_waiting = live.is_in_foreground_deletion();
                let virtual_node = state.graph().get(&owner.uid).filter(|node| node.is_virtual());
                decision.has_untracked_owner |=
                    virtual_node.is_some_and(|node| state.target(&node.coordinate()) != state.target(&owner));
                if state.options.decides_from_graph {
                    state.owners.record_waiting(owner, is_waiting, self.request_evidence.since());
                }
                if is_waiting { Class::Waiting } else { Class::Solid }
            }
            // The read used a different API version than the reference, so the reply does not prove that the owner is
            // absent (D7). Retry, unless the item is being orphaned. In that case the class `Orphaned` is safe: it
            // removes the reference, but never deletes the item.
            Reply::Object(_) | Reply::Malformed(_) | Reply::NotFound { proof: true }
                if state.owner_coordinate(reference, namespace).is_none() =>
            {
                if !decision.is_orphaned {
                    return retry("the owner's version has just stopped being served");
                }
                Class::Orphaned
            }
            Reply::Object(_) | Reply::Malformed(_) | Reply::NotFound { proof: true } => {
                if !state.is_proved_absent(&owner) {
                    let reason = format!("a read did not find owner {owner}; another read must confirm this");
                    return Step::Done(Outcome::RetryAfter(CONFIRM_DELAY, reason));
                }
                state.owners.record_absent(owner, self.request_evidence.since());
                Class::Dangling
            }
            other => {
                let (kind, name) = (quoted(&reference.kind), quoted(&reference.name));
                return retry(format!("owner {kind} {name}: {}", Reply::describe(Some(other))));
            }
        };
        decision.add(class, FactSource::Read, self.request_evidence.since());
        self.classify(state, decision)
    }
}

/// Execution of the verdict.
impl DeleteAttempt {
    /// Computes and executes the verdict (D8 to D10). Metadata from a watch is sufficient to keep or delete an object
    /// (D15). For a patch, the object is read first.
    fn execute(&mut self, state: &mut State, mut decision: Decision) -> Step {
        decision.keep_orphaned_dependents(state);
        let node = state.graph().get(&self.uid);
        let finalizer_policy = policy_of_finalizers(|finalizer| decision.live.has_finalizer(finalizer));
        // If a resource is only listed by namespace and not watched (S11), its new objects are missing from the graph
        // until the next list. Assume that some of them are dependents of the item. The item is then deleted with the
        // Foreground policy and waits for that list.
        let may_have_unseen_dependents = finalizer_policy != Propagation::Orphan
            && decision.classes.contains(&Class::Waiting)
            && state.watches.is_any_listed_by_namespace();
        decision.verdict = verdict(&Facts {
            classes: &decision.classes,
            has_dependents: node.is_some_and(|it| it.local_dependents().next().is_some())
                || may_have_unseen_dependents,
            has_dependent_in_foreground_deletion: node.is_some_and(may_be_in_a_cycle),
            finalizer_policy,
        });
        if let Verdict::Delete { .. } = decision.verdict
            && !self.is_before_release
            && let Some(read) = state.definition_to_read(&decision.live.owner_references)
        {
            let request = Request::Read(read.target.clone());
            self.stage = Stage::ReadDefinition(decision, read);
            return Step::Call(request);
        }
        if let Verdict::Delete { .. } = decision.verdict
            && !self.is_before_release
            && let Some(indexes) = decision.dangling_after_slow_reads(state.now())
        {
            // Check for a held cascade before removing the references to absent owners (R5). Only these references link
            // the item to those owners' cascades, so a later attempt would miss the hold.
            if let Some(held) = state.hold(&self.uid, decision.namespace(), &decision.live.owner_references) {
                return Step::Done(held);
            }
            decision.verdict = Verdict::RemoveReferences(indexes);
        }
        let blocks = decision.live.owner_references.iter().any(OwnerReference::blocks);
        match decision.verdict {
            Verdict::Keep if decision.has_untracked_owner => {
                let is_unwatched = |it: &OwnerReference| !state.watches.is_watched(&it.api_version, &it.kind);
                self.polls_owner = decision.live.owner_references.iter().any(is_unwatched);
                retry("its owner exists, but no watch has shown it yet")
            }
            Verdict::Keep => forget(Why::OwnerAlive),
            _ if self.evidence.has_expired() => retry(EVIDENCE_EXPIRED),
            Verdict::Delete { .. } if decision.has_stopped_waiting(state) => {
                retry("an owner has left foreground deletion since it was read")
            }
            Verdict::Delete { policy, unblock } if !(unblock && blocks) || self.has_unblocked => {
                self.delete(state, decision, policy)
            }
            _ if decision.source == Source::Graph => self.read_item(decision.item),
            _ => self.confirm_then_patch(state, decision),
        }
    }

    /// Records the state of an owner's definition. Then classifies the owners again, because the facts about them have
    /// aged during the read.
    fn definition_read(
        &mut self,
        state: &mut State,
        Decision { item, live, source, .. }: Decision,
        read: DefinitionRead,
        reply: Reply,
    ) -> Step {
        if let Err(reply) = state.definition_read(&read, reply) {
            let reason = Reply::describe(Some(*reply));
            return retry(format!("--cascade-limit must read {}: {reason}", read.target));
        }
        self.evidence = self.request_evidence;
        self.classify(state, Decision::new(state, item, live, source))
    }

    /// Confirms that the owner that keeps the item alive still exists (D8). The read is sent after the verdict and
    /// directly before the patch. If it finds the owner, that owner still existed after the deletion of the other
    /// owners had begun, so it is safe to remove their references.
    ///
    /// Patches at once if no owner needs this read, or if the owner cannot be read, for example because its name is too
    /// long. The reference to such an owner keeps the item alive.
    fn confirm_then_patch(&mut self, state: &State, decision: Decision) -> Step {
        if let Some(index) = decision.owner_to_confirm()
            && let Some(reference) = decision.live.owner_references.get(index)
            && let Some(target) = state.owner_target(reference, decision.namespace())
        {
            self.stage = Stage::ConfirmOwner(decision, index);
            return Step::Call(Request::Read(target));
        }
        self.patch_references(state, decision)
    }

    fn owner_confirmed(
        &mut self,
        state: &mut State,
        mut decision: Decision,
        index: usize,
        reply: Reply,
    ) -> Step {
        let reference = decision.live.owner_references.get(index);
        if reference.is_some_and(|it| state.is_orphaned(it, decision.namespace())) {
            // This owner is now orphaning its dependents, so its reference will be removed too. Decide again.
            return self.read_item(decision.item);
        }
        if reference.is_some_and(|it| is_solid_owner(&reply, &it.uid)) {
            if self.evidence.has_expired() {
                return retry(EVIDENCE_EXPIRED);
            }
            return self.patch_references(state, decision);
        }
        self.decisions += 1;
        if DECISIONS_MAX < self.decisions {
            return retry(format!("the owners of {} keep changing", decision.item.target));
        }
        // The read did not confirm the owner. Classify it from the reply, then classify the owners after it again.
        decision.classes.truncate(index);
        decision.facts.truncate(index);
        self.owner_read(state, Decision { is_graph_stale: true, ..decision }, reply)
    }

    /// Removes references (D8), or makes all of them non-blocking (D9). The patch has a resourceVersion precondition,
    /// so it cannot remove a reference that was corrected after the decision.
    fn patch_references(&mut self, state: &State, decision: Decision) -> Step {
        let solid =
            decision.classified().find(|(_, class, _)| self.is_before_release && *class == Class::Solid);
        self.solid_owner = solid.map(|(reference, ..)| reference.uid.clone());
        let references = decision.live.owner_references.iter().enumerate();
        let edits = references.map(|(i, reference)| match &decision.verdict {
            // Use a binary search, because an object may have 100,000 references.
            Verdict::RemoveReferences(indexes) if indexes.binary_search(&i).is_ok() => Some(Edit::Remove),
            Verdict::Delete { .. } if reference.blocks() => Some(Edit::Unblock),
            _ => None,
        });
        let request = edit_references(state, &decision.item.target, &decision.live, edits);
        self.stage = Stage::PatchReferences(decision);
        Step::Call(request)
    }

    fn references_patched(&mut self, state: &mut State, decision: Decision, reply: Reply) -> Step {
        let item = decision.item;
        match (reply, decision.verdict) {
            (Reply::Object(_), Verdict::RemoveReferences(indexes)) => {
                forget(Why::ReferencesRemoved(indexes.len()))
            }
            // The references are non-blocking now. Decide again, because the owners may have changed since they were
            // classified.
            (Reply::Object(live), _) => {
                self.has_unblocked = true;
                self.decide(state, item, live)
            }
            (Reply::UnsupportedMediaType, _) => {
                state.stop_strategic_merge(&item.target.resource);
                self.read_item(item)
            }
            // The server answers 422 if another client has removed a reference, so that an index is out of range.
            (Reply::Conflict | Reply::Invalid(_) | Reply::NotFound { .. }, _) => self.read_item(item),
            (other, _) => {
                let reason = Reply::describe(Some(other));
                retry(format!("owner references of {} not changed: {reason}", item.target))
            }
        }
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
        if !self.is_before_release
            && let Some(held) = state.hold(&self.uid, &target.namespace, &live.owner_references)
        {
            return Step::Done(held);
        }
        let resource_version = live.resource_version.clone();
        if resource_version == self.deleted_version {
            return retry(format!(
                "{target} not deleted: the server refuses it, although it has not changed"
            ));
        }
        self.deleted_version.clone_from(&resource_version);
        let request = Request::Delete { target, uid: self.uid.clone(), resource_version, policy };
        self.stage = Stage::Delete(decision, policy);
        Step::Call(request)
    }

    /// Handles the reply to the DELETE. After a conflict, the attempt rereads the object and decides again (D11), using
    /// cached proofs for owners that were just found absent.
    fn deleted(&mut self, item: Item, policy: Propagation, reply: Reply) -> Step {
        match reply {
            Reply::Deleted | Reply::Object(_) => forget(Why::Deleted(policy)),
            // A webhook can refuse a deletion with 404, so only a read proves that the object is gone (D16).
            Reply::Conflict | Reply::NotFound { .. } => self.read_item(item),
            other => retry(format!("{} not deleted: {}", item.target, Reply::describe(Some(other)))),
        }
    }
}

impl Decision {
    fn new(state: &State, item: Item, live: ObjectMeta, source: Source) -> Decision {
        Decision {
            is_orphaned: live.owner_references.iter().any(|it| state.is_orphaned(it, &item.target.namespace)),
            item,
            live,
            source,
            classes: Vec::new(),
            facts: Vec::new(),
            verdict: Verdict::Keep,
            has_untracked_owner: false,
            has_unreadable_owner: false,
            is_graph_stale: false,
        }
    }

    fn namespace(&self) -> &str {
        &self.item.target.namespace
    }

    /// The owner references that were classified so far.
    fn classified(&self) -> impl Iterator<Item = (&OwnerReference, Class, &OwnerFact)> {
        let classified = self.live.owner_references.iter().zip(&self.classes).zip(&self.facts);
        classified.map(|((reference, class), fact)| (reference, *class, fact))
    }

    /// What is known about the owner in a reference without another request.
    fn classify_reference(&self, state: &State, reference: &OwnerReference) -> Known {
        let (namespace, references) = (self.namespace(), &self.live.owner_references);
        let checked = if references.len() <= MANY_OWNERS_THRESHOLD { &references[..] } else { &[] };
        // Orphaning removes every reference with the owner's UID, even one with a wrong name or kind. So classify all
        // references with that UID as orphaned. Otherwise the attempt could rely on a wrong reference to keep the item
        // alive, although orphaning is about to remove that reference.
        if checked.iter().any(|it| it.uid == reference.uid && state.is_orphaned(it, namespace)) {
            return Known::Class(Class::Orphaned);
        }
        match state.classify(reference, namespace, self.source == Source::Graph) {
            Known::Class(Class::Solid) if self.is_graph_stale => {
                state.classify_without_graph(reference, namespace)
            }
            // The item is being orphaned, so read this other owner in any version that is served. If the owner is gone,
            // its reference must be removed too. Otherwise the item would be deleted as soon as a watch reported that
            // owner's deletion.
            Known::KindNotServed if self.is_orphaned => {
                state.owner_target(reference, namespace).map_or(Known::KindNotServed, Known::NeedsRead)
            }
            known => known,
        }
    }

    /// The index of the existing owner that a read must confirm before a reference to an orphaning or waiting owner is
    /// removed. `None` if an owner is unreadable, because the reference to that owner stays and keeps the item alive.
    ///
    /// If the existing owner were in fact gone, the patch would turn an orphaned item into garbage (O1), or let the
    /// waiting owner be deleted too early (D3).
    fn owner_to_confirm(&self) -> Option<usize> {
        let is_at_risk = self.classes.iter().any(|class| matches!(class, Class::Orphaned | Class::Waiting));
        let solid = self.classes.iter().position(|class| *class == Class::Solid);
        solid.filter(|_| is_at_risk && !self.has_unreadable_owner)
    }

    /// Whether an owner was found absent or waiting so far. A restore from a backup can make such a fact wrong (S7).
    fn has_expiring_facts(&self) -> bool {
        self.classified().any(|(_, class, fact)| match class {
            Class::Solid => false,
            // If the source is not `Watch`, the owner was found absent or waiting, and then `owner_read` or
            // `keep_orphaned_dependents` classified it as orphaned.
            Class::Orphaned => fact.source != FactSource::Watch,
            Class::Dangling | Class::Waiting => true,
        })
    }

    /// Counts the next owner as existing, although it cannot be read. Its reference stays and keeps the object alive.
    /// This lets another owner finish orphaning the object, instead of being blocked by the unreadable one (O1).
    fn add_unreadable(&mut self) {
        self.add(Class::Solid, OwnerFact::UNREADABLE.source, OwnerFact::UNREADABLE.since);
        self.has_unreadable_owner = true;
    }

    /// The indexes of the references to absent owners, if another owner was found in foreground deletion more than
    /// `WAITING_DELAY_MAX` ago. That owner may have changed its policy since then, so the caller removes these
    /// references instead of deleting the item.
    fn dangling_after_slow_reads(&self, now: Duration) -> Option<Vec<usize>> {
        let is_old = |fact: &OwnerFact| fact.since + WAITING_DELAY_MAX < now;
        self.classified().find(|(_, class, fact)| *class == Class::Waiting && is_old(fact))?;
        let is_dangling = |i: &usize| self.classes[*i] == Class::Dangling;
        let dangling: Vec<usize> = (0..self.classes.len()).filter(is_dangling).collect();
        (!dangling.is_empty()).then_some(dangling)
    }

    /// Whether an owner was in foreground deletion when it was read, but has another policy now according to the graph.
    /// Reading the remaining owners can take minutes, and a second DELETE can change the policy during that time.
    fn has_stopped_waiting(&self, state: &State) -> bool {
        let has_other_policy =
            |it: Node<'_>| !it.is_virtual() && it.is_being_deleted() && !it.is_in_foreground_deletion();
        self.classified().any(|(reference, class, fact)| {
            class == Class::Waiting
                && !state.clock.is_waiting_recent(fact.since)
                && state.graph().get(&Uid::new(&reference.uid)).is_some_and(has_other_policy)
        })
    }

    /// Marks an owner as `Orphaned` if gc-daemon learned, while this attempt was reading, that the owner was deleted
    /// with the Orphan policy. Its dependents must survive even if the owner is gone (kubernetes/kubernetes#131307).
    fn keep_orphaned_dependents(&mut self, state: &State) {
        let namespace = &self.item.target.namespace;
        for (class, reference) in self.classes.iter_mut().zip(&self.live.owner_references) {
            if matches!(class, Class::Dangling | Class::Waiting) && state.is_orphaned(reference, namespace) {
                *class = Class::Orphaned;
            }
        }
    }

    fn add(&mut self, class: Class, source: FactSource, since: Duration) {
        self.is_graph_stale &= class != Class::Solid;
        self.classes.push(class);
        self.facts.push(OwnerFact { source, since });
    }
}

/// Whether `node` has a dependent that is in foreground deletion and could also own `node`, directly or indirectly
/// (D9). Only dependents in the same namespace count, because a namespaced object cannot own a cluster-scoped one.
fn may_be_in_a_cycle(node: Node<'_>) -> bool {
    node.dependents().any(|it| it.is_in_foreground_deletion() && it.namespace() == node.namespace())
}

/// Whether `reply` shows that the owner with this UID exists and does not wait for its dependents.
pub(crate) fn is_solid_owner(reply: &Reply, uid: &str) -> bool {
    matches!(reply, Reply::Object(live) | Reply::Malformed(live) if live.uid == uid && !live.is_in_foreground_deletion())
}

/// Whether `reply` shows that reading this owner again would not help. This includes a plain 404 for a kind that cannot
/// be watched, because some of these kinds, such as TokenReview, have no URL for a single object.
fn is_unreadable(state: &State, owner: &Coordinate, reply: &Reply) -> bool {
    let is_unwatched = || state.target(owner).is_some_and(|it| !it.resource.can_watch);
    match reply {
        Reply::Refused(_) | Reply::UnsupportedMediaType => true,
        Reply::NotFound { proof: false } => is_unwatched(),
        _ => false,
    }
}

/// Whether `object` has the same owners in the graph as in `live`.
fn has_same_owners(state: &State, object: &Uid, live: &ObjectMeta) -> bool {
    let Some(node) = state.graph().get(object) else { return false };
    let coordinate = |reference: &OwnerReference| reference.coordinate_in("");
    node.owner_references().map(|it| coordinate(&it)).eq(live.owner_references.iter().map(coordinate))
}

/// The last check before the finalizer `foregroundDeletion` is removed. Returns an outcome if the finalizer must stay.
fn keeps_finalizer(state: &mut State, owner: &Uid) -> Option<Outcome> {
    if state.graph().get(owner).is_some_and(Node::is_blocked) {
        return Some(Outcome::Retry("a new dependent appeared".into()));
    }
    let Wait { delay, reason } = check_foreground(state, owner)?;
    Some(Outcome::RetryAfter(delay, reason))
}

fn check_foreground(state: &mut State, owner: &Uid) -> Option<Wait> {
    let namespace = state.graph.get(owner).map_or("", Node::namespace);
    state.watches.check_foreground(owner, namespace, state.clock.now())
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
