//! Sends the requests of [`gc_uninstall::registrations`], for webhooks and API services that call a deleted Service.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Arc;

use gc_api::{ObjectExt, Target};
use gc_client::Error;
use gc_uninstall::references::Service;
use gc_uninstall::registrations::{Shown, Verdict};
use gc_uninstall::services::LostServices;
use serde_json::Value;

use super::object::Object;
use super::{send, waiting};
use crate::cluster::{Cluster, ClusterView};
use crate::commands::preview::Survey;
use crate::driver::Sender;

const RESOURCES: [(&str, &str); 3] = [
    ("admissionregistration.k8s.io", "validatingwebhookconfigurations"),
    ("admissionregistration.k8s.io", "mutatingwebhookconfigurations"),
    ("apiregistration.k8s.io", "apiservices"),
];

pub(super) struct Registrations<'a> {
    /// The Services that the plan breaks, each with the workloads behind it.
    services: BTreeMap<Service, Vec<Object>>,
    shown: Shown,
    /// The resources that the user could not list for the plan.
    forbidden: BTreeSet<String>,
    sender: &'a Sender,
    /// The deleted pods beside the Services.
    pub(super) pods: Vec<Object>,
}

/// The result of one look at the registrations.
#[derive(Default)]
pub(super) struct Sweep {
    pub(super) deleted_again: Vec<Object>,
    /// Those that call a deleted Service, and are still there.
    pub(super) broken: Vec<Object>,
    /// The reason why one of them is still there, or why they cannot be listed.
    pub(super) error: Option<Error>,
}

impl<'a> Registrations<'a> {
    /// `survey` is the plan that the user has confirmed.
    pub(super) fn new(cluster: &ClusterView, sender: &'a Sender, survey: &Survey) -> Registrations<'a> {
        let LostServices { backends, .. } = &survey.lost_services;
        let services: BTreeMap<Service, Vec<Object>> = backends
            .iter()
            .map(|(service, workloads)| (service.clone(), Object::find_all(cluster, workloads)))
            .collect();
        let nodes = survey.plan.preview.deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
        let pods = nodes
            .filter(|node| node.kind() == "Pod" && services.keys().any(|(home, _)| home == node.namespace()));
        let pods = pods.filter_map(|node| Object::find(cluster, &node.uid())).collect();
        let shown =
            if services.is_empty() { Shown::default() } else { Shown::new(&cluster.inventory, &survey.plan) };
        let forbidden = &cluster.gaps.forbidden() | &survey.unchecked;
        Registrations { services, shown, forbidden, sender, pods }
    }

    /// Whether the plan has a registration that its operator could create again.
    pub(super) fn can_return(&self) -> bool {
        !self.shown.is_empty()
    }

    /// Whether this is a new object with the name of a registration of the plan.
    pub(super) fn has_returned(&self, object: &Object) -> bool {
        self.shown.has_returned(&object.target.resource.kind, &object.target.name, &object.uid)
    }

    /// Deletes the registrations that have returned, if they call only Services that are gone, and finds other ones that
    /// call such a Service.
    pub(super) fn sweep(&self, cluster: &ClusterView) -> Sweep {
        let mut sweep = Sweep::default();
        let mut is_dead: BTreeMap<Service, bool> = BTreeMap::new();
        for (object, whole) in self.list(cluster, &mut sweep) {
            let check = |service: &Service| {
                *is_dead.entry(service.clone()).or_insert_with(|| self.is_dead(cluster, service))
            };
            let version = whole.resource_version();
            match self.shown.judge(&whole, check) {
                Verdict::Leave => {}
                Verdict::Report => sweep.broken.push(object),
                Verdict::DeleteAgain => match send::delete_version(self.sender, &object, version) {
                    Ok(()) => sweep.deleted_again.push(object),
                    Err(error) => {
                        sweep.error = Some(error);
                        sweep.broken.push(object);
                    }
                },
            }
        }
        sweep
    }

    /// All registrations. The plan has named what the user may not list, but the deletion can remove more permissions.
    fn list(&self, cluster: &Cluster, sweep: &mut Sweep) -> Vec<(Object, Value)> {
        let mut found = Vec::new();
        let resources = RESOURCES.iter().filter_map(|(group, resource)| cluster.built_in(group, resource));
        for resource in resources.filter(|_| !self.services.is_empty()).cloned().map(Arc::new) {
            let listed = cluster.list_each(&resource, "", |whole| {
                let target = Target {
                    resource: Arc::clone(&resource),
                    namespace: String::new(),
                    name: whole.name().into(),
                };
                found.push((Object { uid: whole.graph_uid(), target }, whole));
            });
            match listed.needed() {
                Err(Error::Status(status))
                    if status.code == 403 && self.forbidden.contains(&resource.to_string()) => {}
                listed => sweep.error = sweep.error.take().or(listed.err()),
            }
        }
        found
    }

    /// Whether a Service of the plan is proved to be gone, or has lost all workloads that were behind it.
    fn is_dead(&self, cluster: &Cluster, service: &Service) -> bool {
        let (Some(workloads), Some(resource)) =
            (self.services.get(service), cluster.built_in("", "services"))
        else {
            return false;
        };
        match cluster.find_metadata(resource, &service.0, &service.1).for_advice() {
            Some(None) => true,
            None => false,
            // A workload with the name of an old one is a new installation.
            Some(Some(meta)) => {
                meta.being_deleted
                    || (!workloads.is_empty() && waiting::all_names_are_free(cluster, workloads))
            }
        }
    }
}
