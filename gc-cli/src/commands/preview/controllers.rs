//! Finds the controllers that remove the finalizers of objects.

use std::collections::{BTreeMap, BTreeSet};

use gc_core::explain::FinalizerEntry;
use gc_graph::Uid;
use gc_loss::{Class, Rule};
use gc_uninstall::{Index, Need, Reason, controller_finalizers, references};
use gc_why::{Controller, Facts, ObjectId};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::commands::shared::diagnosis;

/// Deleted objects that stay terminating until a controller removes `finalizer`.
pub(super) struct Held {
    pub(super) finalizer: String,
    pub(super) objects: Vec<Uid>,
    pub(super) controller: Controller,
    /// Whether the deletion also removes the controller or its permissions.
    pub(super) is_controller_deleted: bool,
    /// What the controller destroys before it removes the finalizer. Empty if nothing is known.
    pub(super) destroys: &'static str,
    /// Whether a controller makes that again, so that it is not among the lost data.
    pub(super) is_replaceable: bool,
}

impl Held {
    pub(super) fn controller_name(&self) -> &str {
        self.controller.name().unwrap_or("unknown controller")
    }
}

/// The objects of one kind in one namespace that have the same finalizer, and so the same controller.
struct Group {
    finalizer: String,
    sample: ObjectId,
    objects: Vec<Uid>,
}

/// The objects of a controller.
#[derive(PartialEq, Eq, PartialOrd, Ord)]
struct Parts {
    /// The controller needs at least one object of each list.
    required: Vec<Vec<Uid>>,
    used: Vec<Uid>,
}

/// Returns the finalizers of the `deleted` objects, and who needs which controller. With `includes_others`, the needs
/// cover all objects in the inventory.
pub(super) fn find(
    cluster: &mut Cluster,
    facts: &mut Facts,
    deleted: &BTreeSet<Uid>,
    includes_others: bool,
) -> (Vec<Held>, Vec<Need>) {
    let groups = groups(cluster, |uid| includes_others || deleted.contains(uid));
    let samples: Vec<(&str, ObjectId)> =
        groups.iter().map(|it| (&*it.finalizer, it.sample.clone())).collect();
    let controllers = diagnosis::controllers(cluster, facts, &samples);
    let workloads: BTreeSet<Uid> = controllers.iter().flat_map(Controller::workloads).map(uid_of).collect();
    let workloads = cluster.read_all(workloads.into_iter().collect());
    let index = Index::new(&cluster.inventory);
    let (mut held, mut needs) = (BTreeMap::new(), BTreeMap::new());
    for (Group { finalizer, sample, objects }, controller) in groups.into_iter().zip(controllers) {
        let parts = parts(&controller, &sample.namespace, &workloads, &index);
        let mut need = Need::new(
            Reason::Finalizer(finalizer.clone()),
            controller.name().unwrap_or_default(),
            Vec::new(),
        );
        parts.required.iter().for_each(|it| need.require_any(it.clone()));
        need.add_used(parts.used.clone());
        let is_controller_deleted = !need.lost(deleted).is_empty();
        needs.entry((finalizer.clone(), parts)).or_insert(need).clients.extend(objects.iter().cloned());
        let objects: Vec<Uid> = objects.into_iter().filter(|it| deleted.contains(it)).collect();
        if !objects.is_empty() {
            let destroys = FinalizerEntry::find_for_kind(&finalizer, &sample.kind, sample.group())
                .map_or("", |it| it.destroys);
            let rule = Rule::of_finalizer(&finalizer, &sample.kind, sample.group());
            let is_replaceable = rule.is_some_and(|rule| rule.class == Class::Replaceable);
            let key = (finalizer.clone(), controller.describe(), is_controller_deleted, destroys);
            let empty = Held {
                finalizer,
                objects: Vec::new(),
                controller,
                is_controller_deleted,
                destroys,
                is_replaceable,
            };
            held.entry(key).or_insert(empty).objects.extend(objects);
        }
    }
    (held.into_values().collect(), needs.into_values().collect())
}

fn groups(cluster: &Cluster, is_included: impl Fn(&Uid) -> bool) -> Vec<Group> {
    let mut groups = BTreeMap::new();
    for node in cluster.inventory.graph().nodes().filter(|it| is_included(&it.uid())) {
        for finalizer in controller_finalizers(&cluster.inventory, &node.uid()) {
            let empty = || Group {
                finalizer: finalizer.into(),
                sample: diagnosis::object_id(node),
                objects: Vec::new(),
            };
            let key = [finalizer, node.api_version(), node.kind(), node.namespace()];
            let group = groups.entry(key).or_insert_with(empty);
            // The same sample in each run gives the same answer.
            if node.name() < group.sample.name.as_str() {
                group.sample = diagnosis::object_id(node);
            }
            group.objects.push(node.uid());
        }
    }
    groups.into_values().collect()
}

/// What `controller` needs for the objects in `namespace`. `workloads` has the full objects of its workloads.
fn parts(
    controller: &Controller,
    namespace: &str,
    workloads: &BTreeMap<Uid, Value>,
    index: &Index<'_>,
) -> Parts {
    let mut parts =
        Parts { required: vec![controller.workloads().iter().map(uid_of).collect()], used: Vec::new() };
    let homes: BTreeSet<&str> = controller.workloads().iter().map(|it| it.namespace.as_str()).collect();
    for id in controller.access() {
        let found = index.find(&id.kind, &id.namespace, &id.name);
        // The access is that of one installation. A binding in a third namespace does not concern these objects.
        let is_near =
            ["", namespace].contains(&id.namespace.as_str()) || homes.contains(id.namespace.as_str());
        if homes.len() == 1 && is_near {
            parts.required.push(found.into_iter().collect());
        } else {
            parts.used.extend(found);
        }
    }
    for id in controller.workloads() {
        let used = workloads.get(&uid_of(id)).into_iter().flat_map(references::used_by_pods);
        parts.used.extend(used.filter_map(|(kind, name)| index.find(kind, &id.namespace, &name)));
    }
    parts
}

fn uid_of(id: &ObjectId) -> Uid {
    Uid::new(&id.uid)
}
