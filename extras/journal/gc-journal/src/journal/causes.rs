//! Finds the deletions that caused an entry.

use gc_core::Class;
use gc_graph::{Coordinate, Uid};

use super::moment::Moment;
use super::{ActionName, Deletion, Entry, Journal};

/// The maximum cascade depth that the journal follows. Cascades of built-in kinds have only a few levels.
const LEVELS_MAX: usize = 32;

impl Journal {
    /// The namespace, definition or owner whose deletion started the cascade that deleted this object. `None` if the
    /// object has no entry, or if no other deletion caused its own.
    pub fn root_cause_of(&self, uid: &Uid) -> Option<Coordinate> {
        Some(self.causes(self.deletion_entry(uid)?).pop()?.coordinate())
    }

    /// The UIDs of the absent owners whose deletion the journal does not have.
    pub fn unobserved_owners(&self) -> impl Iterator<Item = &Uid> {
        self.owners.keys().filter(|uid| self.deleted_at(uid).is_some_and(|(_, was_observed)| !was_observed))
    }

    pub(super) fn deletion(&self, uid: &Uid) -> Option<Deletion> {
        let (moment, was_observed) = self.deleted_at(uid)?;
        if let Some(entry) = self.deletion_entry(uid) {
            return Some(Deletion { moment, ..entry.to_deletion() });
        }
        let owner = self.owners.get(uid)?;
        let (object, place) = (owner.object.clone(), owner.place.clone());
        Some(Deletion { object, place, uid: uid.clone(), moment, was_observed })
    }

    /// When an object was deleted or first known to be absent, and whether its deletion was observed.
    pub(super) fn deleted_at(&self, uid: &Uid) -> Option<(Moment, bool)> {
        let summary = self.owners.get(uid).and_then(|owner| Some((owner.deleted?, owner.was_observed)));
        let Some(entry) = self.deletion_entry(uid) else { return summary };
        // If the first entry of a terminating object was evicted, its removal gets a second one.
        let earlier = summary.filter(|(moment, was_observed)| *was_observed && moment.at < entry.at);
        earlier.or(Some((entry.moment(), true)))
    }

    /// The chain of deletions that caused the deletion of an object, from the direct cause to the root of the cascade.
    pub(super) fn causes_of(&self, uid: &Uid) -> Vec<Deletion> {
        self.deletion_entry(uid).map(|entry| self.causes(entry)).unwrap_or_default()
    }

    /// The chain of deletions that caused this entry, from the direct cause to the root of the cascade.
    pub(super) fn causes(&self, entry: &Entry) -> Vec<Deletion> {
        let mut causes: Vec<Deletion> = Vec::new();
        let (mut effect, mut next) = (entry, self.cause(entry));
        while let Some(deletion) = next.and_then(|uid| self.deletion(uid)) {
            // Stop at ownership cycles.
            let is_known = deletion.uid == entry.uid || causes.iter().any(|it| it.uid == deletion.uid);
            if is_known || LEVELS_MAX <= causes.len() {
                break;
            }
            // A wrong reference is the cause itself, whatever has happened to the object with its UID.
            let reference = effect.owners.iter().find(|it| it.uid == deletion.uid);
            if let Some(object) = reference.and_then(|it| it.wrong_name(&deletion.object)).cloned() {
                causes.push(Deletion { object, place: None, was_observed: false, ..deletion });
                break;
            }
            let own_entry = self.deletion_entry(&deletion.uid);
            (effect, next) = (own_entry.unwrap_or(effect), own_entry.and_then(|entry| self.cause(entry)));
            let summary = self.owners.get(&deletion.uid).filter(|_| next.is_none());
            causes.push(deletion);
            causes.extend(summary.into_iter().flat_map(|owner| owner.causes.iter().cloned()));
        }
        causes.truncate(LEVELS_MAX);
        // The watch of a cause may have been behind, but the cause cannot have happened after its effect.
        let mut latest = entry.at;
        for cause in &mut causes {
            latest = latest.min(cause.moment.at);
            cause.moment.at = latest;
        }
        causes
    }

    /// The object whose deletion caused this entry. For a deletion, this is the owner that was deleted last, or the
    /// deleted namespace, definition or claim if the owners were not the cause. For a patch of owner references, it is
    /// the first owner that was gone or being deleted.
    pub(super) fn cause<'a>(&'a self, entry: &'a Entry) -> Option<&'a Uid> {
        if entry.action == ActionName::PatchOwnerReferences {
            return entry.owners.iter().find(|it| it.class != Some(Class::Solid)).map(|it| &it.uid);
        }
        if !entry.is_deletion() {
            return None;
        }
        let container = self.container_of(entry).or_else(|| self.releasing_claim(entry));
        if entry.is_bypass {
            return container;
        }
        // The contents of a container go in any order, so an owner that was seen to go later is not the cause.
        let came_first =
            |it: &Moment| it.precedes(entry.moment()) && (container.is_none() || it.at <= entry.at);
        let mut last = None;
        for owner in &entry.owners {
            let deletion = self.deleted_at(&owner.uid);
            let was_observed = deletion.is_some_and(|(_, was_observed)| was_observed);
            let deleted_at = deletion.map(|(moment, _)| moment).filter(came_first).map(|it| it.at);
            let is_gone = match owner.class {
                // An owner that nobody has seen deleted explains less than the container.
                Some(Class::Dangling | Class::Waiting) => was_observed || container.is_none(),
                // The owner existed, and no watch has reported its deletion. `deleted_at` is no proof: if another
                // dependent refers to this UID with the wrong kind, that reference counts as dangling and sets
                // `deleted_at`.
                Some(Class::Solid | Class::Orphaned) if !was_observed => false,
                Some(Class::Solid | Class::Orphaned) | None => {
                    entry.action == ActionName::ObservedDeletion
                        && deleted_at.is_some()
                        && !self.has_owner(&owner.uid, &entry.uid)
                }
            };
            if !is_gone {
                // The object still had an existing owner, so its owners did not cause its deletion.
                return container;
            }
            last = last.max(Some((deleted_at, &owner.uid)));
        }
        last.map(|(_, uid)| uid).or(container)
    }

    /// Whether the deletion entry of `uid` names `owner` as an owner. Used to detect two objects that own each other.
    fn has_owner(&self, uid: &Uid, owner: &Uid) -> bool {
        self.deletion_entry(uid).is_some_and(|entry| entry.owners.iter().any(|it| it.uid == *owner))
    }
}
