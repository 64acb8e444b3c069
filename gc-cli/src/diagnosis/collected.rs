//! Finds what the garbage collector deletes once some objects are gone.

use std::collections::BTreeSet;

use gc_api::is_built_in;
use gc_graph::{Node, Uid};
use gc_why::{Collected, Ownership};
use gc_why_client::object_id;

use super::holders;
use crate::cluster::{Cluster, ClusterView, Gap};

/// The result of [`collected`].
#[derive(Default)]
pub(crate) struct Cascade {
    pub(crate) collected: Collected,
    /// Those of its unlisted resources that the user may not list.
    pub(crate) forbidden: BTreeSet<String>,
}

/// `owners` must be in the inventory. A list that fails is part of the answer. It makes the command incomplete only for
/// Kubernetes' own resources, so that `release` still works while an unrelated API or conversion webhook is down.
pub(crate) fn collected(cluster: &mut ClusterView, owners: &[Uid]) -> Cascade {
    holders::forget_report(cluster);
    let before = cluster.gaps.all();
    let listed = cluster.listed.clone();
    if !listed.contains(&gc_inventory::Scope::Cluster) {
        cluster.list_families(owners);
    }
    let mut collected = predict(cluster, owners);
    collected.unlisted = cluster.gaps.missing_resources();
    let forbidden = cluster.gaps.forbidden();
    if !collected.unlisted.is_empty() {
        // Later questions have to notice these failures themselves.
        cluster.listed = listed;
        cluster.gaps.remove(|gap| match gap {
            _ if before.contains(gap) => false,
            Gap::Unlisted(name, _) => !cluster.resource_named(name).is_some_and(|it| is_built_in(&it.group)),
            _ => gap.is_forbidden(),
        });
    }
    Cascade { collected, forbidden }
}

fn predict(cluster: &ClusterView, owners: &[Uid]) -> Collected {
    let inventory = &cluster.inventory;
    let targets: Vec<_> = owners.iter().map(|uid| (uid.clone(), inventory.policy_of(uid))).collect();
    let deleted = inventory.preview_each(&cluster.kinds, &targets).deleted;
    let mut nodes: Vec<Node<'_>> = deleted.iter().filter_map(|uid| inventory.graph().get(uid)).collect();
    nodes.sort_by_cached_key(|node| object_id(*node));
    let is_going_anyway = |node: &Node<'_>| node.is_being_deleted() || owners.contains(&node.uid());
    let containers =
        nodes.iter().filter(|node| matches!(node.kind(), "Namespace" | "CustomResourceDefinition"));
    let (going_anyway, collected_containers): (Vec<Node<'_>>, Vec<Node<'_>>) =
        containers.copied().partition(is_going_anyway);
    let mut collected = Collected::default();
    let mut dependents = Vec::new();
    for node in nodes {
        if is_going_anyway(&node) || going_anyway.iter().any(|it| contains(cluster, *it, node)) {
            continue;
        }
        collected.objects.push(object_id(node));
        if collected_containers.iter().any(|it| contains(cluster, *it, node)) {
            collected.contents.push(object_id(node));
        } else {
            dependents.push(node);
        }
    }
    collected.keepable = find_keepable(cluster, &dependents, owners).map(Box::new);
    collected
}

/// The first of `dependents` that one `release --owner` keeps. That command fails in a terminating namespace.
fn find_keepable(cluster: &ClusterView, dependents: &[Node<'_>], owners: &[Uid]) -> Option<Ownership> {
    for node in dependents.iter().filter(|node| node.named_owners().count() == 1) {
        let Some(owner) = node.owners().find(|owner| owners.contains(&owner.uid())) else { continue };
        let namespace = node.namespace();
        if !*cluster.terminating_namespaces.get(namespace, || is_terminating(cluster, namespace)) {
            return Some(Ownership { dependent: object_id(*node), owner: object_id(owner) });
        }
    }
    None
}

/// A namespace that cannot be read does not count, because only an example depends on the answer.
fn is_terminating(cluster: &Cluster, namespace: &str) -> bool {
    if namespace.is_empty() {
        return false;
    }
    let resource = cluster.built_in("", "namespaces");
    resource
        .and_then(|it| cluster.get_metadata(it, "", namespace).for_advice())
        .is_some_and(|it| it.being_deleted)
}

/// Whether `container` is the namespace or the definition of `node`.
fn contains(cluster: &ClusterView, container: Node<'_>, node: Node<'_>) -> bool {
    match container.kind() {
        "Namespace" => node.namespace() == container.name(),
        "CustomResourceDefinition" => {
            cluster.inventory.resource(node).is_some_and(|resource| resource.to_string() == container.name())
        }
        _ => false,
    }
}
