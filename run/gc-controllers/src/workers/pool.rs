//! The worker threads. Each takes UIDs from a queue, and requeues or forgets them according to the attempt's outcome.

use std::sync::Arc;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use gc_api::Outcome;
use gc_fair::{Ending, Job, NextRun};
use gc_graph::Uid;
use gc_telemetry::failures::FAILURES_MIN;
use gc_telemetry::observer::Event;
use gc_threads::ThreadError;
use gc_workers::{jobs, queue_now, schedule};
use log::{debug, trace, warn};

use super::host::block_on;
use super::shared::Shared;
use crate::advice::with_account_advice;

/// The retry delay for delete attempts while the event loop has not yet loaded the previous leader's held cascades.
const INHERIT_DELAY: Duration = Duration::from_secs(1);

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
    // The event loop starts the workers while collection is still paused.
    shared.pause.wait();
    shared.context.run_worker(shared.queue(job), |item| {
        if shared.pause.is_paused() {
            // Requeue the item, so that it does not count as being processed during the pause.
            item.requeue_after(Duration::ZERO);
            return shared.pause.wait();
        }
        if shared.is_excluded(&item) {
            return item.finish_ok();
        }
        let Some(ending) = attempt(shared, job, &item) else { return item.finish_without_retry() };
        let schedule = schedule(shared, job, &item, &ending, item.num_requeues());
        report(shared, &item, &ending, schedule.attempts);
        if job == Job::Delete {
            let event =
                Event::DeleteAttemptEnded { lock_state: &|| shared.state(), uid: &item, ending: &ending };
            shared.context.observers.notify(&event);
        }
        match schedule.next_run {
            NextRun::Never => item.finish_ok(),
            NextRun::After(delay) => item.requeue_after(delay),
            NextRun::RetryByQueue => item.retry(),
            NextRun::RetryAfter(delay) => item.retry_without_limit(delay),
        }
        if let Ending::Finished(outcome) = ending {
            pass_on(shared, outcome);
        }
    });
}

/// Runs one attempt, and counts its object as backlog while it is blocked. Returns `None` if the program stops first.
fn attempt(shared: &Shared, job: Job, uid: &Uid) -> Option<Ending> {
    let began_at = Instant::now();
    let (ending, backlog) = match job {
        Job::Delete => (attempt_to_delete(shared, uid)?, &shared.scheduling.delete_backlog),
        Job::Orphan => (attempt_to_orphan(shared, uid)?, &shared.scheduling.orphan_backlog),
    };
    shared.progress.record(shared.now());
    if let Ending::Blocked(..) = ending {
        backlog.add(uid, began_at);
    } else {
        backlog.remove(uid, began_at);
    }
    Some(ending)
}

fn attempt_to_delete(shared: &Shared, uid: &Uid) -> Option<Ending> {
    // An instance that is elected leader again can still have items queued from its last term. Postpone them until the
    // event loop has loaded the cascades that the previous leader held (R5g).
    if !shared.context.leadership.inherited_cascades().is_empty() {
        return Some(Ending::Postponed(INHERIT_DELAY, "the held cascades are not known yet".into()));
    }
    shared.wait_for_record();
    block_on(gc_workers::attempt(shared, Job::Delete, uid))
}

fn attempt_to_orphan(shared: &Shared, uid: &Uid) -> Option<Ending> {
    let ending = block_on(gc_workers::attempt(shared, Job::Orphan, uid))?;
    // The owner may wait until it is in the orphan record.
    if let Ending::Postponed(..) | Ending::Blocked(..) = ending {
        shared.record_signals.wake();
    }
    Some(ending)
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
        Outcome::Enqueue(uids) => queue_now(shared, Job::Delete, &uids),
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
