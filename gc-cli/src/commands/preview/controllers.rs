//! Finds the controllers that remove the finalizers of objects.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectId;
use gc_graph::Uid;
use gc_loss::{Class, Rule};
use gc_uninstall::controllers::{Group, Installation, groups, merge};
use gc_uninstall::{Index, Need};
use gc_why::{Controller, Facts};

use crate::cluster::ClusterView;
use crate::diagnosis;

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

/// Returns the finalizers of the `deleted` objects, and who needs which controller. With `includes_others`, the needs
/// cover all objects in the inventory.
pub(super) fn find(
    cluster: &mut ClusterView,
    facts: &mut Facts,
    deleted: &BTreeSet<Uid>,
    includes_others: bool,
) -> (Vec<Held>, Vec<Need>) {
    let groups = groups(&cluster.inventory, |uid| includes_others || deleted.contains(uid));
    let samples: Vec<(&str, ObjectId)> =
        groups.iter().map(|it| (&*it.finalizer, it.sample.clone())).collect();
    let controllers = diagnosis::controllers(cluster, facts, &samples);
    let workloads: BTreeSet<Uid> = controllers.iter().flat_map(Controller::workloads).map(uid_of).collect();
    let workloads = cluster.read_all(workloads.into_iter().collect());
    let index = Index::new(&cluster.inventory);
    let (mut held, mut needs) = (BTreeMap::new(), Vec::new());
    for (group, controller) in groups.into_iter().zip(controllers) {
        let guess = controller.workloads().first().map(|it| format!("perhaps {}", it.name));
        let installation = Installation {
            name: controller.name().or(guess.as_deref()).unwrap_or_default(),
            workloads: controller.workloads(),
            access: controller.access(),
        };
        let need = group.need(installation, &workloads, &index);
        let is_controller_deleted = !need.lost(deleted).is_empty();
        needs.push(need);
        let Group { finalizer, sample, objects, .. } = group;
        let objects: Vec<Uid> = objects.into_iter().filter(|it| deleted.contains(it)).collect();
        if !objects.is_empty() {
            let rule = Rule::of_finalizer(&finalizer, &sample.kind, sample.group());
            let destroys = rule.map_or("", |rule| rule.destroys);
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
    (held.into_values().collect(), merge(needs))
}

fn uid_of(id: &ObjectId) -> Uid {
    Uid::new(&id.uid)
}
