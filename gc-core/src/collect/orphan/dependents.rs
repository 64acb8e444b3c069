//! Chooses dependents of an orphaning owner from the graph.

use gc_graph::{Node, Uid};

use crate::State;

/// Whether the releases of an attempt have covered the late dependents.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(super) enum Late {
    Included,
    /// They wait for a search.
    LeftOut,
}

/// If the owner is namespaced, objects in other namespaces are skipped, so that they cannot block its deletion.
pub(super) fn dependents_in_graph<'s>(
    state: &'s State,
    owner: &Uid,
) -> impl Iterator<Item = Node<'s>> + use<'s> {
    let owner = state.graph().get(owner);
    let namespace = owner.map_or("", Node::namespace);
    let is_in_reach = move |d: &Node<'_>| namespace.is_empty() || d.namespace() == namespace;
    let dependents = owner.into_iter().flat_map(Node::dependents);
    dependents.filter(is_in_reach)
}

/// The late dependents that can be released.
pub(super) fn late_dependents(state: &State, owner: &Uid) -> Vec<Uid> {
    let dependents = dependents_in_graph(state, owner);
    dependents.filter(|it| !it.is_malformed() && state.late.is_late(owner, *it)).map(Node::uid).collect()
}

/// The dependents for the first round. The late ones are left out if a search follows: such an owner is retried while it
/// waits for lists, and an operator would replace them after each retry.
pub(super) fn to_release_first(state: &State, owner: &Uid, late: Late) -> Vec<Uid> {
    // Include only one malformed dependent, since one is enough to block the owner. Otherwise a tenant could create
    // many of them, and each retry would hold the state lock for a long time (F2).
    let is_blocker = |it: &Node<'_>| it.is_malformed() && !state.is_impossible(&it.coordinate());
    let blocker = dependents_in_graph(state, owner).find(is_blocker);
    let needed = dependents_in_graph(state, owner).filter(|it| match it.is_malformed() {
        true => blocker.is_none_or(|blocker| blocker == *it),
        false => late == Late::Included || !state.late.is_late(owner, *it),
    });
    needed.map(Node::uid).collect()
}
