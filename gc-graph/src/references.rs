//! Reads a stored owner reference, and compares it with the owner's node.

use crate::change::{OwnerReference, TypedName, group_of};
use crate::slab::NONE;
use crate::store::{BLOCKS, CLUSTER_SCOPED, CONTROLLER, Edge, Store, VIRTUAL};

impl Store {
    pub(crate) fn owner_reference(&self, edge: u32) -> OwnerReference {
        let [api_version, kind, name] = self.owner_in_reference(edge).map(str::to_owned);
        let edge = self.edge(edge);
        OwnerReference {
            api_version,
            kind,
            name,
            uid: if edge.owner == NONE { String::new() } else { self.to_uid(edge.owner).to_string() },
            controller: edge.has(CONTROLLER).then_some(true),
            block_owner_deletion: edge.has(BLOCKS).then_some(true),
        }
    }

    pub(crate) fn is_in_wrong_namespace(&self, owner: u32, dependent: u32) -> bool {
        let namespace = self.node(owner).namespace;
        namespace != CLUSTER_SCOPED && namespace != self.node(dependent).namespace
    }

    /// Whether a reference from a dependent in `namespace` resolves to the node `index`, in any version of its API group.
    pub(crate) fn is_found_by(
        &self,
        index: u32,
        [api_version, kind, name]: TypedName<'_>,
        namespace: &str,
    ) -> bool {
        self.has_kind(index, api_version, kind)
            && self.has_name(index, name)
            && ["", namespace].contains(&self.namespace(index))
    }

    pub(crate) fn has_kind(&self, index: u32, api_version: &str, kind: &str) -> bool {
        let own = self.kind(index);
        *own.kind == *kind && group_of(&own.api_version) == group_of(api_version)
    }

    /// Whether the owner's coordinates in a reference differ from those in the graph.
    pub(crate) fn is_mismatched(&self, edge: u32) -> bool {
        let Edge { owner, dependent, .. } = *self.edge(edge);
        let same_namespace = self.node(owner).namespace == self.node(dependent).namespace;
        self.is_in_wrong_namespace(owner, dependent)
            || !self.edge(edge).matches_owner()
            || !same_namespace && self.is(owner, VIRTUAL)
    }
}
