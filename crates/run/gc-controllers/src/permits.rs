//! Limits the concurrent reads for each resource, so that an unresponsive resource cannot occupy all workers (F1).

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use gc_api::{ApiResource, Request, Target};
use gc_fair::{Admission, CircuitBreaker, RequestEnd, WRITE_TIMEOUT};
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
}

impl Permits {
    /// Creates the permits for this number of workers; see [`CircuitBreaker::new`].
    pub(crate) fn new(workers: usize) -> Permits {
        let breaker = Mutex::new(CircuitBreaker::new(workers));
        Permits { breaker, request_ended: Condvar::new(), start: Instant::now() }
    }

    /// For a read, blocks until a permit is available, which usually takes milliseconds. A write never waits here.
    ///
    /// # Errors
    ///
    /// The circuit breaker postpones the request.
    pub(crate) fn acquire(&self, request: &Request) -> Result<Permit<'_>, NotSent> {
        let target = request.target();
        let resource = &target.resource;
        let kind = if let Request::Read(_) = request { RequestKind::Read } else { RequestKind::Write };
        let mut breaker = lock(&self.breaker);
        loop {
            let sent_at = self.start.elapsed();
            let admission = match kind {
                RequestKind::Read => breaker.admit_read(target, sent_at),
                RequestKind::Write => Admission::Send,
            };
            match admission {
                Admission::Send => {
                    let response_timeout = match kind {
                        RequestKind::Read => breaker.response_timeout(resource, sent_at),
                        RequestKind::Write => WRITE_TIMEOUT,
                    };
                    // Another permit may be free, so wake a waiting worker.
                    self.wake(breaker, resource);
                    let (target, end) = (target.clone(), RequestEnd::Failed);
                    return Ok(Permit { permits: self, target, kind, sent_at, end, response_timeout });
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
        }
        self.permits.wake(breaker, &self.target.resource);
    }
}
