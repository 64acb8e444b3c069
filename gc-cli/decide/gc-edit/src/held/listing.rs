//! The objects of a held deletion, and the state of their owners, as the user's own lists show them.

use std::collections::BTreeSet;

use gc_api::{Discovery, OwnerReference};
use gc_core::cascades::{CascadeCause, HeldCascade};
use gc_graph::{Node, OwnerState, Uid, group_of};
use gc_inventory::{Inventory, Scope};

const DEFINITIONS: &str = "customresourcedefinitions.apiextensions.k8s.io";

/// Whether an owner can keep its dependent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Owner {
    Stays,
    /// The owner does not exist, or is being deleted.
    Goes,
    /// The owner could not be read.
    Unknown,
}

/// What to list for the objects of the `selected` holds.
pub fn scopes(selected: &[HeldCascade]) -> Vec<Scope> {
    let scope = |hold: &HeldCascade| match &hold.cause {
        CascadeCause::Owner(owner) if !owner.namespace.is_empty() => {
            Scope::Namespace(owner.namespace.clone())
        }
        CascadeCause::Restored if !hold.namespace.is_empty() => Scope::Namespace(hold.namespace.clone()),
        _ => Scope::Cluster,
    };
    let scopes: BTreeSet<Scope> = selected.iter().map(scope).collect();
    // One cluster-wide list is faster than many lists by namespace.
    if scopes.contains(&Scope::Cluster) || 10 <= scopes.len() {
        return vec![Scope::Cluster];
    }
    scopes.into_iter().chain([Scope::Resource(DEFINITIONS.into())]).collect()
}

/// What the caller has read.
#[derive(Debug)]
pub struct Listing<'a> {
    pub(crate) inventory: &'a Inventory,
    pub(crate) discovery: &'a Discovery,
    pub(crate) holds: &'a [HeldCascade],
    /// The names of the CustomResourceDefinitions that are being deleted.
    deleted_definitions: BTreeSet<String>,
}

impl<'a> Listing<'a> {
    /// `holds` are all held deletions.
    pub fn new(inventory: &'a Inventory, discovery: &'a Discovery, holds: &'a [HeldCascade]) -> Listing<'a> {
        let deleted = inventory.graph().nodes().filter(|it| it.is_being_deleted() && is_definition(*it));
        Listing {
            inventory,
            discovery,
            holds,
            deleted_definitions: deleted.map(|it| it.name().to_owned()).collect(),
        }
    }

    /// Whether the API server does not serve the kind of `owner`, and not because of a failure.
    pub(crate) fn is_removed(&self, owner: &OwnerReference) -> bool {
        let group = group_of(&owner.api_version);
        !self.discovery.resources.iter().any(|it| it.group == group && it.kind == owner.kind)
            && !self.discovery.failed.iter().any(|(version, _)| group_of(version) == group)
    }

    /// The direct and indirect dependents in `hold`, sorted. Some may be terminating.
    pub fn objects(&self, hold: &HeldCascade) -> Vec<Uid> {
        let (graph, mut objects) = (self.inventory.graph(), Vec::new());
        let visit = |node: Node<'_>| objects.push(node.uid());
        if let CascadeCause::Owner(owner) = &hold.cause {
            graph.cascade(&owner.uid, &owner.namespace, usize::MAX, visit);
        } else {
            let mut owners = BTreeSet::new();
            for node in graph.nodes() {
                let is_root = |(reference, state): &(OwnerReference, OwnerState<'_>)| {
                    hold.covers(reference, node.namespace())
                        && self.owner(node, reference, *state) == Owner::Goes
                        && (hold.cause != CascadeCause::Restored || self.is_restored(node, reference, *state))
                };
                owners.extend(node.owner_states().filter(is_root).map(|(it, _)| Uid::new(&it.uid)));
            }
            graph.cascade_of_owners(&owners, usize::MAX, visit);
        }
        if hold.cause == CascadeCause::Restored && !hold.namespace.is_empty() {
            objects.retain(|uid| graph.get(uid).is_some_and(|it| it.namespace() == hold.namespace));
        }
        objects.sort_unstable();
        objects
    }

    /// Whether the owner is gone, and no other hold accounts for that.
    fn is_restored(&self, node: Node<'_>, reference: &OwnerReference, state: OwnerState<'_>) -> bool {
        let mut others = self.holds.iter().filter(|it| it.cause != CascadeCause::Restored);
        !matches!(state, OwnerState::Observed(_)) && !others.any(|it| it.covers(reference, node.namespace()))
    }

    /// Judges one owner of `dependent`.
    pub(crate) fn owner(
        &self,

        dependent: Node<'_>,
        reference: &OwnerReference,
        state: OwnerState<'_>,
    ) -> Owner {
        let OwnerReference { api_version, kind, name, .. } = reference;
        if let OwnerState::Observed(owner) = state {
            let is_found = owner.is_found_by([api_version, kind, name], dependent.namespace());
            let stays = owner.is_orphaning() || !self.is_terminating(owner);
            return if is_found && stays { Owner::Stays } else { Owner::Goes };
        }
        let is_held = |it: &HeldCascade| {
            matches!(it.cause, CascadeCause::Owner(_)) && it.covers(reference, dependent.namespace())
        };
        if self.inventory.is_absent(&reference.coordinate_in(dependent.namespace()))
            || self.is_removed(reference)
            || self.holds.iter().any(is_held)
        {
            Owner::Goes
        } else {
            Owner::Unknown
        }
    }

    /// Whether `node` or its definition is being deleted.
    pub(crate) fn is_terminating(&self, node: Node<'_>) -> bool {
        node.is_being_deleted()
            || self
                .inventory
                .resource(node)
                .is_some_and(|it| self.deleted_definitions.contains(&it.to_string()))
    }
}

fn is_definition(node: Node<'_>) -> bool {
    (group_of(node.api_version()), node.kind()) == ("apiextensions.k8s.io", "CustomResourceDefinition")
}
