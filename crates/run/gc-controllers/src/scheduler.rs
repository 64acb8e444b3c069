//! Runs the [`Scheduler`] for threads: adds a lock and a clock, waits when it says so, and returns each permit when its
//! guard is dropped. Take this lock after that of the state, never before it.

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use gc_api::ApiResource;
use gc_fair::{Decision, Permit, Postponement, RequestEnd, Scheduler, Work};
use gc_graph::Uid;
use gc_threads::lock;
use log::warn;

use crate::not_sent::NotSent;
use crate::open_files;

/// The scheduler that all workers share. A namespace is identified by its flow ID.
#[derive(Debug)]
pub(crate) struct SharedScheduler {
    scheduler: Mutex<Scheduler<Uid>>,
    /// Wakes the workers that wait with a read.
    request_changed: Condvar,
    /// Wakes the workers that wait for the slot of a write.
    write_slot_freed: Condvar,
    start: Instant,
}

/// Work that has started. If this is dropped without [`PermitGuard::finish`], a request counts as failed.
#[derive(Debug)]
pub(crate) struct PermitGuard<'a> {
    shared: &'a SharedScheduler,
    work: Work<'a, Uid>,
    permit: Permit,
    end: RequestEnd,
}

impl SharedScheduler {
    pub(crate) fn new(workers: usize) -> SharedScheduler {
        // Without additional connections, the threads use those that the workers leave.
        let connections = open_files::for_slow_releases(open_files::limit(), workers);
        SharedScheduler {
            scheduler: Mutex::new(Scheduler::new(workers, connections.max(workers))),
            request_changed: Condvar::new(),
            write_slot_freed: Condvar::new(),
            start: Instant::now(),
        }
    }

    /// The time that the scheduler's methods expect.
    pub(crate) fn now(&self) -> Duration {
        self.start.elapsed()
    }

    pub(crate) fn lock(&self) -> MutexGuard<'_, Scheduler<Uid>> {
        lock(&self.scheduler)
    }

    /// Blocks until `work` may start, which usually takes no time or some milliseconds.
    ///
    /// # Errors
    ///
    /// The attempt must end. The error is the delay of the next one.
    pub(crate) fn admit<'a>(&'a self, work: Work<'a, Uid>) -> Result<PermitGuard<'a>, Duration> {
        let mut scheduler = self.lock();
        let asked_at = self.now();
        let mut now = asked_at;
        loop {
            match scheduler.admit(&work, asked_at, now) {
                Decision::Start(permit) => {
                    // Another read may be next in turn now.
                    if let Work::Read(target) | Work::Write(target) = work {
                        self.wake_reads(scheduler, &target.resource);
                    }
                    return Ok(PermitGuard { shared: self, work, permit, end: RequestEnd::Failed });
                }
                Decision::Wait(time_max) => {
                    let event = match work {
                        Work::WriteSlot(..) => &self.write_slot_freed,
                        _ => &self.request_changed,
                    };
                    scheduler =
                        event.wait_timeout(scheduler, time_max).unwrap_or_else(PoisonError::into_inner).0;
                    now = self.now();
                }
                Decision::Postpone(Postponement { delay, should_warn }) => {
                    drop(scheduler);
                    if should_warn && let Work::Read(target) = work {
                        warn_of_broken(&target.resource);
                    }
                    return Err(delay);
                }
            }
        }
    }

    /// See [`Scheduler::postpone_behind_read`].
    pub(crate) fn postpone_behind_read(&self, resource: &Arc<ApiResource>) -> NotSent {
        let now = self.now();
        let Postponement { delay, should_warn } = self.lock().postpone_behind_read(resource, now);
        if should_warn {
            warn_of_broken(resource);
            return NotSent::Unanswered(delay);
        }
        // The server may not be the cause: the other worker may still wait for the rate limit.
        NotSent::OwnerIsBeingRead(delay)
    }

    /// Unlocks the scheduler, and wakes the workers whose read of `resource` may start now.
    fn wake_reads(&self, scheduler: MutexGuard<'_, Scheduler<Uid>>, resource: &ApiResource) {
        let is_contended = scheduler.is_contended(resource);
        drop(scheduler);
        if is_contended { self.request_changed.notify_all() } else { self.request_changed.notify_one() }
    }
}

fn warn_of_broken(resource: &ApiResource) {
    warn!(
        "requests for {resource} are not answered in time; gc-daemon postpones the objects that depend on them, \
         and continues with all others"
    );
}

impl PermitGuard<'_> {
    /// The timeout of the request.
    pub(crate) fn timeout(&self) -> Duration {
        self.permit.timeout
    }

    /// Records how the request has ended.
    pub(crate) fn finish(mut self, end: RequestEnd) {
        self.end = end;
    }

    /// See [`Permit::is_expired`].
    pub(crate) fn is_expired(&self) -> bool {
        self.permit.is_expired(self.shared.now())
    }

    /// See [`Scheduler::must_yield`].
    pub(crate) fn must_yield(&self) -> bool {
        self.shared.lock().must_yield(self.permit, self.shared.now())
    }
}

impl Drop for PermitGuard<'_> {
    fn drop(&mut self) {
        let now = self.shared.now();
        let mut scheduler = self.shared.lock();
        scheduler.finish(&self.work, self.permit, self.end, now);
        match self.work {
            Work::Read(target) | Work::Write(target) => self.shared.wake_reads(scheduler, &target.resource),
            Work::WriteSlot(..) => {
                drop(scheduler);
                // If the woken worker has another namespace and cannot use the slot, the others find it at their timeout.
                self.shared.write_slot_freed.notify_one();
            }
            Work::Slow { .. } | Work::ManyOwners(_) => {}
        }
    }
}

#[cfg(test)]
mod tests {
    use std::panic::{AssertUnwindSafe, catch_unwind};

    use super::*;

    #[test]
    fn r7_slot_is_released_after_a_panic() {
        let scheduler = SharedScheduler::new(4);
        let attempt = catch_unwind(AssertUnwindSafe(|| {
            let _slot = scheduler.admit(Work::ManyOwners(1)).unwrap();
            panic!("for the test");
        }));
        assert!(attempt.is_err() && scheduler.admit(Work::ManyOwners(1)).is_ok());
    }
}
