//! Compares a new plan with the one that the user has confirmed.

use std::collections::BTreeSet;

use gc_graph::{Node, Uid};
use gc_inventory::Inventory;

use crate::kind::Role;
use crate::plan::{Plan, Stage};

/// What the user has agreed to delete.
#[derive(Clone, Debug)]
pub struct Approval {
    shown: BTreeSet<Uid>,
    /// The objects that existed then, and were to stay.
    kept: BTreeSet<Uid>,
}

impl Approval {
    /// The approval of `plan`, which was made from `inventory`.
    pub fn new(inventory: &Inventory, plan: &Plan) -> Approval {
        let shown: BTreeSet<Uid> = plan.preview.deleted.iter().cloned().collect();
        let kept = inventory.graph().nodes().map(Node::uid).filter(|it| !shown.contains(it)).collect();
        Approval { shown, kept }
    }

    /// The objects that a later plan would remove without approval.
    ///
    /// Controllers keep working during a deletion, and for example replace pods. So a new object is accepted if it goes
    /// away with the owner that is its controller, unless it is a claim, a volume, a namespace or a definition.
    pub fn unapproved(&self, inventory: &Inventory, plan: &Plan) -> Vec<Uid> {
        let deleted: BTreeSet<&Uid> = plan.preview.deleted.iter().collect();
        let requested: BTreeSet<&Uid> =
            plan.stages.iter().flat_map(Stage::deletes).map(|it| &it.uid).collect();
        let is_replaceable = |node: Node<'_>| {
            let role = Role::of(node);
            let mut controllers = node.owner_references().filter(|it| it.controller == Some(true));
            // The garbage collector removes the object in any case if its controller is gone already.
            let goes = |uid: Uid| {
                deleted.contains(&uid)
                    || (self.shown.contains(&uid) && inventory.graph().get(&uid).is_none_or(Node::is_virtual))
            };
            role != Role::Storage && !role.is_container() && controllers.any(|it| goes(Uid::new(&it.uid)))
        };
        let is_approved = |uid: &Uid| {
            let is_accepted = |node: Node<'_>| {
                node.is_being_deleted() || (!self.kept.contains(uid) && is_replaceable(node))
            };
            self.shown.contains(uid)
                || (!requested.contains(uid) && inventory.graph().get(uid).is_some_and(is_accepted))
        };
        plan.preview.deleted.iter().filter(|it| !is_approved(it)).cloned().collect()
    }
}
