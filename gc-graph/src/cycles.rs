//! Finds ownership cycles. It avoids recursion, because users can create owner chains long enough to overflow the
//! stack.

use crate::slab::NONE;
use crate::store::{ABSENT, Store};

/// The strongly connected components with more than one node, and the nodes that own themselves.
///
/// This is Kosaraju's algorithm. The first pass is a depth-first search along owner references that records the nodes
/// in post-order. The second pass follows the dependents, starting from each node in reverse post-order.
pub(crate) fn strong_components(store: &Store) -> Vec<Vec<u32>> {
    let is_present = |index: u32| index != NONE && !store.is(index, ABSENT);
    let mut entered = vec![false; store.nodes.slots.len()];
    let mut post_order = Vec::new();
    // The call stack: each node with the reference to follow next.
    let mut calls: Vec<(u32, u32)> = Vec::new();
    for root in store.indexes().filter(|&index| is_present(index)) {
        if !std::mem::replace(&mut entered[root as usize], true) {
            calls.push((root, store.node(root).first_reference));
        }
        while let Some((index, edge)) = calls.last_mut() {
            if *edge == NONE {
                post_order.push(*index);
                calls.pop();
                continue;
            }
            let owner = store.edge(*edge).owner;
            *edge = store.edge(*edge).next_reference;
            if is_present(owner) && !std::mem::replace(&mut entered[owner as usize], true) {
                calls.push((owner, store.node(owner).first_reference));
            }
        }
    }
    // The second pass reuses `entered`: true now means that the node has no component yet.
    let mut components = Vec::new();
    for &root in post_order.iter().rev() {
        if !std::mem::take(&mut entered[root as usize]) {
            continue;
        }
        let mut component = vec![root];
        let mut at = 0;
        while let Some(&index) = component.get(at) {
            let dependents = store.dependents(index).map(|edge| store.edge(edge).dependent);
            component
                .extend(dependents.filter(|&dependent| std::mem::take(&mut entered[dependent as usize])));
            at += 1;
        }
        let owns_itself = || store.references(root).any(|edge| store.edge(edge).owner == root);
        if component.len() > 1 || owns_itself() {
            components.push(component);
        }
    }
    components
}
