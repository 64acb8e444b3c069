//! Adds objects to the queues of the workers, and removes stale ones.

use std::time::Duration;

use gc_api::HUGE_OBJECT_THRESHOLD;
use gc_fair::Job;
use gc_graph::{Effect, Node, Uid};
use gc_queue::{AddOptions, Delay};
use gc_threads::lock;
use log::debug;

use super::shared::Shared;

/// The check of an owner scans all references to it. An owner with many references is therefore requeued with this
/// delay per reference, so that the scans take about 1% of the time at most.
const DELAY_PER_REFERENCE: Duration = Duration::from_micros(30);
/// The minimum retry delay for an owner with many references. Each different coordinate in these references needs its
/// own check, so the checks must be infrequent.
const RECHECK_DELAY_MIN: Duration = Duration::from_secs(10);

/// A queue is purged of stale items, whose objects have left the graph, once its length exceeds twice the size of the
/// graph plus this number.
const STALE_ITEMS_KEPT: usize = 10_000;

/// [`apply_effects`] frees the caller's buffer of effects if its capacity exceeds this number.
const EFFECTS_KEPT: usize = 4_096;

/// Drains `effects`: queues the affected objects, and posts Kubernetes Events.
pub(crate) fn apply_effects(shared: &Shared, effects: &mut Vec<Effect>) {
    let flows = shared.flows(effects.iter().map(|effect| match effect {
        Effect::AttemptToDelete(uid)
        | Effect::AttemptToDeleteRateLimited(uid)
        | Effect::AttemptToOrphan(uid) => Some(uid),
        Effect::InvalidOwnerReference(_) | Effect::Absent(_) => None,
    }));
    for (effect, flow) in effects.drain(..).zip(flows) {
        match effect {
            Effect::AttemptToDelete(uid) => shared.to_delete.add_to_flow(uid, flow),
            Effect::AttemptToDeleteRateLimited(uid) => queue_rate_limited(shared, uid, flow),
            Effect::AttemptToOrphan(uid) => shared.to_orphan.add_to_flow(uid, flow),
            Effect::InvalidOwnerReference(invalid) => {
                debug!(
                    "{} names {} {}, which lives in namespace {:?}: such a reference never reaches its owner",
                    invalid.dependent,
                    invalid.reference.kind,
                    invalid.reference.name,
                    invalid.owner_namespace
                );
                shared.context.recorder.invalid_owner_reference(&invalid);
            }
            // `gc_core::State` handles this effect itself.
            Effect::Absent(_) => {}
        }
    }
    if effects.capacity() > EFFECTS_KEPT {
        // Free the buffer after a spike, such as the deletion of an owner with 100,000 dependents.
        *effects = Vec::new();
    }
}

pub(super) fn queue_deletes(shared: &Shared, uids: &[Uid]) {
    queue_now(shared, Job::Delete, uids);
}

pub(super) fn queue_now(shared: &Shared, job: Job, uids: &[Uid]) {
    // Most calls have no UID, and should not wait for the state's lock.
    if uids.is_empty() {
        return;
    }
    for (uid, flow) in uids.iter().zip(shared.flows(uids.iter().map(Some))) {
        shared.queue(job).add_to_flow(uid.clone(), flow);
    }
}

/// Queues the objects that test whether failed writes work again.
pub(crate) fn queue_probes(shared: &Shared) {
    let scheduler = shared.scheduler();
    let objects = scheduler.lock().due_probes(Job::Delete, scheduler.now());
    queue_now(shared, Job::Delete, &objects);
    let mut owners = scheduler.lock().due_probes(Job::Orphan, scheduler.now());
    // An operator replaces what an attempt releases, so an owner with late dependents is never retried early (O2).
    owners.retain(|owner| !shared.state().has_late_dependents(owner));
    queue_now(shared, Job::Orphan, &owners);
}

/// Queues an owner whose check may scan all references to it. A tenant can cause such checks again and again, so
/// the delay grows with the number of references (F2).
fn queue_rate_limited(shared: &Shared, owner: Uid, flow: u64) {
    let references = lock(&shared.state).graph().get(&owner).map_or(0, Node::incoming_references_len);
    if references < HUGE_OBJECT_THRESHOLD {
        let options = AddOptions { flow, delay: Delay::RateLimited, ..AddOptions::default() };
        return shared.to_delete.add_with(owner, options);
    }
    let references = u32::try_from(references).unwrap_or(u32::MAX);
    let delay = DELAY_PER_REFERENCE.saturating_mul(references).max(RECHECK_DELAY_MIN);
    shared.to_delete.add_with(owner, AddOptions { flow, delay: Delay::For(delay), ..AddOptions::default() });
}

/// Drops the work that is left from this instance's time as the leader, and what its attempts have learned. The new
/// leader does this work, and an instance that leads again queues all unfinished work anew.
pub(crate) fn drop_all_items(shared: &Shared) {
    shared.to_delete.retain(|_| false);
    shared.to_orphan.retain(|_| false);
    retain_waiting(shared, |_| false);
    shared.failures.clear();
    shared.scheduler().lock().reset_breaker();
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
    let blocked = shared.scheduler().lock().next_blocked_write();
    queue_deletes(shared, blocked.as_slice());
}

/// Drops the objects that wait for a slot or for a recovery, unless `is_kept` returns true.
fn retain_waiting(shared: &Shared, is_kept: impl Fn(&Uid) -> bool) {
    shared.scheduler().lock().retain(&is_kept);
    shared.scheduling.delete_backlog.retain(&is_kept);
    shared.scheduling.orphan_backlog.retain(&is_kept);
}
