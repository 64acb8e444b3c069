//! Objects in foreground deletion that block each other in a cycle (D3).
//!
//! Such a cycle is a deadlock. Usually the garbage collector prevents it by making an object's references non-blocking
//! before deleting the object (D9). A cycle can still form if a user deletes the objects in the foreground, if an
//! object owns itself, or if two workers race. When the last object of the cycle enters foreground deletion, its
//! attempt finds the cycle in the graph. The attempt makes the object's references to owners in the cycle non-blocking.

use std::collections::VecDeque;

use gc_graph::{Node, Uid};
use hashbrown::{HashMap, HashSet};

/// A search for a cycle stops after this many owner references (about a millisecond). The search holds the state lock,
/// and tenants can create thousands of objects that own each other.
const REFERENCES_MAX: usize = 10_000;

/// The sorted UIDs of the owners that are deadlocked with `node`, which is in foreground deletion: `node` blocks them,
/// and they block `node`, directly or indirectly.
pub(crate) fn owners_in_a_cycle(node: Node<'_>) -> Vec<Uid> {
    let mut blockers = blockers_of_indirect_owners(node);
    let (mut in_cycle, mut to_do) = (HashSet::new(), vec![node.uid()]);
    while let Some(next) = to_do.pop() {
        to_do.extend(blockers.remove(&next).unwrap_or_default());
        in_cycle.insert(next);
    }
    let mut owners: Vec<Uid> =
        node.blocked_owners().flatten().map(Node::uid).filter(|it| in_cycle.contains(it)).collect();
    owners.sort_unstable();
    owners.dedup();
    owners
}

/// Follows blocking references from `node` to its owners and their owners. Maps each owner to the dependents through
/// which the search reached it. Searching upwards is cheaper, because objects have few owners but can have many
/// dependents.
///
/// The search is breadth-first, so it finds the shortest cycles before it ends at [`REFERENCES_MAX`].
fn blockers_of_indirect_owners(node: Node<'_>) -> HashMap<Uid, Vec<Uid>> {
    let mut seen: HashSet<Uid> = HashSet::from([node.uid()]);
    let mut to_do: VecDeque<Node<'_>> =
        node.blocked_owners().flatten().filter(|it| seen.insert(it.uid())).collect();
    let (mut blockers, mut references_left) = (HashMap::<Uid, Vec<Uid>>::new(), REFERENCES_MAX);
    while let Some(next) = to_do.pop_front() {
        for owner in next.blocked_owners().take(references_left) {
            references_left -= 1;
            let Some(owner) = owner else { continue };
            blockers.entry(owner.uid()).or_default().push(next.uid());
            to_do.extend(seen.insert(owner.uid()).then_some(owner));
        }
    }
    blockers
}
