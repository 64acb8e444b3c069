//! The thread-safe queue: a [`WorkQueue`] behind a lock. *Getters* (threads that call `get`) block until an item is
//! ready.
//!
//! # How getters sleep
//!
//! There is no timer thread. One of the idle getters is the *timekeeper*, which sleeps until the earliest item is due.
//! All others are *followers*, which sleep without a timeout. So a million delayed items need only one timed sleep, and
//! a due item wakes only one thread. If no getter is idle, nothing has to be woken, because each call of `get` first
//! checks for due items.
//!
//! A thread that changes the queue calls [`State::wake`] once before unlocking. `wake` chooses a sleeping getter if an
//! item is ready, if the earliest due time is now sooner, or if items are delayed and there is no timekeeper. A getter
//! that takes an item calls `wake` too. So each change wakes at most one thread, and that thread wakes the next one.
//! While a follower is waking up, no other getter is woken for a ready item. The getters leave a queue that was shut
//! down in the same way, one after the other. Async getters have their own rules, in [`tasks`].

mod config;
mod drain;
mod guard;
mod tasks;
mod wakers;

use std::borrow::{Borrow, Cow};
use std::collections::BTreeMap;
use std::fmt;
use std::hash::Hash;
use std::sync::{Arc, Condvar, Mutex, MutexGuard, PoisonError, TryLockError};
use std::task::Waker;
use std::time::{Duration, Instant};

use hashbrown::DefaultHashBuilder;

pub use self::config::{Clock, Config};
pub use self::drain::Drain;
pub use self::guard::{Guard, OwnedGuard};
use self::wakers::Wakers;
use crate::add_options::{AddOptions, Delay};
use crate::custom_limiter::Retry;
use crate::flows;
use crate::in_progress::Ticket;
use crate::metrics::Snapshot;
use crate::priorities;
use crate::rate_limiter::RateLimiter;
use crate::work_queue::{Hash32, LastStep, Started, WorkQueue};

/// The maximum time that the timekeeper sleeps before it checks the clock again. If the system's timers drift from its
/// clock, this limits how late an item is handed out. client-go does the same.
const LONGEST_SLEEP: Duration = Duration::from_secs(10);

/// A [`WorkQueue`] that threads share. A clone is another handle to the same queue.
///
/// The documentation of the crate has examples.
pub struct Queue<T> {
    shared: Arc<Shared<T>>,
}

/// How many times a thread retries a contended lock before it blocks. The number of yields between retries doubles
/// each time, because frequent lock handovers move cache lines between CPUs. With 20 threads on two CPUs, this is twice
/// as fast as a constant back-off.
const LOCK_RETRIES: u32 = 4;

/// The longest time that a thread spends retrying a contended lock before it blocks. The lock is held for about 50
/// nanoseconds, so this limit is reached only if a yield gave the CPU to a thread with other work. After such a pause,
/// the lock is probably free.
const LOCK_RETRY_TIME_MAX: Duration = Duration::from_millis(1);

struct Shared<T> {
    state: Mutex<State<T>>,
    /// Idle followers wait here.
    followers: Condvar,
    /// The timekeeper waits here, alone.
    timekeeper: Condvar,
    /// Threads that drain the queue, or wait until it is idle, wait here.
    drainers: Condvar,
    /// The same hasher as the queue's, so that items can be hashed outside the lock.
    hasher: DefaultHashBuilder,
    clock: Clock,
    timing: bool,
    start: Instant,
}

struct State<T> {
    queue: WorkQueue<T>,
    /// Followers that sleep and have not been woken.
    sleeping_followers: usize,
    /// Followers that have been woken and are not running yet.
    waking_followers: usize,
    timekeeper: Option<Timekeeper>,
    drainers: usize,
    /// The tasks that wait in `get_async`.
    getting_tasks: Wakers,
    /// By this time, the timers of all `getting_tasks` have ended. An item that is due sooner must wake the tasks.
    tasks_wake_by: Duration,
    /// The tasks that drain the queue, or wait until it is idle.
    draining_tasks: Wakers,
    /// How often `shut_down` was called. If this number changes during a drain, the drain was interrupted. A flag would
    /// not work, because a new drain could reset the flag before the interrupted drain has seen it.
    shut_downs: u64,
    /// The value of `shut_downs` when `shut_down_now` took the ready items away. No earlier drain is complete.
    abandoned_at: u64,
}

struct Timekeeper {
    until: Duration,
    woken: bool,
}

impl<T: Eq + Hash + Clone> Default for Queue<T> {
    fn default() -> Self {
        Self::new(Config::default())
    }
}

impl<T: Eq + Hash + Clone> Queue<T> {
    /// An empty queue.
    pub fn new(config: Config) -> Self {
        Self::around(config, WorkQueue::new)
    }

    /// An empty queue in which `limiter` chooses the back-off of each rate-limited add, such as [`Guard::retry`].
    ///
    /// The limiter gets the back-off of `config.rate_limiter` as a suggestion, which it can extend, shorten or ignore.
    /// Afterwards, the retry still waits for a token, if `config.rate_limiter` has a bucket. The queue keeps the retry
    /// count of each item, so the limiter needs no map of items. It is not called for an item that is already ready, or
    /// that will be when its worker is done.
    ///
    /// The limiter runs while the queue is locked, so it must be fast and must not call the queue. If it panics, the
    /// suggested delay applies.
    ///
    /// ```
    /// use gc_queue::{Clock, Config, Queue, Retry};
    /// use std::time::Duration;
    ///
    /// let config = Config { clock: Clock::Manual, ..Config::default() };
    /// let queue = Queue::with_custom_limiter(config, |retry: Retry<'_, &str>| {
    ///     if retry.item.starts_with("batch/") {
    ///         Duration::from_secs(60) * (retry.requeues + 1)
    ///     } else {
    ///         retry.suggested_delay
    ///     }
    /// });
    /// queue.add_rate_limited("batch/report");
    /// queue.add_rate_limited("shop/web");
    /// queue.advance(Duration::from_secs(59));
    /// assert_eq!(queue.len(), 1);
    /// queue.advance(Duration::from_secs(1));
    /// assert_eq!(queue.len(), 2);
    /// ```
    pub fn with_custom_limiter(
        config: Config,
        limiter: impl FnMut(Retry<'_, T>) -> Duration + Send + Sync + 'static,
    ) -> Self {
        Self::around(config, |rate_limiter| WorkQueue::new(rate_limiter).with_custom_limiter(limiter))
    }

    fn around(config: Config, new_queue: impl FnOnce(RateLimiter) -> WorkQueue<T>) -> Self {
        let Config { rate_limiter, max_workers_per_flow, clock, timing, .. } = config;
        let queue = new_queue(rate_limiter).with_max_workers_per_flow(max_workers_per_flow);
        let queue = if timing { queue } else { queue.without_timing() };
        let hasher = queue.hasher();
        let state = State {
            queue,
            sleeping_followers: 0,
            waking_followers: 0,
            timekeeper: None,
            drainers: 0,
            getting_tasks: Wakers::default(),
            tasks_wake_by: Duration::ZERO,
            draining_tasks: Wakers::default(),
            shut_downs: 0,
            abandoned_at: 0,
        };
        Self {
            shared: Arc::new(Shared {
                state: Mutex::new(state),
                followers: Condvar::new(),
                timekeeper: Condvar::new(),
                drainers: Condvar::new(),
                hasher,
                clock,
                timing,
                start: clock.read().unwrap_or_else(Instant::now),
            }),
        }
    }

    /// Adds an item, to be processed as soon as possible. See [`WorkQueue::add`].
    pub fn add(&self, item: T) {
        self.add_to_flow(item, flows::DEFAULT);
    }

    /// Like [`add`](Self::add), for an item of a flow. See [`WorkQueue::add_to_flow`].
    pub fn add_to_flow(&self, item: T, flow: u64) {
        self.add_now(item, flow, priorities::DEFAULT);
    }

    /// Adds an item with any combination of a [priority](crate#priorities), a flow and a delay.
    pub fn add_with(&self, item: T, options: AddOptions) {
        match options.delay {
            Delay::None => self.add_now(item, options.flow, options.priority),
            Delay::For(_) | Delay::RateLimited => {
                self.change(true, |queue, now| queue.add_with(now, item, options));
            }
        }
    }

    #[inline]
    fn add_now(&self, item: T, flow: u64, priority: i32) {
        let hash = Hash32::of(&self.shared.hasher, &item);
        let mut state = self.lock();
        // Check for a duplicate before reading the clock. Under load, most adds are duplicates, and reading the clock
        // would double their cost.
        if state.queue.is_pending(&item, hash, flow, priority) {
            return;
        }
        let now = self.now(&state, self.shared.timing);
        state.queue.add_hashed(now, item, hash, flow, priority);
        self.unlock(state);
    }

    /// Adds the item after a delay. If it is already delayed, the earlier due time applies. See
    /// [`WorkQueue::add_after`].
    pub fn add_after(&self, item: T, delay: Duration) {
        self.change(true, |queue, now| queue.add_after(now, item, delay));
    }

    /// Adds the item after the delay that the rate limiter returns. See [`WorkQueue::add_rate_limited`]. Workers call
    /// [`Guard::retry`] instead.
    pub fn add_rate_limited(&self, item: T) {
        self.change(true, |queue, now| queue.add_rate_limited(now, item));
    }

    /// Replaces the due time of a delayed item. See [`WorkQueue::reschedule_after`].
    pub fn reschedule_after(&self, item: T, delay: Duration) {
        self.change(true, |queue, now| queue.reschedule_after(now, item, delay));
    }

    /// Resets the item's retry count, and so its back-off. It does nothing else: a delayed item stays delayed, and a
    /// guard that is dropped still retries. A worker calls [`Guard::finish_ok`] or [`Guard::give_up`] instead.
    pub fn forget<Q: Eq + Hash + ?Sized>(&self, item: &Q)
    where
        T: Borrow<Q>,
    {
        self.lock().queue.forget(item);
    }

    /// The retry count: how often the item was added with a rate limit since it was last forgotten.
    pub fn num_requeues<Q: Eq + Hash + ?Sized>(&self, item: &Q) -> u32
    where
        T: Borrow<Q>,
    {
        self.lock().queue.num_requeues(item)
    }

    /// Waits for an item and returns it. Returns `None` if the queue was shut down and no item is left to hand out. The
    /// worker's thread should then end.
    ///
    /// An item that was added again during its processing is still left, so after a shutdown this waits for the guard
    /// of that item, even if the caller holds it. To collect a batch, take the further items with
    /// [`try_get`](Self::try_get).
    ///
    /// ```
    /// let queue = gc_queue::Queue::default();
    /// queue.add("item");
    /// queue.shut_down();
    /// while let Some(guard) = queue.get() {
    ///     assert_eq!(*guard, "item");
    ///     guard.finish_ok();
    /// }
    /// ```
    pub fn get(&self) -> Option<Guard<'_, T>> {
        Some(Guard::new(Cow::Borrowed(self), self.wait_and_start()?))
    }

    /// Returns an item if one is ready and its flow may have another worker, without waiting.
    pub fn try_get(&self) -> Option<Guard<'_, T>> {
        Some(Guard::new(Cow::Borrowed(self), self.try_start()?))
    }

    /// Like [`get`](Self::get), but the guard can move into another thread. Async code calls
    /// [`get_async`](Self::get_async).
    ///
    /// Take an item only when a worker is free: priorities and flows order only the items that are still in the queue.
    ///
    /// ```
    /// let queue = gc_queue::Queue::default();
    /// queue.add("item");
    /// let guard = queue.get_owned().expect("the queue is not shutting down");
    /// std::thread::spawn(move || guard.finish_ok());
    /// assert!(matches!(queue.shut_down_with_drain(), gc_queue::Drain::Complete { dropped: 0, .. }));
    /// ```
    pub fn get_owned(&self) -> Option<OwnedGuard<T>> {
        let started = self.wait_and_start()?;
        Some(Guard::new(Cow::Owned(self.clone()), started))
    }

    /// Like [`try_get`](Self::try_get), but the guard can move into a spawned thread or task.
    pub fn try_get_owned(&self) -> Option<OwnedGuard<T>> {
        let started = self.try_start()?;
        Some(Guard::new(Cow::Owned(self.clone()), started))
    }

    #[inline]
    fn wait_and_start(&self) -> Option<Started<T>> {
        let (mut state, mut now) = self.lock_at(false);
        loop {
            if let Some(started) = state.queue.start_next(now) {
                self.unlock(state);
                return Some(started);
            }
            if state.queue.is_exhausted() {
                self.unlock(state);
                return None;
            }
            state = self.sleep(state, now);
            now = self.now(&state, self.shared.timing);
        }
    }

    #[inline]
    fn try_start(&self) -> Option<Started<T>> {
        let (mut state, now) = self.lock_at(false);
        let started = state.queue.start_next(now)?;
        self.unlock(state);
        Some(started)
    }

    /// Number of ready items, including those whose flow may have no further worker. Other threads may change the
    /// number before the caller can use it.
    pub fn len(&self) -> usize {
        let (mut state, now) = self.lock_at(false);
        state.queue.advance_to(now);
        state.queue.len()
    }

    /// Number of ready items for each priority that has any.
    pub fn len_by_priority(&self) -> BTreeMap<i32, usize> {
        let (mut state, now) = self.lock_at(false);
        state.queue.advance_to(now);
        state.queue.len_by_priority()
    }

    /// Whether no item is ready. Items can still be delayed or being processed; see [`items_len`](Self::items_len).
    pub fn is_empty(&self) -> bool {
        self.len() == 0
    }

    /// Drops an item that is ready or delayed, and returns whether there was one. See [`WorkQueue::remove`].
    pub fn remove<Q: Eq + Hash + ?Sized>(&self, item: &Q) -> bool
    where
        T: Borrow<Q>,
    {
        self.change(false, |queue, _| queue.remove(item))
    }

    /// Drops the items for which `keep` returns false. See [`WorkQueue::retain`].
    pub fn retain(&self, keep: impl FnMut(&T) -> bool) {
        self.change(false, |queue, _| queue.retain(keep));
    }

    /// Number of items in the queue: ready, delayed, or being processed.
    pub fn items_len(&self) -> usize {
        self.lock().queue.items_len()
    }

    /// The current metrics.
    pub fn metrics(&self) -> Snapshot {
        let (mut state, now) = self.lock_at(true);
        state.queue.metrics(now)
    }

    /// Moves a [`Clock::Manual`] forward by this duration, and wakes getters if items are due. With another clock,
    /// this does nothing and returns false.
    pub fn advance(&self, by: Duration) -> bool {
        if self.shared.clock != Clock::Manual {
            return false;
        }
        self.change(false, |queue, now| queue.advance_to(now.saturating_add(by)));
        true
    }

    /// Applies `change` under the lock, then wakes a sleeping getter if there is work for it.
    fn change<R>(&self, needs_time: bool, change: impl FnOnce(&mut WorkQueue<T>, Duration) -> R) -> R {
        let (mut state, now) = self.lock_at(needs_time);
        let result = change(&mut state.queue, now);
        self.unlock(state);
        result
    }

    /// Unlocks the queue, then wakes the threads and tasks that wait for its new state.
    #[inline]
    fn unlock(&self, state: MutexGuard<'_, State<T>>) {
        // Under load, nobody waits. Skip the search for the earliest due time.
        if state.has_waiters() {
            self.unlock_and_wake(state);
        }
    }

    #[inline(never)]
    fn unlock_and_wake(&self, mut state: MutexGuard<'_, State<T>>) {
        let sleeper = state.wake(&self.shared);
        let wakes_drainers = state.drainers > 0 && !state.queue.is_busy();
        let tasks = state.take_tasks_to_wake();
        drop(state);
        if let Some(sleeper) = sleeper {
            sleeper.notify_one();
        }
        if wakes_drainers {
            self.shared.drainers.notify_all();
        }
        for task in tasks {
            task.wake();
        }
    }

    /// Ends the processing of a guard's item.
    fn finish(&self, ticket: Ticket, last_step: LastStep, priority: i32) {
        let (mut state, now) = self.lock_at(last_step.adds_again());
        state.queue.finish(now, ticket, last_step, priority);
        self.unlock(state);
    }

    /// Sleeps as the timekeeper or as a follower, until something may have changed.
    fn sleep<'state>(
        &self,
        mut state: MutexGuard<'state, State<T>>,
        now: Duration,
    ) -> MutexGuard<'state, State<T>> {
        let next_ready = state.queue.next_ready(now);
        if let (None, Some(until)) = (&state.timekeeper, next_ready) {
            state.timekeeper = Some(Timekeeper { until, woken: false });
            let timeout =
                (self.shared.clock != Clock::Manual).then(|| until.saturating_sub(now).min(LONGEST_SLEEP));
            state = wait(&self.shared.timekeeper, state, timeout);
            state.timekeeper = None;
            return state;
        }
        state.sleeping_followers += 1;
        state = wait(&self.shared.followers, state, None);
        // A follower cannot tell whether it was notified or woke spuriously. After a spurious wake-up, it may decrement
        // `waking_followers` although the notification was for another follower. The other follower then decrements
        // `sleeping_followers`, so both counters end up correct.
        if state.waking_followers > 0 {
            state.waking_followers -= 1;
        } else {
            state.sleeping_followers -= 1;
        }
        state
    }

    /// Locks the queue and returns the current time. If `needs_time` is set or timing metrics are on, the clock
    /// is read before locking, so that the lock is held for less time.
    #[inline(always)] // A call would return the lock and the time through memory.
    fn lock_at(&self, needs_time: bool) -> (MutexGuard<'_, State<T>>, Duration) {
        if (needs_time || self.shared.timing)
            && let Some(now) = self.read_clock()
        {
            return (self.lock(), now);
        }
        let state = self.lock();
        let now = self.now(&state, false);
        (state, now)
    }

    /// Reads the clock if `needs_time` is set or the queue waits for a time. Otherwise, and with a manual clock, returns
    /// the queue's last known time.
    fn now(&self, state: &State<T>, needs_time: bool) -> Duration {
        if (needs_time || state.queue.depends_on_time())
            && let Some(now) = self.read_clock()
        {
            return now;
        }
        state.queue.now()
    }

    #[inline]
    fn read_clock(&self) -> Option<Duration> {
        Some(self.shared.clock.read()?.saturating_duration_since(self.shared.start))
    }

    fn lock(&self) -> MutexGuard<'_, State<T>> {
        // A poisoned lock is safe to use. Workers run, and panic, outside the lock. The only caller-supplied code that
        // runs under the lock is the item's `Eq`, `Hash`, `Clone` and `Drop`, the `clone` of a waker, a custom clock
        // and the predicate of `retain`, and these run while the queue is consistent. The panics of a custom limiter are
        // caught.
        self.try_lock().unwrap_or_else(|| self.lock_contended())
    }

    /// Retries the lock with back-off, then blocks.
    #[cold]
    fn lock_contended(&self) -> MutexGuard<'_, State<T>> {
        let begun = Instant::now();
        'tries: for turns in (1..=LOCK_RETRIES).map(|again| 1 << again) {
            for _ in 0..turns {
                std::thread::yield_now();
                if begun.elapsed() >= LOCK_RETRY_TIME_MAX {
                    break 'tries;
                }
            }
            if let Some(state) = self.try_lock() {
                return state;
            }
        }
        self.shared.state.lock().unwrap_or_else(PoisonError::into_inner)
    }

    fn try_lock(&self) -> Option<MutexGuard<'_, State<T>>> {
        match self.shared.state.try_lock() {
            Ok(state) => Some(state),
            Err(TryLockError::Poisoned(state)) => Some(state.into_inner()),
            Err(TryLockError::WouldBlock) => None,
        }
    }
}

impl<T: Eq + Hash + Clone> State<T> {
    #[inline]
    fn has_waiters(&self) -> bool {
        self.sleeping_followers > 0
            || self.timekeeper.is_some()
            || self.drainers > 0
            || !self.getting_tasks.is_empty()
            || !self.draining_tasks.is_empty()
    }

    /// Whether `get` would return now, with an item or with `None`.
    fn can_get(&self) -> bool {
        self.queue.can_start() || self.queue.is_exhausted()
    }

    fn take_tasks_to_wake(&mut self) -> Vec<Waker> {
        let mut tasks = Vec::new();
        if self.can_get() || self.queue.next_waiting().is_some_and(|due| due < self.tasks_wake_by) {
            self.getting_tasks.move_all_to(&mut tasks);
            self.tasks_wake_by = Duration::ZERO;
        }
        if !self.queue.is_busy() {
            self.draining_tasks.move_all_to(&mut tasks);
        }
        tasks
    }

    /// Chooses the getter to wake, if any, and marks it as woken. Returns the condition variable to notify.
    fn wake<'s>(&mut self, shared: &'s Shared<T>) -> Option<&'s Condvar> {
        // A follower that is waking up takes an item and wakes the next getter, or becomes the timekeeper. Waking more
        // threads meanwhile would cost a system call for each add of a burst.
        let is_waking = self.waking_followers > 0;
        let is_ready = !is_waking && self.can_get();
        let next = self.queue.next_waiting();
        let needs_timekeeper = !is_waking && next.is_some() && self.timekeeper.is_none();
        // Wake a follower rather than the timekeeper. If the timekeeper took a ready item, a second thread would have
        // to be woken to become the new timekeeper.
        if (is_ready || needs_timekeeper) && self.sleeping_followers > 0 {
            self.sleeping_followers -= 1;
            self.waking_followers += 1;
            return Some(&shared.followers);
        }
        let keeper = self.timekeeper.as_mut().filter(|keeper| !keeper.woken)?;
        // With a manual clock, no timeout ends the sleep of the timekeeper.
        let is_overdue = keeper.until <= self.queue.now();
        keeper.woken = is_ready || is_overdue || next.is_some_and(|next| next < keeper.until);
        keeper.woken.then_some(&shared.timekeeper)
    }
}

fn wait<'s, S>(condvar: &Condvar, state: MutexGuard<'s, S>, timeout: Option<Duration>) -> MutexGuard<'s, S> {
    // `Queue::lock` explains why poisoning is ignored.
    match timeout {
        None => condvar.wait(state).unwrap_or_else(PoisonError::into_inner),
        Some(timeout) => condvar.wait_timeout(state, timeout).unwrap_or_else(PoisonError::into_inner).0,
    }
}

impl<T> Clone for Queue<T> {
    fn clone(&self) -> Self {
        Self { shared: Arc::clone(&self.shared) }
    }
}

impl<T> fmt::Debug for Queue<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("Queue").field("clock", &self.shared.clock).finish_non_exhaustive()
    }
}

#[cfg(test)]
mod tests;
