//! The Endpoints of a Service with a selector. Kubernetes makes their addresses and labels again, but not their
//! annotations, in which Patroni keeps the name of its leader.

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::Value;

use crate::key::{ENDPOINTS, Key, SERVICE};
use crate::live::cluster::Live;
use crate::object::remove;
use crate::saved::archive::{Archive, Item};

/// Whether these are Endpoints that the controller of Kubernetes fills.
pub(crate) fn are_filled(archive: &Archive, live: &Live, item: &Item) -> bool {
    if item.key.kind() != ENDPOINTS {
        return false;
    }
    let key = Key::new(SERVICE, &item.key.namespace, &item.key.name);
    match archive.item(&key).map(|saved| &saved.object).or_else(|| live.object(&key)) {
        Some(service) => service["spec"]["selector"].is_object(),
        // The label stays when a Service loses its selector.
        None => item.object.label("endpoints.kubernetes.io/managed-by") == Some("endpoint-controller"),
    }
}

/// The annotations that the controller does not write.
pub(crate) fn notes(endpoints: &Value) -> Vec<(&String, &Value)> {
    let annotations = endpoints.entries("metadata.annotations");
    annotations.filter(|(key, _)| !key.starts_with("endpoints.kubernetes.io/")).collect()
}

/// Removes what the controller writes. The old addresses can belong to other pods by now.
pub(crate) fn remove_filled(endpoints: &mut Value) {
    remove(endpoints, "", &["subsets"]);
    remove(endpoints, "/metadata", &["labels"]);
    let written =
        ["endpoints.kubernetes.io/last-change-trigger-time", "endpoints.kubernetes.io/over-capacity"];
    remove(endpoints, "/metadata/annotations", &written);
}
