//! The objects of a held deletion, and the state of their owners, as the user's own lists show them.

use std::collections::BTreeSet;

use gc_core::explain::Scope;
use gc_core::{CascadeCause, HeldCascade, OwnerReference};
use gc_graph::{Node, OwnerState, Uid, group_of};

use crate::cluster::Cluster;

const DEFINITIONS: &str = "customresourcedefinitions.apiextensions.k8s.io";

/// Whether an owner can keep its dependent.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(super) enum Owner {
    Stays,
    /// The owner does not exist, or is being deleted.
    Goes,
    /// The owner could not be read.
    Unknown,
}

/// What the lists have shown besides the objects, which are in the inventory.
pub(super) struct Listing {
    /// All held deletions.
    holds: Vec<HeldCascade>,
    /// The names of the CustomResourceDefinitions that are being deleted.
    deleted_definitions: BTreeSet<String>,
}

impl Listing {
    /// Lists all objects that the `selected` deletions can contain. `holds` are all held deletions.
    pub(super) fn read(cluster: &mut Cluster, selected: &[HeldCascade], holds: &[HeldCascade]) -> Listing {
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
            cluster.list(vec![Scope::Cluster]);
        } else {
            cluster.list(scopes.into_iter().chain([Scope::Resource(DEFINITIONS.into())]).collect());
        }
        cluster.read_missing_owners();
        let deleted =
            cluster.inventory.graph().nodes().filter(|it| it.is_being_deleted() && is_definition(*it));
        Listing {
            holds: [holds, selected].concat(),
            deleted_definitions: deleted.map(|it| it.name().to_owned()).collect(),
        }
    }

    /// The direct and indirect dependents in `hold`, sorted. Some may be terminating.
    pub(super) fn objects(&self, cluster: &Cluster, hold: &HeldCascade) -> Vec<Uid> {
        let (graph, mut objects) = (cluster.inventory.graph(), Vec::new());
        let visit = |node: Node<'_>| objects.push(node.uid());
        if let CascadeCause::Owner(owner) = &hold.cause {
            graph.cascade(&owner.uid, &owner.namespace, usize::MAX, visit);
        } else {
            let mut owners = BTreeSet::new();
            for node in graph.nodes() {
                let is_root = |(reference, state): &(OwnerReference, OwnerState<'_>)| {
                    hold.covers(reference, node.namespace())
                        && self.owner(cluster, node, reference, *state) == Owner::Goes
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
    pub(super) fn owner(
        &self,
        cluster: &Cluster,
        dependent: Node<'_>,
        reference: &OwnerReference,
        state: OwnerState<'_>,
    ) -> Owner {
        let OwnerReference { api_version, kind, name, .. } = reference;
        if let OwnerState::Observed(owner) = state {
            let is_found = owner.is_found_by([api_version, kind, name], dependent.namespace());
            let stays = owner.is_orphaning() || !self.is_terminating(cluster, owner);
            return if is_found && stays { Owner::Stays } else { Owner::Goes };
        }
        let is_held = |it: &HeldCascade| {
            matches!(it.cause, CascadeCause::Owner(_)) && it.covers(reference, dependent.namespace())
        };
        if cluster.inventory.is_absent(&reference.coordinate_in(dependent.namespace()))
            || is_removed(cluster, reference)
            || self.holds.iter().any(is_held)
        {
            Owner::Goes
        } else {
            Owner::Unknown
        }
    }

    /// Whether `node` or its definition is being deleted.
    pub(super) fn is_terminating(&self, cluster: &Cluster, node: Node<'_>) -> bool {
        node.is_being_deleted()
            || cluster
                .inventory
                .resource(node)
                .is_some_and(|it| self.deleted_definitions.contains(&it.to_string()))
    }
}

/// Whether the API server does not serve the kind of `owner`, and not because of a failure.
pub(super) fn is_removed(cluster: &Cluster, owner: &OwnerReference) -> bool {
    let group = group_of(&owner.api_version);
    !cluster.discovery.resources.iter().any(|it| it.group == group && it.kind == owner.kind)
        && !cluster.discovery.failed.iter().any(|(version, _)| group_of(version) == group)
}

/// Says so if `namespace` is gone or being deleted. No hold keeps its objects then.
pub(super) fn loss_of_namespace(cluster: &Cluster, namespace: &str) -> Option<String> {
    let namespaces = cluster.built_in("", "namespaces").filter(|_| !namespace.is_empty())?;
    let state = match cluster.client.read(namespaces, "", namespace) {
        Ok(meta) if meta.being_deleted => "is being deleted",
        Err(gc_client::Error::Status(status)) if status.proves_absent(namespaces, namespace) => "is gone",
        _ => return None,
    };
    Some(format!("the namespace {namespace} {state}, with all its objects"))
}

fn is_definition(node: Node<'_>) -> bool {
    node.kind() == "CustomResourceDefinition" && group_of(node.api_version()) == "apiextensions.k8s.io"
}
