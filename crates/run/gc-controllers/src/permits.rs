//! Limits the concurrent requests for each resource, so that an unresponsive resource cannot occupy all workers (F1).

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use gc_core::{ApiResource, Request, Target};
use gc_fair::{Admission, CircuitBreaker, RequestEnd, SLOW_WRITE_TIMEOUT, Waiter};
use gc_threads::lock;
use log::warn;

use crate::not_sent::NotSent;

/// The longest time that a waiting worker sleeps before it asks the circuit breaker again. Usually, a finished request
/// wakes the worker earlier.
const WAIT_MAX: Duration = Duration::from_millis(50);

/// An object that still needs a broken resource is retried within this time, which exceeds the longest back-off.
const FAILURE_AGE_MAX: Duration = Duration::from_secs(1_200);

/// A [`CircuitBreaker`] that threads share.
#[derive(Debug)]
pub(crate) struct Permits {
    breaker: Mutex<CircuitBreaker>,
    request_ended: Condvar,
    start: Instant,
}

/// Permission to send one request. If it is dropped without [`Permit::finish`], the request counts as failed.
#[derive(Debug)]
pub(crate) struct Permit<'p> {
    permits: &'p Permits,
    target: Target,
    kind: RequestKind,
    sent_at: Duration,
    end: RequestEnd,
    /// The timeout of the request.
    pub response_timeout: Duration,
}

#[derive(Clone, Copy, Debug)]
enum RequestKind {
    Read,
    Write,
    SlowWrite(Waiter),
}

impl Permits {
    /// Creates the permits for this number of workers; see [`CircuitBreaker::new`].
    pub(crate) fn new(workers: usize) -> Permits {
        let breaker = Mutex::new(CircuitBreaker::new(workers));
        Permits { breaker, request_ended: Condvar::new(), start: Instant::now() }
    }

    /// Blocks until a permit is available, which usually takes milliseconds.
    ///
    /// # Errors
    ///
    /// The circuit breaker postpones the request, or has no permit for it within `wait_max`.
    pub(crate) fn acquire(
        &self,
        request: &Request,
        waiter: Waiter,
        wait_max: Duration,
    ) -> Result<Permit<'_>, NotSent> {
        let target = request.target();
        let resource = &target.resource;
        let began = self.start.elapsed();
        let mut breaker = lock(&self.breaker);
        loop {
            let sent_at = self.start.elapsed();
            let (kind, admission) = if let Request::Read(_) = request {
                (RequestKind::Read, breaker.admit_read(target, sent_at))
            } else if let Some(admission) = breaker.admit_slow_write(target, waiter, sent_at) {
                (RequestKind::SlowWrite(waiter), admission)
            } else {
                (RequestKind::Write, breaker.admit(target, sent_at))
            };
            match admission {
                Admission::Send => {
                    let response_timeout = match kind {
                        RequestKind::SlowWrite(_) => SLOW_WRITE_TIMEOUT,
                        RequestKind::Write => breaker.write_timeout(target, sent_at),
                        RequestKind::Read => breaker.response_timeout(resource, sent_at),
                    };
                    // Another permit may be free, so wake a waiting worker.
                    self.wake(breaker, resource);
                    let (target, end) = (target.clone(), RequestEnd::Failed);
                    return Ok(Permit { permits: self, target, kind, sent_at, end, response_timeout });
                }
                Admission::Wait if wait_max <= sent_at.saturating_sub(began) => {
                    return Err(NotSent::TooManyInFlight);
                }
                Admission::Wait => {
                    let waited = self.request_ended.wait_timeout(breaker, WAIT_MAX);
                    breaker = waited.unwrap_or_else(PoisonError::into_inner).0;
                }
                Admission::Postpone { delay, should_warn } => {
                    drop(breaker);
                    return Err(postpone(resource, delay, should_warn));
                }
            }
        }
    }

    /// Unlocks the breaker, and wakes the waiting threads that may get a permit for `resource` now.
    fn wake(&self, breaker: MutexGuard<'_, CircuitBreaker>, resource: &ApiResource) {
        let is_contended = breaker.is_contended(resource);
        drop(breaker);
        if is_contended { self.request_ended.notify_all() } else { self.request_ended.notify_one() }
    }

    /// Postpones an attempt that has waited too long for another worker's read of an owner.
    /// `resource` is the owner's resource.
    pub(crate) fn postpone(&self, resource: &Arc<ApiResource>) -> NotSent {
        let now = self.start.elapsed();
        let (delay, should_warn) = lock(&self.breaker).postpone(resource, now);
        if should_warn {
            return postpone(resource, delay, should_warn);
        }
        // The server may not be the cause: the other worker may still wait for the rate limit.
        NotSent::OwnerIsBeingRead(delay)
    }

    /// Resets the circuit breaker when garbage collection starts or resumes. After a pause, a different API server may
    /// be responding, so earlier failures are no longer relevant.
    pub(crate) fn reset(&self) {
        lock(&self.breaker).reset();
    }

    /// The number of unresponsive resources.
    pub(crate) fn broken_len(&self) -> usize {
        lock(&self.breaker).recently_broken_len(self.start.elapsed(), FAILURE_AGE_MAX)
    }
}

fn postpone(resource: &ApiResource, delay: Duration, should_warn: bool) -> NotSent {
    if should_warn {
        warn!(
            "requests for {resource} are not answered in time; gc-daemon postpones the objects that depend on them, \
             and continues with all others"
        );
    }
    NotSent::Unanswered(delay)
}

impl Permit<'_> {
    /// Records how the request ended.
    pub(crate) fn finish(mut self, end: RequestEnd) {
        self.end = end;
    }
}

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        let now = self.permits.start.elapsed();
        let mut breaker = lock(&self.permits.breaker);
        match self.kind {
            RequestKind::Read => breaker.finish_read(&self.target, self.sent_at, now, self.end),
            RequestKind::Write => breaker.finish_write(&self.target, self.sent_at, now, self.end),
            RequestKind::SlowWrite(waiter) => {
                breaker.finish_slow_write(&self.target, waiter, self.sent_at, now, self.end);
            }
        }
        self.permits.wake(breaker, &self.target.resource);
    }
}

#[cfg(test)]
mod tests {
    use gc_fair::LATE_AFTER;
    use gc_tests::experiment::config_maps;

    use super::*;

    /// Waiting for a permit must time out. Otherwise, the data that justified a write could become stale before the
    /// write is sent.
    #[test]
    fn s7_waiting_for_a_permit_has_a_timeout() {
        let target = Target { resource: Arc::new(config_maps()), namespace: "ns".into(), name: "web".into() };
        let (uid, policy) = (gc_graph::Uid::new("web"), gc_core::Propagation::Background);
        let delete = Request::Delete { target, uid, resource_version: "1".into(), policy };
        let permits = Permits::new(2);
        permits.acquire(&delete, Waiter::Worker, LATE_AFTER).unwrap().finish(RequestEnd::Answered);
        let first = permits.acquire(&delete, Waiter::Worker, LATE_AFTER).unwrap();
        // Complete a newer request, so that the circuit breaker does not trip while `first` stays in flight.
        permits.acquire(&delete, Waiter::Worker, LATE_AFTER).unwrap().finish(RequestEnd::Answered);
        let second = permits.acquire(&delete, Waiter::Worker, LATE_AFTER).unwrap();
        assert!(matches!(
            permits.acquire(&delete, Waiter::Worker, LATE_AFTER),
            Err(NotSent::TooManyInFlight)
        ));
        first.finish(RequestEnd::NotSent);
        second.finish(RequestEnd::NotSent);
        assert!(permits.acquire(&delete, Waiter::Worker, LATE_AFTER).is_ok());
    }
}
