//! Finds objects by kind and name.

use std::collections::BTreeMap;

use gc_graph::{Node, Uid};
use gc_inventory::Inventory;

use crate::kind::Role;

/// The objects of the built-in kinds that controllers consist of: workloads, Services, Secrets, ConfigMaps, claims,
/// service accounts, roles and bindings, webhook configurations, API services, definitions and namespaces.
#[derive(Debug)]
pub struct Index<'a> {
    inventory: &'a Inventory,
    objects: BTreeMap<[&'a str; 3], Uid>,
}

impl<'a> Index<'a> {
    /// Indexes the objects of `inventory`.
    pub fn new(inventory: &'a Inventory) -> Index<'a> {
        let nodes = inventory.graph().nodes().filter(|it| !it.is_virtual() && Role::of(*it) != Role::Other);
        Index {
            inventory,
            objects: nodes.map(|it| ([it.kind(), it.namespace(), it.name()], it.uid())).collect(),
        }
    }

    /// Finds an object. `namespace` is empty for a cluster-scoped one.
    pub fn find(&self, kind: &str, namespace: &str, name: &str) -> Option<Uid> {
        let objects: &BTreeMap<[&str; 3], Uid> = &self.objects;
        objects.get(&[kind, namespace, name]).cloned()
    }

    /// The CustomResourceDefinition of a custom resource.
    pub fn definition_of(&self, node: Node<'_>) -> Option<Uid> {
        self.find("CustomResourceDefinition", "", &self.inventory.resource(node)?.to_string())
    }

    /// The namespace and the definition of an object. Deleting either deletes the object.
    pub(crate) fn containers(&self, node: Node<'_>) -> impl Iterator<Item = Uid> + use<> {
        self.find("Namespace", "", node.namespace()).into_iter().chain(self.definition_of(node))
    }
}
