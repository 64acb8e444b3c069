//! Answers questions from objects that the caller has listed.

use gc_api::{FOREGROUND_FINALIZER, ObjectId};
use gc_explain::Cause;
use gc_graph::{Node, Uid};
use gc_inventory::{FoundCause, Inventory};
use gc_why::{Answer, Group};

/// The identity of an object in the graph.
pub fn object_id(node: Node<'_>) -> ObjectId {
    ObjectId::new(node.api_version(), node.kind(), node.namespace(), node.name(), &node.uid().to_string())
}

/// The objects that hold a terminating object for one cause.
pub fn group(inventory: &Inventory, found: &FoundCause) -> Group {
    let ids =
        |uids: &[Uid]| uids.iter().filter_map(|uid| inventory.graph().get(uid)).map(object_id).collect();
    let mut group =
        Group::new((&found.cause).into(), ids(&found.objects), ids(found.path.get(1..).unwrap_or_default()));
    // The objects of other causes all hold the same claim, namespace or definition.
    if matches!(
        found.cause,
        Cause::Finalizer(_) | Cause::Containers | Cause::NotDeleted(FOREGROUND_FINALIZER)
    ) {
        for node in found.objects.iter().filter_map(|uid| inventory.graph().get(uid)) {
            add_waiting_owners(node, &found.path, &mut group);
        }
    }
    group
}

fn add_waiting_owners(mut node: Node<'_>, path: &[Uid], group: &mut Group) {
    loop {
        let waiting = node.blocked_owners().flatten().filter(|owner| owner.is_in_foreground_deletion());
        // Of several owners, prefer one that leads to the object that the user asks about.
        let Some(owner) = waiting.min_by_key(|owner| !path.contains(&owner.uid())) else { return };
        let known = group.waiting_owners.insert(node.uid().to_string(), object_id(owner));
        if known.is_some() {
            return;
        }
        node = owner;
    }
}

/// The direct dependents of `owner`, sorted.
pub fn dependents(inventory: &Inventory, owner: &Uid) -> Answer {
    let nodes = inventory.graph().get(owner).into_iter().flat_map(|it| it.dependents());
    let mut dependents: Vec<_> = nodes.map(|it| (object_id(it), it.is_being_deleted())).collect();
    dependents.sort_unstable();
    Answer::Dependents(dependents)
}
