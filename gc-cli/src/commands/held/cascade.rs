//! Reads the objects of held deletions.

use gc_core::cascades::HeldCascade;

use crate::cluster::{Cluster, ClusterView};

/// Lists all objects that the `selected` deletions can contain, and their owners.
pub(super) fn read(cluster: &mut ClusterView, selected: &[HeldCascade]) {
    cluster.list(gc_edit::held::scopes(selected));
    cluster.read_missing_owners();
}

/// Says so if `namespace` is gone or being deleted. No hold keeps its objects then.
pub(super) fn loss_of_namespace(cluster: &Cluster, namespace: &str) -> Option<String> {
    let namespaces = cluster.built_in("", "namespaces").filter(|_| !namespace.is_empty())?;
    let state = match cluster.find_metadata(namespaces, "", namespace).for_advice()? {
        Some(meta) if meta.being_deleted => "is being deleted",
        None => "is gone",
        _ => return None,
    };
    Some(format!("the namespace {namespace} {state}, with all its objects"))
}
