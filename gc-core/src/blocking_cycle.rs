//! Objects in foreground deletion that block each other in a cycle (D3).
//!
//! Such a cycle is a deadlock. Usually the garbage collector prevents it by making an object's references non-blocking
//! before deleting the object (D9). But a user can delete the objects of a cycle in the foreground, an object can own
//! itself, and two workers can race to close a cycle. The attempt for the last object then finds the cycle in the
//! graph, and makes that object's references to owners in the cycle non-blocking.

use gc_graph::{Graph, Node, Uid};
use hashbrown::HashSet;

/// The maximum number of owner references that a search for a cycle visits, which takes less than a millisecond. The
/// limit is needed because the search holds the state lock, and tenants can create thousands of objects that own each
/// other.
const REFERENCES_MAX: usize = 10_000;

/// The owners that a node in foreground deletion blocks, and that directly or indirectly wait for this node.
pub(crate) fn owners_in_a_cycle(graph: &Graph, node: Node<'_>) -> Vec<Uid> {
    let mut looked_at = 0;
    let mut owners: Vec<Uid> = node.blocked_owners().flatten().map(Node::uid).collect();
    owners.sort_unstable();
    owners.dedup();
    owners.retain(|owner| graph.get(owner).is_some_and(|owner| waits_for(owner, node, &mut looked_at)));
    owners
}

/// Whether `node` is reachable from `owner` through blocked owners. The search follows references from dependents to
/// owners, because most objects have fewer owners than dependents. Returns false once `looked_at` exceeds
/// [`REFERENCES_MAX`].
fn waits_for(owner: Node<'_>, node: Node<'_>, looked_at: &mut usize) -> bool {
    let mut seen: HashSet<Uid> = HashSet::from([owner.uid()]);
    let mut to_do = vec![owner];
    while let Some(next) = to_do.pop() {
        if next == node {
            return true;
        }
        for above in next.blocked_owners() {
            *looked_at += 1;
            if REFERENCES_MAX < *looked_at {
                return false;
            }
            to_do.extend(above.filter(|above| seen.insert(above.uid())));
        }
    }
    false
}
