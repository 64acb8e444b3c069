//! Shutting down, and waiting until the work is done.

use std::fmt;
use std::future::poll_fn;
use std::hash::Hash;
use std::pin::pin;
use std::sync::MutexGuard;
use std::task::Poll;
use std::time::{Duration, Instant};

use super::tasks::Waiter;
use super::{Clock, Queue, State, wait};

/// How a drain ended. `Display` describes it for a log.
///
/// `dropped` counts the work that the shutdown has discarded so far: each item that was delayed, and each later retry,
/// requeue or add of an item that is not going to be handed out anyway.
/// After [`Queue::shut_down_now`], it also counts the items that were ready.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[must_use]
#[non_exhaustive]
pub enum Drain {
    /// No item is ready or being processed any more.
    #[non_exhaustive]
    Complete {
        /// Number of items, retries and adds that were dropped.
        dropped: u64,
    },
    /// [`Queue::shut_down`] or [`Queue::shut_down_now`] was called during the drain and ended it.
    #[non_exhaustive]
    Interrupted {
        /// Number of items that were still ready.
        ready: usize,
        /// Number of items that workers were still processing.
        processing: usize,
        /// Number of items, retries and adds that were dropped.
        dropped: u64,
    },
    /// The timeout expired before all items were processed.
    #[non_exhaustive]
    TimedOut {
        /// Number of items that were still ready.
        ready: usize,
        /// Number of items that workers were still processing.
        processing: usize,
        /// Number of items, retries and adds that were dropped.
        dropped: u64,
    },
}

impl fmt::Display for Drain {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Complete { dropped } => write!(f, "the drain is complete: {dropped} dropped"),
            Self::Interrupted { ready, processing, dropped } => write!(
                f,
                "the drain was interrupted: {ready} ready, {processing} in progress, {dropped} dropped"
            ),
            Self::TimedOut { ready, processing, dropped } => {
                write!(f, "the drain timed out: {ready} ready, {processing} in progress, {dropped} dropped")
            }
        }
    }
}

impl<T: Eq + Hash + Clone> Queue<T> {
    /// Stops the queue without waiting, and ends a drain that is in progress.
    ///
    /// Ready items are still handed out, and so are items that were added again while being processed. After those,
    /// `get` returns `None`. Delayed items, and later retries and adds, are dropped and counted in
    /// [`Snapshot::dropped_total`](crate::Snapshot::dropped_total). The queue keeps one copy of each such item, for
    /// [`shut_down_now`](Self::shut_down_now).
    pub fn shut_down(&self) {
        self.interrupt_drains(self.lock_stopped());
    }

    /// Stops the queue so that it hands out nothing more, and ends a drain that is in progress. Each `get` returns
    /// `None` from now on.
    ///
    /// Returns the items whose work is not done, each once and in no particular order: those that were ready, and those
    /// that this or an earlier shutdown has dropped. They all count in
    /// [`Snapshot::dropped_total`](crate::Snapshot::dropped_total).
    ///
    /// An item that a worker holds is not among them, unless it was added again. If its processing fails later, the next
    /// call returns it. So to get everything, call this once more after the workers have ended.
    ///
    /// ```
    /// use gc_queue::{Drain, Queue};
    /// use std::time::Duration;
    ///
    /// let queue = Queue::default();
    /// queue.add("ready");
    /// queue.add_after("delayed", Duration::from_secs(3_600));
    /// assert!(matches!(queue.shut_down_with_drain_timeout(Duration::ZERO), Drain::TimedOut { .. }));
    /// let mut remaining = queue.shut_down_now();
    /// remaining.sort();
    /// assert_eq!(remaining, ["delayed", "ready"]);
    /// assert!(queue.get().is_none());
    /// ```
    pub fn shut_down_now(&self) -> Vec<T> {
        let mut state = self.lock();
        if !state.queue.is_exhausted() {
            state.abandoned_at = state.shut_downs + 1;
        }
        let remaining = state.queue.shut_down_now();
        self.interrupt_drains(state);
        remaining
    }

    fn interrupt_drains(&self, mut state: MutexGuard<'_, State<T>>) {
        state.shut_downs += 1;
        let mut tasks = Vec::new();
        state.draining_tasks.move_all_to(&mut tasks);
        self.unlock(state);
        self.shared.drainers.notify_all();
        for task in tasks {
            task.wake();
        }
    }

    /// Whether the queue was shut down, with or without a drain.
    pub fn is_shutting_down(&self) -> bool {
        self.lock().queue.is_shutting_down()
    }

    /// Like [`shut_down_with_drain_timeout`](Self::shut_down_with_drain_timeout), without a timeout.
    pub fn shut_down_with_drain(&self) -> Drain {
        self.shut_down_with_drain_timeout(Duration::MAX)
    }

    /// [Shuts the queue down](Self::shut_down), and waits until no item is ready or being processed. The workers must
    /// go on until `get` returns `None`. The timeout always uses the system's clock.
    ///
    /// A call of `shut_down` ends the wait. Several threads may drain at the same time, and each gets the result. After
    /// a timeout, the workers still get the ready items, unless you call [`shut_down_now`](Self::shut_down_now).
    pub fn shut_down_with_drain_timeout(&self, timeout: Duration) -> Drain {
        let shut_downs = self.begin_drain();
        self.block_until(timeout, |state, is_late| state.drain_result(shut_downs, is_late))
    }

    /// Like [`shut_down_with_drain_timeout`](Self::shut_down_with_drain_timeout), for async code. The drain times out
    /// when the future `deadline` ends, such as `tokio::time::sleep(timeout)` or a second signal.
    pub async fn shut_down_with_drain_async(&self, deadline: impl Future) -> Drain {
        let shut_downs = self.begin_drain();
        self.await_until(deadline, |state, is_late| state.drain_result(shut_downs, is_late)).await
    }

    /// For tests: waits until the workers have nothing left to do, and does not shut down. Returns false if the timeout
    /// expires first.
    ///
    /// This includes retries and other delayed items, except with [`Clock::Manual`], where they cannot become due
    /// meanwhile. So test periodic work with the manual clock.
    ///
    /// ```
    /// use std::time::Duration;
    ///
    /// let queue = gc_queue::Queue::<&str>::default();
    /// let is_idle = std::thread::scope(|scope| {
    ///     scope.spawn(|| {
    ///         while let Some(guard) = queue.get() {
    ///             if guard.num_requeues() < 2 { guard.retry() } else { guard.finish_ok() }
    ///         }
    ///     });
    ///     queue.add("flaky");
    ///     let is_idle = queue.wait_until_idle(Duration::from_secs(60));
    ///     // The scope waits for the worker, so an assertion that failed before this would hang the test.
    ///     queue.shut_down_now();
    ///     is_idle
    /// });
    /// assert!(is_idle);
    /// assert_eq!(queue.metrics().retries_total, 2);
    /// ```
    #[must_use]
    pub fn wait_until_idle(&self, timeout: Duration) -> bool {
        self.block_until(timeout, |state, is_late| self.idle_result(state, is_late))
    }

    /// Like [`wait_until_idle`](Self::wait_until_idle), for async tests. Returns false if the future `deadline` ends
    /// first.
    #[must_use]
    pub async fn wait_until_idle_async(&self, deadline: impl Future) -> bool {
        self.await_until(deadline, |state, is_late| self.idle_result(state, is_late)).await
    }

    /// Returns `None` if the wait must go on.
    fn idle_result(&self, state: &State<T>, is_late: bool) -> Option<bool> {
        let is_idle = match self.shared.clock {
            Clock::System | Clock::Custom(_) => state.queue.items_len() == 0,
            Clock::Manual => !state.queue.is_busy(),
        };
        (is_idle || is_late).then_some(is_idle)
    }

    /// Returns how often `shut_down` has been called.
    fn begin_drain(&self) -> u64 {
        let state = self.lock_stopped();
        let shut_downs = state.shut_downs;
        self.unlock(state);
        shut_downs
    }

    fn lock_stopped(&self) -> MutexGuard<'_, State<T>> {
        // An item that is due is ready, and must not be dropped because no worker has looked at the clock.
        let (mut state, now) = self.lock_at(true);
        state.queue.advance_to(now);
        state.queue.shut_down();
        state
    }

    /// Blocks until `result` returns a value. It must do so when its second parameter says that the time is up.
    fn block_until<R>(&self, timeout: Duration, result: impl Fn(&State<T>, bool) -> Option<R>) -> R {
        // A timeout that overflows `Instant` is no timeout.
        let deadline = Instant::now().checked_add(timeout);
        let mut state = self.lock();
        loop {
            let left = deadline.map(|deadline| deadline.saturating_duration_since(Instant::now()));
            if let Some(result) = result(&state, left == Some(Duration::ZERO)) {
                return result;
            }
            state.drainers += 1;
            state = wait(&self.shared.drainers, state, left);
            state.drainers -= 1;
        }
    }

    /// Like [`block_until`](Self::block_until), for a task.
    async fn await_until<R>(
        &self,
        deadline: impl Future,
        result: impl Fn(&State<T>, bool) -> Option<R>,
    ) -> R {
        let mut waiter = Waiter::new(self, |state| &mut state.draining_tasks);
        let mut deadline = pin!(deadline);
        poll_fn(|context| {
            let is_late = deadline.as_mut().poll(context).is_ready();
            let state = self.lock();
            if let Some(result) = result(&state, is_late) {
                return Poll::Ready(result);
            }
            waiter.register(state, context.waker());
            Poll::Pending
        })
        .await
    }
}

impl<T: Eq + Hash + Clone> State<T> {
    /// Returns `None` if the drain must go on. `shut_downs` is the count from its start.
    fn drain_result(&self, shut_downs: u64, is_late: bool) -> Option<Drain> {
        let ready = self.queue.len();
        let processing = self.queue.processing_len();
        let dropped = self.queue.dropped_by_shutdown();
        if self.queue.is_drained() && self.abandoned_at <= shut_downs {
            Some(Drain::Complete { dropped })
        } else if self.shut_downs != shut_downs {
            Some(Drain::Interrupted { ready, processing, dropped })
        } else if is_late {
            Some(Drain::TimedOut { ready, processing, dropped })
        } else {
            None
        }
    }
}
