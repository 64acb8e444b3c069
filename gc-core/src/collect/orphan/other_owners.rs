//! Checks the other owners of a dependent before it is released, so that the release cannot turn it into garbage (O1).

use gc_api::{MANY_OWNERS_THRESHOLD, ObjectMeta, OwnerReference, Reply, Step, Target, Why};
use gc_graph::{Coordinate, Uid};

use crate::State;
use crate::collect::decision::Item;
use crate::collect::owner_check::{OwnerCheck, Pending, Progress, keeps_changing, read_item};
use crate::collect::step::{EVIDENCE_VOID, forget, require_uid, retry};

pub(super) const POLICY_CHANGED: &str = "its owner is no longer being orphaned";

/// An [`OwnerCheck`] for a dependent that is about to be released. In one patch, it removes the references to owners
/// that are absent, in foreground deletion or orphaning. The dependent need not be in the graph.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(super) struct OtherOwners {
    check: OwnerCheck,
    /// `None` once the check has ended.
    pending: Option<Pending>,
    /// The UID of an existing owner whose reference the last patch kept.
    solid_owner: Option<String>,
}

impl OtherOwners {
    /// Returns `None` if no request can be made for the dependent.
    pub(super) fn new(state: &State, coordinate: Coordinate) -> Option<OtherOwners> {
        let (mut check, target) = (OwnerCheck::new(coordinate.uid.clone()), state.target(&coordinate)?);
        check.begin_evidence(state);
        let pending = Some(Pending::ReadItem(Item { coordinate, target, is_virtual: false }));
        Some(OtherOwners { check, pending, solid_owner: None })
    }

    /// Whether the last patch kept a reference to an existing owner.
    pub(super) fn has_solid_owner(&self) -> bool {
        self.solid_owner.is_some()
    }

    pub(super) fn needs_owner_references(&self) -> bool {
        self.pending.as_ref().is_none_or(Pending::needs_owner_references)
    }

    /// Processes `reply` (`None` at first), and returns the next request or the result of the check.
    pub(super) fn step(&mut self, state: &mut State, reply: Option<Reply>) -> Step {
        self.check.update_evidence(state, self.pending.as_ref(), reply.is_some());
        let progress = match (self.pending.take(), require_uid(reply)) {
            _ if self.check.is_void(state) => return retry(EVIDENCE_VOID),
            (Some(Pending::ReadItem(item)), None) => read_item(item),
            (Some(pending), reply) => self.check.resume(state, pending, reply),
            (None, reply) => return retry(Reply::describe(reply)),
        };
        self.advance(state, progress)
    }

    /// Continues the check until it has a request to send, or has ended.
    fn advance(&mut self, state: &mut State, progress: Progress) -> Step {
        let progress = match progress {
            Progress::Call(pending, request) => {
                if let Pending::PatchReferences(decision) = &pending {
                    self.solid_owner = decision.solid_owner().map(|reference| reference.uid.clone());
                }
                (self.pending, self.check.request_evidence) = (Some(pending), state.evidence());
                return Step::Call(request);
            }
            Progress::Read(item, live)
                if !live.being_deleted && MANY_OWNERS_THRESHOLD < live.owner_references.len() =>
            {
                // The object has too many owners to read them all, so `ReleaseAttempt` looks them up in the graph
                // instead. Retry until the graph has the same owner references as this read.
                return match has_same_owners(state, &self.check.uid, &live) {
                    true => forget(Why::OwnerAlive),
                    false => retry(format!("no watch has shown the owners of {} yet", item.target)),
                };
            }
            Progress::Read(item, live) => self.check.decide(state, item, live),
            Progress::Decided(decision) => self.check.execute(state, decision),
            // No owner is orphaning the dependent. Whether it is deleted is up to a `DeleteAttempt`.
            Progress::Garbage(..) => return retry(POLICY_CHANGED),
            Progress::KeepsChanging(item, live) => return self.after_changes(state, &item.target, &live),
            Progress::Done(outcome) => return Step::Done(outcome),
        };
        self.advance(state, progress)
    }

    /// Ends the check of a dependent that keeps changing.
    fn after_changes(&mut self, state: &State, target: &Target, live: &ObjectMeta) -> Step {
        let is_orphaned = |it: &OwnerReference| state.is_orphaning(&Uid::new(&it.uid), &target.namespace);
        let references = &live.owner_references;
        self.solid_owner.take_if(|uid| !references.iter().any(|it| it.uid == *uid && !is_orphaned(it)));
        // The caller builds its patch from the graph, so the graph must have the same owners.
        let is_in_graph = references.len() == 1 || has_same_owners(state, &self.check.uid, live);
        if self.has_solid_owner() || is_in_graph && references.iter().all(is_orphaned) {
            // Orphaning the object cannot cause its deletion: either another owner exists, or all owners are orphaning
            // it. So let the caller patch it without a resourceVersion precondition.
            return forget(Why::OwnerAlive);
        }
        Step::Done(keeps_changing(target))
    }
}

/// Whether `object` has the same owners in the graph as in `live`.
fn has_same_owners(state: &State, object: &Uid, live: &ObjectMeta) -> bool {
    let Some(node) = state.graph().get(object) else { return false };
    let coordinate = |reference: &OwnerReference| reference.coordinate_in("");
    node.owner_references().map(|it| coordinate(&it)).eq(live.owner_references.iter().map(coordinate))
}
