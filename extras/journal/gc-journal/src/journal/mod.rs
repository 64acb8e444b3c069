//! The journal: what was deleted or changed, and why.
//!
//! It has an entry for each write request, with the facts that the decision was based on, and for each observed
//! deletion by another client. When the journal is full, it drops its oldest entries.
//!
//! An entry stores only the direct owners of its object. The root of a cascade is found by following the owners'
//! entries. In a cascade of a hundred thousand objects, the owner's entry may be evicted early, so [`Journal`] keeps a
//! summary of each owner for as long as an entry refers to it. A namespace and a CustomResourceDefinition cause the
//! deletion of their contents without owner references; the module `containers` tracks them. A claim causes the
//! deletion of its volume; see the module `reclaim`.

mod as_text;
mod bypass;
mod causes;
mod containers;
mod deletions;
mod disks;
mod live_volumes;
mod moment;
mod observe;
mod reclaim;
mod record;
mod sizes;
mod stored;
mod summary;
mod timeline;
mod volumes;

use std::borrow::Cow;
use std::collections::VecDeque;
use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, OwnerReference, PatchedField, Reply, Request};
use gc_core::{Class, FactSource, OwnerFact, Reason};
use gc_fair::memory::{shorten, shrink};
use gc_graph::{Coordinate, Uid};
use hashbrown::HashMap;
use jiff::Timestamp;
use serde::{Deserialize, Serialize};

use containers::Containers;
use moment::{Moment, PROVEN_LAG_MAX};

pub use deletions::{Cause, DELETED_OBJECTS_MAX, DeletedObject, DeletionQuery, Deletions};
pub use disks::{Disk, DiskState, Risk};
pub use record::{ActionName, DeletionRecord, OwnerRecord, Query, RECORDS_MAX, Record};
pub use sizes::{PastCascade, SIZES_KEPT};
pub use stored::{Restorer, StoredRecord};
pub use summary::{RootCause, Summary};
pub use timeline::Timeline;
pub use volumes::{ClaimAndVolume, DeletedVolume, Fate, Volumes, retain_command};

/// The maximum number of owners stored per entry, since an object can have a hundred thousand.
const OWNERS_MAX: usize = 8;
/// Longer UIDs in owner references are not stored. Real UIDs have 36 bytes.
const UID_BYTES_MAX: usize = 64;
/// The approximate overhead of the allocator and the hash tables for each entry or owner.
const OVERHEAD_BYTES: usize = 100;
/// The answer in the entry of a successful request.
const ACCEPTED: &str = "accepted";

/// The variant of a [`Reason`], without its fields.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum ReasonName {
    /// See [`Reason::Owners`].
    Owners,
    /// See [`Reason::Orphaned`].
    Orphaned,
    /// See [`Reason::DependentsDone`].
    DependentsDone,
    /// See [`Reason::BlockingCycle`].
    BlockingCycle,
    /// See [`Reason::Expired`].
    Expired,
    /// See [`Reason::NamespaceDeleted`].
    NamespaceDeleted,
    /// The reason is unknown, because another client deleted the object. Also for a request that only protects an
    /// object or finishes its deletion; see [`Journal::record_without_reason`].
    Unknown,
}

#[derive(Clone, Debug)]
struct Entry {
    at: Duration,
    resource: Arc<ApiResource>,
    namespace: Box<str>,
    name: Box<str>,
    uid: Uid,
    action: ActionName,
    /// The propagation policy of a delete request; empty for patches and observed deletions.
    policy: &'static str,
    reason: ReasonName,
    owners: Box<[OwnerEntry]>,
    /// The API server's answer; empty if there was no request, or if it is still in flight.
    answer: Cow<'static, str>,
    /// Whether the request failed and is known to have had no effect. False for a dry run.
    is_refused: bool,
    /// When a watch reported that the object is gone.
    gone_at: Option<Duration>,
    /// Whether a watch has shown that the object is terminating or gone.
    is_seen: bool,
    /// See [`Moment::version`].
    version: u64,
    /// See [`Moment::is_late`].
    is_late: bool,
    /// Whether it is known that no garbage collector deleted the object, so that its owners are not the cause.
    is_bypass: bool,
    /// See [`Journal::is_ephemeral`].
    is_ephemeral: bool,
    /// See [`Journal::is_scratch`].
    is_scratch: bool,
    /// See [`Fate::Destroyed`].
    is_destroyed: bool,
}

#[derive(Clone, Debug)]
struct OwnerEntry {
    uid: Uid,
    /// `None` if it was not known whether the owner exists.
    class: Option<Class>,
    source: FactSource,
    age_ms: u32,
    /// The kind and the name in the reference, if the owner was absent and no deletion under this name was observed. The
    /// UID may belong to an object of another kind or name.
    absent_as: Option<Box<Name>>,
}

/// A summary of an object that entries name as an owner.
#[derive(Clone, Debug, Default)]
struct Owner {
    object: Name,
    /// Whether the kind and name in `object` are known to be correct. This is true if they come from the owner's
    /// deletion entry, or from an owner reference by which the owner was found.
    is_name_known: bool,
    /// When the owner was deleted, or first known to be absent.
    deleted: Option<Moment>,
    /// Set when the owner's entry is evicted.
    place: Option<Place>,
    /// Whether the journal had an entry for the owner's deletion. Set when that entry is evicted.
    was_observed: bool,
    /// The chain of deletions that caused the owner's deletion, root last. Set when the owner's entry is evicted.
    causes: Box<[Deletion]>,
    /// How many times entries and containers refer to this owner. The summary is dropped when this reaches zero.
    uses: usize,
}

/// The kind and the name of an object.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
struct Name {
    api_version: Box<str>,
    kind: Box<str>,
    /// Empty if owner references disagree about the name for this UID.
    name: Box<str>,
}

/// The deletion of an object.
#[derive(Clone, Debug)]
struct Deletion {
    object: Name,
    /// `None` if the object is known only from owner references.
    place: Option<Place>,
    uid: Uid,
    moment: Moment,
    /// Whether the deletion was observed. If not, the object may never have existed.
    was_observed: bool,
}

/// The resource and the namespace of an object.
#[derive(Clone, Debug)]
struct Place {
    resource: Arc<ApiResource>,
    namespace: Box<str>,
}

/// A log of the most recent deletions and patches, with bounded memory.
#[derive(Clone, Debug, Default)]
pub struct Journal {
    audit_id_prefix: String,
    /// The wall-clock time from which the times of entries are measured.
    started: Timestamp,
    bytes_max: usize,
    bytes: usize,
    entries: VecDeque<Entry>,
    /// The sequence number of the oldest entry.
    first: u64,
    /// For each object, the sequence number of the entry for its deletion. If another client deleted the object, this
    /// is the entry for that deletion. Otherwise it is the entry for the delete request that worked, or the latest.
    deletions: HashMap<Uid, u64>,
    containers: Containers,
    owners: HashMap<Uid, Owner>,
    /// The sizes of cascades, by the UID of their root. They are kept after the entries are evicted.
    sizes: HashMap<Uid, sizes::Size>,
    /// Since when this instance is the cluster's garbage collector, if it is.
    collecting_since: Option<Duration>,
    /// When an object was last deleted that another garbage collector may have deleted.
    last_race: Duration,
    /// When each terminating volume was last seen with the finalizer of its provisioner.
    reclaiming: HashMap<Uid, Duration>,
    /// See [`Journal::revised_numbers`].
    revised: Vec<u64>,
}

/// Methods that add entries.
impl Journal {
    /// An empty journal, which allocates nothing before the first entry. `instance` must be different for each process,
    /// so that audit IDs are unique. `started` is the wall-clock time that corresponds to a `now` of zero.
    pub fn new(instance: String, started: Timestamp, bytes_max: usize) -> Journal {
        Journal { audit_id_prefix: instance, started, bytes_max, first: 1, ..Journal::default() }
    }

    /// Corrects the wall-clock times of all entries if the system clock was changed, for example by NTP after a boot.
    /// `time` is the wall-clock time at `now`.
    pub fn set_system_time(&mut self, now: Duration, time: Timestamp) {
        let started = time.checked_sub(now).unwrap_or(self.started);
        if started.duration_since(self.started).as_secs() != 0 {
            self.started = started;
        }
    }

    /// The number of entries.
    pub fn entry_count(&self) -> usize {
        self.entries.len()
    }

    /// The sequence number of the next entry.
    pub fn next_number(&self) -> u64 {
        self.first + self.entries.len() as u64
    }

    /// Records a request before it is sent. Returns the number of the entry, or `None` for a read.
    pub fn record(&mut self, now: Duration, request: &Request, reason: Reason<'_>) -> Option<u64> {
        self.record_request(now, request, Some(reason))
    }

    /// Like [`Journal::record`], for a patch of a protection finalizer, or a DELETE that ends the grace period of a
    /// terminating pod. That DELETE does not count as the pod's deletion, so the earlier entry and its causes stay valid.
    pub fn record_without_reason(&mut self, now: Duration, request: &Request) -> Option<u64> {
        self.record_request(now, request, None)
    }

    fn record_request(
        &mut self,
        now: Duration,
        request: &Request,
        reason: Option<Reason<'_>>,
    ) -> Option<u64> {
        let (target, uid, action, policy) = match request {
            Request::Read(_) => return None,
            Request::Delete { target, uid, policy, .. } => (target, uid, ActionName::Delete, policy.as_str()),
            Request::Patch { target, uid, change: PatchedField::OwnerReferences, .. } => {
                (target, uid, ActionName::PatchOwnerReferences, "")
            }
            Request::Patch { target, uid, change: PatchedField::Finalizers, .. } => {
                (target, uid, ActionName::PatchFinalizers, "")
            }
        };
        let (reason, owners) = match reason {
            None => (ReasonName::Unknown, [].into()),
            Some(Reason::Owners(references, classes, facts)) => {
                let known = references.iter().zip(classes).zip(facts).take(OWNERS_MAX);
                let owners = known.map(|((owner, class), fact)| {
                    self.add_owner(now, owner, (*fact != OwnerFact::UNREADABLE).then_some(*class), *fact)
                });
                (ReasonName::Owners, owners.collect())
            }
            Some(Reason::Orphaned(owner)) => {
                // `owner` is only a UID. Look up its kind and name in the journal.
                let owner = self.reference_to(owner);
                let fact = OwnerFact { source: FactSource::Watch, since: now };
                (ReasonName::Orphaned, [self.add_owner(now, &owner, Some(Class::Orphaned), fact)].into())
            }
            Some(Reason::DependentsDone) => (ReasonName::DependentsDone, [].into()),
            Some(Reason::BlockingCycle) => (ReasonName::BlockingCycle, [].into()),
            Some(Reason::Expired) => (ReasonName::Expired, [].into()),
            Some(Reason::NamespaceDeleted) => (ReasonName::NamespaceDeleted, [].into()),
        };
        Some(self.push(Entry {
            at: now,
            resource: Arc::clone(&target.resource),
            namespace: target.namespace.as_str().into(),
            name: target.name.as_str().into(),
            uid: uid.clone(),
            action,
            policy,
            reason,
            owners,
            answer: "".into(),
            is_refused: false,
            gone_at: None,
            is_seen: false,
            version: 0,
            is_late: false,
            is_bypass: false,
            is_ephemeral: false,
            is_scratch: false,
            is_destroyed: false,
        }))
    }

    /// Adds the server's answer to the entry with this number.
    pub fn answered(&mut self, number: u64, reply: &Reply) {
        let Some(entry) = self.entry_mut(number) else { return };
        let before = entry.bytes();
        (entry.answer, entry.is_refused) = match reply {
            Reply::Object(_) | Reply::Malformed(_) | Reply::Fields(_) | Reply::Deleted => {
                (ACCEPTED.into(), false)
            }
            Reply::DryRun => {
                if entry.action == ActionName::Delete {
                    entry.action = ActionName::WouldDelete;
                }
                ("not sent: this is a dry run".into(), false)
            }
            other => {
                let reason = shorten(&Reply::describe(Some(other.clone())));
                // A timeout or a 5xx does not count as refused, because the server may still have applied the request.
                (reason.into_string().into(), !matches!(other, Reply::Failed(_)))
            }
        };
        let after = entry.bytes();
        // If the object is deleted although this request had no effect, another client has deleted it, such as a second
        // garbage collector. So far the journal has attributed the deletion to this request. Correct that with a new
        // entry.
        let lost_race =
            ((entry.is_refused || *reply == Reply::DryRun) && entry.is_seen).then(|| entry.clone());
        self.bytes = self.bytes + after - before;
        if let Some(request) = lost_race {
            self.push_observed(request.gone_at.unwrap_or(request.at), request);
        }
    }

    /// Records that another client deleted the object of `request`. The new entry reuses the request's evidence.
    fn push_observed(&mut self, at: Duration, request: Entry) {
        for OwnerEntry { uid, .. } in &request.owners {
            self.owners.entry(uid.clone()).and_modify(|owner| owner.uses += 1);
        }
        self.push(Entry {
            at,
            action: ActionName::ObservedDeletion,
            policy: "",
            reason: ReasonName::Unknown,
            answer: "".into(),
            is_refused: false,
            ..request
        });
    }

    fn push(&mut self, entry: Entry) -> u64 {
        let number = self.next_number();
        // If the journal already has an entry for a deletion by another client, `deletions` keeps pointing to it.
        // So it does for a DELETE that has worked, even if it timed out: it is repeated while the watch is behind. Much
        // later, the object can only have come back with a restore of the API server.
        let stays = |it: &Entry| {
            let is_recent = it.gone_at.is_none_or(|gone| entry.at <= gone + PROVEN_LAG_MAX);
            let has_worked = it.action == ActionName::Delete && it.is_confirmed_deletion();
            it.action == ActionName::ObservedDeletion || has_worked && is_recent
        };
        if entry.is_deletion() && !self.deletion_entry(&entry.uid).is_some_and(stays) {
            self.deletions.insert(entry.uid.clone(), number);
        }
        self.bytes += entry.bytes();
        self.entries.push_back(entry);
        self.drop_old_containers();
        while self.bytes_max < self.bytes && self.drop_oldest() {}
        shrink(&mut self.deletions);
        shrink(&mut self.owners);
        number
    }

    fn add_owner(
        &mut self,
        now: Duration,
        reference: &OwnerReference,
        class: Option<Class>,
        fact: OwnerFact,
    ) -> OwnerEntry {
        // An overlong UID cannot belong to a real object, so it is not stored.
        let uid = if UID_BYTES_MAX < reference.uid.len() { Uid::default() } else { Uid::new(&reference.uid) };
        let object = Name::new(&reference.api_version, &reference.kind, &reference.name);
        let is_observed = || {
            let entry = self.deletion_entry(&uid);
            entry.is_some_and(|it| it.resource.kind == *object.kind && it.name == object.name)
        };
        let absent_as = (class == Some(Class::Dangling) && !is_observed()).then(|| Box::new(object.clone()));
        let bytes = &mut self.bytes;
        let owner = self.owners.entry(uid.clone()).or_insert_with(|| {
            let owner = Owner { object: object.clone(), ..Owner::default() };
            *bytes += owner.bytes();
            owner
        });
        owner.uses += 1;
        let was_found = !matches!(class, None | Some(Class::Dangling));
        if was_found && !owner.is_name_known {
            *bytes = *bytes + object.bytes() - owner.object.bytes();
            (owner.object, owner.is_name_known) = (object, true);
        } else if owner.object != object && !owner.is_name_known {
            *bytes -= owner.object.name.len();
            owner.object.name = "".into();
        }
        if matches!(class, Some(Class::Dangling | Class::Waiting)) {
            owner.deleted.get_or_insert(Moment::at(fact.since));
        }
        let age_ms = now.saturating_sub(fact.since).as_millis();
        OwnerEntry {
            uid,
            class,
            source: fact.source,
            age_ms: age_ms.try_into().unwrap_or(u32::MAX),
            absent_as,
        }
    }

    fn reference_to(&self, uid: &Uid) -> OwnerReference {
        let entry = self.deletion_entry(uid).map(Entry::object);
        let name = entry.or_else(|| Some(self.owners.get(uid)?.object.clone()));
        let [api_version, kind, name] = name.unwrap_or_default().texts();
        OwnerReference { api_version, kind, name, uid: uid.to_string(), ..OwnerReference::default() }
    }

    fn entry(&self, number: u64) -> Option<&Entry> {
        self.entries.get(usize::try_from(number.checked_sub(self.first)?).ok()?)
    }

    /// The entry for the deletion of an object.
    fn deletion_entry(&self, uid: &Uid) -> Option<&Entry> {
        self.entry(*self.deletions.get(uid)?).filter(|entry| entry.is_deletion())
    }

    fn entry_mut(&mut self, number: u64) -> Option<&mut Entry> {
        self.entries.get_mut(usize::try_from(number.checked_sub(self.first)?).ok()?)
    }
}

/// Methods that evict entries.
impl Journal {
    /// Evicts the oldest entry. Returns false if the journal is empty.
    fn drop_oldest(&mut self) -> bool {
        let Some(entry) = self.entries.front() else { return false };
        if self.deletions.get(&entry.uid) == Some(&self.first) {
            // If the object is an owner, copy the causes of its deletion to `self.owners`. The entries of its
            // dependents still need them.
            let (uid, is_owner) = (entry.uid.clone(), self.owners.contains_key(&entry.uid));
            if let Some(deletion) = self.deletion(&uid).filter(|_| is_owner && entry.is_deletion()) {
                self.summarize(deletion, self.causes_of(&uid));
            }
            self.deletions.remove(&uid);
        }
        self.first += 1;
        let Some(entry) = self.entries.pop_front() else { return false };
        self.bytes -= entry.bytes();
        entry.owners.iter().for_each(|owner| self.release_owner(&owner.uid));
        true
    }

    /// Stores an observed deletion and its causes in the summary of its object, if there is one.
    fn summarize(&mut self, deletion: Deletion, causes: Vec<Deletion>) {
        let Some(owner) = self.owners.get_mut(&deletion.uid) else { return };
        self.bytes -= owner.bytes();
        (owner.deleted, owner.was_observed) = (Some(deletion.moment), true);
        (owner.object, owner.is_name_known, owner.causes) = (deletion.object, true, causes.into());
        owner.place = deletion.place;
        self.bytes += owner.bytes();
    }

    /// Drops the summary of an owner if nothing else refers to it.
    fn release_owner(&mut self, uid: &Uid) {
        let Some(owner) = self.owners.get_mut(uid) else { return };
        owner.uses -= 1;
        if owner.uses == 0 {
            self.bytes -= owner.bytes();
            self.owners.remove(uid);
        }
    }

    /// The time from which no entry is missing.
    fn complete_since(&self) -> Duration {
        self.entries.front().filter(|_| 1 < self.first).map_or(Duration::ZERO, |entry| entry.at)
    }
}

/// See [`Journal::record_without_reason`].
fn ends_grace_period(action: ActionName, reason: ReasonName) -> bool {
    matches!(action, ActionName::Delete | ActionName::WouldDelete) && reason == ReasonName::Unknown
}

impl Entry {
    /// Whether the entry is an observed deletion, or a delete request that was not refused. Dry runs count too.
    fn is_deletion(&self) -> bool {
        let is_patch = matches!(self.action, ActionName::PatchOwnerReferences | ActionName::PatchFinalizers);
        !is_patch && !self.is_refused && !ends_grace_period(self.action, self.reason)
    }

    /// Whether the object is known to be terminating or gone.
    fn is_confirmed_deletion(&self) -> bool {
        self.is_deletion() && (self.is_seen || self.answer == ACCEPTED)
    }

    fn moment(&self) -> Moment {
        Moment { at: self.at, version: self.version, is_late: self.is_late }
    }

    fn to_deletion(&self) -> Deletion {
        let place = Some(Place { resource: Arc::clone(&self.resource), namespace: self.namespace.clone() });
        Deletion {
            object: self.object(),
            place,
            uid: self.uid.clone(),
            moment: self.moment(),
            was_observed: true,
        }
    }

    fn object(&self) -> Name {
        Name::new(&self.resource.api_version(), &self.resource.kind, &self.name)
    }

    fn bytes(&self) -> usize {
        let texts = self.namespace.len() + self.name.len() + self.answer.len();
        size_of::<Entry>() + OVERHEAD_BYTES + texts + self.owners.iter().map(OwnerEntry::bytes).sum::<usize>()
    }
}

impl OwnerEntry {
    /// The name in the reference, if the object with this UID has another kind or name.
    fn wrong_name(&self, actual: &Name) -> Option<&Name> {
        // An empty text is unknown. For example, lines of older files have no kind.
        let differ = |a: &str, b: &str| a != b && !a.is_empty() && !b.is_empty();
        self.absent_as
            .as_deref()
            .filter(|it| differ(&it.kind, &actual.kind) || differ(&it.name, &actual.name))
    }

    fn bytes(&self) -> usize {
        size_of::<OwnerEntry>() + self.absent_as.as_ref().map_or(0, |it| size_of::<Name>() + it.bytes())
    }
}

impl Owner {
    fn bytes(&self) -> usize {
        let causes = self
            .causes
            .iter()
            .map(|cause| size_of::<Deletion>() + cause.object.bytes() + cause.namespace().len());
        let namespace = self.place.as_ref().map_or(0, |place| place.namespace.len());
        size_of::<Owner>() + OVERHEAD_BYTES + self.object.bytes() + namespace + causes.sum::<usize>()
    }
}

impl Deletion {
    /// Empty if the object is cluster-scoped, or if its namespace is unknown.
    fn namespace(&self) -> &str {
        self.place.as_ref().map_or("", |place| &place.namespace)
    }

    fn coordinate(&self) -> Coordinate {
        let [api_version, kind, name] = self.object.texts();
        Coordinate { api_version, kind, namespace: self.namespace().into(), name, uid: self.uid.clone() }
    }
}

impl Name {
    fn new(api_version: &str, kind: &str, name: &str) -> Name {
        let [api_version, kind, name] = [api_version, kind, name].map(shorten);
        Name { api_version, kind, name }
    }

    fn texts(&self) -> [String; 3] {
        [&self.api_version, &self.kind, &self.name].map(ToString::to_string)
    }

    fn bytes(&self) -> usize {
        self.api_version.len() + self.kind.len() + self.name.len()
    }
}
