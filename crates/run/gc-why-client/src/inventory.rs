//! Answers questions from objects that the caller has listed.

use gc_core::explain::{FoundCause, Inventory};
use gc_graph::{Node, Uid};
use gc_why::{Answer, Group, ObjectId};

/// The identity of an object in the graph.
pub fn object_id(node: Node<'_>) -> ObjectId {
    ObjectId::new(node.api_version(), node.kind(), node.namespace(), node.name(), &node.uid().to_string())
}

/// The objects that hold a terminating object for one cause.
pub fn group(inventory: &Inventory, found: &FoundCause) -> Group {
    let ids =
        |uids: &[Uid]| uids.iter().filter_map(|uid| inventory.graph().get(uid)).map(object_id).collect();
    Group::new((&found.cause).into(), ids(&found.objects), ids(found.path.get(1..).unwrap_or_default()))
}

/// The direct dependents of `owner`, sorted.
pub fn dependents(inventory: &Inventory, owner: &Uid) -> Answer {
    let nodes = inventory.graph().get(owner).into_iter().flat_map(|it| it.dependents());
    let mut dependents: Vec<_> = nodes.map(|it| (object_id(it), it.is_being_deleted())).collect();
    dependents.sort_unstable();
    Answer::Dependents(dependents)
}
