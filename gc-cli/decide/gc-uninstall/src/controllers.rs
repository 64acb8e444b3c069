//! The needs of objects with finalizers. The caller finds the controller of each [`Group`].

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectId;
use gc_graph::{Node, Uid};
use gc_inventory::Inventory;
use serde_json::Value;

use crate::index::Index;
use crate::kind::controller_finalizers;
use crate::need::{Need, Reason};
use crate::references;

/// The objects of one kind in one namespace that have the same finalizer, and so the same controller.
#[derive(Clone, Debug)]
pub struct Group {
    /// The finalizer.
    pub finalizer: String,
    /// The object with the first name, so that each run asks about the same one.
    pub sample: ObjectId,
    /// All objects.
    pub objects: Vec<Uid>,
}

/// Groups the included objects that wait for a controller.
pub fn groups(inventory: &Inventory, is_included: impl Fn(&Uid) -> bool) -> Vec<Group> {
    let mut groups: BTreeMap<[&str; 4], Vec<Node<'_>>> = BTreeMap::new();
    for node in inventory.graph().nodes().filter(|it| is_included(&it.uid())) {
        for finalizer in controller_finalizers(inventory, &node.uid()) {
            groups
                .entry([finalizer, node.api_version(), node.kind(), node.namespace()])
                .or_default()
                .push(node);
        }
    }
    let group = |([finalizer, api_version, kind, namespace], nodes): ([&str; 4], Vec<Node<'_>>)| {
        let first = nodes.iter().min_by_key(|node| node.name())?;
        let sample = ObjectId::new(api_version, kind, namespace, first.name(), &first.uid().to_string());
        Some(Group {
            finalizer: finalizer.into(),
            sample,
            objects: nodes.into_iter().map(Node::uid).collect(),
        })
    };
    groups.into_iter().filter_map(group).collect()
}

/// The objects of a controller.
#[derive(Clone, Copy, Debug)]
pub struct Installation<'a> {
    /// The name of the controller, for people.
    pub name: &'a str,
    /// Its workloads, of which it needs one.
    pub workloads: &'a [ObjectId],
    /// Its service accounts, roles and bindings.
    pub access: &'a [ObjectId],
}

impl Group {
    /// What the objects need of their `controller`. `whole` has the whole objects of its workloads.
    pub fn need(
        &self,
        controller: Installation<'_>,
        whole: &BTreeMap<Uid, Value>,
        index: &Index<'_>,
    ) -> Need {
        let mut need =
            Need::new(Reason::Finalizer(self.finalizer.clone()), controller.name, self.objects.clone());
        need.require_any(controller.workloads.iter().map(|id| Uid::new(&id.uid)));
        let homes: BTreeSet<&str> = controller.workloads.iter().map(|it| it.namespace.as_str()).collect();
        for id in controller.access {
            let found = index.find(&id.kind, &id.namespace, &id.name);
            // The access is that of one installation. A binding in a third namespace does not concern these objects.
            let is_near = ["", &self.sample.namespace].contains(&id.namespace.as_str())
                || homes.contains(id.namespace.as_str());
            if homes.len() == 1 && is_near {
                need.require_any(found);
            } else {
                need.add_used(found);
            }
        }
        for id in controller.workloads {
            let used = whole.get(&Uid::new(&id.uid)).into_iter().flat_map(references::used_by_pods);
            need.add_used(used.filter_map(|(kind, name)| index.find(kind, &id.namespace, &name)));
        }
        need
    }
}

/// Joins the needs that differ only in their clients.
pub fn merge(needs: Vec<Need>) -> Vec<Need> {
    let mut merged = BTreeMap::new();
    for mut need in needs {
        let clients = std::mem::take(&mut need.clients);
        let key = (need.reason.clone(), need.required.clone(), need.used.clone());
        merged.entry(key).or_insert(need).clients.extend(clients);
    }
    merged.into_values().collect()
}
