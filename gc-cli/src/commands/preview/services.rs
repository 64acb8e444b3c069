//! Finds the objects that need a Service: webhook configurations, API services and the objects that they serve, and
//! custom resources with a conversion webhook.

use std::collections::{BTreeMap, BTreeSet};
use std::ops::ControlFlow;

use gc_client::Fields;
use gc_graph::Uid;
use gc_uninstall::references::{self, Service};
use gc_uninstall::{Index, Need, Reason};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::output::text::name;

/// A reference to a Service, and the objects that depend on it.
struct Caller {
    reason: Reason,
    service: Service,
    clients: Vec<Uid>,
    /// The APIService through which the clients are reached.
    api_service: Option<Uid>,
}

/// The Services that a deletion leaves without a server.
#[derive(Clone, Default)]
pub(crate) struct LostServices {
    /// Each with the workloads behind it, if a webhook or an API calls it.
    pub(crate) backends: BTreeMap<Service, Vec<Uid>>,
    /// The webhook configurations that call nothing else, whatever their failure policy.
    pub(crate) webhooks: Vec<Uid>,
}

/// The needs for the Services that the deletion of `deleted` can affect, and the Services that it breaks.
pub(super) fn needs(cluster: &mut Cluster, deleted: &[Uid]) -> (Vec<Need>, LostServices) {
    let resources = ["validatingwebhookconfigurations", "mutatingwebhookconfigurations"];
    let configurations =
        resources.map(|resource| list(cluster, "admissionregistration.k8s.io", resource, "")).concat();
    let mut callers = webhooks(&configurations);
    callers.extend(api_services(cluster));
    let nodes = deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let namespaces: BTreeSet<String> = nodes.map(|it| it.namespace().to_owned()).collect();
    // A list of definitions can have many megabytes.
    if cluster.inventory.graph().nodes_of_kind("v1", "Service").any(|it| namespaces.contains(it.namespace()))
    {
        callers.extend(conversions(cluster));
    }
    let called: BTreeSet<&String> = callers.iter().map(|it| &it.service.0).collect();
    let mut objects: BTreeMap<&str, (Vec<Value>, Vec<Value>)> = BTreeMap::new();
    for namespace in called.into_iter().filter(|it| namespaces.contains(*it)) {
        let workloads = ["deployments", "statefulsets", "daemonsets"];
        let workloads = workloads.map(|resource| list(cluster, "apps", resource, namespace)).concat();
        objects.insert(namespace, (list(cluster, "", "services", namespace), workloads));
    }
    let index = Index::new(&cluster.inventory);
    let mut backends_of: BTreeMap<Service, Vec<Uid>> = BTreeMap::new();
    let need = |caller: &Caller| {
        let (namespace, short) = &caller.service;
        let provider = name("Service", "v1", namespace, short, &cluster.namespace);
        let mut need = Need::new(caller.reason.clone(), provider, caller.clients.clone());
        need.require_any(caller.api_service.clone());
        need.require_any(index.find("Service", namespace, short));
        let Some((services, workloads)) = objects.get(namespace.as_str()) else { return need };
        let service = services.iter().find(|it| it["metadata"]["name"] == **short).unwrap_or(&Value::Null);
        let backends = workloads.iter().filter(|it| references::selects(service, it));
        need.require_any(backends.clone().map(uid_of));
        backends_of.insert(caller.service.clone(), backends.clone().map(uid_of).collect());
        let used = backends.flat_map(references::used_by_pods);
        need.add_used(used.filter_map(|(kind, name)| index.find(kind, namespace, &name)));
        need
    };
    let needs = callers.iter().filter(|it| !it.clients.is_empty()).map(need).collect();
    (needs, lost_services(cluster, deleted, backends_of, &configurations))
}

fn lost_services(
    cluster: &Cluster,
    deleted: &[Uid],
    mut backends: BTreeMap<Service, Vec<Uid>>,
    configurations: &[Value],
) -> LostServices {
    let deleted: BTreeSet<&Uid> = deleted.iter().collect();
    backends
        .retain(|_, workloads| !workloads.is_empty() && workloads.iter().all(|uid| deleted.contains(uid)));
    for service in
        cluster.inventory.graph().nodes_of_kind("v1", "Service").filter(|node| deleted.contains(&node.uid()))
    {
        backends.entry((service.namespace().into(), service.name().into())).or_default();
    }
    let calls_only_lost = |configuration: &&Value| {
        let services = references::called_services(configuration).filter(|services| !services.is_empty());
        services.is_some_and(|services| services.iter().all(|service| backends.contains_key(service)))
    };
    LostServices { webhooks: configurations.iter().filter(calls_only_lost).map(uid_of).collect(), backends }
}

fn webhooks(configurations: &[Value]) -> Vec<Caller> {
    let mut callers: BTreeMap<Service, Vec<Uid>> = BTreeMap::new();
    for configuration in configurations {
        for service in references::webhook_services(configuration) {
            callers.entry(service).or_default().push(uid_of(configuration));
        }
    }
    let caller = |(service, clients)| Caller { reason: Reason::Webhook, service, clients, api_service: None };
    callers.into_iter().map(caller).collect()
}

fn api_services(cluster: &mut Cluster) -> Vec<Caller> {
    let mut callers = Vec::new();
    for object in list(cluster, "apiregistration.k8s.io", "apiservices", "") {
        let Some(service) = references::service(&object["spec"]["service"]) else { continue };
        let [group, version] =
            ["group", "version"].map(|key| object["spec"][key].as_str().unwrap_or_default());
        let api_version = format!("{group}/{version}");
        let served = cluster
            .inventory
            .graph()
            .nodes()
            .filter(|it| !it.is_virtual() && it.api_version() == api_version);
        let (served, uid) = (served.map(|it| it.uid()).collect(), uid_of(&object));
        let caller =
            |reason, clients, api_service| Caller { reason, service: service.clone(), clients, api_service };
        callers.push(caller(Reason::ApiService, vec![uid.clone()], None));
        callers.push(caller(Reason::AggregatedApi, served, Some(uid)));
    }
    callers
}

fn conversions(cluster: &Cluster) -> Vec<Caller> {
    let definitions = cluster.built_in("apiextensions.k8s.io", "customresourcedefinitions");
    let fields = Fields::new([["spec", "conversion", "webhook", "clientConfig", "service"]]);
    let (Some(definitions), Ok(fields)) = (definitions, fields) else { return Vec::new() };
    let mut callers = BTreeMap::new();
    let listed = cluster.client.list_fields(definitions, "", Some(&fields), &mut |definition| {
        if let Some(service) = definition.fields.first().and_then(|it| references::service(it.value()?)) {
            let caller =
                Caller { reason: Reason::Conversion, service, clients: Vec::new(), api_service: None };
            callers.insert(definition.name.to_owned(), caller);
        }
        ControlFlow::Continue(())
    });
    cluster.noting(definitions, listed);
    for node in cluster.inventory.graph().nodes() {
        if let Some(caller) = cluster.inventory.resource(node).and_then(|it| callers.get_mut(&it.to_string()))
        {
            caller.clients.push(node.uid());
        }
    }
    callers.into_values().collect()
}

/// Lists full objects, and records a failure.
fn list(cluster: &mut Cluster, group: &str, resource: &str, namespace: &str) -> Vec<Value> {
    let Some(resource) = cluster.built_in(group, resource).cloned() else { return Vec::new() };
    let mut objects = Vec::new();
    if let Err(error) = cluster.client.list_objects(&resource, namespace, &mut |it| objects.push(it)) {
        cluster.note_failure(resource.to_string(), &error);
    }
    objects
}

fn uid_of(object: &Value) -> Uid {
    Uid::new(object["metadata"]["uid"].as_str().unwrap_or_default())
}
