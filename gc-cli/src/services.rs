//! Infers whether a finalizer's controller is running from the Service of a related CRD, APIService or webhook (X1).

use gc_core::explain::Health;
use gc_graph::group_of;
use serde_json::Value;

use crate::cluster::Cluster;

/// Infers the health of the controller of `finalizer` from the endpoints of a related Service. Returns `None` if there
/// is no such Service or its endpoints cannot be read. If no endpoint is ready, the result is `Missing`, not `Stopped`,
/// because the Service may belong to a webhook that runs separately from the controller.
pub(crate) fn health(cluster: &Cluster, finalizer: &str, object: &Value) -> Option<Health> {
    let (source, service) = find(cluster, finalizer.split('/').next()?, object)?;
    let (namespace, name) = (service["namespace"].as_str()?, service["name"].as_str()?);
    let resource = cluster.built_in("discovery.k8s.io", "endpointslices")?;
    let mut path = resource.path(namespace, "");
    path.push_str("?labelSelector=kubernetes.io%2Fservice-name%3D");
    gc_core::api::escape_into(&mut path, name);
    let slices = cluster.noting(resource, cluster.list_objects(&path))?;
    let mut endpoints = slices.iter().filter_map(|slice| slice["endpoints"].as_array()).flatten();
    let service = format!("{source} uses service/{name} -n {namespace}");
    Some(if endpoints.any(|endpoint| endpoint["conditions"]["ready"] != false) {
        Health::Running(format!("{service}, which is ready"))
    } else {
        Health::Missing(format!("{service}, which has no ready endpoint"))
    })
}

/// Finds a CRD, APIService or webhook that matches the finalizer's `domain` and refers to a Service. Returns a
/// description of the match, and the Service reference.
fn find(cluster: &Cluster, domain: &str, object: &Value) -> Option<(String, Value)> {
    // Skip generic domains. Unrelated controllers share them, so a match would prove nothing.
    if !domain.contains('.') || ["kubernetes.io", "k8s.io", "x-k8s.io"].contains(&domain) {
        return None;
    }
    let is_in = |name: &str, domain: &str| format!(".{name}").ends_with(&format!(".{domain}"));
    let api_version = object["apiVersion"].as_str()?;
    let group = group_of(api_version);
    if is_in(group, domain) || is_in(domain, group) {
        let resource = cluster.kinds.resolve(api_version, object["kind"].as_str()?)?;
        let definition = cluster.read_built_in(
            "apiextensions.k8s.io",
            "customresourcedefinitions",
            "",
            &resource.to_string(),
        );
        if let Some(service) = definition.pointer("/spec/conversion/webhook/clientConfig/service") {
            return Some((format!("the definition {resource}"), service.clone()));
        }
        let name = format!("{}.{group}", resource.version);
        let api_service = cluster.read_built_in("apiregistration.k8s.io", "apiservices", "", &name);
        if let Some(service) = api_service.pointer("/spec/service").filter(|it| it.is_object()) {
            return Some((format!("the API service {name}"), service.clone()));
        }
    }
    ["validatingwebhookconfigurations", "mutatingwebhookconfigurations"].into_iter().find_map(|resource| {
        let resource = cluster.built_in("admissionregistration.k8s.io", resource)?;
        let configurations = cluster.noting(resource, cluster.list_objects(&resource.path("", "")))?;
        configurations.iter().filter_map(|it| it["webhooks"].as_array()).flatten().find_map(|webhook| {
            let name = webhook["name"].as_str().filter(|name| is_in(name, domain))?;
            Some((format!("the webhook {name}"), webhook.pointer("/clientConfig/service")?.clone()))
        })
    })
}
