//! What a foreground deletion waits for (G11).

use std::fmt;

use hashbrown::HashSet;

use crate::graph::Graph;
use crate::node::Node;
use crate::uid::Uid;

/// The maximum number of steps in a [`BlockingChain`]. This bounds the cost of the search, and a longer chain would be
/// too long for a user to read.
pub const BLOCKING_CHAIN_LIMIT: usize = 10_000;

/// The objects that block the deletion of a stuck node; see [`Graph::blocking_chain`].
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct BlockingChain<'g> {
    /// The stuck node, then its blocking dependents, then theirs, and so on.
    pub steps: Vec<BlockingStep<'g>>,
    /// True if steps were omitted because the chain reached [`BLOCKING_CHAIN_LIMIT`].
    pub truncated: bool,
}

/// One node of a [`BlockingChain`].
#[derive(Clone, Copy, Debug)]
#[non_exhaustive]
pub struct BlockingStep<'g> {
    /// The node.
    pub node: Node<'g>,
    /// The index in [`BlockingChain::steps`] of the owner that this node blocks. `None` for the first step.
    pub holds: Option<usize>,
    /// True if the node does not wait for any dependent, so the chain ends here. It may still wait for a finalizer.
    /// Always false for a repeated step.
    pub is_end: bool,
    /// True if an earlier step has the same node, because of a cycle or a second path. The node's dependents are not
    /// listed again.
    pub is_repeated: bool,
}

/// One line for each step, like `Pod.v1 shop/web-1 (UID) blocks ReplicaSet web`. At each end of the chain, the line
/// also says what that object waits for.
impl fmt::Display for BlockingChain<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        for step in &self.steps {
            write!(f, "{}", step.node)?;
            if let Some(owner) = step.holds.and_then(|at| self.steps.get(at)) {
                write!(f, " blocks {} {}", owner.node.kind(), owner.node.name())?;
            }
            if step.is_end {
                write!(f, ": it {}", state_at_the_end(step.node))?;
            } else if step.is_repeated {
                write!(f, ": it is listed above")?;
            }
            writeln!(f)?;
        }
        f.write_str(if self.truncated { "and more\n" } else { "" })
    }
}

/// What a node waits for if it waits for no dependent. The graph knows only the two finalizers of the collector.
fn state_at_the_end(node: Node<'_>) -> &'static str {
    if node.is_in_foreground_deletion() {
        "is being deleted, and no dependent blocks it"
    } else if node.is_orphaning() {
        "waits for the finalizer orphan"
    } else if node.is_being_deleted() {
        "waits for a finalizer or its grace period"
    } else if node.is_virtual() {
        "is known only from owner references"
    } else {
        "is not being deleted"
    }
}

impl<'g> BlockingStep<'g> {
    fn new(node: Node<'g>, holds: Option<usize>, is_repeated: bool) -> Self {
        let waits = node.is_in_foreground_deletion() && node.is_blocked();
        BlockingStep { node, holds, is_end: !waits && !is_repeated, is_repeated }
    }
}

impl Graph {
    /// The objects that block a node in foreground deletion: its blocking dependents, their blocking dependents, and so
    /// on, down to those that do not wait for dependents. The search is breadth-first and follows each node once. The
    /// chain is empty if the UID is not in the graph, and has only the node itself if the node is not blocked or not in
    /// foreground deletion.
    pub fn blocking_chain(&self, uid: &Uid) -> BlockingChain<'_> {
        let mut chain = BlockingChain::default();
        let Some(stuck) = self.get(uid) else {
            return chain;
        };
        let mut visited: HashSet<u32> = HashSet::from([stuck.index()]);
        chain.steps.push(BlockingStep::new(stuck, None, false));
        let mut at = 0;
        while let Some(&BlockingStep { node, is_repeated, .. }) = chain.steps.get(at) {
            let waits = node.is_in_foreground_deletion() && !is_repeated;
            for dependent in node.blocking_dependents().filter(|_| waits) {
                if chain.steps.len() == BLOCKING_CHAIN_LIMIT {
                    chain.truncated = true;
                    return chain;
                }
                let is_repeated = !visited.insert(dependent.index());
                chain.steps.push(BlockingStep::new(dependent, Some(at), is_repeated));
            }
            at += 1;
        }
        chain
    }
}
