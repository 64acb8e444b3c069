//! Limits the concurrent requests for each resource, so that an unresponsive resource cannot occupy all workers (F1).

use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError};
use std::time::{Duration, Instant};

use gc_core::{Admission, ApiResource, CircuitBreaker, LATE_AFTER, Reply, Request, RequestEnd, Target};
use gc_threads::lock;
use log::warn;

/// The longest time that a waiting worker sleeps before it asks the circuit breaker again. Usually, a finished request
/// wakes the worker earlier.
const WAIT_MAX: Duration = Duration::from_millis(50);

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
    is_read: bool,
    sent_at: Duration,
    end: RequestEnd,
    /// The timeout of the request.
    pub response_timeout: Duration,
}

impl Permits {
    /// Creates the permits for this number of workers; see [`CircuitBreaker::new`].
    pub(crate) fn new(workers: usize) -> Permits {
        let breaker = Mutex::new(CircuitBreaker::new(workers));
        Permits { breaker, request_ended: Condvar::new(), start: Instant::now() }
    }

    /// Blocks until a permit is available, which usually takes milliseconds. A write waits for at most [`LATE_AFTER`],
    /// because the data that justifies it becomes stale after a few seconds (S7).
    ///
    /// # Errors
    ///
    /// If the circuit breaker postpones the request or the wait times out, returns a synthetic reply for the attempt.
    #[expect(clippy::result_large_err, reason = "it is rare, and a network request is slower than any copy")]
    pub(crate) fn acquire(&self, request: &Request) -> Result<Permit<'_>, Reply> {
        let (target, is_read) = (request.target(), matches!(request, Request::Read(_)));
        let resource = &target.resource;
        let began = self.start.elapsed();
        let mut breaker = lock(&self.breaker);
        loop {
            let sent_at = self.start.elapsed();
            let admission =
                if is_read { breaker.admit_read(target, sent_at) } else { breaker.admit(target, sent_at) };
            match admission {
                Admission::Send => {
                    let response_timeout = breaker.response_timeout(resource, sent_at);
                    // Another permit may be free, so wake a waiting worker.
                    self.wake(breaker, resource);
                    let (target, end) = (target.clone(), RequestEnd::Failed);
                    return Ok(Permit { permits: self, target, is_read, sent_at, end, response_timeout });
                }
                Admission::Wait if !is_read && LATE_AFTER <= sent_at.saturating_sub(began) => {
                    let message = format!("not sent: too many requests for {resource} are in flight");
                    return Err(Reply::Failed(message));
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

    /// Returns a reply that makes an attempt retry later. Call this if the attempt has waited too long for another
    /// worker's read of an owner. `resource` is the owner's resource.
    pub(crate) fn postpone(&self, resource: &Arc<ApiResource>) -> Reply {
        let now = self.start.elapsed();
        let (delay, should_warn) = lock(&self.breaker).postpone(resource, now);
        if should_warn {
            return postpone(resource, delay, should_warn);
        }
        // The server may not be the cause: the other worker may still wait for the rate limit.
        let message = format!("another worker is still reading its owner in {resource}");
        Reply::TooManyRequests { retry_after: delay, message }
    }

    /// Resets the circuit breaker when garbage collection starts or resumes. After a pause, a different API server may
    /// be responding, so earlier failures are no longer relevant.
    pub(crate) fn reset(&self) {
        lock(&self.breaker).reset();
    }

    /// The number of unresponsive resources.
    pub(crate) fn broken_len(&self) -> usize {
        lock(&self.breaker).broken_len(self.start.elapsed())
    }
}

fn postpone(resource: &ApiResource, delay: Duration, should_warn: bool) -> Reply {
    let message = format!("requests for {resource} are not answered in time");
    if should_warn {
        warn!("{message}; objects that depend on them wait, all others are collected");
    }
    Reply::TooManyRequests { retry_after: delay, message }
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
        let finish = if self.is_read { CircuitBreaker::finish_read } else { CircuitBreaker::finish };
        let mut breaker = lock(&self.permits.breaker);
        finish(&mut breaker, &self.target, self.sent_at, now, self.end);
        self.permits.wake(breaker, &self.target.resource);
    }
}

#[cfg(test)]
mod tests {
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
        permits.acquire(&delete).unwrap().finish(RequestEnd::Answered);
        let first = permits.acquire(&delete).unwrap();
        // Complete a newer request, so that the circuit breaker does not trip while `first` stays in flight.
        permits.acquire(&delete).unwrap().finish(RequestEnd::Answered);
        let second = permits.acquire(&delete).unwrap();
        assert!(matches!(permits.acquire(&delete), Err(Reply::Failed(_))));
        first.finish(RequestEnd::NotSent);
        second.finish(RequestEnd::NotSent);
        assert!(permits.acquire(&delete).is_ok());
    }
}
