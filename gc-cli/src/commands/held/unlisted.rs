//! Finds a held deletion by its objects, if a backlog has filled the list that should name it.
//!
//! This only shows that the objects are garbage. Before `keep` changes one, gc-daemon has to name the hold in the Lease.

use std::collections::BTreeMap;

use gc_core::cascades::{CascadeCause, CascadeSize, HeldCascade};
use gc_graph::Uid;
use gc_inventory::Scope;

use super::holds::{Holds, is_named};
use crate::cluster::{Cluster, ClusterView};

/// The unfinished deletions that `words` name and `holds` lacks. Their size is not known.
pub(super) fn find(cluster: &mut ClusterView, holds: &Holds, words: &[String]) -> Vec<HeldCascade> {
    let is_missing = |word: &&String| !holds.held.iter().any(|hold| is_named(cluster, hold, word));
    let missing: Vec<&String> = words.iter().filter(is_missing).collect();
    if missing.is_empty() || holds.gap().is_none() || holds.has_other_lease() {
        return Vec::new();
    }
    let scopes = missing.iter().flat_map(|word| scopes(cluster, word)).collect();
    cluster.list(scopes);
    let mut found: BTreeMap<Uid, HeldCascade> = BTreeMap::new();
    for node in cluster.inventory.graph().nodes() {
        for reference in node.owner_references() {
            let resource = cluster.kinds.resolve(&reference.api_version, &reference.kind);
            let namespace = if resource.is_some_and(|it| it.namespaced) { node.namespace() } else { "" };
            let (key, cause) = (
                format!("{namespace}/{}", reference.uid),
                CascadeCause::Owner(reference.coordinate_in(namespace)),
            );
            let hold = HeldCascade::new(cause, key, namespace.into(), CascadeSize::default());
            if missing.iter().any(|word| is_named(cluster, &hold, word)) {
                found.insert(Uid::new(&reference.uid), hold);
            }
        }
    }
    found.into_values().filter(|hold| is_owner_deleted(cluster, hold)).collect()
}

/// Whether a read shows that the owner is gone or in foreground deletion.
fn is_owner_deleted(cluster: &Cluster, hold: &HeldCascade) -> bool {
    let CascadeCause::Owner(owner) = &hold.cause else { return false };
    let Some(resource) = cluster.kinds.resolve(&owner.api_version, &owner.kind) else { return false };
    let read = cluster.find_metadata(resource, &owner.namespace, &owner.name).for_advice();
    read.is_some_and(|it| {
        it.is_none_or(|meta| Uid::new(&meta.uid) != owner.uid || meta.is_in_foreground_deletion())
    })
}

/// Where the objects can be. `word` is `NAMESPACE/UID` or `TYPE/NAME`, and a namespace can be named like a type.
fn scopes(cluster: &Cluster, word: &str) -> Vec<Scope> {
    let Some((first, second)) = word.split_once('/') else { return Vec::new() };
    let mut namespaces = Vec::new();
    if let Some(resource) = cluster.resource(first) {
        namespaces.push(if resource.namespaced && !cluster.is_all_namespaces {
            cluster.namespace.as_str()
        } else {
            ""
        });
    }
    if namespaces.is_empty() || second.chars().all(|c| c == '-' || c.is_ascii_hexdigit()) {
        namespaces.push(first);
    }
    let scope = |namespace: &str| {
        if namespace.is_empty() { Scope::Cluster } else { Scope::Namespace(namespace.into()) }
    };
    namespaces.into_iter().map(scope).collect()
}
