//! Adds objects to the queues of the workers, and removes stale ones.

use gc_fair::Job;
use gc_graph::{Effect, Uid};
use gc_threads::lock;
use gc_workers::{Host, queue_effects, queue_now};
use log::debug;

use super::shared::Shared;

/// A queue is purged of stale items, whose objects have left the graph, once its length exceeds twice the size of the
/// graph plus this number.
const STALE_ITEMS_KEPT: usize = 10_000;

/// [`apply_effects`] frees the caller's buffer of effects if its capacity exceeds this number.
const EFFECTS_KEPT: usize = 4_096;

/// Drains `effects`: queues the affected objects, and posts Kubernetes Events.
pub(crate) fn apply_effects(shared: &Shared, effects: &mut Vec<Effect>) {
    queue_effects(shared, effects);
    for effect in effects.drain(..) {
        if let Effect::InvalidOwnerReference(invalid) = effect {
            debug!(
                "{} names {} {}, which lives in namespace {:?}: such a reference never reaches its owner",
                invalid.dependent, invalid.reference.kind, invalid.reference.name, invalid.owner_namespace
            );
            shared.context.recorder.invalid_owner_reference(&invalid);
        }
    }
    if effects.capacity() > EFFECTS_KEPT {
        // Free the buffer after a spike, such as the deletion of an owner with 100,000 dependents.
        *effects = Vec::new();
    }
}

/// Drops the work that is left from this instance's time as the leader, and what its attempts have learned. The new
/// leader does this work, and an instance that leads again queues all unfinished work anew.
pub(crate) fn drop_all_items(shared: &Shared) {
    shared.to_delete.retain(|_| false);
    shared.to_orphan.retain(|_| false);
    retain_waiting(shared, |_| false);
    shared.failures.clear();
    shared.scheduler().reset_breaker();
}

/// Drops old search results. If a queue is too long, also drops the items whose objects have left the graph.
/// Without this purge, an object whose owner references keep changing would fill the queue with the UIDs of its
/// former owners.
pub(crate) fn drop_stale_items(shared: &Shared) {
    for queue in [&shared.to_delete, &shared.to_orphan] {
        let state = lock(&shared.state);
        if STALE_ITEMS_KEPT + 2 * state.graph().len() < queue.items_len() {
            queue.retain(|uid| state.graph().get(uid).is_some());
        }
    }
    let state = lock(&shared.state);
    shared.searches.drop_old_results(state.graph());
    retain_waiting(shared, |uid| state.graph().get(uid).is_some());
    drop(state);
    // A dropped item has no attempt, whose end would have queued the next waiting object.
    let blocked = shared.scheduler().next_blocked_write();
    queue_now(shared, Job::Delete, blocked.as_slice());
}

/// Drops the objects that wait for a slot or for a recovery, unless `is_kept` returns true.
fn retain_waiting(shared: &Shared, is_kept: impl Fn(&Uid) -> bool) {
    shared.scheduler().retain(&is_kept);
    shared.scheduling.delete_backlog.retain(&is_kept);
    shared.scheduling.orphan_backlog.retain(&is_kept);
}
