//! Connects a deleted volume with its claim, and recognizes when its disk was destroyed.
//!
//! Metadata shows neither a volume's claim nor its reclaim policy. But a provisioner names a volume after the UID of its
//! claim, and many keep a finalizer on it while the policy is `Delete`.

use std::time::Duration;

use gc_api::{ApiResource, MetaRef};
use gc_core::State;
use gc_fair::memory::shrink;
use gc_graph::{Graph, Node, Uid};
use gc_loss::{claim_uid_of_volume, is_ephemeral_claim};

use super::moment::{Moment, PROVEN_LAG_MAX};
use super::{ActionName, Entry, Journal};

/// Their controllers remove them after they have destroyed the disk, or when the policy is no longer `Delete`.
const RECLAIM_FINALIZERS: [&str; 2] =
    ["external-provisioner.volume.kubernetes.io/finalizer", "kubernetes.io/pv-controller"];
/// A volume that is deleted later than this after its claim was probably retained, and then deleted by hand.
const RECLAIM_WITHIN: Duration = Duration::from_secs(60);
/// The same for a volume whose disk was destroyed. A provisioner first waits until the disk is detached, which takes
/// six minutes on a lost node.
const DESTROY_WITHIN: Duration = Duration::from_secs(900);
/// The maximum number of terminating volumes whose finalizer is tracked. The disks of others count as unknown.
const RECLAIMING_MAX: usize = 10_000;

pub(super) fn is_claim(resource: &ApiResource) -> bool {
    resource.resource == "persistentvolumeclaims" && resource.group.is_empty()
}

pub(super) fn is_volume(resource: &ApiResource) -> bool {
    resource.resource == "persistentvolumes" && resource.group.is_empty()
}

/// The claim after which a volume is named, if it exists.
pub(super) fn claim_in<'g>(graph: &'g Graph, volume: &str) -> Option<Node<'g>> {
    let claim = graph.get(&claim_uid_of_volume(volume)?)?;
    (!claim.is_virtual() && (claim.api_version(), claim.kind()) == ("v1", "PersistentVolumeClaim"))
        .then_some(claim)
}

impl Journal {
    /// Whether this deleted object is the claim of an ephemeral volume, or the volume of such a claim.
    pub fn is_ephemeral(&self, uid: &Uid) -> bool {
        self.deletion_entry(uid).is_some_and(|entry| entry.is_ephemeral)
    }

    /// Whether this deleted claim or cluster-scoped object had scratch data. The volume of such a
    /// claim has, too.
    pub fn is_scratch(&self, uid: &Uid) -> bool {
        self.deletion_entry(uid).is_some_and(|entry| entry.is_scratch)
    }

    /// Notes whether an object that is terminating or gone has scratch data.
    pub(super) fn observe_scratch(&mut self, state: &State, uid: &Uid) {
        let Some(entry) = self.deletion_entry(uid) else { return };
        let volume = is_volume(&entry.resource).then_some(&*entry.name);
        let claim = volume.and_then(|volume| claim_in(state.graph(), volume));
        let is_scratch = state.graph().get(uid).into_iter().chain(claim).any(|node| state.is_scratch(node))
            || volume.and_then(|volume| self.claim_entry(volume)).is_some_and(|claim| claim.is_scratch);
        if let Some(entry) = self.deletions.get(uid).copied().and_then(|number| self.entry_mut(number)) {
            entry.is_scratch |= is_scratch;
        }
    }

    /// The older entries that the last call of [`Journal::observe`] has completed, so that their lines in the journal
    /// file are outdated. Only claims and volumes are named.
    pub fn revised_numbers(&self) -> &[u64] {
        &self.revised
    }

    /// The entry for the deletion of the claim after which a volume is named.
    pub(super) fn claim_entry(&self, volume: &str) -> Option<&Entry> {
        self.deletion_entry(&claim_uid_of_volume(volume)?)
            .filter(|claim| is_claim(&claim.resource) && claim.is_confirmed_deletion())
    }

    /// The claim whose removal has led to the deletion of the volume in `entry`.
    pub(super) fn releasing_claim(&self, entry: &Entry) -> Option<&Uid> {
        let claim = is_volume(&entry.resource).then(|| self.claim_entry(&entry.name))??;
        let released = Moment { at: claim.gone_at?, version: 0, is_late: claim.is_late };
        let within = if entry.is_destroyed { DESTROY_WITHIN } else { RECLAIM_WITHIN };
        let is_later = claim.moment().precedes(entry.moment()) && released.precedes(entry.moment());
        (is_later && entry.at <= released.at.saturating_add(within)).then_some(&claim.uid)
    }

    /// Takes note of the finalizers of a terminating volume.
    pub(super) fn observe_finalizers(&mut self, now: Duration, graph: &Graph, volume: &MetaRef<'_>) {
        let uid = Uid::new(volume.uid);
        if volume.finalizers.iter().any(|finalizer| RECLAIM_FINALIZERS.contains(finalizer)) {
            if self.reclaiming.len() < RECLAIMING_MAX {
                self.reclaiming.insert(uid, now);
            }
        } else if claim_in(graph, volume.name).is_some() {
            // A bound volume is never reclaimed, so its policy has changed.
            self.reclaiming.remove(&uid);
        }
    }

    /// Completes the entry of a claim or a volume that is terminating or gone. Entries from the number `first_new` on
    /// were made for this event.
    pub(super) fn observe_storage(&mut self, graph: &Graph, uid: &Uid, first_new: u64) {
        let Some(entry) = self.deletion_entry(uid) else { return };
        let (gone_at, claim) = (entry.gone_at, claim_in(graph, &entry.name));
        let is_ephemeral = match is_volume(&entry.resource) {
            true => {
                claim.is_some_and(is_ephemeral_claim)
                    || self.claim_entry(&entry.name).is_some_and(|claim| claim.is_ephemeral)
            }
            false => graph.get(uid).is_some_and(is_ephemeral_claim),
        };
        // A provisioner removes its finalizer at once. If the volume stayed for long, a user may have done it.
        let finalizer_seen_at = gone_at.and_then(|_| self.reclaiming.remove(uid));
        let is_destroyed =
            finalizer_seen_at.zip(gone_at).is_some_and(|(seen, gone)| gone <= seen + PROVEN_LAG_MAX)
                && claim.is_none_or(Node::is_being_deleted);
        shrink(&mut self.reclaiming);
        let Some(number) = self.deletions.get(uid).copied() else { return };
        let Some(entry) = self.entry_mut(number) else { return };
        entry.is_ephemeral |= is_ephemeral;
        entry.is_destroyed |= is_destroyed;
        // The line of a request is written when the answer arrives.
        let is_in_flight = entry.action == ActionName::Delete && entry.answer.is_empty();
        if gone_at.is_some() && number < first_new && !is_in_flight {
            self.revised.push(number);
        }
    }
}
