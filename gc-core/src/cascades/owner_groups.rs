//! Owners of one kind that are deleted together (R5f): their CustomResourceDefinition was deleted, their resource is no
//! longer served, or they are missing from a relist. All their dependents count as one cascade. If each owner had its
//! own cascade, a mass deletion could stay below the limit.

use std::time::Duration;

use gc_api::expected::Defines;
use gc_api::{ApiResource, Kinds};
use gc_graph::{Coordinate, Effect, Graph, Node, SourceId, Uid};
use hashbrown::{HashMap, HashSet};
use serde::{Deserialize, Serialize};

use super::definitions::Definitions;
use super::{CascadeContext, Cascades, GroupKind, Root};

/// The minimum time between two searches for the owners of a kind, because each reads all nodes of the graph.
const SEARCH_INTERVAL: Duration = Duration::from_secs(5);

/// The owners that were deleted together, by kind. Memory is bounded by the size of the graph, because an owner leaves
/// its group when it has no dependents left.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct OwnerGroups {
    #[serde(with = "crate::pairs")]
    groups: HashMap<GroupKind, Group>,
    #[serde(flatten)]
    pub(crate) definitions: Definitions,
}

#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Group {
    owners: HashSet<Uid>,
    next_search_at: Duration,
    /// Whether a search has added the owners that are still in the graph, because their definition is deleted.
    #[serde(default)]
    has_observed_owners: bool,
}

impl OwnerGroups {
    pub(super) fn owners_len(&self) -> usize {
        self.groups.values().map(|group| group.owners.len()).sum()
    }

    pub(super) fn is_empty(&self) -> bool {
        self.groups.is_empty()
    }

    /// Groups all owners of a resource's kind when the resource stops being served. They may be gone by the time it is
    /// served again.
    pub(crate) fn add_unserved(&mut self, source: SourceId, context: &CascadeContext<'_>) {
        if let Some(resource) = context.watches.resource(source)
            && (1 < context.graph.source_len(source) || self.definitions.is_deleted(resource))
            && !context.limits.is_empty()
        {
            let kind = GroupKind::of_resource(resource);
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
            group.has_observed_owners &= has_deleted_definition;
            !group.owners.is_empty()
        });
        self.groups = groups;
    }

    pub(super) fn owners(&self, kind: &GroupKind) -> impl Iterator<Item = &Uid> {
        self.groups.get(kind).into_iter().flat_map(|group| &group.owners)
    }

    fn has_deleted_definition(&self, GroupKind { group, kind }: &GroupKind, kinds: &Kinds) -> bool {
        kinds.resolve_in_group(group, kind).is_none_or(|it| self.definitions.is_deleted(it))
    }
}

impl Cascades {
    /// Records that a list of `source` began at `began_at`.
    pub(crate) fn begin_list(&mut self, source: SourceId, began_at: Duration, context: &CascadeContext<'_>) {
        if let Some(resource) = context.watches.resource(source) {
            self.groups.definitions.begin_list(resource, began_at);
        }
    }

    /// Records that a list of `source` has ended, and that the graph has removed the objects that are missing from it.
    pub(crate) fn end_list(&mut self, source: SourceId, context: &CascadeContext<'_>) {
        let Some(resource) = context.watches.resource(source) else { return };
        if Defines::of(resource) == Some(Defines::Resources) {
            self.groups.definitions.delete_unlisted(context.graph, context.now);
        }
        self.group_replaced_owners(resource, context);
    }

    /// The resources among `served` that must be listed again, because their definition was replaced. A resource that
    /// is not watched is never listed, so its owners are grouped at once.
    pub(crate) fn resources_to_relist<'r>(
        &mut self,
        served: &'r [ApiResource],
        is_ignored: impl Fn(&ApiResource) -> bool,
        context: &CascadeContext<'_>,
    ) -> Vec<&'r ApiResource> {
        if context.limits.is_empty() {
            return Vec::new();
        }
        let replaced = served.iter().filter(|it| self.groups.definitions.needs_list(it));
        let (ignored, watched): (Vec<_>, Vec<_>) = replaced.partition(|it| is_ignored(it));
        for resource in ignored {
            self.groups.definitions.begin_list(resource, context.now);
            self.group_replaced_owners(resource, context);
        }
        watched
    }

    /// After the first list of a replaced definition's objects, groups the owners that are gone. Those that exist
    /// belong to the new definition, and leave the group. A standby does this too, although it runs no attempts.
    fn group_replaced_owners(&mut self, resource: &ApiResource, context: &CascadeContext<'_>) {
        if self.groups.definitions.end_list(resource) && !context.limits.is_empty() {
            self.search_group(&GroupKind::of_resource(resource), context);
        }
    }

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
        let is_member = group.is_some_and(|group| group.owners.contains(&owner.uid));
        // The graph may learn of a dependent only after its owner's definition was replaced, or after this instance has
        // inherited the held cascade. The dependent's owner was never observed and is not in the group yet.
        let is_late = context.graph.was_never_observed(&owner.uid);
        let is_inherited = self.get(&Root::Kind(kind.clone())).is_some_and(|it| it.cascade.is_inherited);
        let resource = context.kinds.resolve_in_group(&kind.group, &kind.kind);
        let is_replaced =
            resource.is_some_and(|it| self.groups.definitions.was_just_replaced(it, context.now));
        let has_deleted_definition = self.groups.has_deleted_definition(&kind, context.kinds);
        if !(is_member || has_deleted_definition || (is_late && (is_inherited || is_replaced))) {
            return None;
        }
        // Search even for a member: a group that a list has formed lacks the owners that are still in the graph.
        let is_due = group.is_none_or(|it| {
            it.next_search_at <= context.now || (has_deleted_definition && !it.has_observed_owners)
        });
        let must_search = is_due && (has_deleted_definition || (is_late && is_replaced));
        if must_search {
            self.search_group(&kind, context);
        }
        let group = self.groups.groups.entry(kind.clone()).or_default();
        group.owners.insert(owner.uid.clone());
        if must_search {
            group.next_search_at = context.now + SEARCH_INTERVAL;
            group.has_observed_owners = has_deleted_definition;
        }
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
        self.groups.groups.entry(kind.clone()).or_default().owners.extend(owners);
        // Force a recount of the cascade, because the last count does not include the dependents of the new owners.
        self.admitted.remove(&Root::Kind(kind.clone()));
        self.groups.prune(context.graph, context.kinds);
    }
}
