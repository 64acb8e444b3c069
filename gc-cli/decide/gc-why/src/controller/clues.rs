//! What points to the controller of a finalizer, before any workload is looked at.

use std::collections::BTreeSet;

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId, is_built_in};
use gc_explain::FinalizerEntry;
use serde_json::Value;

use super::workloads::containers;
use crate::facts::Facts;
use crate::signs::writers;
use crate::vendors::{Habit, known};
use crate::words::{distinctive, organization};

#[derive(Clone)]
pub(super) struct Clues<'a> {
    pub(super) id: ObjectId,
    pub(super) entry: Option<FinalizerEntry>,
    /// The controller's field manager.
    pub(super) manager: Option<String>,
    /// The Leases that are the controller's by the table or by the name of a CSI driver.
    pub(super) own_leases: Vec<&'a Value>,
    /// The Leases that are named after the domain of the finalizer, as Kubebuilder names them.
    pub(super) related_leases: Vec<&'a Value>,
    /// Whether the finalizer belongs to the program that defines the object's kind.
    pub(super) is_of_kind: bool,
    /// The API group of the controller's own resources: the object's, or else the domain of the finalizer.
    pub(super) group: String,
    /// A part of the name of the controller's container.
    pub(super) container: &'static str,
    /// The words of the finalizer and the API group that tell one product from another.
    pub(super) words: BTreeSet<String>,
    /// The name of the owner of the definition, if the workload is named after it.
    pub(super) installer: Option<&'a str>,
    /// How the keys of the object's labels and annotations begin. Some programs put their name there.
    pub(super) key_prefixes: BTreeSet<&'a str>,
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
        let is_shared = known!(Habit::SharedFinalizer(it) => *it).any(|it| finalizer.starts_with(it));
        let is_generic = domain.is_empty() || is_shared || finalizer.contains(organization(group));
        let is_of_kind = !is_built_in(group) && (shares_word || is_generic || writes_status);
        let (driver, container) = storage_driver(finalizer, object);
        let named = if is_of_kind { format!("{domain} {group}") } else { finalizer.to_owned() };
        let is_own = |lease: &&Value| {
            if container.is_empty() {
                return entry.is_some_and(|it| it.is_lease(lease.namespace(), lease.name()));
            }
            lease.name() == format!("external-{container}-leader-{driver}")
                || (container == "provisioner" && lease.name() == driver)
        };
        let domains = [domain, if is_of_kind { group } else { "" }].map(organization);
        let domains = domains.into_iter().filter(|it| distinctive(it).next().is_some() && !is_shared);
        let is_related = |name: &str| domains.clone().any(|it| organization(name) == it);
        let is_installed = known!(Habit::NamedAfterInstaller(it) => *it).any(|it| finalizer.contains(it));
        let resource = facts.kind_of(&id).filter(|_| is_of_kind && is_installed).map(|it| it.resource());
        let definition = facts
            .get("customresourcedefinitions.apiextensions.k8s.io", "", &resource.unwrap_or_default())
            .ok();
        let keys = object.labels().chain(object.annotations());
        Clues {
            key_prefixes: keys.filter_map(|(key, _)| key.split(['.', '/']).next()).collect(),
            installer: definition.and_then(Value::controller).map(|it| it.text("name")),
            own_leases: leases.iter().copied().filter(is_own).collect(),
            related_leases: leases.iter().copied().filter(|it| is_related(it.name())).collect(),
            // Whoever writes the status of a pod or a Service has nothing to do with its finalizers.
            manager: manager.filter(|(_, has_added)| *has_added || is_of_kind).map(|(name, _)| name),
            // All drivers are called "csi".
            words: distinctive(if driver.is_empty() { &named } else { &driver })
                .filter(|it| driver.is_empty() || it != "csi")
                .collect(),
            group: if is_of_kind || domain.is_empty() { group } else { domain }.into(),
            entry,
            is_of_kind,
            container,
            id: id.clone(),
        }
    }

    /// The clues without the name and the UID of the object. Many objects have the same.
    pub(super) fn anonymous(&self) -> Clues<'a> {
        Clues { id: ObjectId::new(&self.id.api_version, &self.id.kind, "", "", ""), ..self.clone() }
    }

    /// A text that differs for clues that differ. The other fields determine those that it leaves out.
    pub(super) fn fingerprint(&self, finalizer: &str) -> String {
        let Clues {
            id,
            entry: _,
            manager,
            own_leases,
            related_leases: _,
            is_of_kind,
            group,
            container,
            words,
            installer,
            key_prefixes,
        } = self;
        let leases = Vec::from_iter(own_leases.iter().map(|it| (it.namespace(), it.name())));
        format!(
            "{:?}",
            (finalizer, id, manager, leases, is_of_kind, group, container, words, installer, key_prefixes)
        )
    }

    /// Whether the table has the names of the controller's workload.
    pub(super) fn has_names(&self) -> bool {
        self.container.is_empty() && self.entry.is_some_and(|it| it.workloads().next().is_some())
    }

    /// The program that has added the finalizer, if its name says more than the table, whose row fits many programs.
    pub(super) fn overruling_manager(&self) -> Option<&str> {
        let is_vague = self.entry.is_some_and(|it| !it.known.is_certain);
        self.manager.as_deref().filter(|it| is_vague && is_telling(it))
    }

    /// How many of `words` are in the names of the workload and its images.
    pub(super) fn shared_words(&self, workload: &Value) -> usize {
        let images =
            containers(workload).iter().map(|it| it.text("image").split(':').next().unwrap_or_default());
        // The first part of an image is its registry.
        let images = images.map(|it| it.split_once('/').map_or(it, |(_, path)| path));
        let own: Vec<String> = images.chain([workload.name()]).flat_map(distinctive).collect();
        // The names of drivers run their words together, as in `cephcsi`, or leave them to the namespace.
        let is_of_driver =
            |word: &str| workload.namespace().contains(word) || own.iter().any(|it| it.contains(word));
        self.words
            .iter()
            .filter(|it| own.contains(it) || (!self.container.is_empty() && is_of_driver(it)))
            .count()
    }
}

/// Whether a field manager names one program. Many are called `manager`, or like a library.
pub(super) fn is_telling(name: &str) -> bool {
    let name = name.to_lowercase();
    let is_library =
        name == writers::UNNAMED || known!(Habit::Library(it) => *it).any(|it| name.starts_with(it));
    !is_library && distinctive(&name).next().is_some()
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
