//! Tracks whether the objects of a custom resource may have been deleted with their CustomResourceDefinition (R5f).
//!
//! The watch of definitions and the watch of a custom resource are not ordered, and a new definition can take the name
//! of a deleted one.
//!
//! - If the watch of definitions is behind, it still shows the old definition when the objects disappear. So an attempt
//!   reads the definition after it has found an owner gone, and compares the UID.
//! - If it is ahead, it shows the new definition while the graph still has objects of the old one. So the definition
//!   counts as deleted until the resource has been listed again.

use std::time::Duration;

use gc_api::{ApiResource, Kinds, OwnerReference, Reply, Target};
use gc_graph::{Graph, Observation, Uid, group_of};
use hashbrown::{HashMap, HashSet};
use serde::{Deserialize, Serialize};

const GROUP: &str = "apiextensions.k8s.io";
const KIND: &str = "CustomResourceDefinition";

/// The minimum time for which a deleted CRD is remembered. This is long enough for discovery to stop returning its
/// kind, and for the dependents of its objects to reach the graph.
const DEFINITION_LASTS: Duration = Duration::from_secs(600);
/// The maximum number of entries in [`Definitions::checked_owners`]. A full set is cleared, which only causes reads.
const CHECKED_OWNERS_MAX: usize = 1_000;

/// The CustomResourceDefinitions, by name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Definitions {
    /// The UID of each definition that is not being deleted. Only the watch adds entries.
    #[serde(default)]
    current: HashMap<String, Uid>,
    /// The UID of each definition that is being deleted or gone, and when this was last seen.
    #[serde(rename = "deleted_definitions")]
    deleted: HashMap<String, (Uid, Duration)>,
    /// The definitions in `current` that have taken the name of a deleted one.
    #[serde(default)]
    replaced: HashMap<String, Replaced>,
    /// Owners that were not deleted with their definition: a read has found the definition intact afterwards.
    #[serde(default)]
    checked_owners: HashSet<Uid>,
    /// True in the replay of a recording that lacks this field. Such a recording has no reads of definitions and no
    /// relists after a replacement, so `current` and `replaced` stay empty.
    #[serde(default = "is_missing")]
    tracks_only_deletions: bool,
}

fn is_missing() -> bool {
    true
}

#[derive(Clone, Copy, Debug, Serialize, Deserialize)]
struct Replaced {
    /// When the watch showed the new definition.
    at: Duration,
    list: List,
}

/// The progress of the first list of the resource that begins after [`Replaced::at`].
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
enum List {
    Needed,
    Begun,
    Done,
}

impl Definitions {
    /// Records whether a CustomResourceDefinition is being deleted or gone. Ignores objects of other kinds.
    pub(crate) fn observe(&mut self, seen: &Observation<'_>, is_deleted: bool, graph: &Graph, now: Duration) {
        if seen.kind != KIND || group_of(seen.api_version) != GROUP {
            return;
        }
        let uid = Uid::new(seen.uid);
        if is_deleted {
            return self.record_deleted(seen.name, uid, graph, now);
        }
        let was_deleted = self.deleted.remove(seen.name).is_some();
        if self.tracks_only_deletions {
            return;
        }
        let before = self.current.insert(seen.name.into(), uid.clone());
        if was_deleted || before.is_some_and(|before| before != uid) {
            self.replaced.insert(seen.name.into(), Replaced { at: now, list: List::Needed });
        }
    }

    /// Records the deletion of the definitions that a list has removed from the graph.
    pub(super) fn delete_unlisted(&mut self, graph: &Graph, now: Duration) {
        let is_gone = |uid: &Uid| graph.get(uid).is_none_or(|node| node.is_virtual());
        let gone: Vec<(String, Uid)> = self.current.extract_if(|_, uid| is_gone(uid)).collect();
        gone.into_iter().for_each(|(name, uid)| self.record_deleted(&name, uid, graph, now));
    }

    fn record_deleted(&mut self, name: &str, uid: Uid, graph: &Graph, now: Duration) {
        self.current.remove(name);
        self.replaced.remove(name);
        self.deleted.retain(|_, (uid, at)| now < *at + DEFINITION_LASTS || graph.get(uid).is_some());
        self.deleted.insert(name.into(), (uid, now));
    }

    /// Whether the graph may have objects of `resource` that belong to a deleted definition.
    pub(super) fn is_deleted(&self, resource: &ApiResource) -> bool {
        self.deleted.contains_key(&resource.to_string())
            || self.replaced(resource).is_some_and(|it| it.list != List::Done)
    }

    /// Whether the definition of `resource` was replaced so recently that dependents of its old objects may still
    /// appear in the graph.
    pub(super) fn was_just_replaced(&self, resource: &ApiResource, now: Duration) -> bool {
        self.replaced(resource).is_some_and(|it| now < it.at + DEFINITION_LASTS)
    }

    /// Whether the definition of `resource` was replaced, and no list of the resource has begun since.
    pub(super) fn needs_list(&self, resource: &ApiResource) -> bool {
        self.replaced(resource).is_some_and(|it| it.list == List::Needed)
    }

    pub(super) fn begin_list(&mut self, resource: &ApiResource, began_at: Duration) {
        let replaced = self.replaced.get_mut(&resource.to_string());
        if let Some(replaced) = replaced.filter(|it| it.list == List::Needed && it.at <= began_at) {
            replaced.list = List::Begun;
        }
    }

    /// Returns whether this list is the first one that has only objects of the new definition.
    pub(super) fn end_list(&mut self, resource: &ApiResource) -> bool {
        let replaced = self.replaced.get_mut(&resource.to_string()).filter(|it| it.list == List::Begun);
        replaced.map(|it| it.list = List::Done).is_some()
    }

    /// Forgets the results of reads, because deleted owners can exist again after a restore (S7).
    pub(crate) fn begin_epoch(&mut self) {
        self.checked_owners.clear();
    }

    fn replaced(&self, resource: &ApiResource) -> Option<&Replaced> {
        self.replaced.get(&resource.to_string())
    }

    /// The name and the UID of the definition of this owner, unless a read has already checked it for this owner.
    fn unchecked(&self, owner: &OwnerReference, kinds: &Kinds) -> Option<(&String, &Uid)> {
        let resource = kinds.resolve_any_version(&owner.api_version, &owner.kind)?;
        let definition = self.current.get_key_value(&resource.to_string());
        definition.filter(|_| !self.checked_owners.contains(&Uid::new(&owner.uid)))
    }
}

/// A read that shows whether an owner was deleted with its definition.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct DefinitionRead {
    pub(crate) target: Target,
    /// The UID that the watch has shown for the definition.
    uid: Uid,
    /// The owners of this kind that were gone or waiting before the read was sent.
    owners: Vec<Uid>,
}

impl Definitions {
    /// The read that checks the first definition of these `owners` that is not checked yet, if any.
    pub(crate) fn next_read(&self, owners: &[OwnerReference], kinds: &Kinds) -> Option<DefinitionRead> {
        let mut unchecked = super::limited_owners(owners)
            .filter_map(|owner| Some((self.unchecked(owner, kinds)?, Uid::new(&owner.uid))));
        let ((name, uid), first) = unchecked.next()?;
        let others = unchecked.filter(|((other, _), _)| *other == name).map(|(_, owner)| owner);
        let resource = kinds.resolve_in_group(GROUP, KIND)?.clone();
        Some(DefinitionRead {
            target: Target { resource, namespace: String::new(), name: name.clone() },
            uid: uid.clone(),
            owners: others.chain([first]).collect(),
        })
    }

    /// Applies the reply to `read`. Returns the reply as an error if it says nothing about the definition.
    pub(crate) fn apply_read(
        &mut self,
        read: &DefinitionRead,
        reply: Reply,
        graph: &Graph,
        now: Duration,
    ) -> Result<(), Box<Reply>> {
        let DefinitionRead { target, uid, owners } = read;
        let is_intact = match reply {
            Reply::Object(live) | Reply::Malformed(live) => {
                Uid::new(&live.uid) == *uid && !live.being_deleted
            }
            Reply::NotFound { proof: true } => false,
            other => return Err(Box::new(other)),
        };
        if is_intact {
            if CHECKED_OWNERS_MAX <= self.checked_owners.len() {
                self.checked_owners.clear();
            }
            self.checked_owners.extend(owners.iter().cloned());
        } else if self.current.get(&target.name) == Some(uid) {
            // Otherwise the watch has shown the deletion during the read, and perhaps the new definition too.
            self.record_deleted(&target.name, uid.clone(), graph, now);
        }
        Ok(())
    }
}
