//! Reads the objects that call a Service, for [`gc_uninstall::services`].

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use gc_graph::Uid;
use gc_inventory::Scope;
use gc_uninstall::Need;
use gc_uninstall::references::{self, Service};
use gc_uninstall::services::{Callers, LostServices};
use serde_json::Value;

use crate::cluster::{Cluster, ClusterView};
use crate::output::text::name;

/// The needs for the Services that the deletion of `deleted` can affect, and the Services that it breaks.
pub(super) fn needs(cluster: &mut ClusterView, deleted: &[Uid]) -> (Vec<Need>, LostServices) {
    let resources = ["validatingwebhookconfigurations", "mutatingwebhookconfigurations"];
    let mut callers = Callers {
        configurations: resources
            .map(|resource| list(cluster, "admissionregistration.k8s.io", resource, ""))
            .concat(),
        api_services: list(cluster, "apiregistration.k8s.io", "apiservices", ""),
        ..Callers::default()
    };
    let nodes = deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let namespaces: BTreeSet<String> = nodes.map(|it| it.namespace().to_owned()).collect();
    // A list of definitions can have many megabytes.
    if cluster.inventory.graph().nodes_of_kind("v1", "Service").any(|it| namespaces.contains(it.namespace()))
    {
        callers.conversions = conversions(cluster);
    }
    for namespace in callers.called_namespaces().intersection(&namespaces) {
        callers.services.extend(list(cluster, "", "services", namespace));
        for resource in ["deployments", "statefulsets", "daemonsets"] {
            callers.workloads.extend(list(cluster, "apps", resource, namespace));
        }
    }
    let served =
        cluster.discovery.resources.iter().filter(|it| callers.is_served_from(it, &namespaces, deleted));
    let served: BTreeSet<Scope> = served.map(|resource| Scope::Resource(resource.to_string())).collect();
    cluster.list(served.difference(&cluster.listed).cloned().collect());
    callers.needs(&cluster.inventory, deleted, |(namespace, short)| {
        name("Service", "v1", namespace, short, &cluster.namespace)
    })
}

fn conversions(cluster: &Cluster) -> BTreeMap<String, Service> {
    let definitions = cluster.built_in("apiextensions.k8s.io", "customresourcedefinitions");
    let field = ["spec", "conversion", "webhook", "clientConfig", "service"];
    let mut services = BTreeMap::new();
    let Some(definitions) = definitions else { return services };
    let listed = cluster.scan_fields(definitions, "", &[&field], |definition| {
        let service = definition.fields.first().and_then(|it| references::service(it.value()?));
        services.extend(service.map(|service| (definition.name.to_owned(), service)));
        ControlFlow::Continue(())
    });
    listed.optional();
    services
}

/// Lists full objects, and records a failure.
fn list(cluster: &mut ClusterView, group: &str, resource: &str, namespace: &str) -> Vec<Value> {
    let resource = cluster.built_in(group, resource);
    resource.and_then(|resource| cluster.list_whole(resource, namespace).listed()).unwrap_or_default()
}
