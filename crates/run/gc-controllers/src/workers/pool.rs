//! The worker threads. Each takes UIDs from a queue, and requeues or forgets them according to the attempt's outcome.

use std::iter::repeat_n;
use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use gc_api::Outcome;
use gc_fair::{Ending, Failure};
use gc_graph::Uid;
use gc_telemetry::failures::FAILURES_MIN;
use gc_threads::{ThreadError, lock};
use log::{debug, trace, warn};

use super::advice::with_account_advice;
use super::delete::attempt_to_delete;
use super::orphan::attempt_to_orphan;
use super::queues::{queue_deletes, queue_waiting_write};
use super::retries;
use super::shared::{Job, Shared};

/// The minimum number of additional workers for each queue. The reads of one resource can occupy
/// `--concurrent-gc-syncs` workers. If that resource stops responding, the spare workers still serve the others (F1).
const SPARE_WORKERS: usize = 2;

/// The workers of both queues.
#[derive(Debug)]
pub(crate) struct Workers {
    shared: Arc<Shared>,
    /// Empty until garbage collection begins.
    pub threads: Vec<JoinHandle<()>>,
}

impl Workers {
    /// Starts no thread yet.
    pub(crate) fn new(shared: Arc<Shared>) -> Workers {
        Workers { shared, threads: Vec::new() }
    }

    /// The number of workers for both queues together.
    pub(crate) fn wanted(&self) -> usize {
        jobs(self.shared.context.settings.concurrent_gc_syncs).count()
    }

    /// Starts the workers that do not run yet. Can be retried after an error.
    pub(crate) fn start_missing(&mut self) -> Result<(), ThreadError> {
        let jobs = jobs(self.shared.context.settings.concurrent_gc_syncs);
        start_missing(&mut self.threads, jobs, |name, job| {
            let shared = Arc::clone(&self.shared);
            gc_threads::spawn(name, move || work(&shared, job))
        })
    }
}

/// The job of each worker. They alternate at first, so that both queues have workers if threads are scarce.
fn jobs(concurrent_syncs: usize) -> impl Iterator<Item = Job> {
    let orphaning = concurrent_syncs + SPARE_WORKERS;
    // Writes that wait for a webhook leave an eighth of these to other resources; see `gc_fair::WritePlaces`.
    let deleting = orphaning.max(2 * concurrent_syncs);
    let alternating = repeat_n([Job::Delete, Job::Orphan], orphaning).flatten();
    alternating.chain(repeat_n(Job::Delete, deleting - orphaning))
}

/// Starts a worker for each of the `jobs` that has none yet.
///
/// # Errors
///
/// Returns the error of `spawn`, which is called with each thread's name and job.
fn start_missing(
    workers: &mut Vec<JoinHandle<()>>,
    jobs: impl Iterator<Item = Job>,
    spawn: impl Fn(&str, Job) -> Result<JoinHandle<()>, ThreadError>,
) -> Result<(), ThreadError> {
    for (number, job) in jobs.enumerate().skip(workers.len()) {
        let queue = match job {
            Job::Delete => "delete",
            Job::Orphan => "orphan",
        };
        workers.push(spawn(&format!("{queue}-{number}"), job)?);
    }
    Ok(())
}

/// The worker loop.
fn work(shared: &Shared, job: Job) {
    let queue = match job {
        Job::Delete => &shared.to_delete,
        Job::Orphan => &shared.to_orphan,
    };
    let backlog = match job {
        Job::Delete => &shared.scheduling.delete_backlog,
        Job::Orphan => &shared.scheduling.orphan_backlog,
    };
    // The event loop starts the workers while collection is still paused.
    shared.pause.wait();
    shared.context.run_worker(queue, |item| {
        if shared.pause.is_paused() {
            // Requeue the item, so that it does not count as being processed during the pause.
            item.requeue_after(Duration::ZERO);
            return shared.pause.wait();
        }
        if shared.is_excluded(&item) {
            return item.finish_ok();
        }
        let began_at = Instant::now();
        let ending = match job {
            Job::Delete => {
                let ending = attempt_to_delete(shared, &item);
                queue_waiting_write(shared);
                ending
            }
            Job::Orphan => attempt_to_orphan(shared, &item),
        };
        let Some(ending) = ending else { return item.finish_without_retry() };
        if let Ending::Blocked(..) = ending {
            backlog.add(&item, began_at);
        } else {
            backlog.remove(&item, began_at);
        }
        let mut attempts = item.num_requeues() + 1;
        if let Ending::Polled(_) = ending {
            lock(&shared.polls).insert(Uid::clone(&item), attempts);
        } else {
            attempts = attempts.saturating_sub(lock(&shared.polls).get(&*item).copied().unwrap_or_default());
        }
        report(shared, &item, &ending, attempts);
        match ending {
            Ending::Polled(_) | Ending::Failed(Failure { write_group: None, .. }) => item.retry(),
            Ending::Failed(Failure { write_group: Some(group), retry_after, back_off_max, .. }) => {
                let delay = retries::after_failure(shared, job, &item, group, back_off_max);
                item.retry_without_limit(delay.max(retry_after.unwrap_or_default()));
            }
            Ending::Postponed(delay, _) | Ending::Blocked(delay, _) => item.requeue_after(delay),
            Ending::Finished(outcome) => {
                lock(&shared.polls).remove(&*item);
                retries::after_success(shared, job, &item);
                item.finish_ok();
                pass_on(shared, outcome);
            }
        }
    });
}

/// Writes the log line and the entry of the status page.
fn report(shared: &Shared, uid: &Uid, ending: &Ending, attempts: u32) {
    match ending {
        Ending::Failed(failure) => {
            let reason = with_account_advice(&failure.reason);
            if attempts.is_multiple_of(FAILURES_MIN) {
                warn!("{uid} has failed {attempts} times and will be tried again: {reason}");
            } else {
                debug!("{uid}: {}", Outcome::Retry(reason.clone()));
            }
            shared.failures.record(uid, attempts, Some(&reason));
        }
        // Do not clear the last error from the status page: the object may fail again.
        Ending::Postponed(..) | Ending::Blocked(..) => debug!("{uid}: {ending}"),
        Ending::Finished(_) | Ending::Polled(_) => {
            trace!("{uid}: {ending}");
            shared.failures.record(uid, attempts, None);
        }
    }
}

/// Does what a finished attempt has asked for.
fn pass_on(shared: &Shared, outcome: Outcome) {
    match outcome {
        // Sending fails only when the program is stopping, so ignore the error.
        Outcome::Found(finding) => _ = shared.findings.send(finding),
        Outcome::Enqueue(uids) => queue_deletes(shared, &uids),
        _ => {}
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn f4_workers_without_a_thread_start_later() {
        let mut workers = Vec::new();
        let spawn = |name: &str, _| gc_threads::spawn(name, || ());
        let spawn_only_one = |name: &str, job| match name {
            "delete-0" => spawn(name, job),
            _ => Err(ThreadError::cannot_start(name, &std::io::ErrorKind::WouldBlock.into())),
        };
        assert!(start_missing(&mut workers, jobs(3), spawn_only_one).is_err());
        assert_eq!(workers.len(), 1);
        assert_eq!(start_missing(&mut workers, jobs(3), spawn), Ok(()));
        let names: Vec<_> = workers.iter().filter_map(|worker| worker.thread().name()).collect();
        assert_eq!(names[..3], ["delete-0", "orphan-1", "delete-2"]);
        assert_eq!(names[9..], ["orphan-9", "delete-10"]);
    }
}
