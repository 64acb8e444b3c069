//! Finds out which objects are held, to mark them in the graph of the live page.

use std::collections::BTreeMap;

use gc_core::State;
use gc_graph::{Node, OwnerState, Uid};

/// The maximum number of owner references that are read under the state lock. Further objects get no mark.
const REFERENCES_MAX: usize = 500;

/// The objects that only a held cascade keeps from being deleted.
pub(crate) struct HeldObjects<'s> {
    state: &'s State,
    known: BTreeMap<Uid, bool>,
    references_read: usize,
}

impl<'s> HeldObjects<'s> {
    pub(crate) fn new(state: &'s State) -> HeldObjects<'s> {
        HeldObjects { state, known: BTreeMap::new(), references_read: 0 }
    }

    /// Whether each owner of `node` is deleted or held, and a hold concerns one of them.
    pub(crate) fn contains(&mut self, node: Node<'_>) -> bool {
        if let Some(is_held) = self.known.get(&node.uid()) {
            return *is_held;
        }
        // Objects in a cycle keep each other.
        self.known.insert(node.uid(), false);
        let mut is_held = false;
        for (reference, owner) in node.owner_states() {
            self.references_read += 1;
            let is_deleted = match owner {
                OwnerState::Observed(owner) => owner.is_in_foreground_deletion(),
                OwnerState::Virtual(_) | OwnerState::Absent => true,
                OwnerState::Unknown => false,
            };
            if REFERENCES_MAX < self.references_read {
                return false;
            } else if is_deleted {
                is_held |= self.state.cascades().held().any(|it| it.covers(&reference, node.namespace()));
            } else if matches!(owner, OwnerState::Observed(owner) if self.contains(owner)) {
                is_held = true;
            } else {
                return false;
            }
        }
        self.known.insert(node.uid(), is_held);
        is_held
    }
}
