//! The *orphan record*: the UIDs of owners that were deleted with the Orphan policy, stored where the next leader finds
//! them (O4).
//!
//! A dependent of a recorded owner is never garbage because of that owner. So the owner can go as soon as it is
//! recorded, although a stale watch may have missed dependents. A later [`Sweep`] finds these, and clears the record.
//!
//! The caller stores the record. It asks [`State::record_request`](crate::State::record_request) and
//! [`State::due_sweep`](crate::State::due_sweep) what to do, runs one request and one sweep at a time, and passes each
//! result to [`State::apply_record_event`](crate::State::apply_record_event). Until [`RecordEvent::Elected`], there is no
//! record, and each owner waits for a search (O3).

mod sweep;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gc_api::PROOF_AGE_MAX;
use gc_graph::{Coordinate, Effect, Graph, Node, Observation, Uid};
use serde::{Deserialize, Serialize};
pub(crate) use sweep::View;
use sweep::{Searched, Sweeps};
pub use sweep::{Sweep, SweepList};

/// An owner that is not recorded within this time waits for a search instead.
const RECORDED_WITHIN: Duration = Duration::from_secs(2);
/// After a failed write, nothing is written for this long, and new owners wait for a search.
const RETRY_DELAY: Duration = Duration::from_secs(10);
/// An aggregated API can have UIDs of any length. Longer ones are not recorded, which bounds the size of the record.
const UID_BYTES_MAX: usize = 64;

/// The stored form of the record: the UIDs of the owners by their namespace, which is empty for cluster-scoped ones.
pub type Owners = BTreeMap<String, BTreeSet<Uid>>;

/// A request for the stored record. Pass `generation` back with the result.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct RecordRequest {
    /// Identifies results that arrive after the record has become outdated.
    pub generation: u64,
    /// `None` for a consistent read. A write must fail unless the record has the version that was last read or
    /// written, and must always change that version.
    pub write: Option<Owners>,
}

/// What has happened to the record.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
#[non_exhaustive]
#[allow(missing_docs, reason = "the fields are those of the request")]
pub enum RecordEvent {
    /// This instance has become the leader, and may record up to `capacity` owners.
    Elected { capacity: usize },
    /// Somebody else has changed or deleted the stored record.
    Outdated,
    /// The result of a read. A record that does not exist is empty.
    Read { generation: u64, owners: Owners },
    /// The record is invalid, or may not be read. Collection goes on without it.
    Unusable { generation: u64 },
    /// A write has succeeded.
    Written { generation: u64, owners: Owners },
    /// A write has failed, or its result is unknown.
    WriteFailed,
    /// A sweep has ended.
    Swept(Box<Sweep>),
    /// This instance is about to stop, and the next collector may not know the record. A sweep is due at once.
    Closing,
}

/// What this instance knows about the stored record.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
enum Access {
    #[default]
    Unusable,
    /// Any absent owner may be in the record.
    Unread,
    /// A delayed write, also one of the previous leader, can still remove owners.
    Read,
    /// This instance has changed the version, so all delayed writes fail.
    Written,
}

/// Whether an owner may lose its finalizer without a search.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Entered {
    Yes,
    /// The write queues the owner. If it does not, ask again after this time.
    Soon(Duration),
    No,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct OrphanRecord {
    entries: BTreeMap<Uid, Entry>,
    /// 0 if this instance has no record.
    capacity: usize,
    access: Access,
    generation: u64,
    written_at: Duration,
    needs_write: bool,
    /// Whether the last read or write had any owners.
    has_stored_owners: bool,
    writes_paused_until: Duration,
    is_closing: bool,
    sweeps: Sweeps,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Entry {
    namespace: String,
    /// Only a sweep that begins after this time counts for the owner.
    since: Duration,
    is_stored: bool,
    /// Since when the owner has waited for a write.
    waits_since: Option<Duration>,
    /// Whether some leader may have removed the owner's finalizer without a search.
    is_relied_on: bool,
    searched: Option<Searched>,
    /// The dependents that a sweep has found, and that are not released yet.
    missed: Vec<Coordinate>,
    /// Whether all dependents that a sweep has found were released.
    has_released: bool,
    /// How many of the owner's attempts have failed to release a dependent.
    #[serde(default)]
    failed_releases: u32,
}

impl Entry {
    /// Discards the results of sweeps, including that of a running one.
    fn search_again(&mut self, now: Duration) {
        self.since = now;
        self.searched = None;
    }

    /// Whether an object in `namespace` can be a dependent of the owner.
    fn reaches(&self, namespace: &str) -> bool {
        self.namespace.is_empty() || self.namespace == namespace
    }
}

/// What attempts ask and report.
impl OrphanRecord {
    pub(crate) fn len(&self) -> usize {
        self.entries.len()
    }

    /// Whether no owner may count as absent yet.
    pub(crate) fn is_unread(&self) -> bool {
        self.access == Access::Unread
    }

    /// Whether the record has this owner of a dependent in `namespace`.
    pub(crate) fn has(&self, owner: &Uid, namespace: &str) -> bool {
        self.entries.get(owner).is_some_and(|entry| entry.reaches(namespace))
    }

    /// Whether the next leader would find this owner.
    pub(crate) fn is_stored(&self, owner: &Uid) -> bool {
        self.entries.get(owner).is_some_and(|entry| entry.is_stored)
    }

    /// Adds an owner that has the finalizer `orphan`, if that is possible.
    pub(crate) fn enter(&mut self, owner: &Coordinate, now: Duration) -> Entered {
        if self.may_rely_on(&owner.uid, now) {
            // In a long queue, the last write would otherwise expire during the attempt.
            self.needs_write |= self.written_at + PROOF_AGE_MAX / 2 < now;
            return Entered::Yes;
        }
        let can_write =
            self.access != Access::Unusable && self.writes_paused_until <= now && !self.is_closing;
        let fits = self.entries.len() < self.capacity && owner.uid.to_string().len() <= UID_BYTES_MAX;
        if !can_write || !fits && !self.entries.contains_key(&owner.uid) {
            return Entered::No;
        }
        let new = Entry { namespace: owner.namespace.clone(), since: now, ..Entry::default() };
        let entry = self.entries.entry(owner.uid.clone()).or_insert(new);
        let deadline = *entry.waits_since.get_or_insert(now) + RECORDED_WITHIN;
        self.needs_write = true;
        if now < deadline { Entered::Soon(deadline.saturating_sub(now)) } else { Entered::No }
    }

    /// A write expires like a proof of absence, because a restore from a backup can undo it (S7).
    pub(crate) fn may_rely_on(&self, owner: &Uid, now: Duration) -> bool {
        let is_recent = now < self.written_at + PROOF_AGE_MAX;
        is_recent && self.access == Access::Written && !self.is_closing && self.is_stored(owner)
    }

    /// Notes that the owner's finalizer is about to be removed without a search. This can be a second deletion with
    /// Orphan, whose dependents no earlier sweep has seen.
    pub(crate) fn rely_on(&mut self, owner: &Uid, now: Duration) {
        if let Some(entry) = self.entries.get_mut(owner) {
            entry.is_relied_on = true;
            entry.has_released = false;
            entry.search_again(now);
        }
    }

    /// Drops an owner whose deletion with Orphan no longer applies. Call this before `graph` gets the observation.
    pub(crate) fn observe(
        &mut self,
        seen: &Observation<'_>,
        graph: &Graph,
        is_policy_final: impl Fn(&Uid) -> bool,
    ) {
        if self.entries.is_empty() {
            return;
        }
        let uid = Uid::new(seen.uid);
        let Some(entry) = self.entries.get(&uid) else { return };
        let is_waiting = seen.being_deleted && seen.has_foreground_finalizer && !seen.has_orphan_finalizer;
        let is_restored = !seen.being_deleted
            && graph.get(&uid).is_some_and(|node| node.is_being_deleted() && !node.has_two_kinds());
        // Once the finalizer is removed or a release is left undone, the dependents count as orphaned, whatever policy
        // the owner gets later.
        if is_restored || is_waiting && !entry.is_relied_on && !is_policy_final(&uid) {
            self.remove(&uid);
        }
    }

    fn remove(&mut self, owner: &Uid) {
        self.needs_write |= self.entries.remove(owner).is_some();
    }
}

/// Reads and writes of the stored record.
impl OrphanRecord {
    pub(crate) fn request(&self, now: Duration) -> Option<RecordRequest> {
        let write = match self.access {
            Access::Unread => None,
            Access::Read | Access::Written if self.needs_write && self.writes_paused_until <= now => {
                Some(self.owners())
            }
            _ => return None,
        };
        Some(RecordRequest { generation: self.generation, write })
    }

    fn owners(&self) -> Owners {
        let mut owners = Owners::new();
        for (uid, entry) in &self.entries {
            owners.entry(entry.namespace.clone()).or_default().insert(uid.clone());
        }
        owners
    }

    pub(crate) fn apply(&mut self, event: &RecordEvent, view: &View<'_>, effects: &mut Vec<Effect>) {
        match event {
            RecordEvent::Elected { capacity } => {
                self.capacity = *capacity;
                // Another instance may have led since the last term.
                for entry in self.entries.values_mut() {
                    entry.is_relied_on = true;
                }
                self.outdate(view.now);
            }
            RecordEvent::Outdated => self.outdate(view.now),
            RecordEvent::Read { generation, .. }
            | RecordEvent::Written { generation, .. }
            | RecordEvent::Unusable { generation }
                if *generation != self.generation => {}
            RecordEvent::Read { owners, .. } => {
                self.access = Access::Read;
                self.inherit(owners, view.now);
                self.compare(owners);
                self.needs_write |= self.entries.values().any(|entry| entry.waits_since.is_some());
            }
            RecordEvent::Written { owners, .. } => {
                self.access = Access::Written;
                self.written_at = view.now;
                self.compare(owners);
                self.end_waits(|entry| entry.is_stored, effects);
            }
            RecordEvent::Unusable { .. } => {
                // Only this process knows the owners now.
                self.sweeps.hurry();
                // The record no longer protects their late dependents, so their long back-off must end.
                for (uid, entry) in &self.entries {
                    if entry.is_stored && view.graph.get(uid).is_some_and(Node::is_orphaning) {
                        effects.push(Effect::AttemptToOrphan(uid.clone()));
                    }
                }
                self.access = Access::Unusable;
                self.compare(&Owners::new());
                self.give_up_unstored(effects);
            }
            RecordEvent::WriteFailed => {
                self.writes_paused_until = view.now + RETRY_DELAY;
                self.give_up_unstored(effects);
            }
            RecordEvent::Swept(sweep) => self.end_sweep(sweep, view, effects),
            RecordEvent::Closing => {
                self.is_closing = true;
                self.sweeps.hurry();
            }
        }
    }

    /// Has the record read again, because another leader or a restore from a backup may have changed it. A restore can
    /// also put references back, so earlier sweeps no longer count.
    pub(crate) fn outdate(&mut self, now: Duration) {
        if self.capacity == 0 {
            return;
        }
        self.access = Access::Unread;
        self.generation += 1;
        for entry in self.entries.values_mut() {
            entry.search_again(now);
        }
    }

    /// Forgets all owners after a restore from a backup, which has rolled the stored record back with the objects.
    pub(crate) fn begin_epoch(&mut self, now: Duration) {
        self.entries.clear();
        self.outdate(now);
    }

    fn inherit(&mut self, stored: &Owners, now: Duration) {
        for (namespace, uids) in stored {
            for uid in uids {
                let new = Entry { namespace: namespace.clone(), is_relied_on: true, ..Entry::default() };
                self.entries.entry(uid.clone()).or_insert(new).search_again(now);
            }
        }
    }

    fn compare(&mut self, stored: &Owners) {
        for (uid, entry) in &mut self.entries {
            entry.is_stored = stored.get(&entry.namespace).is_some_and(|uids| uids.contains(uid));
        }
        self.has_stored_owners = !stored.is_empty();
        self.needs_write = self.owners() != *stored;
    }

    /// Sends the owners that wait for a write to a search instead.
    fn give_up_unstored(&mut self, effects: &mut Vec<Effect>) {
        self.end_waits(|_| true, effects);
        self.entries.retain(|_, entry| entry.is_stored || entry.is_relied_on);
        self.needs_write = self.has_stored_owners || !self.entries.is_empty();
    }

    fn end_waits(&mut self, has_result: impl Fn(&Entry) -> bool, effects: &mut Vec<Effect>) {
        for (uid, entry) in &mut self.entries {
            if entry.waits_since.is_some() && has_result(entry) {
                entry.waits_since = None;
                effects.push(Effect::AttemptToOrphan(uid.clone()));
            }
        }
    }
}
