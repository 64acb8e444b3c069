//! Waiting in an async task.
//!
//! A change wakes all waiting tasks, not only one as with threads. A woken future may be dropped, or not be polled for
//! a long time, and its item must not wait for it. For the same reason, each task has its own timer.

use std::borrow::Cow;
use std::future::poll_fn;
use std::hash::Hash;
use std::pin::pin;
use std::sync::MutexGuard;
use std::task::{Poll, Waker};
use std::time::Duration;

use super::guard::{Guard, OwnedGuard};
use super::wakers::{WaiterId, Wakers};
use super::{Clock, LONGEST_SLEEP, Queue, State};

impl<T: Eq + Hash + Clone + 'static> Queue<T> {
    /// Like [`get_owned`](Self::get_owned), for async code with any runtime.
    ///
    /// `sleep` is the timer of your runtime, such as `tokio::time::sleep`. The queue has no thread, so the future uses
    /// this timer to wake up when a delayed item is due. With [`Clock::Manual`], it is never called.
    ///
    /// The future is safe to cancel, for example in `select!`: an item leaves the queue only in the poll that returns
    /// its guard.
    ///
    /// ```
    /// use gc_queue::Queue;
    /// use std::time::Duration;
    ///
    /// async fn work<Sleep: Future>(queue: Queue<String>, sleep: fn(Duration) -> Sleep) {
    ///     while let Some(guard) = queue.get_async(sleep).await {
    ///         println!("processing {}", *guard);
    ///         guard.finish_ok();
    ///     }
    /// }
    /// ```
    pub async fn get_async<Sleep: Future>(
        &self,
        mut sleep: impl FnMut(Duration) -> Sleep,
    ) -> Option<OwnedGuard<T>> {
        let mut waiter = Waiter::new(self, |state| &mut state.getting_tasks);
        let mut timer = pin!(None);
        let mut timer_due = None;
        poll_fn(|context| {
            let (mut state, now) = self.lock_at(false);
            if let Some(started) = state.queue.start_next(now) {
                self.unlock(state);
                return Poll::Ready(Some(Guard::new(Cow::Owned(self.clone()), started)));
            }
            if state.queue.is_exhausted() {
                return Poll::Ready(None);
            }
            let due = state.queue.next_waiting().filter(|_| self.shared.clock != Clock::Manual);
            state.tasks_wake_by = state.tasks_wake_by.max(due.unwrap_or(Duration::MAX));
            waiter.register(state, context.waker());

            if due != timer_due {
                timer_due = due;
                timer.set(due.map(|due| sleep(due.saturating_sub(now).min(LONGEST_SLEEP))));
            }
            if timer.as_mut().as_pin_mut().is_some_and(|timer| timer.poll(context).is_ready()) {
                // The next poll takes the item, or sets a new timer if this one has ended before the due time.
                timer.set(None);
                timer_due = None;
                context.waker().wake_by_ref();
            }
            Poll::Pending
        })
        .await
    }
}

/// The entry of one future in a list of wakers. A cancelled future leaves nothing behind.
pub(super) struct Waiter<'queue, T: Eq + Hash + Clone> {
    queue: &'queue Queue<T>,
    list: fn(&mut State<T>) -> &mut Wakers,
    id: Option<WaiterId>,
}

impl<'queue, T: Eq + Hash + Clone> Waiter<'queue, T> {
    pub(super) fn new(queue: &'queue Queue<T>, list: fn(&mut State<T>) -> &mut Wakers) -> Self {
        Self { queue, list, id: None }
    }

    /// Replaces the waker of an earlier poll, and unlocks the queue.
    pub(super) fn register(&mut self, mut state: MutexGuard<'_, State<T>>, waker: &Waker) {
        let wakers = (self.list)(&mut state);
        let replaced = self.id.and_then(|id| wakers.remove(id));
        self.id = Some(wakers.insert(waker.clone()));
        drop(state);
        drop(replaced);
    }
}

impl<T: Eq + Hash + Clone> Drop for Waiter<'_, T> {
    fn drop(&mut self) {
        let Some(id) = self.id else { return };
        let mut state = self.queue.lock();
        let removed = (self.list)(&mut state).remove(id);
        drop(state);
        drop(removed);
    }
}
