//! Finishes the foreground deletion of an owner (D3): removes its finalizer when no dependent blocks it, or breaks a
//! blocking cycle. Nothing here deletes an object.

use std::ops::ControlFlow::{self, Break, Continue};

use gc_api::{Evidence, FOREGROUND_FINALIZER, Outcome, Reply, Step, Why};
use gc_graph::{Node, Uid};

use super::blocking_cycle::owners_in_a_cycle;
use super::patch_attempt::{Change, PatchAttempt};
use super::step::forget;
use crate::State;
use crate::cluster::Wait;

/// The patch that `owner` needs now, or the end of its attempt if it has to wait.
pub(super) fn begin(state: &mut State, owner: &Uid) -> ControlFlow<Step, PatchAttempt> {
    let Some(node) = state.graph.get(owner) else { return Break(forget(Why::LeftGraph)) };
    if node.is_blocked() {
        // Before the finalizer is removed, the watches must catch up to the time when the item became unblocked.
        // The item is still blocked, so discard any wait that began earlier.
        state.watches.forget(owner);
    }
    if node.has_idle_blocking_dependents() {
        let idle = node.blocking_dependents().filter(|d| !d.is_being_deleted());
        return Break(Step::Done(Outcome::Enqueue(idle.map(Node::uid).collect())));
    }
    let coordinate = node.coordinate();
    let change = if node.is_blocked() {
        let owners = owners_in_a_cycle(node);
        if owners.is_empty() {
            // The item is queued again when its last blocking dependent is gone.
            return Break(forget(Why::WaitsForDependents));
        }
        Change::Unblock(owners)
    } else {
        if let Some(Wait { delay, reason }) = check_foreground(state, owner) {
            return Break(Step::Done(Outcome::RetryAfter(delay, format!("{coordinate} stays: {reason}"))));
        }
        Change::RemoveFinalizer(FOREGROUND_FINALIZER)
    };
    match PatchAttempt::new(state, coordinate.clone(), change) {
        Some(patch) => Continue(patch),
        None => Break(Step::Done(state.wait_for_kind(owner, &coordinate.api_version, &coordinate.kind))),
    }
}

/// Advances the patch that [`begin`] has returned for `owner`.
pub(super) fn step(
    state: &mut State,
    owner: &Uid,
    patch: &mut PatchAttempt,
    request_evidence: Evidence,
    reply: Option<Reply>,
) -> Step {
    let step = patch.step(state, request_evidence, |state| keeps_finalizer(state, owner), reply);
    if let Step::Done(Outcome::Forget(_)) = step {
        state.watches.forget(owner);
    }
    step
}

/// The last check before the finalizer `foregroundDeletion` is removed. Returns an outcome if the finalizer must stay.
fn keeps_finalizer(state: &mut State, owner: &Uid) -> Option<Outcome> {
    if state.graph().get(owner).is_some_and(Node::is_blocked) {
        return Some(Outcome::Retry("a new dependent appeared".into()));
    }
    let Wait { delay, reason } = check_foreground(state, owner)?;
    Some(Outcome::RetryAfter(delay, reason))
}

fn check_foreground(state: &mut State, owner: &Uid) -> Option<Wait> {
    let namespace = state.graph.get(owner).map_or("", Node::namespace);
    state.watches.check_foreground(owner, namespace, state.clock.now())
}
