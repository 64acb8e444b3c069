//! Checks the owners of one object (the *item*): reads it, classifies each owner, and removes the references that must
//! go (D2 to D9). A deletion and the release of an orphan both begin with this check.
//!
//! The check never deletes. If the item is garbage, the check says so, and its caller decides what follows.

use std::time::Duration;

use gc_api::{
    Evidence, ObjectMeta, Outcome, OwnerReference, Propagation, Reply, Request, Target, Why, quoted,
};
use gc_graph::{Coordinate, Uid};

use super::classify::Known;
use super::decision::{Decision, Item, Source};
use super::patch::{Edit, edit_references};
use super::step::EVIDENCE_EXPIRED;
use crate::state::CONFIRM_DELAY;
use crate::{Class, FactSource, State, Verdict};

/// The maximum number of decisions in one attempt, if the item or its owners keep changing (D11). After that, the item
/// returns to the queue with back-off.
const DECISIONS_MAX: u32 = 10;

/// The retry delay while it is unknown whether an owner's kind still exists. Usually the reason is that the CRD watch
/// is interrupted, or that another kind of the same API group is missing from discovery. The delay is fixed, without
/// back-off, because thousands of dependents can wait for the same kind.
const KIND_RECHECK_DELAY: Duration = Duration::from_secs(10);
/// The retry delay while the orphan record is being read (O4).
const RECORD_RECHECK_DELAY: Duration = Duration::from_millis(500);

/// How far a check has come, and how its caller continues.
pub(super) enum Progress {
    /// Send the request, and pass the reply to [`OwnerCheck::resume`].
    Call(Pending, Request),
    /// This is the item's current metadata. Continue with [`OwnerCheck::decide`].
    Read(Item, ObjectMeta),
    /// All owners are classified, and the decision has its verdict. Continue with [`OwnerCheck::execute`].
    Decided(Decision),
    /// The check has ended: the item may be deleted with this policy, at the version in the decision.
    Garbage(Decision, Propagation),
    /// The check has ended without a verdict, because the item has changed too often. This is its latest metadata.
    KeepsChanging(Item, ObjectMeta),
    /// The check has ended, and the item stays for now.
    Done(Outcome),
}

/// The request of a check that is in flight.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) enum Pending {
    ReadItem(Item),
    ReadOwner(Decision),
    /// Confirms that the owner that keeps the item alive still exists (D8). The number is the index of its reference.
    ConfirmOwner(Decision, usize),
    /// Removes owner references (D8), or makes them non-blocking before the deletion (D9).
    PatchReferences(Decision),
}

impl Pending {
    /// Whether the check needs the owner references in the reply.
    pub(super) fn needs_owner_references(&self) -> bool {
        match self {
            Pending::ReadItem(item) => !item.is_virtual,
            Pending::ReadOwner(..) | Pending::ConfirmOwner(..) => false,
            Pending::PatchReferences(_) => true,
        }
    }
}

/// The part of a check that lasts across its decisions.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub(super) struct OwnerCheck {
    /// The item's UID.
    pub uid: Uid,
    decisions: u32,
    /// Whether the references were already made non-blocking (D9). This is done only once, because a webhook may keep
    /// reverting the patch.
    has_unblocked: bool,
    /// The item's resourceVersion when the server last called a patch invalid.
    invalid_at: Option<String>,
    /// Whether the check has ended with a retry only because an existing owner is not watched (S1).
    pub polls_owner: bool,
    /// The age and epoch of the facts from which the owners were classified.
    evidence: Evidence,
    /// The time and epoch at which the request in flight was created. The age of its reply is measured from then. The
    /// caller sets it for each request.
    pub request_evidence: Evidence,
}

/// The age of the facts.
impl OwnerCheck {
    pub(super) fn new(uid: Uid) -> OwnerCheck {
        OwnerCheck { uid, ..OwnerCheck::default() }
    }

    /// Begins the evidence at the current time. Call this in the first step.
    pub(super) fn begin_evidence(&mut self, state: &State) {
        self.request_evidence = state.evidence();
        self.evidence = self.request_evidence;
    }

    /// Updates the evidence at the beginning of each later step. `pending` is `None` if the request in flight is not
    /// one of this check.
    pub(super) fn update_evidence(&mut self, state: &State, pending: Option<&Pending>, is_answered: bool) {
        self.evidence = match pending {
            // Only the fact that an owner is absent or in foreground deletion can expire. Until there is such a fact,
            // the evidence starts again with each request. The age of the item's own read does not matter, because each
            // write has the item's resourceVersion as a precondition.
            Some(Pending::ReadOwner(decision) | Pending::ConfirmOwner(decision, _))
                if !decision.has_expiring_facts() =>
            {
                self.request_evidence
            }
            _ if is_answered => self.evidence.followed_by(self.request_evidence, &state.clock),
            _ => self.evidence.followed_by(self.evidence, &state.clock),
        };
    }

    /// Whether the server was restored from a backup during the check (S7). The caller must then end its attempt.
    pub(super) fn is_void(&self, state: &State) -> bool {
        state.clock.is_void(self.evidence)
    }
}

/// Classification of the owners.
impl OwnerCheck {
    /// Processes the reply to the request in flight.
    pub(super) fn resume(&mut self, state: &mut State, pending: Pending, reply: Option<Reply>) -> Progress {
        match (pending, reply) {
            // There is no reply, because the caller waited for another attempt's read of the same owner.
            (Pending::ReadOwner(decision), None) => self.classify(state, decision),
            (Pending::ReadItem(item), Some(reply)) => self.item_read(state, item, reply),
            (Pending::ReadOwner(decision), Some(reply)) => self.owner_read(state, decision, reply),
            (Pending::ConfirmOwner(decision, index), Some(reply)) => {
                self.owner_confirmed(state, decision, index, reply)
            }
            (Pending::PatchReferences(decision), Some(reply)) => {
                self.references_patched(state, decision, reply)
            }
            (_, None) => retry(Reply::describe(None)),
        }
    }

    /// Handles the answer to the read of the item (D2).
    fn item_read(&mut self, state: &mut State, item: Item, reply: Reply) -> Progress {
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
                Progress::Read(item, live)
            }
            Reply::Malformed(live) if Uid::new(&live.uid) == self.uid => {
                retry(format!("{} is malformed, and its watch has not shown that yet", item.target))
            }
            Reply::Object(_) | Reply::Malformed(_) | Reply::NotFound { proof: true } => {
                Progress::Done(state.gone(&item.coordinate, &item.target, self.request_evidence))
            }
            other => retry(Reply::describe(Some(other))),
        }
    }

    /// Decides about an object that was just read.
    pub(super) fn decide(&mut self, state: &mut State, item: Item, live: ObjectMeta) -> Progress {
        if live.being_deleted {
            return forget(Why::BeingDeleted);
        }
        if live.owner_references.is_empty() {
            return forget(Why::NoOwners);
        }
        if live.resource_version.is_empty() {
            return retry(format!(
                "{} was read without a resourceVersion, so it is not changed",
                item.target
            ));
        }
        self.decisions += 1;
        if DECISIONS_MAX < self.decisions {
            return Progress::KeepsChanging(item, live);
        }
        self.classify_anew(state, Decision::new(state, item, live, Source::Read))
    }

    /// Classifies the owners of a new decision. The facts of earlier decisions no longer count as evidence.
    pub(super) fn classify_anew(&mut self, state: &mut State, decision: Decision) -> Progress {
        self.evidence = self.request_evidence;
        self.classify(state, decision)
    }

    /// Classifies the remaining owner references (D5), and then computes the verdict. Returns a read request if the
    /// state does not know enough about an owner.
    fn classify(&mut self, state: &mut State, mut decision: Decision) -> Progress {
        while let Some(reference) = decision.live.owner_references.get(decision.classes.len()) {
            match decision.classify_reference(state, reference) {
                Known::Class(class) => decision.add(class, FactSource::Watch, state.now()),
                Known::Absent(proved_at) => {
                    self.evidence.include(proved_at);
                    decision.add(Class::Dangling, FactSource::Earlier, proved_at);
                }
                Known::Waiting(read_at) => decision.add(Class::Waiting, FactSource::Earlier, read_at),
                Known::NeedsRead(target) => {
                    return Progress::Call(Pending::ReadOwner(decision), Request::Read(target));
                }
                Known::KindNotServed | Known::KindMayReturn | Known::Unresolvable if decision.is_orphaned => {
                    decision.add_unreadable(state);
                }
                Known::KindNotServed => {
                    return Progress::Done(state.wait_for_kind(
                        &self.uid,
                        &reference.api_version,
                        &reference.kind,
                    ));
                }
                Known::KindMayReturn => {
                    let (api_version, kind) = (quoted(&reference.api_version), quoted(&reference.kind));
                    let reason = format!("{kind} of {api_version} may be served again soon");
                    return Progress::Done(Outcome::RetryAfter(KIND_RECHECK_DELAY, reason));
                }
                Known::Unresolvable => return forget(Why::UnresolvableOwner),
            }
        }
        if state.orphan_record.is_unread() && decision.has_expiring_facts() {
            let reason = "its owner may be in the orphan record, which has not been read yet";
            return Progress::Done(Outcome::RetryAfter(RECORD_RECHECK_DELAY, reason.into()));
        }
        decision.conclude(state);
        Progress::Decided(decision)
    }

    /// Classifies an owner that was read (D5, D16).
    fn owner_read(&mut self, state: &mut State, mut decision: Decision, reply: Reply) -> Progress {
        let Some(reference) = decision.live.owner_references.get(decision.classes.len()) else {
            return retry(Reply::describe(Some(reply)));
        };
        let namespace = decision.namespace();
        let Some(owner) = state.coordinate_in_any_version(reference, namespace) else {
            return retry("the owner's kind has just stopped being served");
        };
        let keeps_failing = if matches!(reply, Reply::Failed(_)) {
            decision.is_orphaned && state.owners.record_failed_read(&owner, state.clock.now())
        } else {
            state.owners.forget_failed_reads(&owner.uid);
            false
        };
        if keeps_failing || decision.is_orphaned && is_unreadable(state, &owner, &reply) {
            decision.add_unreadable(state);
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
                    return Progress::Done(Outcome::RetryAfter(CONFIRM_DELAY, reason));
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
impl OwnerCheck {
    /// Executes the verdict. Metadata from a watch is sufficient to keep or delete an object. For a
    /// patch, the object is read first.
    pub(super) fn execute(&mut self, state: &State, decision: Decision) -> Progress {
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
                Progress::Garbage(decision, policy)
            }
            _ if decision.source == Source::Graph => read_item(decision.item),
            _ => Self::confirm_then_patch(state, decision),
        }
    }

    /// Confirms that the owner that keeps the item alive still exists (D8). The read is sent after the verdict and
    /// directly before the patch. If it finds the owner, that owner still existed after the deletion of the other
    /// owners had begun, so it is safe to remove their references.
    ///
    /// Patches at once if no owner needs this read, or if the owner cannot be read, for example because its name is too
    /// long. The reference to such an owner keeps the item alive.
    fn confirm_then_patch(state: &State, decision: Decision) -> Progress {
        if let Some(index) = decision.owner_to_confirm()
            && let Some(reference) = decision.live.owner_references.get(index)
            && let Some(target) = state.owner_target(reference, decision.namespace())
        {
            return Progress::Call(Pending::ConfirmOwner(decision, index), Request::Read(target));
        }
        Self::patch_references(state, decision)
    }

    fn owner_confirmed(
        &mut self,
        state: &mut State,
        mut decision: Decision,
        index: usize,
        reply: Reply,
    ) -> Progress {
        let reference = decision.live.owner_references.get(index);
        if reference.is_some_and(|it| state.is_orphaned(it, decision.namespace())) {
            // This owner is now orphaning its dependents, so its reference will be removed too. Decide again.
            return read_item(decision.item);
        }
        if let Some(confirmed) = reference.filter(|it| is_solid_owner(&reply, &it.uid)) {
            state.owners.forget_failed_reads(&Uid::new(&confirmed.uid));
            if self.evidence.has_expired() {
                return retry(EVIDENCE_EXPIRED);
            }
            return Self::patch_references(state, decision);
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
    fn patch_references(state: &State, decision: Decision) -> Progress {
        let references = decision.live.owner_references.iter().enumerate();
        let edits = references.map(|(i, reference)| match &decision.verdict {
            // Use a binary search, because an object may have 100,000 references.
            Verdict::RemoveReferences(indexes) if indexes.binary_search(&i).is_ok() => Some(Edit::Remove),
            Verdict::Delete { .. } if reference.blocks() => Some(Edit::Unblock),
            _ => None,
        });
        let request = edit_references(state, &decision.item.target, &decision.live, edits);
        Progress::Call(Pending::PatchReferences(decision), request)
    }

    fn references_patched(&mut self, state: &mut State, decision: Decision, reply: Reply) -> Progress {
        let item = decision.item;
        match (reply, decision.verdict) {
            (Reply::Object(_), Verdict::RemoveReferences(indexes)) => {
                forget(Why::ReferencesRemoved(indexes.len()))
            }
            // The references are non-blocking now. Decide again, because the owners may have changed since they were
            // classified.
            (Reply::Object(live), _) => {
                self.has_unblocked = true;
                Progress::Read(item, live)
            }
            (Reply::UnsupportedMediaType, _) => {
                state.stop_strategic_merge(&item.target.resource);
                read_item(item)
            }
            // The server answers 422 if another client has removed a reference, so that an index is out of range. If the
            // item has not changed, it is a refusal, such as that of an admission policy.
            (Reply::Invalid(_), _) if self.invalid_at.as_ref() != Some(&decision.live.resource_version) => {
                self.invalid_at = Some(decision.live.resource_version);
                read_item(item)
            }
            (Reply::Conflict | Reply::NotFound { .. }, _) => read_item(item),
            (other, _) => {
                let reason = Reply::describe(Some(other));
                retry(format!("owner references of {} not changed: {reason}", item.target))
            }
        }
    }
}

fn forget(why: Why) -> Progress {
    Progress::Done(Outcome::Forget(why))
}

fn retry(reason: impl Into<String>) -> Progress {
    Progress::Done(Outcome::Retry(reason.into()))
}

/// Reads the item. The reply leads to a new decision.
pub(super) fn read_item(item: Item) -> Progress {
    let request = Request::Read(item.target.clone());
    Progress::Call(Pending::ReadItem(item), request)
}

/// The outcome of an attempt that gives up after [`Progress::KeepsChanging`].
pub(super) fn keeps_changing(target: &Target) -> Outcome {
    Outcome::Retry(format!("{target} not deleted: another client keeps changing it"))
}

/// Whether `reply` shows that the owner with this UID exists and does not wait for its dependents.
pub(super) fn is_solid_owner(reply: &Reply, uid: &str) -> bool {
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
