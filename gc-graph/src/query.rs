//! Finds and counts nodes (G11).

use crate::cycles::strong_components;
use crate::graph::Graph;
use crate::node::Node;
use crate::slab::NONE;
use crate::store::ABSENT;
use crate::uid::Uid;

impl Graph {
    /// Number of nodes, including virtual ones.
    pub fn len(&self) -> usize {
        self.store.nodes.len() - self.store.absent_len
    }

    /// Whether the graph has no nodes.
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// The observed or virtual node with this UID.
    pub fn get(&self, uid: &Uid) -> Option<Node<'_>> {
        self.find_present(uid.as_ref()).map(|index| Node::new(&self.store, index))
    }

    /// All observed and virtual nodes, in storage order.
    pub fn nodes(&self) -> impl Iterator<Item = Node<'_>> {
        let present = |index: &u32| !self.store.is(*index, ABSENT);
        self.store.indexes().filter(present).map(|index| Node::new(&self.store, index))
    }

    /// All nodes of one kind, including virtual ones, in storage order.
    pub fn nodes_of_kind(&self, api_version: &str, kind: &str) -> impl Iterator<Item = Node<'_>> {
        let kind = self.store.find_kind(api_version, kind).unwrap_or(NONE);
        self.nodes().filter(move |node| self.store.node(node.index()).kind == kind)
    }

    /// The nodes that have no owner in the graph, ignoring self-references.
    pub fn roots(&self) -> impl Iterator<Item = Node<'_>> {
        self.nodes().filter(|node| node.owners().all(|owner| owner == *node))
    }

    /// The ownership cycles: groups of nodes that all own each other, directly or not, and nodes that own themselves.
    /// The UIDs in each group are sorted, and so is the list of groups.
    pub fn cycles(&self) -> Vec<Vec<Uid>> {
        let uids = |component: Vec<u32>| {
            let mut uids: Vec<Uid> = component.into_iter().map(|index| self.store.to_uid(index)).collect();
            uids.sort();
            uids
        };
        let mut cycles: Vec<Vec<Uid>> = strong_components(&self.store).into_iter().map(uids).collect();
        cycles.sort();
        cycles
    }
}
