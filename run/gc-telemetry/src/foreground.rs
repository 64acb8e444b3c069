//! The owners that wait in foreground deletion, with what blocks them, for `/status` (R2b).

use gc_api::list_names;
use gc_core::State;
use gc_graph::Node;

use crate::problems::{Problem, Problems};

/// How far a chain of blocking dependents is followed. It can be a cycle.
const DEPTH_MAX: usize = 16;
const FINALIZERS_MAX: usize = 3;

/// The owners that have waited longest come first.
pub(crate) fn waiting_owners(state: &State) -> Problems {
    let terminating = state.terminating().iter();
    let nodes =
        terminating.filter_map(|(uid, deletion)| Some((deletion.first_seen, state.graph().get(uid)?)));
    let mut owners: Vec<_> = nodes.filter(|(_, node)| node.is_in_foreground_deletion()).collect();
    owners.sort_unstable_by_key(|(since, node)| (*since, node.version()));
    Problems::new(owners.len(), owners.iter().map(|(_, owner)| Problem::of(owner, describe(state, *owner))))
}

/// Follows one chain of blocking dependents to its end. `kubectl gc why` shows all of them.
fn describe(state: &State, owner: Node<'_>) -> String {
    fn next<'g>(node: &Node<'g>) -> Option<Node<'g>> {
        node.blocking_dependents().next().filter(|_| node.is_in_foreground_deletion())
    }
    let chain: Vec<Node<'_>> = std::iter::successors(next(&owner), next).take(DEPTH_MAX).collect();
    let (Some(first), Some(end)) = (chain.first(), chain.last()) else {
        return "no dependent blocks it, and its finalizer foregroundDeletion has not been removed yet"
            .into();
    };
    if chain.iter().any(|node| node.uid() == owner.uid()) {
        return format!("waits at least for {first}, in a cycle of objects that block each other");
    }
    let finalizers = state.terminating().finalizers(&end.uid()).unwrap_or_default();
    let why = if !end.is_being_deleted() {
        if state.hold_of(&end.uid()).is_some() { "is held" } else { "has not been deleted yet" }.into()
    } else if finalizers.is_empty() {
        "is terminating".into()
    } else {
        format!(
            "is terminating with the finalizers {}",
            list_names(&finalizers, finalizers.len(), FINALIZERS_MAX)
        )
    };
    format!("waits at least for {end}, which {why}")
}
