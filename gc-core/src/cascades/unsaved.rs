//! Holds for which the Lease had no room (R5g). Their cascades are counted again, and their data must stay
//! even if the limit was removed in the meantime, as by an upgrade.

use gc_graph::{Graph, Node, Uid};
use hashbrown::HashSet;
use serde::{Deserialize, Serialize};

use super::CascadeContext;

/// The owners whose cascades may be on hold. Its size is bounded by that of the graph.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(super) struct UnsavedHolds {
    owners: HashSet<Uid>,
    /// Whether the dependents of further owners may be missing from the graph, because a resource is not listed yet.
    awaits_lists: bool,
}

impl UnsavedHolds {
    pub(super) fn contains(&self, owner: &Uid, graph: &Graph) -> bool {
        self.owners.contains(owner) || (self.awaits_lists && graph.was_never_observed(owner))
    }

    pub(super) fn is_empty(&self) -> bool {
        self.owners.is_empty() && !self.awaits_lists
    }

    pub(super) fn len(&self) -> usize {
        self.owners.len()
    }

    /// Adds all owners whose deletion is unfinished. Scans the graph.
    pub(super) fn add_unfinished(&mut self, CascadeContext { graph, watches, .. }: &CascadeContext<'_>) {
        self.owners.extend(graph.unobserved().map(|owner| owner.coordinate.uid));
        self.owners.extend(graph.nodes().filter(|node| node.is_in_foreground_deletion()).map(Node::uid));
        self.awaits_lists = !watches.has_listed_all();
    }

    /// Forgets the owners that have no dependents left, or that turned out to exist.
    pub(super) fn prune(&mut self, context: &CascadeContext<'_>) {
        if self.awaits_lists && context.watches.has_listed_all() {
            self.add_unfinished(context);
        }
        let is_deleted = |node: Node<'_>| node.is_virtual() || node.is_being_deleted();
        self.owners
            .retain(|uid| context.graph.is_owner(uid) && context.graph.get(uid).is_none_or(is_deleted));
    }
}
