//! Finds out before the question whether the user may write the status of custom resources.

use std::collections::BTreeMap;

use gc_api::Target;
use gc_restore::ForbiddenStatus;
use serde_json::json;

use crate::cluster::{Cluster, map_in_parallel};

pub(super) fn forbidden(cluster: &Cluster, targets: Vec<Target>) -> Vec<ForbiddenStatus> {
    let mut by_place: BTreeMap<String, Vec<Target>> = BTreeMap::new();
    for target in targets {
        by_place.entry(target.resource.path(&target.namespace, "")).or_default().push(target);
    }
    let places = by_place.into_values().collect();
    map_in_parallel(places, |targets| forbidden_in_place(cluster, targets)).into_iter().flatten().collect()
}

/// The `targets` have the same resource and namespace.
fn forbidden_in_place(cluster: &Cluster, targets: Vec<Target>) -> Option<ForbiddenStatus> {
    let first = targets.first().filter(|first| is_forbidden(cluster, first))?;
    let is_inline = has_subresource(cluster, first) == Some(false);
    let mut claims = Vec::new();
    if let Some(resource) = cluster.built_in("", "persistentvolumeclaims").filter(|_| !is_inline) {
        // Without this list, the user still gets the warning that the status is missing.
        claims.extend(cluster.list_whole(resource, &first.namespace).optional().into_iter().flatten());
    }
    Some(ForbiddenStatus { targets, is_inline, claims })
}

/// If the review fails, the write itself shows the answer, still before a claim gets its owner.
fn is_forbidden(cluster: &Cluster, target: &Target) -> bool {
    let Target { resource, namespace, name } = target;
    let attributes = json!({
        "verb": "patch", "group": resource.group, "resource": resource.resource, "subresource": "status",
        "namespace": namespace, "name": name,
    });
    cluster.built_in("authorization.k8s.io", "selfsubjectaccessreviews").is_some()
        && cluster.ask(&"selfsubjectaccessreviews", |it| it.is_allowed(&attributes)).for_advice()
            == Some(false)
}

/// A tenant may not read the definition, but discovery has the subresources too.
fn has_subresource(cluster: &Cluster, Target { resource, .. }: &Target) -> Option<bool> {
    let path = format!("/apis/{}", resource.api_version());
    let list = cluster.get_document(&path).for_advice()?;
    let name = format!("{}/status", resource.resource);
    Some(list["resources"].as_array()?.iter().any(|entry| entry["name"] == name))
}
