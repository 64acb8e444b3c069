//! Releases one dependent: removes its references to the owners that orphan it (O1).

use std::time::Duration;

use gc_api::{
    Evidence, HUGE_OBJECT_THRESHOLD, MANY_OWNERS_THRESHOLD, Outcome, OwnerReference, Reply, Request, Step,
    Target, Why,
};
use gc_graph::{Coordinate, Node, OwnerState, Uid};

use super::other_owners::{OtherOwners, POLICY_CHANGED};
use crate::collect::classify::Known;
use crate::collect::owner_check::is_solid_owner;
use crate::collect::patch::OrphaningOwners;
use crate::collect::patch_attempt::{Change, PatchAttempt};
use crate::collect::step::{EVIDENCE_VOID, forget, retry, unprocessed};
use crate::state::is_orphaning_in;
use crate::{Class, State};

/// How often an owner with a malformed dependent is checked again. If that dependent is in the graph, the check costs
/// no request.
pub(super) const MALFORMED_RETRY: Duration = Duration::from_secs(10);

/// Removes the references to an orphaning owner from one dependent. The same patch also removes references to
/// owners that are absent or in foreground deletion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ReleaseAttempt {
    dependent: Coordinate,
    owner: Uid,
    /// Whether the graph had the owner reference when the attempt was created.
    was_owned: bool,
    /// The epoch in which this attempt was created. The attempt ends if the API server is restored after that (S7).
    evidence: Evidence,
    stage: ReleaseStage,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum ReleaseStage {
    Start,
    CheckOwners(Box<OtherOwners>),
    /// Reads one of the dependent's other owners, because there are too many to check them all.
    ConfirmOwner {
        owner_uid: String,
        patch: Box<PatchAttempt>,
        /// The first request of `patch`, which is sent if the owner exists. It is built before the read, so it cannot
        /// remove the reference to an owner that starts orphaning in the meantime.
        request: Box<Request>,
    },
    Patch(Box<PatchAttempt>),
}

impl ReleaseAttempt {
    pub(super) fn new(state: &State, dependent: Coordinate, owner: Uid, was_owned: bool) -> ReleaseAttempt {
        ReleaseAttempt { dependent, owner, was_owned, evidence: state.evidence(), stage: ReleaseStage::Start }
    }

    /// The dependent's UID.
    pub fn uid(&self) -> &Uid {
        &self.dependent.uid
    }

    /// The owner's UID.
    pub fn owner(&self) -> &Uid {
        &self.owner
    }

    /// Works like [`crate::DeleteAttempt::needs_owner_references`].
    pub fn needs_owner_references(&self) -> bool {
        match &self.stage {
            ReleaseStage::CheckOwners(check) => check.needs_owner_references(),
            ReleaseStage::ConfirmOwner { .. } => false,
            ReleaseStage::Start | ReleaseStage::Patch(_) => true,
        }
    }

    /// Works like [`crate::DeleteAttempt::step`]. Any [`Outcome::Forget`] is a success. After [`Outcome::Enqueue`], the
    /// caller must add the dependent to the attempt-to-delete queue.
    pub fn step(&mut self, state: &mut State, now: Duration, reply: Option<Reply>) -> Step {
        state.begin_step(now, reply.as_ref());
        if state.clock.is_void(self.evidence) {
            return retry(EVIDENCE_VOID);
        }
        // Stop if the owner's policy has changed. Otherwise `CheckOwners` could count this owner as one that keeps the
        // dependent alive.
        if !self.is_owner_orphaning(state) && !state.is_uid_orphaned(&self.owner, &self.dependent.namespace) {
            return retry(POLICY_CHANGED);
        }
        if let Some(outcome) = unprocessed(reply.as_ref()) {
            return Step::Done(outcome);
        }
        if state.graph().get(self.uid()).is_some_and(Node::is_malformed)
            && !state.is_impossible(&self.dependent)
        {
            // A malformed dependent is never patched (S9), so the owner must wait. If the owner were removed now, the
            // dependent could later be garbage collected.
            return Step::Done(Outcome::RetryAfter(MALFORMED_RETRY, keeps_owner(&self.dependent)));
        }
        match std::mem::replace(&mut self.stage, ReleaseStage::Start) {
            ReleaseStage::Start => self.start(state),
            ReleaseStage::CheckOwners(check) => self.check_owners(state, check, reply),
            ReleaseStage::ConfirmOwner { owner_uid, patch, request } => {
                if !reply.is_some_and(|reply| is_solid_owner(&reply, &owner_uid)) {
                    return retry("a read has not confirmed that its other owner exists");
                }
                self.stage = ReleaseStage::Patch(patch);
                Step::Call(*request)
            }
            // The graph is stale, so the dependent may have other owners after all.
            ReleaseStage::Patch(patch) if patch.shows_stale_graph(reply.as_ref()) => self.start_check(state),
            ReleaseStage::Patch(patch) => self.patch(state, patch, reply),
        }
    }

    /// Whether the graph shows that the owner is orphaning this dependent.
    fn is_owner_orphaning(&self, state: &State) -> bool {
        state.is_orphaning(&self.owner, &self.dependent.namespace)
    }

    /// Decides whether to check the other owners first, or to patch without reading the dependent. This is decided as
    /// late as possible, because the other owners can change their policy while this attempt waits in its batch.
    fn start(&mut self, state: &mut State) -> Step {
        // Version 0 means that the graph has no usable resourceVersion. The patch would then have no precondition that
        // detects a stale graph, so the dependent must be read first.
        let needs_check =
            |node: &Node<'_>| node.version() == 0 || !has_many_owners(*node) && has_other_owners(*node);
        let node = state.graph().get(self.uid()).filter(|node| self.was_owned && !needs_check(node));
        match node.map(Node::version) {
            // The graph may be stale, so its resourceVersion is a precondition of the patch.
            Some(version) => self.start_patch(state, self.orphaning_owners(state), Some(version)),
            None => self.start_check(state),
        }
    }

    fn start_check(&mut self, state: &mut State) -> Step {
        match OtherOwners::new(state, self.dependent.clone()) {
            Some(check) => self.check_owners(state, Box::new(check), None),
            None => self.without_target(state),
        }
    }

    fn check_owners(&mut self, state: &mut State, mut check: Box<OtherOwners>, reply: Option<Reply>) -> Step {
        match check.step(state, reply) {
            // The check could not resolve an owner reference, and the graph no longer shows this attempt's owner as
            // orphaning. The unresolved reference may be the one to this owner. Retry instead of removing it, because
            // the removal could get the dependent garbage collected.
            Step::Done(Outcome::WaitForKind { .. } | Outcome::Forget(Why::UnresolvableOwner))
                if !self.is_owner_orphaning(state) =>
            {
                retry(POLICY_CHANGED)
            }
            Step::Call(request) => {
                self.stage = ReleaseStage::CheckOwners(check);
                Step::Call(request)
            }
            step @ Step::Done(Outcome::Forget(Why::ReferencesRemoved(_)))
                if state.is_uid_orphaned(&self.owner, &self.dependent.namespace) =>
            {
                step
            }
            step @ Step::Done(Outcome::Retry(_) | Outcome::RetryAfter(..)) => step,
            // The check found an existing owner that keeps the dependent alive, but that owner may have been deleted
            // since. So remove only the reference to this attempt's owner. The release for each other orphaning owner
            // must do its own check.
            Step::Done(_) if check.has_solid_owner() => {
                self.start_patch(state, OrphaningOwners::only(self.owner.clone()), None)
            }
            Step::Done(_) => self.start_patch(state, self.orphaning_owners(state), None),
        }
    }

    fn orphaning_owners(&self, state: &State) -> OrphaningOwners {
        OrphaningOwners::all(state, self.owner.clone(), &self.dependent)
    }

    /// Begins to remove the references to `owners`. `version` is the dependent's resourceVersion in the graph. If it is
    /// set, the patch applies only to that version, so a stale graph causes a conflict.
    fn start_patch(&mut self, state: &mut State, owners: OrphaningOwners, version: Option<u64>) -> Step {
        if self.was_owned && is_owned(state, self.uid(), &self.owner) == Some(false) {
            // The patch for another owner has already removed the reference.
            return forget(Why::ReferencesRemoved(0));
        }
        let Some(mut patch) = PatchAttempt::new(state, self.dependent.clone(), Change::RemoveOwners(owners))
        else {
            return self.without_target(state);
        };
        // If the dependent has too many owners for `CheckOwners`, look them up in the graph instead.
        let unchecked =
            state.graph().get(self.uid()).filter(|it| has_many_owners(*it) && has_other_owners(*it));
        if unchecked.is_some_and(|node| has_many_lost_owners(state, node, &self.owner)) {
            return Step::Done(Outcome::Enqueue(vec![self.uid().clone()]));
        }
        patch.graph_version = version;
        let Some((owner_uid, target)) = unchecked.and_then(|node| solid_one_of_many_owners(state, node))
        else {
            return self.patch(state, Box::new(patch), None);
        };
        let request = Box::new(patch.first_request(state));
        self.stage = ReleaseStage::ConfirmOwner { owner_uid, patch: Box::new(patch), request };
        Step::Call(Request::Read(target))
    }

    fn patch(&mut self, state: &mut State, mut patch: Box<PatchAttempt>, reply: Option<Reply>) -> Step {
        let step = patch.step(state, state.evidence(), |_| None, reply);
        self.stage = ReleaseStage::Patch(patch);
        match step {
            // A dependent that is gone counts as released (O1). Its watch will remove it from the graph.
            Step::Done(Outcome::Found(_)) => forget(Why::Gone),
            step => step,
        }
    }

    /// Ends the attempt for a dependent that no request can reach.
    fn without_target(&self, state: &mut State) -> Step {
        if state.is_impossible(&self.dependent) {
            // Skip a dependent whose name cannot be used in a request, such as a Role with a very long name. This is
            // safe, because the garbage collector cannot delete it either.
            return forget(Why::ReferencesRemoved(0));
        }
        // Queue the owner, because it is the owner's attempt that must run when the kind is served again.
        Step::Done(state.wait_for_kind(&self.owner, &self.dependent.api_version, &self.dependent.kind))
    }
}

/// Whether `dependent` has a reference to `owner` in the graph. `None` if either object is not in the graph.
pub(super) fn is_owned(state: &State, dependent: &Uid, owner: &Uid) -> Option<bool> {
    let (dependent, owner) = (state.graph().get(dependent)?, state.graph().get(owner)?);
    Some(dependent.owners().any(|it| it == owner))
}

/// Whether the dependent has owners that are not orphaning it. If such an owner is gone, the release must also remove
/// the reference to that owner, or the dependent would be garbage collected afterwards. Always false for a terminating
/// or malformed dependent.
fn has_other_owners(dependent: Node<'_>) -> bool {
    let is_orphaning = |(_, owner)| matches!(owner, OwnerState::Observed(owner) if is_orphaning_in(owner, dependent.namespace()));
    !dependent.is_being_deleted() && !dependent.is_malformed() && !dependent.named_owners().all(is_orphaning)
}

fn has_many_owners(dependent: Node<'_>) -> bool {
    dependent.named_owners().nth(MANY_OWNERS_THRESHOLD).is_some()
}

/// For a dependent with too many owners to read: whether it has owners that are not orphaning it, and none of them is
/// known to keep it alive. Removing only the reference to `releasing` could get such a dependent garbage collected. So
/// the caller queues it for a [`crate::DeleteAttempt`], which removes the references within the limits for objects with
/// many owners (F2).
fn has_many_lost_owners(state: &State, node: Node<'_>, releasing: &Uid) -> bool {
    // References beyond the limit are not looked up, so assume that they name deleted owners.
    let mut has_lost_owner = node.named_owners().nth(HUGE_OBJECT_THRESHOLD).is_some();
    for reference in node.owner_references().take(HUGE_OBJECT_THRESHOLD) {
        let owner = Uid::new(&reference.uid);
        if owner == *releasing || state.is_orphaning(&owner, node.namespace()) {
            continue;
        }
        match state.classify(&reference, node.namespace(), false) {
            Known::Class(Class::Solid) | Known::Unresolvable => return false,
            Known::KindNotServed if state.coordinate_in_any_version(&reference, "").is_none() => {
                return false;
            }
            _ => has_lost_owner = true,
        }
    }
    has_lost_owner
}

/// For a dependent with too many owners to read, returns the UID and target of one owner that exists according to the
/// graph. The graph may be stale, so the caller must read this owner before it orphans the dependent.
fn solid_one_of_many_owners(state: &State, node: Node<'_>) -> Option<(String, Target)> {
    let is_solid =
        |it: &OwnerReference| state.classify(it, node.namespace(), false) == Known::Class(Class::Solid);
    let OwnerReference { uid, .. } = node.owner_references().take(HUGE_OBJECT_THRESHOLD).find(is_solid)?;
    let target = state.target(&state.graph().get(&Uid::new(&uid))?.coordinate())?;
    Some((uid, target))
}

pub(super) fn keeps_owner(malformed: &Coordinate) -> String {
    format!("{malformed} is malformed and keeps its owner")
}
