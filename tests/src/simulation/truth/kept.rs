//! The dependents that must survive a deletion with Orphan which the collector has not completed.

use gc_api::Target;
use gc_client::OwnerReference;

use super::{Cause, Check, Object, Owner, Truth, Violation, show_reference};

/// When a collector process was shown something.
#[derive(Clone, Copy, Debug)]
pub(super) struct Shown {
    life: u32,
    step: u64,
}

impl Truth {
    /// Call this when the collector is shown the current version of an object.
    pub(super) fn note_shown_policy(&mut self, uid: &str) {
        if self.objects.get(uid).is_some_and(Object::is_orphaning) {
            self.shown_orphaning.insert(uid.to_owned(), Shown { life: self.life, step: self.step });
        }
    }

    /// Records that a watch has shown the deletion of `owner` while `dependent` was known to name it.
    pub(in crate::simulation) fn note_lost_owner(&mut self, dependent: String, owner: String) {
        let shown = self.shown.get(&dependent).copied().unwrap_or_default();
        if let Some(reference) = self.references.get_mut(&(dependent, owner))
            && reference.since.1 <= shown
        {
            reference.owner_lost = Some(Shown { life: self.life, step: self.step });
        }
    }

    /// Records that an attempt, which began in step `since` and failed to release another dependent, has left this one
    /// out. kube-controller-manager patches all known dependents in each attempt.
    pub(in crate::simulation) fn note_skipped(&mut self, dependent: String, owner: String, since: u64) {
        let is_orphaning = self.orphaning_since.get(&owner).is_some_and(|began| *began < since);
        let shown = self.shown.get(&dependent).copied().unwrap_or_default();
        if let Some(reference) = self.references.get_mut(&(dependent, owner)) {
            let is_known = reference.since.0 < since && reference.since.1 <= shown;
            reference.was_skipped |= is_orphaning && is_known && self.restored_at < since;
        }
    }

    /// Records that an attempt, which began in step `since`, has ended without this release while the owner is still
    /// orphaning. For this process, Foreground can no longer replace that policy (O2).
    pub(in crate::simulation) fn note_failed_release(
        &mut self,
        dependent: String,
        owner: String,
        since: u64,
    ) {
        let is_orphaning = self.orphaning_since.get(&owner).is_some_and(|began| *began < since);
        if let Some(reference) = self.references.get_mut(&(dependent, owner))
            && is_orphaning
            && self.restored_at < since
        {
            reference.release_failed = Some(Shown { life: self.life, step: self.step });
        }
    }

    /// Checks the deletion of `dependent` against one of its references.
    pub(super) fn judge_kept(
        &self,
        dependent: &Object,
        reference: &OwnerReference,
        cause: &Cause,
    ) -> Result<(), Violation> {
        if !self.is_correct(dependent, reference) {
            return Ok(());
        }
        let key = (dependent.meta.uid.clone(), reference.uid.clone());
        let was_skipped = self.references.get(&key).is_some_and(|it| it.was_skipped);
        let why = if was_skipped && !self.older_builds.contains(&cause.life) {
            "kube-controller-manager would have released it from"
        } else if self.is_known(self.references.get(&key).and_then(|it| it.release_failed), cause) {
            "it could not be released from"
        } else if self.is_known(self.shown_orphaning.get(&reference.uid).copied(), cause) {
            "Orphan is the last policy that was seen of"
        } else {
            return Ok(());
        };
        Check::OrphanDeleted.fail(format!(
            "{} was deleted; {why} {}",
            dependent.show(),
            show_reference(reference)
        ))
    }

    /// Checks that a release does not leave only references to owners that the collector has seen go.
    /// kube-controller-manager removes these without a read, and the dependent stays.
    pub(super) fn judge_remaining(
        &self,
        before: &Object,
        after: &Object,
        cause: &Cause,
    ) -> Result<(), Violation> {
        let namespace = &before.meta.namespace;
        let mut owners = before.meta.owner_references.iter().map(|it| self.owner(namespace, it));
        let remaining = &after.meta.owner_references;
        if after.meta.being_deleted || remaining.is_empty() || !owners.any(|it| it == Owner::Orphaning) {
            return Ok(());
        }
        if remaining.iter().all(|reference| self.is_lost(after, reference, cause)) {
            return Check::OrphanDeleted.fail(format!("the release of {} has made it garbage", after.show()));
        }
        Ok(())
    }

    pub(in crate::simulation) fn note_failed_read(&mut self, target: &Target) {
        let Some(uid) = self.uid_at(&target.resource, &target.namespace, &target.name) else { return };
        let uid = uid.to_owned();
        if let Some(failed_at) = self.brought_back.get_mut(&uid) {
            *failed_at = Some(self.step);
        }
    }

    /// Whether another owner orphans `dependent`, while the collector cannot know that a restore has brought this owner
    /// back. The reference may then go: if the owner were still gone, it would make the orphan garbage.
    pub(super) fn is_restored_unnoticed(
        &self,
        dependent: &Object,
        owner: &OwnerReference,
        cause: &Cause,
    ) -> bool {
        let is_orphaned = dependent.meta.owner_references.iter().any(|other| {
            self.orphaning_since.contains_key(&other.uid) || self.orphaning_until.contains_key(&other.uid)
        });
        let read_failed_at = self.brought_back.get(&owner.uid).copied().flatten();
        is_orphaned && !self.was_shown(&owner.uid) && read_failed_at.is_some_and(|step| cause.since <= step)
    }

    fn is_lost(&self, dependent: &Object, reference: &OwnerReference, cause: &Cause) -> bool {
        let key = (dependent.meta.uid.clone(), reference.uid.clone());
        let lost = self.references.get(&key).and_then(|it| it.owner_lost);
        self.is_known(lost, cause) && self.is_correct(dependent, reference)
    }

    /// Whether the attempt began after its process was shown a fact, and no restore has made the fact void.
    fn is_known(&self, shown: Option<Shown>, cause: &Cause) -> bool {
        shown.is_some_and(|it| it.life == cause.life && self.restored_at < it.step && it.step < cause.since)
    }

    /// Whether the reference has the kind and the name of an object that could ever own `dependent`.
    fn is_correct(&self, dependent: &Object, reference: &OwnerReference) -> bool {
        self.past.iter().any(|owner| {
            owner.meta.uid == reference.uid
                && owner.meta.name == reference.name
                && owner.kind.kind == reference.kind
                && owner.kind.preferred() == reference.api_version
                && (!owner.kind.namespaced || owner.meta.namespace == dependent.meta.namespace)
        })
    }
}
