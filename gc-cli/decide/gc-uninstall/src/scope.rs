//! Which objects a plan needs, so that its memory follows the deletion and not the cluster.
//!
//! A plan needs whole namespaces where something is deleted. Of the rest of the cluster it needs only the *outline*.

use std::collections::BTreeSet;

use gc_api::{Kinds, MetaRef};
use gc_graph::{Node, Uid};
use gc_inventory::{Inventory, Scope};

use crate::kind::ROUTINE;

/// Whether a deletion outside of its namespace can delete or strand an object: it is cluster-scoped, may have a
/// cluster-scoped owner, or needs a controller that runs in the cluster.
pub fn is_in_outline(meta: &MetaRef<'_>, kinds: &Kinds) -> bool {
    let mut owners = meta.owner_references.iter().map(|owner| kinds.resolve(owner.api_version, owner.kind));
    meta.namespace.is_empty()
        || meta
            .finalizers
            .iter()
            .any(|name| !ROUTINE.contains(name) && *name != "batch.kubernetes.io/job-tracking")
        || owners.any(|resource| resource.is_none_or(|resource| !resource.namespaced))
}

/// What has to be listed for the deletion of `objects`. [`Scope::Cluster`] stands for the outline. Call this again after
/// listing, because the new objects can lead to more namespaces.
pub fn related(inventory: &Inventory, objects: &[Uid]) -> BTreeSet<Scope> {
    let graph = inventory.graph();
    let (mut scopes, mut seen) = (BTreeSet::new(), BTreeSet::new());
    let mut open: Vec<Node<'_>> = objects.iter().filter_map(|uid| graph.get(uid)).collect();
    while let Some(node) = open.pop() {
        // The dependents of a namespaced object are in its namespace.
        if node.namespace().is_empty() && seen.insert(node.uid()) {
            open.extend(node.dependents());
        }
        for scope in inventory.family_scopes(node) {
            if let (true, Scope::Resource(name)) = (scopes.insert(scope.clone()), &scope) {
                let parts = name.split_once('.');
                open.extend(graph.nodes().filter(|it| {
                    inventory.resource(*it).is_some_and(|of| parts == Some((&of.resource, &of.group)))
                }));
            }
        }
    }
    scopes
}
