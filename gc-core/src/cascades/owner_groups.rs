//! Owners of one kind that are deleted together (R5f): their CustomResourceDefinition was deleted, their resource is no
//! longer served, or they are missing from a relist. All their dependents count as one cascade. If each owner had its
//! own cascade, a mass deletion could stay below the limit.

use std::fmt;
use std::time::Duration;

use gc_graph::{Coordinate, Effect, Graph, Node, Observation, SourceId, Uid, group_of};
use hashbrown::{HashMap, HashSet};
use serde::{Deserialize, Serialize};

use super::{CascadeContext, Cascades, Root};
use crate::Kinds;

/// The minimum time between two searches for the owners of a kind, because each reads all nodes of the graph.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5);
/// The minimum time for which a deleted CRD is remembered. This is long enough for discovery to stop returning its
/// kind.
const DEFINITION_LASTS: Duration = Duration::from_secs(600);

/// A kind, in all versions of its API group.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct GroupKind {
    /// Empty for the core group.
    pub group: String,
    /// For example `ReplicaSet`.
    pub kind: String,
}

impl GroupKind {
    fn of(object: &Coordinate) -> GroupKind {
        GroupKind { group: group_of(&object.api_version).into(), kind: object.kind.clone() }
    }
}

impl fmt::Display for GroupKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let dot = if self.group.is_empty() { "" } else { "." };
        write!(f, "{}{dot}{}", self.kind, self.group)
    }
}

/// The owners that were deleted together, by kind. Memory is bounded by the size of the graph, because an owner leaves
/// its group when it has no dependents left.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct OwnerGroups {
    #[serde(with = "crate::recording::pairs")]
    groups: HashMap<GroupKind, Group>,
    /// Maps the name of each deleted CustomResourceDefinition to its UID and the time of its last watch event.
    deleted_definitions: HashMap<String, (Uid, Duration)>,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Group {
    owners: HashSet<Uid>,
    next_search_at: Duration,
}

impl OwnerGroups {
    pub(super) fn owners_len(&self) -> usize {
        self.groups.values().map(|group| group.owners.len()).sum()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Records whether a CustomResourceDefinition is being deleted or gone. Ignores objects of other kinds.
    pub(crate) fn observe(&mut self, seen: &Observation<'_>, is_deleted: bool, graph: &Graph, now: Duration) {
        if seen.kind != "CustomResourceDefinition" || group_of(seen.api_version) != "apiextensions.k8s.io" {
            return;
        }
        let deleted = &mut self.deleted_definitions;
        if is_deleted {
            deleted.retain(|_, (uid, at)| now < *at + DEFINITION_LASTS || graph.get(uid).is_some());
            deleted.insert(seen.name.into(), (Uid::new(seen.uid), now));
        } else {
            deleted.remove(seen.name);
        }
    }

    /// Groups all owners of a resource's kind when the resource stops being served. They may be gone by the time it is
    /// served again.
    pub(crate) fn add_unserved(&mut self, source: SourceId, context: &CascadeContext<'_>) {
        if let Some(resource) = context.watches.resource(source)
            && 1 < context.graph.source_len(source)
            && !context.limits.is_empty()
        {
            let kind = GroupKind { group: resource.group.clone(), kind: resource.kind.clone() };
            let owners = context.graph.owners_of_kind(&resource.group, &resource.kind);
            self.groups.entry(kind).or_default().owners.extend(owners);
        }
    }

    /// Removes the owners that have no dependents any more, or that exist again.
    pub(crate) fn prune(&mut self, graph: &Graph, kinds: &Kinds) {
        let mut groups = std::mem::take(&mut self.groups);
        groups.retain(|kind, group| {
            let has_deleted_definition = self.has_deleted_definition(kind, kinds);
            let is_deleted =
                |uid: &Uid| has_deleted_definition || graph.get(uid).is_none_or(Node::is_virtual);
            group.owners.retain(|uid| graph.is_owner(uid) && is_deleted(uid));
            !group.owners.is_empty()
        });
        self.groups = groups;
    }

    pub(super) fn owners(&self, kind: &GroupKind) -> impl Iterator<Item = &Uid> {
        self.groups.get(kind).into_iter().flat_map(|group| &group.owners)
    }

    fn has_deleted_definition(&self, GroupKind { group, kind }: &GroupKind, kinds: &Kinds) -> bool {
        let deleted = &self.deleted_definitions;
        kinds.resolve_in_group(group, kind).is_none_or(|it| deleted.contains_key(&it.to_string()))
    }
}

impl Cascades {
    /// Groups the owners that are missing from a relist, if there are at least two. `effects` are the effects that the
    /// graph returned when the relist completed.
    pub(crate) fn group_missing_owners(&mut self, effects: &[Effect], context: &CascadeContext<'_>) {
        let missing = effects.iter().filter_map(|effect| match effect {
            Effect::Absent(owner) => Some(owner),
            _ => None,
        });
        let missing: Vec<_> = missing.collect();
        if let [first, _, ..] = missing[..]
            && !context.limits.is_empty()
        {
            self.extend_group(&GroupKind::of(first), missing.iter().map(|it| it.uid.clone()), context);
        }
    }

    /// The kind of this owner, if it was deleted together with others.
    pub(super) fn find_group(
        &mut self,
        owner: &Coordinate,
        context: &CascadeContext<'_>,
    ) -> Option<GroupKind> {
        let kind = GroupKind::of(owner);
        let group = self.groups.groups.get(&kind);
        if group.is_some_and(|group| group.owners.contains(&owner.uid)) {
            return Some(kind);
        }
        // After a restart, the graph may learn of a dependent only after this instance has inherited the held cascade.
        // The dependent's owner was never observed and is not in the group yet, so add it here.
        let is_late = context.graph.was_never_observed(&owner.uid);
        let is_inherited = self.held.get(&Root::Kind(kind.clone())).is_some_and(|it| it.cascade.is_inherited);
        let has_deleted_definition = self.groups.has_deleted_definition(&kind, context.kinds);
        if !(has_deleted_definition || (is_late && is_inherited)) {
            return None;
        }
        if has_deleted_definition && group.is_none_or(|group| group.next_search_at <= context.now) {
            self.search_group(&kind, context);
        }
        self.groups.groups.entry(kind.clone()).or_default().owners.insert(owner.uid.clone());
        Some(kind)
    }

    /// Adds to the group all owners of this kind that are gone. If their CRD is being deleted or their kind is not
    /// served, also adds the owners that are still in the graph.
    pub(super) fn search_group(&mut self, kind: &GroupKind, context: &CascadeContext<'_>) {
        self.extend_group(kind, context.graph.owners_of_kind(&kind.group, &kind.kind), context);
    }

    fn extend_group(
        &mut self,
        kind: &GroupKind,
        owners: impl Iterator<Item = Uid>,
        context: &CascadeContext<'_>,
    ) {
        let group = self.groups.groups.entry(kind.clone()).or_default();
        group.owners.extend(owners);
        group.next_search_at = context.now + SEARCH_INTERVAL;
        // Force a recount of the cascade, because the last count does not include the dependents of the new owners.
        self.admitted.remove(&Root::Kind(kind.clone()));
        self.groups.prune(context.graph, context.kinds);
    }
}
