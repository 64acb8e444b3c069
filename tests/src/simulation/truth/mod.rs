//! The expected state, derived from the server's history of writes, and the checks of the collector's writes.
//!
//! The checks never read the collector's graph, so they also cover objects that are wrongly missing from it.

mod kept;

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gc_api::{ApiResource, FOREGROUND_FINALIZER, ORPHAN_FINALIZER, Propagation, Request};
use gc_client::{ObjectMeta, OwnerReference};
use serde_json::Value;

pub(super) use super::checks::{Check, Violation};
use super::job_truth::{self, Jobs};
use super::kinds::{DEFINITIONS, JOB, KINDS, Kind, all_kinds};
use super::stored_record::Stored;
use crate::sim::{ApiServer, INVALID_TEXT, Write, object_meta};

/// The user agent of the collector.
pub(super) const COLLECTOR: &str = "gc";
/// The user agent of the TTL controller. The checks use it to tell this controller's writes from the collector's.
pub(super) const EXPIRER: &str = "gc-ttl";
pub(super) const USER: &str = "user";
/// A number of finalizers that kube-apiserver accepts, but that is too large for gc-client.
pub(super) const FINALIZERS: u32 = 64_000;

/// The collector starts deleting when the initial lists are complete, or after this timeout (S4).
const FIRST_LISTS_WITHIN: Duration = Duration::from_secs(30);

/// An object in its current state on the server.
#[derive(Clone, Debug)]
pub(super) struct Object {
    pub kind: &'static Kind,
    pub meta: ObjectMeta,
    /// Whether gc-client cannot decode the whole object (S9). Such an object still blocks its owners, but the collector
    /// must not change it.
    pub is_malformed: bool,
}

impl Object {
    pub(super) fn is_waiting(&self) -> bool {
        self.meta.being_deleted && self.has(FOREGROUND_FINALIZER) && !self.has(ORPHAN_FINALIZER)
    }

    pub(super) fn is_orphaning(&self) -> bool {
        self.meta.being_deleted && self.has(ORPHAN_FINALIZER)
    }

    pub(super) fn has(&self, finalizer: &str) -> bool {
        self.meta.finalizers.iter().any(|f| f == finalizer)
    }

    pub(super) fn blocks(&self, owner_uid: &str) -> bool {
        self.meta.owner_references.iter().any(|r| r.uid == owner_uid && r.block_owner_deletion == Some(true))
    }

    pub(super) fn names(&self, owner_uid: &str) -> bool {
        self.meta.owner_references.iter().any(|r| r.uid == owner_uid)
    }

    pub(super) fn path(&self) -> String {
        self.kind.path(&self.meta.namespace, &self.meta.name)
    }

    pub(super) fn show(&self) -> String {
        let Object { kind, meta, .. } = self;
        let at = if meta.namespace.is_empty() { String::new() } else { format!(" @{}", meta.namespace) };
        format!("{}/{}{at} {}", kind.short, meta.name, short_uid(&meta.uid))
    }
}

/// The start of a UID, which is enough to distinguish objects in a trace.
pub(super) fn short_uid(uid: &str) -> &str {
    uid.get(..8).unwrap_or(uid)
}

/// The state of the owner in an owner reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Owner {
    /// The owner exists and is not in foreground or Orphan deletion. Its kind is served, its name and UID match, and it
    /// is cluster-scoped or in the dependent's namespace.
    Solid,
    /// The owner exists and is in foreground deletion.
    Waiting,
    /// The owner exists and is being deleted with the finalizer `orphan`.
    Orphaning,
    /// The kind is served, but no object has this name and UID.
    Absent,
    /// The owner does not exist, but the collector may be unable to prove it. Either the kind is no longer served, or
    /// the reference names an API version that is not served.
    AbsentUnserved,
    /// The kind has never been served, or it is no longer served but the owner still exists.
    NotServed,
    /// The reference can never be resolved: a cluster-scoped dependent references a namespaced kind, or the owner's
    /// name is invalid.
    Unresolvable,
}

/// Describes the collector's request that caused a write.
#[derive(Clone, Debug)]
pub(super) struct Cause {
    /// The step in which the attempt began. See `Truth::waited`.
    pub since: u64,
    /// The number of the collector process that sent the request. Each restart increments this number.
    pub life: u32,
    pub is_delete: bool,
    /// The policy of a DELETE.
    policy: Option<Propagation>,
}

impl Cause {
    pub(super) fn of(request: &Request, since: u64, life: u32) -> Cause {
        let policy = if let Request::Delete { policy, .. } = request { Some(*policy) } else { None };
        Cause { since, life, is_delete: policy.is_some(), policy }
    }
}

/// An owner reference of a dependent.
#[derive(Clone, Copy, Debug, Default)]
struct Reference {
    /// The step in which the reference was written, and the resourceVersion that this write gave the dependent.
    since: (u64, u64),
    /// Like `since`, for the write that made the reference blocking. `None` if the reference is not blocking.
    blocks_since: Option<(u64, u64)>,
    /// See [`Truth::note_skipped`].
    was_skipped: bool,
    /// See [`Truth::note_failed_release`].
    release_failed: Option<kept::Shown>,
    /// See [`Truth::note_lost_owner`].
    owner_lost: Option<kept::Shown>,
}

/// An owner whose `orphan` finalizer the collector has removed.
#[derive(Clone, Debug)]
struct Orphaned {
    /// Whether the owner was deleted with Foreground afterwards.
    is_replaced: bool,
    life: u32,
    /// The step in which the owner's Orphan deletion began.
    since: u64,
    kind: &'static Kind,
    namespace: String,
    name: String,
}

/// The expected state. Each write on the server updates it.
#[derive(Clone, Debug, Default)]
pub(super) struct Truth {
    /// The existing objects, by UID.
    pub objects: BTreeMap<String, Object>,
    /// All objects that ever existed, in the order of their creation.
    pub past: Vec<Object>,
    places: BTreeMap<(String, String, String), String>,
    definitions: BTreeSet<String>,
    served_once: BTreeSet<String>,
    pub jobs: Jobs,
    pub record: Stored,
    /// The collector processes that ignore the record.
    pub older_builds: BTreeSet<u32>,
    writes_seen: usize,
    pub step: u64,
    /// The virtual time at which each step began.
    began: Vec<Duration>,
    /// The number of objects that the collector has deleted.
    pub deleted: u64,
    /// The number of the current collector process, as in `Cause::life`.
    pub life: u32,
    /// Checks whose failures are ignored.
    ignored: BTreeSet<Check>,
    /// The step in which the server was last restored from a backup.
    restored_at: u64,
    /// The objects that the last restore has brought back, each with the step in which a read of it last failed.
    brought_back: BTreeMap<String, Option<u64>>,
    waiting_until: BTreeMap<String, u64>,
    orphaning_until: BTreeMap<String, u64>,
    orphaning_since: BTreeMap<String, u64>,
    orphaned: BTreeMap<String, Orphaned>,
    /// The owners that the collector has seen orphaning, and that were not in foreground deletion afterwards.
    shown_orphaning: BTreeMap<String, kept::Shown>,
    /// The owner references, keyed by (dependent UID, owner UID).
    references: BTreeMap<(String, String), Reference>,
    /// The newest resourceVersion of each object that the collector has observed since its last start or the last
    /// restore.
    shown: BTreeMap<String, u64>,
    /// The group versions that discovery has returned since the last start of the collector.
    announced: BTreeSet<String>,
    /// The step and the time of the last start of the collector.
    life_began: (u64, Duration),
}

impl Truth {
    /// Creates an empty expected state, which does not report failures of the checks in `ignored`.
    pub(super) fn new(ignored: BTreeSet<Check>) -> Truth {
        Truth { ignored, ..Truth::default() }
    }

    /// Rolls the expected state back to `backup` after a restore of the server.
    pub(super) fn go_back_to(&mut self, backup: &Truth) {
        let now = std::mem::replace(self, backup.clone());
        let brought_back = self.objects.keys().filter(|uid| !now.objects.contains_key(*uid));
        self.brought_back = brought_back.map(|uid| (uid.clone(), None)).collect();
        self.past = now.past;
        self.served_once.extend(now.served_once);
        (self.writes_seen, self.step, self.deleted, self.life) =
            (now.writes_seen, now.step, now.deleted, now.life);
        self.ignored = now.ignored;
        self.older_builds = now.older_builds;
        self.jobs.go_back_from(now.jobs);
        self.restored_at = now.step;
        self.life_began = now.life_began;
        self.announced = now.announced;
        self.shown.clear();
        // A worker may still be orphaning the dependents of an owner whose deletion the restore has undone. This is
        // allowed, because it deletes nothing.
        let orphaning = now.orphaning_since.into_keys().chain(now.orphaning_until.into_keys());
        self.orphaning_until.extend(orphaning.map(|uid| (uid, now.step)));
    }

    /// Records a start of the collector, and resets what it has observed.
    pub(super) fn begin_life(&mut self, now: Duration) {
        self.life += 1;
        self.life_began = (self.step, now);
        self.shown.clear();
        self.announced.clear();
    }

    /// Records that a suspended collector leads again. It does not wait for new lists.
    pub(super) fn resume_life(&mut self) {
        self.begin_life(Duration::ZERO);
        self.life_began = (0, Duration::ZERO);
    }

    /// Records that discovery has returned these group versions to the collector.
    pub(super) fn note_announced(&mut self, group_versions: impl Iterator<Item = String>) {
        self.announced.extend(group_versions);
    }

    /// Whether the collector can know that a kind exists. Custom kinds are known from their CRDs. Other kinds are known
    /// from discovery only, because the simulated server has no APIServices.
    fn can_be_expected(&self, kind: &Kind) -> bool {
        kind.custom || self.announced.contains(&kind.preferred())
    }

    /// Records that the collector has observed the object `uid` at resourceVersion `version`, in a list or watch.
    pub(super) fn note_shown(&mut self, uid: &str, version: &str) {
        if self.objects.get(uid).is_some_and(|object| object.meta.resource_version == version) {
            self.note_shown_policy(uid);
        }
        let version: u64 = version.parse().unwrap_or_default();
        let shown = self.shown.entry(uid.to_owned()).or_default();
        *shown = version.max(*shown);
    }

    /// Whether the collector has observed the object `uid` in a list or watch.
    pub(super) fn was_shown(&self, uid: &str) -> bool {
        self.shown.contains_key(uid)
    }

    /// Checks and applies the server's new writes. `cause` describes the collector's request, if there is one.
    pub(super) fn catch_up(&mut self, server: &ApiServer, cause: Option<&Cause>) -> Result<(), Violation> {
        for write in server.writes().skip(self.writes_seen) {
            self.writes_seen += 1;
            self.take(write, cause)?;
        }
        Ok(())
    }

    fn take(&mut self, write: &Write, cause: Option<&Cause>) -> Result<(), Violation> {
        if write.resource == DEFINITIONS {
            if write.user_agent == COLLECTOR {
                return Check::OtherWrite.fail(format!("{} of {}", write.resource, write.key));
            }
            self.take_definition(write);
            return Ok(());
        }
        if write.user_agent == EXPIRER {
            self.unless_ignored(job_truth::judge(write, server_ms(self.began(self.step))))?;
            self.jobs.expired += 1;
        }
        let Some(kind) = Kind::stored_in(&write.resource) else { return Ok(()) };
        if kind == &JOB {
            self.jobs.take(write);
        }
        let meta = |value: &Option<std::sync::Arc<Value>>| {
            value.as_ref().map(|v| Object { kind, meta: object_meta(v), is_malformed: is_malformed(v) })
        };
        let (before, after) = (meta(&write.before), meta(&write.after));
        if write.user_agent == COLLECTOR {
            self.unless_ignored(self.judge(before.as_ref(), after.as_ref(), cause))?;
            self.deleted += u64::from(cause.is_some_and(|cause| cause.is_delete));
        }
        self.apply(before.as_ref(), after, cause.filter(|_| write.user_agent == COLLECTOR));
        Ok(())
    }

    pub(super) fn unless_ignored(&self, judged: Result<(), Violation>) -> Result<(), Violation> {
        judged.or_else(|found| if self.ignored.contains(&found.check) { Ok(()) } else { Err(found) })
    }

    fn take_definition(&mut self, write: &Write) {
        if write.after.is_some() {
            self.definitions.insert(write.key.clone());
            self.served_once.insert(write.key.clone());
        } else {
            self.definitions.remove(&write.key);
        }
    }

    pub(super) fn is_served(&self, kind: &Kind) -> bool {
        !kind.custom || self.definitions.contains(&kind.store())
    }

    pub(super) fn owner(&self, namespace: &str, reference: &OwnerReference) -> Owner {
        let exact = Kind::named(&reference.api_version, &reference.kind);
        let Some(kind) = exact.or_else(|| Kind::in_another_version(&reference.api_version, &reference.kind))
        else {
            return Owner::NotServed;
        };
        if !self.is_served(kind) {
            let was_served = self.served_once.contains(&kind.store());
            let exists = self.objects.get(&reference.uid).is_some_and(|owner| owner.kind == kind);
            return if was_served && !exists { Owner::AbsentUnserved } else { Owner::NotServed };
        }
        let impossible =
            matches!(reference.name.as_str(), "" | "." | "..") || reference.name.contains(['/', '%']);
        if (kind.namespaced && namespace.is_empty()) || impossible {
            return Owner::Unresolvable;
        }
        let namespace = if kind.namespaced { namespace } else { "" };
        match self.at(kind, namespace, &reference.name).filter(|owner| owner.meta.uid == reference.uid) {
            None if exact.is_some() => Owner::Absent,
            // The owner is absent, but the referenced API version is not served. If the collector never saw the owner,
            // it is allowed to keep the dependent.
            None => Owner::AbsentUnserved,
            Some(owner) if owner.is_waiting() => Owner::Waiting,
            Some(owner) if owner.is_orphaning() => Owner::Orphaning,
            Some(_) => Owner::Solid,
        }
    }

    /// The UID of the object `namespace`/`name` of `resource`, if it exists.
    pub(super) fn uid_at(&self, resource: &ApiResource, namespace: &str, name: &str) -> Option<&str> {
        let kind = all_kinds().find(|k| k.group == resource.group && k.plural == resource.resource)?;
        self.at(kind, namespace, name).map(|object| object.meta.uid.as_str())
    }

    fn at(&self, kind: &Kind, namespace: &str, name: &str) -> Option<&Object> {
        self.objects.get(self.places.get(&(kind.store(), namespace.to_owned(), name.to_owned()))?)
    }

    fn judge(
        &self,
        before: Option<&Object>,
        after: Option<&Object>,
        cause: Option<&Cause>,
    ) -> Result<(), Violation> {
        let (Some(before), Some(cause)) = (before, cause) else {
            let what = after.or(before).map(Object::show).unwrap_or_default();
            return Check::OtherWrite.fail(format!("{what}: a write that nobody asked for"));
        };
        if before.is_malformed {
            return Check::MalformedWritten.fail(before.show());
        }
        self.judge_finalizers(before, after, cause)?;
        if cause.is_delete {
            self.judge_deletion(before, cause)?;
            return self.judge_policy(before, cause);
        }
        let Some(after) = after else { return Ok(()) };
        for reference in &before.meta.owner_references {
            let stays = after.meta.owner_references.iter().any(|r| is_same(r, reference));
            if !stays {
                self.judge_removal(before, reference, cause)?;
            }
        }
        self.judge_remaining(before, after, cause)
    }

    /// Checks that only `orphan` and `foregroundDeletion` were added or removed, and that all other finalizers kept
    /// their order.
    fn judge_finalizers(
        &self,
        before: &Object,
        after: Option<&Object>,
        cause: &Cause,
    ) -> Result<(), Violation> {
        let is_foreign = |f: &String| f != FOREGROUND_FINALIZER && f != ORPHAN_FINALIZER;
        let foreign =
            |o: &Object| o.meta.finalizers.iter().filter(|f| is_foreign(f)).cloned().collect::<Vec<_>>();
        let (was, is) = (foreign(before), after.map(foreign).unwrap_or_default());
        if was != is {
            return Check::Finalizers.fail(format!("{}: {was:?} became {is:?}", before.show()));
        }
        let ours_went = [FOREGROUND_FINALIZER, ORPHAN_FINALIZER]
            .iter()
            .any(|f| before.has(f) && !after.is_some_and(|after| after.has(f)));
        if ours_went && !cause.is_delete && !before.meta.being_deleted {
            let what = format!("{} is not being deleted and lost a finalizer", before.show());
            return Check::Finalizers.fail(what);
        }
        Ok(())
    }

    /// Checks that a deleted object had owner references, and that every owner was absent or in foreground deletion.
    fn judge_deletion(&self, before: &Object, cause: &Cause) -> Result<(), Violation> {
        let object = before.show();
        if before.meta.owner_references.is_empty() {
            return Check::LiveOwner.fail(format!("{object} was deleted without having an owner"));
        }
        for reference in &before.meta.owner_references {
            let ignores_record = self.older_builds.contains(&cause.life) && self.record.has(&reference.uid);
            if let Some(orphaned) = self.orphaned_by(before, reference).filter(|_| !ignores_record) {
                let what = format!("{object} was deleted; its owner {orphaned} was deleted with Orphan");
                return Check::OrphanDeleted.fail(what);
            }
            self.judge_kept(before, reference, cause)?;
            let owner = self.owner(&before.meta.namespace, reference);
            let is_right = match owner {
                Owner::Absent | Owner::AbsentUnserved | Owner::Waiting => true,
                // The deletion is still correct if the owner was in foreground deletion when the collector read it.
                Owner::Solid | Owner::Orphaning => self.waited(&reference.uid, cause),
                Owner::NotServed | Owner::Unresolvable => false,
            };
            if !is_right {
                let what =
                    format!("{object} was deleted; its owner {} is {owner:?}", show_reference(reference));
                return Check::LiveOwner.fail(what);
            }
        }
        Ok(())
    }

    /// Checks that a DELETE has the policy that the object's finalizers ask for. Only an owner in foreground deletion
    /// passes its own policy on, as with kube-controller-manager.
    fn judge_policy(&self, before: &Object, cause: &Cause) -> Result<(), Violation> {
        let asked_for = if before.has(ORPHAN_FINALIZER) {
            Propagation::Orphan
        } else if before.has(FOREGROUND_FINALIZER) {
            Propagation::Foreground
        } else {
            Propagation::Background
        };
        let has_waiting_owner = before.meta.owner_references.iter().any(|reference| {
            self.owner(&before.meta.namespace, reference) == Owner::Waiting
                || self.waiting_until.contains_key(&reference.uid)
        });
        match cause.policy {
            Some(Propagation::Foreground) if has_waiting_owner => Ok(()),
            Some(policy) if policy != asked_for => Check::Finalizers
                .fail(format!("{} was deleted with {policy}, not {asked_for}", before.show())),
            _ => Ok(()),
        }
    }

    /// Checks that the removed reference points to an owner that is absent, or in foreground or Orphan deletion.
    fn judge_removal(
        &self,
        before: &Object,
        reference: &OwnerReference,
        cause: &Cause,
    ) -> Result<(), Violation> {
        let owner = self.owner(&before.meta.namespace, reference);
        let is_right = match owner {
            Owner::Absent | Owner::AbsentUnserved | Owner::Waiting | Owner::Orphaning => true,
            Owner::Solid => {
                // The owner may have been in Orphan deletion until a user changed the policy. If the watch lags, the
                // collector still orphans the dependents, as kube-controller-manager would. This is allowed, because it
                // deletes nothing.
                self.waited(&reference.uid, cause)
                    || self.orphaning_until.contains_key(&reference.uid)
                    || self.is_restored_unnoticed(before, reference, cause)
            }
            // An Orphan deletion matches references by UID only.
            Owner::NotServed | Owner::Unresolvable => {
                self.objects.get(&reference.uid).is_some_and(Object::is_orphaning)
                    || self.orphaning_until.contains_key(&reference.uid)
            }
        };
        if is_right {
            return Ok(());
        }
        let (object, reference) = (before.show(), show_reference(reference));
        Check::ReferenceRemoved
            .fail(format!("{object} lost its reference to {reference}, which is {owner:?}"))
    }

    pub(super) fn begin_step(&mut self, now: Duration) {
        self.step += 1;
        self.began.resize(usize::try_from(self.step).unwrap_or(usize::MAX), now);
        self.began.push(now);
    }

    fn began(&self, step: u64) -> Duration {
        let step = usize::try_from(step).unwrap_or(usize::MAX);
        self.began.get(step).copied().unwrap_or_default()
    }

    /// Whether the owner `uid` was in foreground deletion during the attempt, or at most `WAITING_AGE_MAX` before it
    /// began. Returns false if the server was restored from a backup during the attempt.
    fn waited(&self, uid: &str, cause: &Cause) -> bool {
        self.restored_at <= cause.since
            && self
                .waiting_until
                .get(uid)
                .is_some_and(|&until| self.began(cause.since) <= self.began(until) + gc_api::WAITING_AGE_MAX)
    }

    /// If the collector has completed the Orphan deletion of the owner in `reference`, returns a description of that
    /// owner. After a restart of the collector, only references that were written before that deletion began count. The
    /// new process cannot know the deletion policy, unless the owner is still in the orphan record.
    fn orphaned_by(&self, dependent: &Object, reference: &OwnerReference) -> Option<String> {
        let key = (dependent.meta.uid.clone(), reference.uid.clone());
        let is_older = |o: &&Orphaned| self.references.get(&key).is_some_and(|r| r.since.0 < o.since);
        let orphaned = self.orphaned.get(&reference.uid).filter(|o| {
            is_older(o) || !o.is_replaced && (o.life == self.life || self.record.has(&reference.uid))
        })?;
        let kind = Kind::named(&reference.api_version, &reference.kind)?;
        let at_home = orphaned.namespace.is_empty() || orphaned.namespace == dependent.meta.namespace;
        (kind == orphaned.kind && reference.name == orphaned.name && at_home)
            .then(|| show_reference(reference))
    }

    fn apply(&mut self, before: Option<&Object>, after: Option<Object>, cause: Option<&Cause>) {
        if let Some(before) = before {
            self.note_end_of_states(before, after.as_ref(), cause);
            self.objects.remove(&before.meta.uid);
            self.places.remove(&place(before));
            for reference in &before.meta.owner_references {
                if !after.as_ref().is_some_and(|after| after.names(&reference.uid)) {
                    self.references.remove(&(before.meta.uid.clone(), reference.uid.clone()));
                }
            }
        }
        let Some(after) = after else { return };
        if before.is_none() {
            self.past.push(after.clone());
        }
        if after.is_waiting() {
            self.shown_orphaning.remove(&after.meta.uid);
            // If a user has switched the policy from Orphan to Foreground, the object's dependents may be deleted
            // again, except for those that a completed Orphan deletion should have released.
            if let Some(orphaned) = self.orphaned.get_mut(&after.meta.uid) {
                orphaned.is_replaced = true;
            }
        }
        if after.is_orphaning() {
            self.orphaning_since.entry(after.meta.uid.clone()).or_insert(self.step);
        }
        let at = (self.step, after.meta.resource_version.parse().unwrap_or_default());
        for reference in &after.meta.owner_references {
            let key = (after.meta.uid.clone(), reference.uid.clone());
            let blocks = after.blocks(&reference.uid);
            let reference =
                self.references.entry(key).or_insert(Reference { since: at, ..Reference::default() });
            reference.blocks_since = blocks.then(|| reference.blocks_since.unwrap_or(at));
        }
        self.places.insert(place(&after), after.meta.uid.clone());
        self.objects.insert(after.meta.uid.clone(), after);
    }

    fn note_end_of_states(&mut self, before: &Object, after: Option<&Object>, cause: Option<&Cause>) {
        let uid = &before.meta.uid;
        if before.is_waiting() {
            self.waiting_until.insert(uid.clone(), self.step);
        }
        if !before.is_orphaning() {
            return;
        }
        self.orphaning_until.insert(uid.clone(), self.step);
        if after.is_some_and(Object::is_orphaning) {
            return;
        }
        let since = self.orphaning_since.remove(uid).unwrap_or(self.step);
        if let Some(cause) = cause {
            let (life, kind) = (cause.life, before.kind);
            let (namespace, name) = (before.meta.namespace.clone(), before.meta.name.clone());
            self.orphaned
                .insert(uid.clone(), Orphaned { is_replaced: false, life, since, kind, namespace, name });
        }
    }

    /// Checks that `patch` does not remove `finalizer` while the owner must still wait for a dependent.
    pub(super) fn judge_release(
        &self,
        owner_uid: &str,
        patch: &str,
        finalizer: &str,
    ) -> Result<(), Violation> {
        let Some(owner) = self.objects.get(owner_uid) else { return Ok(()) };
        if precondition(patch, "resourceVersion").as_deref() != Some(&*owner.meta.resource_version) {
            // The patch's resourceVersion precondition is stale, so the server will reject it and there is nothing to
            // check.
            return Ok(());
        }
        for dependent in self.objects.values() {
            let key = (dependent.meta.uid.clone(), owner_uid.to_owned());
            let Some(reference) = self.references.get(&key) else { continue };
            let broken = if finalizer == FOREGROUND_FINALIZER {
                self.judge_foreground(owner, dependent, reference)
            } else {
                self.judge_orphaning(owner, dependent, reference)
            };
            if let Some((check, why)) = broken {
                let what = format!("{} loses it while {} {why}", owner.show(), dependent.show());
                return check.fail(what);
            }
        }
        Ok(())
    }

    fn judge_foreground(
        &self,
        owner: &Object,
        dependent: &Object,
        reference: &Reference,
    ) -> Option<(Check, &'static str)> {
        let (step, version) = reference.blocks_since?;
        // D3: a reference from another namespace is invalid, so it does not block the owner.
        let namespaces = [&*owner.meta.namespace, &*dependent.meta.namespace];
        if namespaces[0] != namespaces[1] && !namespaces.contains(&"") {
            return None;
        }
        let is_expected = self.can_be_expected(dependent.kind);
        let (life_step, life_began) = self.life_began;
        let is_starting = self.began(self.step) < life_began + FIRST_LISTS_WITHIN;
        if self.shown.get(&dependent.meta.uid).is_some_and(|shown| version <= *shown) {
            Some((Check::ForegroundTooEarly, "blocks it"))
        } else if is_starting && is_expected && step < life_step && self.restored_at < life_step {
            Some((Check::ForegroundTooEarly, "blocks it and has not been listed yet"))
        } else {
            None
        }
    }

    fn judge_orphaning(
        &self,
        owner: &Object,
        dependent: &Object,
        reference: &Reference,
    ) -> Option<(Check, &'static str)> {
        if self.record.has(&owner.meta.uid) {
            return None;
        }
        let (step, version) = reference.since;
        // Ignore references written after the owner's Orphan deletion began: no collector can reliably see them in
        // time.
        if self.orphaning_since.get(&owner.meta.uid).is_none_or(|since| *since <= step) {
            return None;
        }
        // Ignore references to a namespaced owner in another namespace, because they can never be resolved.
        if !["", &dependent.meta.namespace].contains(&&*owner.meta.namespace) {
            return None;
        }
        if self.shown.get(&dependent.meta.uid).is_some_and(|shown| version <= *shown) {
            return Some((Check::OrphanedTooEarly, "names it"));
        }
        let is_expected = self.can_be_expected(dependent.kind);
        is_expected.then_some((Check::OrphanedBeforeShown, "names it, which no watch has shown"))
    }

    /// Checks that `next` keeps each recorded owner whose dependents only the record protects.
    pub(super) fn judge_record(&self, next: &Stored) -> Result<(), Violation> {
        for ((dependent, owner), reference) in &self.references {
            let (Some(dependent), Some(orphaned)) = (self.objects.get(dependent), self.orphaned.get(owner))
            else {
                continue;
            };
            let needs_record = reference.since.0 < orphaned.since
                && !dependent.meta.being_deleted
                && self.can_be_expected(dependent.kind)
                && ["", &dependent.meta.namespace].contains(&&*orphaned.namespace);
            if needs_record && self.record.has(owner) && !next.has(owner) {
                let what = format!("{} leaves it while {} names it", short_uid(owner), dependent.show());
                return Check::RecordClearedTooEarly.fail(what);
            }
        }
        Ok(())
    }

    /// Whether the collector has completed the Orphan deletion of the owner `uid`.
    pub(super) fn was_orphaned(&self, uid: &str) -> bool {
        self.orphaned.get(uid).is_some_and(|o| o.since <= self.step)
    }

    pub(super) fn kinds_served(&self) -> impl Iterator<Item = &'static Kind> {
        KINDS.iter().filter(|kind| self.is_served(kind))
    }
}

/// The server's clock in Unix milliseconds. A simulation starts on 1 January 2026.
pub(super) fn server_ms(now: Duration) -> i64 {
    1_767_225_600_000 + i64::try_from(now.as_millis()).unwrap_or(i64::MAX / 2)
}

fn place(object: &Object) -> (String, String, String) {
    (object.kind.store(), object.meta.namespace.clone(), object.meta.name.clone())
}

/// Whether two references are equal, apart from `controller` and `blockOwnerDeletion`.
fn is_same(a: &OwnerReference, b: &OwnerReference) -> bool {
    a.uid == b.uid && a.name == b.name && a.kind == b.kind && a.api_version == b.api_version
}

pub(super) fn show_reference(reference: &OwnerReference) -> String {
    let OwnerReference { api_version, kind, name, uid, .. } = reference;
    format!("{api_version} {kind} {name} {}", short_uid(uid))
}

/// Whether an object has too many finalizers, or an owner name that contains [`INVALID_TEXT`]. Half of [`FINALIZERS`]
/// already counts as too many, because users may have removed a few since the object was created.
pub(super) fn is_malformed(object: &Value) -> bool {
    let list = |pointer: &str| object.pointer(pointer).and_then(Value::as_array).map(Vec::as_slice);
    let owners = list("/metadata/ownerReferences").unwrap_or_default();
    owners.iter().any(|owner| owner["name"].as_str().is_some_and(|name| name.contains(INVALID_TEXT)))
        || list("/metadata/finalizers").is_some_and(|finalizers| FINALIZERS as usize / 2 <= finalizers.len())
}

/// Extracts the precondition `field` (`uid` or `resourceVersion`) from a patch.
pub(super) fn precondition(patch: &str, field: &str) -> Option<String> {
    let patch: Value = serde_json::from_str(patch).unwrap_or_default();
    let path = format!("/metadata/{field}");
    let operation = patch.as_array().into_iter().flatten().find(|operation| operation["path"] == *path);
    let value = operation.map_or(&patch["metadata"][field], |operation| &operation["value"]);
    value.as_str().map(str::to_owned)
}
