//! Deduplicates concurrent reads of the same owner. An owner's dependents are queued together, so several workers need
//! the owner at once: one worker reads it, and the others wait for the result.
//!
//! This module also limits how many workers and threads the attempts of one namespace occupy.

use std::sync::{Condvar, Mutex, PoisonError};
use std::time::{Duration, Instant};

use gc_core::{LATE_AFTER, Postponed, Target};
use gc_threads::lock;
use hashbrown::{HashMap, HashSet};

/// If [`Reads::try_begin`] fails, the attempt is retried later. Retries in the same namespace are scheduled this far
/// apart, which is usually enough for one read.
const READ_RETRY_STEP: Duration = Duration::from_millis(10);
/// The maximum number of namespaces in `Reads::postponed`. The map is cleared when it is full. This is harmless: some
/// retries just happen earlier.
const POSTPONED_NAMESPACES_MAX: usize = 1_000;
/// The minimum retry delay for an attempt that gets no slot in `LongAttempts`.
const LONG_ATTEMPT_DELAY: Duration = Duration::from_secs(1);
/// A namespace loses its place in `Running::waiting` if its retry is overdue by this long. The retry may never come,
/// for example if the waiting object has been deleted.
const RETRY_LATE_MAX: Duration = Duration::from_secs(3);
/// The retries of postponed long attempts are scheduled this far apart, to save CPU time. Each retry scans all owner
/// references of an object, which may have tens of thousands.
const LONG_ATTEMPT_STEP: Duration = Duration::from_millis(10);

/// The reads that are in flight, at most one per worker.
#[derive(Debug, Default)]
pub(crate) struct Reads {
    in_flight: Mutex<Vec<(Target, Instant)>>,
    one_ended: Condvar,
    /// The retry schedule of each namespace. The schedules are separate, so that one tenant's retries cannot delay
    /// those of other tenants (F2).
    postponed: Mutex<HashMap<String, Postponed>>,
}

/// Tells a worker whether to read an owner itself, or what happened to another worker's read.
#[derive(Debug)]
pub(crate) enum SharedRead<'r> {
    /// The caller must read the owner.
    Send(Reading<'r>),
    /// Another worker's read of the owner has just finished or failed.
    Ended,
    /// Another worker's read of the owner has been in flight for [`LATE_AFTER`] or longer.
    Late,
}

/// A guard for a read that other workers wait for. Drop it once the result is stored in `gc_core::State`, or the read
/// has failed.
#[derive(Debug)]
pub(crate) struct Reading<'r> {
    reads: &'r Reads,
    target: Target,
}

impl Reads {
    /// Registers a read of the owner `target`. If another worker is already reading it, blocks until that read ends,
    /// for at most [`LATE_AFTER`].
    pub(crate) fn begin(&self, target: &Target) -> SharedRead<'_> {
        let mut in_flight = lock(&self.in_flight);
        let mut has_waited = false;
        while let Some((_, since)) = in_flight.iter().find(|(read, _)| read == target) {
            let left = LATE_AFTER.saturating_sub(since.elapsed());
            if left.is_zero() {
                return SharedRead::Late;
            }
            has_waited = true;
            in_flight =
                self.one_ended.wait_timeout(in_flight, left).unwrap_or_else(PoisonError::into_inner).0;
        }
        if has_waited {
            return SharedRead::Ended;
        }
        SharedRead::Send(self.register(&mut in_flight, target))
    }

    /// Registers a read of `target`, unless another worker is already reading it.
    pub(crate) fn try_begin(&self, target: &Target) -> Option<Reading<'_>> {
        let mut in_flight = lock(&self.in_flight);
        in_flight.iter().all(|(read, _)| read != target).then(|| self.register(&mut in_flight, target))
    }

    /// Schedules a retry after [`Reads::try_begin`] has returned `None`, and returns the delay. `now` is measured from
    /// an arbitrary starting point.
    pub(crate) fn postpone(&self, namespace: &str, now: Duration) -> Duration {
        let mut postponed = lock(&self.postponed);
        if POSTPONED_NAMESPACES_MAX <= postponed.len() {
            postponed.clear();
        }
        let retries = postponed.entry_ref(namespace).or_default();
        retries.next(now + READ_RETRY_STEP, READ_RETRY_STEP).saturating_sub(now)
    }

    fn register(&self, in_flight: &mut Vec<(Target, Instant)>, target: &Target) -> Reading<'_> {
        in_flight.push((target.clone(), Instant::now()));
        Reading { reads: self, target: target.clone() }
    }
}

impl Drop for Reading<'_> {
    fn drop(&mut self) {
        lock(&self.reads.in_flight).retain(|(target, _)| *target != self.target);
        self.reads.one_ended.notify_all();
    }
}

/// Limits the concurrency of long attempts, such as those that read many owners and can take a minute. Only one runs
/// per namespace, so that a tenant cannot occupy all workers (F2).
#[derive(Debug)]
pub(crate) struct LongAttempts {
    running: Mutex<Running>,
    max: usize,
    /// How long an attempt may keep its slot while other namespaces wait for one.
    time_max: Duration,
}

#[derive(Debug, Default)]
struct Running {
    flows: Vec<u64>,
    /// The flows (namespaces) that wait for a slot, oldest first, each with the time of its next retry.
    waiting: Vec<(u64, Duration)>,
    postponed: Postponed,
}

/// A guard for a running long attempt. Dropping it frees the slot.
#[derive(Debug)]
pub(crate) struct LongAttempt<'l> {
    attempts: &'l LongAttempts,
    flow: u64,
    began_at: Duration,
}

impl LongAttempts {
    /// Creates `workers / 4` slots for long attempts, but at least one. The slots have no time limit.
    pub(crate) fn new(workers: usize) -> LongAttempts {
        LongAttempts { running: Mutex::default(), max: (workers / 4).max(1), time_max: Duration::MAX }
    }

    /// Makes each slot expire after `time_max`; see [`LongAttempt::must_yield`].
    pub(crate) fn with_time_limit(self, time_max: Duration) -> LongAttempts {
        LongAttempts { time_max, ..self }
    }

    /// Whether a long attempt is running for `flow`, which identifies a namespace.
    pub(crate) fn is_running(&self, flow: u64) -> bool {
        lock(&self.running).flows.contains(&flow)
    }

    /// Whether more namespaces wait for a slot than there are free slots.
    fn is_contended(&self, now: Duration) -> bool {
        let Running { flows, waiting, .. } = &*lock(&self.running);
        self.max < flows.len() + waiting.iter().filter(|(_, at)| now < *at + RETRY_LATE_MAX).count()
    }

    /// Begins a long attempt for `flow`, which identifies a namespace. `now` is the time since any fixed moment.
    ///
    /// # Errors
    ///
    /// Returns the retry delay if `flow` already has a long attempt, or if all slots are in use or reserved for
    /// namespaces that have waited longer.
    pub(crate) fn begin(&self, flow: u64, now: Duration) -> Result<LongAttempt<'_>, Duration> {
        let Running { flows, waiting, postponed } = &mut *lock(&self.running);
        let retry_at = now + LONG_ATTEMPT_DELAY;
        let mut postpone = || Err(postponed.next(retry_at, LONG_ATTEMPT_STEP).saturating_sub(now));
        if flows.contains(&flow) {
            return postpone();
        }
        waiting.retain(|(_, at)| now < *at + RETRY_LATE_MAX);
        let place = waiting.iter().position(|(it, _)| *it == flow).unwrap_or(waiting.len());
        if flows.len() + place < self.max {
            waiting.retain(|(it, _)| *it != flow);
            flows.push(flow);
            return Ok(LongAttempt { attempts: self, flow, began_at: now });
        }
        // One object of each waiting namespace is retried after the minimum delay, so that a free slot is taken soon.
        // The namespace's other objects get longer, staggered delays.
        match waiting.get_mut(place) {
            Some((_, at)) if now < *at => return postpone(),
            Some((_, at)) => *at = retry_at,
            // All slots are idle, but reserved for waiting namespaces. Do not add this namespace to the waiting list.
            // Otherwise, a series of namespaces that never retry could keep the slots idle forever.
            None if flows.is_empty() => {}
            None => waiting.push((flow, retry_at)),
        }
        Err(LONG_ATTEMPT_DELAY)
    }
}

impl LongAttempt<'_> {
    /// Whether the attempt has reached the time limit of its slot.
    pub(crate) fn is_expired(&self, now: Duration) -> bool {
        self.attempts.time_max <= now.saturating_sub(self.began_at)
    }

    /// Whether the attempt must give up its slot: the slot has expired, and another namespace is waiting for it.
    pub(crate) fn must_yield(&self, now: Duration) -> bool {
        self.is_expired(now) && self.attempts.is_contended(now)
    }
}

impl Drop for LongAttempt<'_> {
    fn drop(&mut self) {
        lock(&self.attempts.running).flows.retain(|flow| *flow != self.flow);
    }
}

/// Divides threads equally among namespaces, and each namespace's share among its attempts. A tenant therefore gets no
/// more threads by running more attempts (F2).
#[derive(Debug, Default)]
pub(crate) struct ThreadShares {
    /// The flow (namespace) of each running attempt.
    flows: Mutex<Vec<u64>>,
}

/// A guard that keeps an attempt registered in [`ThreadShares`].
#[derive(Debug)]
pub(crate) struct ThreadShare<'s> {
    shares: &'s ThreadShares,
    flow: u64,
}

impl ThreadShares {
    /// Registers an attempt of `flow`, which identifies a namespace.
    pub(crate) fn begin(&self, flow: u64) -> ThreadShare<'_> {
        lock(&self.flows).push(flow);
        ThreadShare { shares: self, flow }
    }
}

impl ThreadShare<'_> {
    /// How many of the `threads` this attempt may use now. The result is at least 1.
    pub(crate) fn thread_limit(&self, threads: usize) -> usize {
        let flows = lock(&self.shares.flows);
        let namespaces = HashSet::<&u64>::from_iter(flows.iter()).len();
        let attempts = flows.iter().filter(|flow| **flow == self.flow).count();
        (threads / (namespaces * attempts).max(1)).max(1)
    }
}

impl Drop for ThreadShare<'_> {
    fn drop(&mut self) {
        let mut flows = lock(&self.shares.flows);
        if let Some(place) = flows.iter().position(|flow| *flow == self.flow) {
            flows.swap_remove(place);
        }
    }
}

#[cfg(test)]
mod tests {
    use std::sync::Arc;

    use gc_tests::experiment::config_maps;

    use super::*;

    fn owner(name: &str) -> Target {
        Target { resource: Arc::new(config_maps()), namespace: "ns".into(), name: name.into() }
    }

    #[test]
    fn d15_concurrent_reads_of_one_owner_are_shared() {
        let reads = Reads::default();
        let SharedRead::Send(reading) = reads.begin(&owner("a")) else { panic!("nobody reads it yet") };
        assert!(matches!(reads.begin(&owner("b")), SharedRead::Send(_)), "another owner is not waited for");
        std::thread::scope(|scope| {
            // Accept `Send` too, because a thread may start only after the read has ended.
            let wait = || matches!(reads.begin(&owner("a")), SharedRead::Ended | SharedRead::Send(_));
            let workers = [(); 3].map(|()| scope.spawn(wait));
            assert!(!workers.iter().any(|it| it.is_finished()), "while it is being read nobody goes on");
            drop(reading);
            assert_eq!(workers.map(|it| it.join().unwrap()), [true; 3]);
        });
        assert!(lock(&reads.in_flight).is_empty());
        assert!(matches!(reads.begin(&owner("a")), SharedRead::Send(_)));
    }

    #[test]
    fn f2_second_read_of_a_name_is_postponed() {
        let reads = Reads::default();
        let first = reads.try_begin(&owner("a"));
        assert!(first.is_some() && reads.try_begin(&owner("a")).is_none());
        assert!(reads.try_begin(&owner("b")).is_some());
        let delays = ["ns", "ns", "other"].map(|it| reads.postpone(it, Duration::ZERO).as_millis());
        assert_eq!(delays, [10, 20, 10]);
        drop(first);
        assert!(reads.try_begin(&owner("a")).is_some());
    }

    #[test]
    fn f1_hanging_read_does_not_block_other_workers() {
        let reads = Reads::default();
        let _hangs = reads.begin(&owner("a"));
        assert!(matches!(reads.begin(&owner("a")), SharedRead::Late));
        let start = Instant::now();
        assert!(matches!(reads.begin(&owner("a")), SharedRead::Late));
        assert!(start.elapsed() < LATE_AFTER);
    }

    #[test]
    fn f2_one_long_attempt_for_each_namespace() {
        let (attempts, now) = (LongAttempts::new(20), Duration::ZERO);
        let first = attempts.begin(1, now);
        assert!(first.is_ok() && attempts.begin(1, now).is_err() && attempts.begin(2, now).is_ok());
        drop(first);
        let running: Vec<_> = (0..10).filter_map(|flow| attempts.begin(flow, now).ok()).collect();
        assert_eq!(running.len(), 5);
    }

    #[test]
    fn f2_waiting_namespace_gets_the_next_slot() {
        let (attempts, at) = (LongAttempts::new(4), Duration::from_secs);
        let first = attempts.begin(1, at(0));
        assert_eq!(attempts.begin(2, at(0)).err(), Some(at(1)));
        assert!(attempts.begin(4, at(0)).is_err());
        drop(first);
        assert!(attempts.begin(1, at(0)).is_err() && attempts.begin(2, at(1)).is_ok());
        // The only slot is reserved for flow 4, which never retries. Flow 3 gets the slot when that reservation expires
        // after 4 s.
        assert!(attempts.begin(3, at(2)).is_err() && attempts.begin(3, at(4)).is_ok());
    }

    #[test]
    fn f2_postponed_long_attempts_are_spread_out() {
        let (attempts, now) = (LongAttempts::new(20), Duration::from_secs(60));
        let _running = attempts.begin(1, now);
        let delays: Vec<Duration> = (0..2_000).filter_map(|_| attempts.begin(1, now).err()).collect();
        assert_eq!([delays[0], delays[1], delays[100]].map(|delay| delay.as_millis()), [1_000, 1_010, 2_000]);
        assert!(delays.iter().all(|delay| *delay < Duration::from_secs(12)));
    }

    #[test]
    fn r7_read_can_be_repeated_after_a_panic() {
        let reads = Reads::default();
        let read = std::panic::catch_unwind(|| {
            let _reading = reads.begin(&owner("a"));
            panic!("for the test");
        });
        assert!(read.is_err() && matches!(reads.begin(&owner("a")), SharedRead::Send(_)));
    }

    #[test]
    fn f2_namespaces_get_equal_shares_of_threads() {
        let shares = ThreadShares::default();
        let many: Vec<_> = (0..10).map(|_| shares.begin(1)).collect();
        let other = shares.begin(2);
        assert_eq!((many[0].thread_limit(16), other.thread_limit(16)), (1, 8));
        drop(many);
        assert_eq!(other.thread_limit(16), 16);
    }
}
