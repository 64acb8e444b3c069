//! The objects that need a Service: webhook configurations, API services and the objects that they serve, and custom
//! resources with a conversion webhook.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::{ApiResource, ObjectExt};
use gc_graph::{Node, Uid};
use gc_inventory::Inventory;
use serde_json::Value;

use crate::index::Index;
use crate::need::{Need, Reason};
use crate::references::{self, Service};

/// What the caller has read. The objects are whole.
#[derive(Clone, Debug, Default)]
pub struct Callers {
    /// All webhook configurations.
    pub configurations: Vec<Value>,
    /// All APIServices.
    pub api_services: Vec<Value>,
    /// The Service of each definition that has a conversion webhook, by the name of the definition.
    pub conversions: BTreeMap<String, Service>,
    /// The Services in the [called namespaces](Callers::called_namespaces) in which something is deleted.
    pub services: Vec<Value>,
    /// The workloads in the same namespaces.
    pub workloads: Vec<Value>,
}

/// The Services that a deletion leaves without a server.
#[derive(Clone, Debug, Default)]
pub struct LostServices {
    /// Each with the workloads behind it, if a webhook or an API calls it.
    pub backends: BTreeMap<Service, Vec<Uid>>,
    /// The webhook configurations that call nothing else, whatever their failure policy.
    pub webhooks: Vec<Uid>,
}

/// A reference to a Service, and the objects that depend on it.
struct Caller {
    reason: Reason,
    service: Service,
    clients: Vec<Uid>,
    /// The APIService through which the clients are reached.
    api_service: Option<Uid>,
}

impl Callers {
    /// The namespaces of the Services that the API server calls.
    pub fn called_namespaces(&self) -> BTreeSet<String> {
        self.all(&Inventory::default()).into_iter().map(|caller| caller.service.0).collect()
    }

    /// Whether the objects of `resource` need a Service in one of `namespaces`, or an APIService among `deleted`. Then
    /// they have to be in the inventory.
    pub fn is_served_from(
        &self,
        resource: &ApiResource,
        namespaces: &BTreeSet<String>,
        deleted: &[Uid],
    ) -> bool {
        let is_near = |service: &Service| namespaces.contains(&service.0);
        let is_affected = |api: &Value| {
            references::service(&api["spec"]["service"])
                .is_some_and(|service| is_near(&service) || deleted.contains(&api.graph_uid()))
        };
        self.conversions.get(&resource.to_string()).is_some_and(is_near)
            || self
                .api_services
                .iter()
                .filter(|api| served_version(api) == resource.api_version())
                .any(is_affected)
    }

    /// The needs for the Services, and the Services that the deletion of `deleted` breaks. `name` names one for people.
    pub fn needs(
        &self,
        inventory: &Inventory,
        deleted: &[Uid],
        name: impl Fn(&Service) -> String,
    ) -> (Vec<Need>, LostServices) {
        let (index, mut backends_of) = (Index::new(inventory), BTreeMap::new());
        let need = |caller: Caller| {
            let (namespace, short) = &caller.service;
            let mut need = Need::new(caller.reason, name(&caller.service), caller.clients);
            need.require_any(caller.api_service);
            need.require_any(index.find("Service", namespace, short));
            let is_near = |object: &&Value| object.namespace() == namespace;
            let service = self.services.iter().filter(is_near).find(|it| it.name() == short);
            let backends = self.workloads.iter().filter(is_near);
            let backends =
                backends.filter(|it| service.is_some_and(|service| references::selects(service, it)));
            need.require_any(backends.clone().map(Value::graph_uid));
            backends_of.insert(caller.service.clone(), backends.clone().map(Value::graph_uid).collect());
            let used = backends.flat_map(references::used_by_pods);
            need.add_used(used.filter_map(|(kind, name)| index.find(kind, namespace, &name)));
            need
        };
        let needs = self.all(inventory).into_iter().filter(|it| !it.clients.is_empty()).map(need).collect();
        (needs, lost_services(inventory, deleted, backends_of, &self.configurations))
    }

    fn all(&self, inventory: &Inventory) -> Vec<Caller> {
        let objects = |is_meant: &dyn Fn(Node<'_>, &ApiResource) -> bool| {
            let nodes = inventory.graph().nodes();
            nodes
                .filter(|node| inventory.resource(*node).is_some_and(|of| is_meant(*node, of)))
                .map(Node::uid)
                .collect()
        };
        let mut callers = webhooks(&self.configurations);
        for api in &self.api_services {
            let Some(service) = references::service(&api["spec"]["service"]) else { continue };
            let caller = |reason, clients, api_service| Caller {
                reason,
                service: service.clone(),
                clients,
                api_service,
            };
            let version = served_version(api);
            callers.push(caller(Reason::ApiService, vec![api.graph_uid()], None));
            callers.push(caller(
                Reason::AggregatedApi,
                objects(&|node, _| node.api_version() == version),
                Some(api.graph_uid()),
            ));
        }
        for (definition, service) in &self.conversions {
            let parts = definition.split_once('.');
            let clients = objects(&|_, of| parts == Some((&of.resource, &of.group)));
            callers.push(Caller {
                reason: Reason::Conversion,
                service: service.clone(),
                clients,
                api_service: None,
            });
        }
        callers
    }
}

fn served_version(api_service: &Value) -> String {
    ["group", "version"].map(|key| api_service["spec"][key].as_str().unwrap_or_default()).join("/")
}

fn lost_services(
    inventory: &Inventory,
    deleted: &[Uid],
    mut backends: BTreeMap<Service, Vec<Uid>>,
    configurations: &[Value],
) -> LostServices {
    let deleted: BTreeSet<&Uid> = deleted.iter().collect();
    backends
        .retain(|_, workloads| !workloads.is_empty() && workloads.iter().all(|uid| deleted.contains(uid)));
    for service in
        inventory.graph().nodes_of_kind("v1", "Service").filter(|node| deleted.contains(&node.uid()))
    {
        backends.entry((service.namespace().into(), service.name().into())).or_default();
    }
    let calls_only_lost = |configuration: &&Value| {
        let services = references::called_services(configuration).filter(|services| !services.is_empty());
        services.is_some_and(|services| services.iter().all(|service| backends.contains_key(service)))
    };
    LostServices {
        webhooks: configurations.iter().filter(calls_only_lost).map(Value::graph_uid).collect(),
        backends,
    }
}

fn webhooks(configurations: &[Value]) -> Vec<Caller> {
    let mut callers: BTreeMap<Service, Vec<Uid>> = BTreeMap::new();
    for configuration in configurations {
        for service in references::webhook_services(configuration) {
            callers.entry(service).or_default().push(configuration.graph_uid());
        }
    }
    let caller = |(service, clients)| Caller { reason: Reason::Webhook, service, clients, api_service: None };
    callers.into_iter().map(caller).collect()
}
