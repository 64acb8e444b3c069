//! Weighs the evidence that a workload is the controller of a finalizer.

use std::collections::BTreeSet;

use gc_core::explain::FinalizerEntry;
use serde_json::Value;

use super::lease::holder;
use super::permissions::{Grant, Permissions};
use super::service::{is_behind, webhooks};
use super::workloads::{containers, image_name, is_holder, program};
use crate::facts::Facts;
use crate::json::Json;
use crate::object::{ObjectId, is_built_in};
use crate::signs::{events, writers};
use crate::words::distinctive;

/// A workload with this many points is probably the controller.
const PROBABLE: i32 = 4;
/// A workload with this many points is the controller.
pub(super) const CERTAIN: i32 = 6;

/// What points to the controller of a finalizer.
pub(super) struct Clues<'a> {
    pub(super) entry: Option<FinalizerEntry>,
    /// The controller's field manager.
    pub(super) manager: Option<String>,
    /// The Leases that are the controller's by the table or by the name of a CSI driver.
    pub(super) own_leases: Vec<&'a Value>,
    /// The Leases that are named after the domain of the finalizer, as Kubebuilder names them.
    pub(super) related_leases: Vec<&'a Value>,
    /// Whether the finalizer belongs to the program that defines the object's kind.
    pub(super) is_of_kind: bool,
    /// A part of the name of the controller's container.
    pub(super) container: &'static str,
    words: BTreeSet<String>,
    reporters: Vec<&'a str>,
    /// The names of the owners of the definition. Crossplane names a provider's Deployment after that owner.
    installers: Vec<&'a str>,
    services: Vec<&'a Value>,
    id: ObjectId,
}

impl<'a> Clues<'a> {
    pub(super) fn new(
        facts: &'a Facts,
        finalizer: &str,
        object: &'a Value,
        leases: &[&'a Value],
    ) -> Clues<'a> {
        let id = ObjectId::of(object);
        let (group, entry) = (id.group(), FinalizerEntry::find(finalizer, id.group()));
        let domain = finalizer.split('/').next().filter(|it| it.contains('.')).unwrap_or_default();
        let manager = writers::controller(object, finalizer);
        let shares_word = distinctive(finalizer).any(|word| distinctive(group).any(|it| it == word));
        let writes_status =
            manager.as_ref().is_some_and(|(name, _)| writers::status_writers(object).any(|it| it == name));
        let is_generic =
            domain.is_empty() || finalizer.starts_with("kopf.") || finalizer.contains(organization(group));
        let is_of_kind = !is_built_in(group) && (shares_word || is_generic || writes_status);
        let (driver, container) = storage_driver(finalizer, object);
        let named = if is_of_kind { format!("{domain} {group}") } else { finalizer.to_owned() };
        let words: BTreeSet<String> = distinctive(if driver.is_empty() { &named } else { &driver }).collect();
        let is_own = |lease: &&Value| {
            if container.is_empty() {
                return entry.is_some_and(|it| it.is_lease(lease.namespace(), lease.name()));
            }
            lease.name() == format!("external-{container}-leader-{driver}")
                || (container == "provisioner" && lease.name() == driver)
        };
        let domains = [domain, if is_of_kind { group } else { "" }].map(organization);
        let domains = domains
            .into_iter()
            .filter(|it| distinctive(it).next().is_some() && !finalizer.starts_with("kopf."));
        let is_related = |name: &str| domains.clone().any(|it| organization(name) == it);
        let services =
            webhooks(facts).into_iter().filter(|(_, it)| entry.is_none() && is_related(it.text("name")));
        let services = services.map(|(_, it)| it.at("clientConfig.service"));
        let is_managed = is_of_kind && finalizer.contains("crossplane.io");
        let resource = facts.kind_of(&id).filter(|_| is_managed).map(|it| it.resource()).unwrap_or_default();
        let definition = facts.get("customresourcedefinitions.apiextensions.k8s.io", "", &resource).ok();
        Clues {
            installers: definition
                .and_then(Json::controller_reference)
                .map(|it| it.text("name"))
                .into_iter()
                .collect(),
            own_leases: leases.iter().copied().filter(is_own).collect(),
            related_leases: leases.iter().copied().filter(|it| is_related(it.name())).collect(),
            reporters: events::about(facts, &id).into_iter().map(events::source).collect(),
            services: services
                .filter_map(|it| facts.get("services", it.text("namespace"), it.text("name")).ok())
                .collect(),
            // Whoever writes the status of a pod or a Service has nothing to do with its finalizers.
            manager: manager.filter(|(_, has_added)| *has_added || is_of_kind).map(|(name, _)| name),
            entry,
            is_of_kind,
            container,
            words,
            id: id.clone(),
        }
    }

    /// Whether the table has the names of the controller's workload.
    pub(super) fn has_names(&self) -> bool {
        self.container.is_empty() && self.entry.is_some_and(|it| it.workloads().next().is_some())
    }

    /// The points of a workload, if it is probably the controller.
    pub(super) fn points(&self, workload: &Value, permissions: Option<&Permissions<'_>>) -> Option<i32> {
        let name = workload.name();
        // A workload of the object's own kind is what the operator operates.
        if workload.items("metadata.ownerReferences").iter().any(|it| it["uid"] == self.id.uid.as_str()) {
            return None;
        }
        let holds = |leases: &[&Value]| leases.iter().any(|it| is_holder(workload, holder(it)));
        let is_in_table = self.entry.is_some_and(|it| it.is_workload(name));
        // The sidecars of all drivers are the same program.
        let is_manager =
            self.container.is_empty() && self.manager.as_deref().is_some_and(|it| is_program(workload, it));
        let grant = permissions.and_then(|it| it.anywhere(workload));
        let is_helper = is_helper(workload) && !is_in_table;
        let has_role = ["operator", "controller", "manager", "provider"].iter().any(|it| name.contains(it));
        let shared_words = self.shared_words(workload);
        let has_container =
            |it: &Value| it.text("name").contains(self.container) || image_name(it).contains(self.container);
        if !containers(workload).iter().any(has_container) && !self.container.is_empty() {
            return None;
        }
        // A renamed workload keeps the names of its container and image. A role alone can be there to be passed on.
        let is_named = |it: &Value| {
            self.entry
                .is_some_and(|entry| entry.is_workload(it.text("name")) || entry.is_workload(image_name(it)))
        };
        let is_renamed = !is_helper && grant.is_some() && containers(workload).iter().any(is_named);
        let direct = [(is_in_table, CERTAIN), (holds(&self.own_leases), CERTAIN), (is_manager, 5)];
        let indirect = [
            (grant.is_some(), 2),
            (self.is_of_kind && Some(Grant::Group) <= grant, 2),
            (self.is_of_kind && grant == Some(Grant::Subresource), 2),
            (holds(&self.related_leases), if grant.is_some() || permissions.is_none() { 3 } else { 2 }),
            (0 < shared_words, 2),
            // The providers of one family share their roles, and differ in one word of the API group.
            (1 < shared_words, 1),
            (2 < shared_words, 1),
            (self.installers.contains(&name), CERTAIN),
            (0 < shared_words && (has_role || !self.container.is_empty()) && !self.has_names(), 2),
            (self.reporters.iter().any(|it| is_program(workload, it)), 1),
            (self.services.iter().any(|it| is_behind(it, workload)), 1),
            (self.manager.as_deref().is_some_and(|it| starts(workload, it)), 1),
            (self.container.is_empty() && is_renamed, 2),
            (is_helper, -3),
        ];
        let sum = |points: &[(bool, i32)]| points.iter().filter(|it| it.0).map(|it| it.1).sum::<i32>();
        // Operators of one vendor share words and domains, but not their permissions.
        let is_sibling = permissions.is_some() && grant.is_none() && shared_words < self.words.len().min(2);
        let is_other_driver =
            !self.container.is_empty() && shared_words < self.words.len().saturating_sub(1).max(1);
        let is_foreign = |it: &Permissions<'_>| {
            it.serves_other_group(workload, self.id.group()) && it.without_role(workload).is_empty()
        };
        if grant.is_none() && !is_in_table && !holds(&self.own_leases) && permissions.is_some_and(is_foreign)
        {
            return None;
        }
        if sum(&direct) == 0 && ((self.has_names() && !is_renamed) || is_sibling || is_other_driver) {
            return None;
        }
        Some(sum(&direct) + sum(&indirect)).filter(|points| PROBABLE <= *points)
    }

    /// Whether a workload has the role of the controller, whatever its name is.
    pub(super) fn has_role(&self, workload: &Value, permissions: &Permissions<'_>) -> bool {
        self.is_of_kind && !is_helper(workload) && Some(Grant::Group) <= permissions.anywhere(workload)
    }

    /// How many words of the finalizer and the API group are in the names of the workload and its images.
    fn shared_words(&self, workload: &Value) -> usize {
        let images =
            containers(workload).iter().map(|it| it.text("image").split(':').next().unwrap_or_default());
        // The first part of an image is its registry.
        let images = images.map(|it| it.split_once('/').map_or(it, |(_, path)| path));
        let own: Vec<String> = images.chain([workload.name()]).flat_map(distinctive).collect();
        self.words.iter().filter(|it| own.contains(it)).count()
    }
}

/// Words in the names of workloads that accompany a controller, and often share its service account.
const HELPERS: [&str; 14] = [
    "webhook",
    "webhooks",
    "cainjector",
    "admission",
    "server",
    "apiserver",
    "api",
    "ui",
    "dashboard",
    "exporter",
    "metrics",
    "console",
    "notifications",
    "rbac",
];

pub(super) fn is_helper(workload: &Value) -> bool {
    workload.name().split('-').any(|word| HELPERS.contains(&word))
}

/// What ties an object to one of several copies of its controller: a label such as `strimzi.io/cluster` or a shard's
/// key in the name of the workload, or else the same namespace.
pub(super) fn affinity(object: &Value, workload: &Value) -> (usize, bool) {
    let name = format!("-{}-", workload.name());
    let marks = object.entries("metadata.labels").chain(object.entries("metadata.annotations"));
    let marks = marks.filter(|(key, _)| key.contains('/') && !key.contains("kubernetes.io/"));
    (
        marks.filter(|(_, it)| name.contains(&format!("-{}-", it.text("")))).count(),
        workload.namespace() == object.namespace(),
    )
}

/// Whether a field manager or the source of an event has the name of a workload or of its program. Names that many
/// programs have, such as `manager`, do not count.
fn is_program(workload: &Value, name: &str) -> bool {
    const LIBRARIES: [&str; 8] = [
        "kopf",
        "go-http-client",
        "openapi-generator",
        "okhttp",
        "unknown",
        "node-fetch",
        "ansible-operator",
        "helm-operator",
    ];
    let name = name.to_lowercase();
    let is_library =
        LIBRARIES.contains(&name.as_str()) || name.starts_with("fabric8") || name.starts_with("python");
    let is_named = workload.name() == name || workload.name().ends_with(&format!("-{name}"));
    !is_library && distinctive(&name).next().is_some() && (is_named || starts(workload, &name))
}

/// Whether a container of the workload starts a program of this name.
fn starts(workload: &Value, name: &str) -> bool {
    containers(workload).iter().any(|it| program(it) == name || image_name(it) == name)
}

/// The last two labels of a domain.
fn organization(domain: &str) -> &str {
    domain.rmatch_indices('.').nth(1).map_or(domain, |(at, _)| &domain[at + 1..])
}

/// For a finalizer of a CSI sidecar: the driver as it is written in the names of Leases, and the sidecar.
fn storage_driver(finalizer: &str, object: &Value) -> (String, &'static str) {
    match finalizer.strip_prefix("external-attacher/") {
        Some(driver) => (driver.to_owned(), "attacher"),
        None if finalizer.starts_with("external-provisioner.") => {
            (object.text("spec.csi.driver").replace(['.', '/'], "-"), "provisioner")
        }
        None if finalizer.ends_with("snapshotcontent-bound-protection") => {
            (object.text("spec.driver").replace(['.', '/'], "-"), "snapshotter")
        }
        None => (String::new(), ""),
    }
}
