//! Retries failed writes when [`gc_fair::FailedWrites`] says so.
//!
//! An owner with late dependents is never retried early, because an operator replaces what an attempt releases (O2).

use std::time::Duration;

use gc_fair::WriteGroup;
use gc_graph::Uid;
use gc_threads::lock;

use super::queues::queue_deletes;
use super::shared::{Job, Shared};

/// Returns the delay of the next attempt.
pub(super) fn after_failure(
    shared: &Shared,
    job: Job,
    object: &Uid,
    group: WriteGroup,
    back_off_max: Duration,
) -> Duration {
    let failed_writes = match job {
        Job::Delete => &shared.failed_deletes,
        Job::Orphan => &shared.failed_orphans,
    };
    lock(failed_writes).add(object, group, back_off_max, shared.now())
}

/// If a write of `object` had failed, queues others whose writes may work again too.
pub(super) fn after_success(shared: &Shared, job: Job, object: &Uid) {
    if job == Job::Delete {
        let others = lock(&shared.failed_deletes).recover(object, |_| true);
        return queue_deletes(shared, &others);
    }
    let state = shared.state();
    let owners = lock(&shared.failed_orphans).recover(object, |owner| !state.has_late_dependents(owner));
    drop(state);
    queue_orphans(shared, owners);
}

/// Queues the objects that test whether failed writes work again.
pub(crate) fn queue_probes(shared: &Shared) {
    let objects = lock(&shared.failed_deletes).due_probes(shared.now());
    queue_deletes(shared, &objects);
    let mut owners = lock(&shared.failed_orphans).due_probes(shared.now());
    owners.retain(|owner| !shared.state().has_late_dependents(owner));
    queue_orphans(shared, owners);
}

fn queue_orphans(shared: &Shared, owners: Vec<Uid>) {
    for owner in owners {
        let flow = shared.flow(&owner);
        shared.to_orphan.add_to_flow(owner, flow);
    }
}
