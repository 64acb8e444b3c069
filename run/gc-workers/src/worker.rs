//! What a worker does with an object that it has taken from its queue: it runs an attempt, and asks the scheduler what
//! follows.

use std::iter::repeat_n;

use gc_fair::{Ending, Job, Schedule};
use gc_graph::Uid;

use crate::delete::attempt_to_delete;
use crate::flows::retry_group;
use crate::host::Host;
use crate::orphan::attempt_to_orphan;
use crate::queues::queue_now;

/// The minimum number of additional workers for each queue. The reads of one resource can occupy
/// `--concurrent-gc-syncs` workers. If that resource stops responding, the spare workers still serve the others (F1).
const SPARE_WORKERS: usize = 2;

/// The job of each worker. They alternate at first, so that both queues have workers if threads are scarce.
pub fn jobs(concurrent_syncs: usize) -> impl Iterator<Item = Job> {
    let orphaning = concurrent_syncs + SPARE_WORKERS;
    // Writes that wait for a webhook leave an eighth of these to other resources; see `gc_fair::WriteBulkhead`.
    let deleting = orphaning.max(2 * concurrent_syncs);
    let alternating = repeat_n([Job::Delete, Job::Orphan], orphaning).flatten();
    alternating.chain(repeat_n(Job::Delete, deleting - orphaning))
}

/// Runs one attempt. Returns `None` if the program stops first.
pub async fn attempt(host: &impl Host, job: Job, object: &Uid) -> Option<Ending> {
    let mut ending = match job {
        Job::Delete => attempt_to_delete(host, object).await?,
        Job::Orphan => attempt_to_orphan(host, object).await?,
    };
    if let Ending::Failed(failure) = &mut ending {
        failure.retry_group = retry_group(host, object);
    }
    Some(ending)
}

/// Asks the scheduler when `object` runs next, and queues the objects that it wakes. `retries` is the number of retries
/// of `object` in its queue.
pub fn schedule(host: &impl Host, job: Job, object: &Uid, ending: &Ending, retries: u32) -> Schedule<Uid> {
    // An operator replaces what an attempt releases, so an owner with late dependents is never retried early (O2).
    let state = (job == Job::Orphan).then(|| host.state());
    let may_wake = |owner: &Uid| state.as_ref().is_none_or(|state| !state.has_late_dependents(owner));
    let schedule = host.scheduler().after_attempt(job, object, ending, retries, may_wake, host.now());
    drop(state);
    queue_now(host, job, &schedule.woken);
    schedule
}
