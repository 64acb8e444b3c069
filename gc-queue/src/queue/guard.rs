//! [`Guard`], with which a worker ends the processing of an item.

use std::borrow::Cow;
use std::fmt;
use std::hash::Hash;
use std::ops::Deref;
use std::time::Duration;

use super::Queue;
use crate::in_progress::Ticket;
use crate::work_queue::{LastStep, Started};

/// An item that is being processed. No other worker gets the item until the guard is dropped.
///
/// End the processing with [`finish_ok`](Self::finish_ok), [`retry`](Self::retry) or
/// [another method](crate#which-method-to-use). A guard that is dropped without one retries its item, as after `?`,
/// `return`, a panic or the cancellation of a task.
#[must_use = "dropping the guard retries its item"]
pub struct Guard<'queue, T: Eq + Hash + Clone> {
    queue: Cow<'queue, Queue<T>>,
    ticket: Ticket,
    priority: i32,
    item: T,
    /// What to do when the guard is dropped, before the item is marked as done.
    last_step: LastStep,
}

/// A [`Guard`] with its own handle to the queue, so that it can move into a spawned thread or task. See
/// [`Queue::get_owned`].
pub type OwnedGuard<T> = Guard<'static, T>;

impl<'queue, T: Eq + Hash + Clone> Guard<'queue, T> {
    pub(super) fn new(queue: Cow<'queue, Queue<T>>, started: Started<T>) -> Self {
        let Started { item, ticket, priority } = started;
        Guard { queue, ticket, priority, item, last_step: LastStep::AddRateLimited }
    }

    /// Ends the processing after a success, and resets the retry count.
    pub fn finish_ok(mut self) {
        self.last_step = LastStep::Forget;
    }

    /// Ends the processing after a success, resets the retry count, and adds the item again after a delay, or at the
    /// back of its flow if the delay is zero. Use this for periodic work.
    pub fn finish_ok_and_requeue_after(mut self, delay: Duration) {
        self.last_step = LastStep::ForgetAndAddAfter(delay);
    }

    /// Ends the processing after a failure, without a retry, and resets the retry count. If the item was added again
    /// meanwhile, it is still handed out again.
    pub fn give_up(self) {
        self.finish_ok();
    }

    /// Ends the processing without a retry, and keeps the retry count for the next add of the item.
    pub fn finish_without_retry(mut self) {
        self.last_step = LastStep::Nothing;
    }

    /// Ends the processing after a failure, and adds the item again with a rate limit.
    pub fn retry(mut self) {
        self.last_step = LastStep::AddRateLimited;
    }

    /// Like [`retry`](Self::retry), for an item whose back-off must not grow beyond `back_off_max`. The wait for a
    /// [`TokenBucket`](crate::TokenBucket) can still be longer, so many such items cannot exceed its rate.
    ///
    /// With [`ignoring_early_retries`](crate::RateLimiter::ignoring_early_retries), a delay that the cap has shortened
    /// does not increase the back-off. A later retry without the cap continues from there.
    ///
    /// ```
    /// use gc_queue::{Clock, Config, Limit, Queue, RateLimiter, TokenBucket};
    /// use std::time::Duration;
    ///
    /// let [second, minute, hour] = [1, 60, 3_600].map(Duration::from_secs);
    /// let back_off = Limit::Exponential { base: hour, max: hour };
    /// let bucket = Limit::TokenBucket(TokenBucket::per_second(1, 1));
    /// let rate_limiter = RateLimiter::new(Limit::MaxOf(vec![back_off, bucket]));
    /// let queue = Queue::new(Config { rate_limiter, clock: Clock::Manual, ..Config::default() });
    /// for item in 0..100 {
    ///     queue.add(item);
    ///     queue.get().unwrap().retry_capped(minute);
    /// }
    /// queue.advance(minute - second);
    /// assert_eq!(queue.len(), 0);
    /// queue.advance(minute);
    /// assert_eq!(queue.len(), 60, "the others wait for a token");
    /// ```
    pub fn retry_capped(mut self, back_off_max: Duration) {
        self.last_step = LastStep::AddCapped(back_off_max);
    }

    /// Ends the processing after a failure, and adds the item again after this delay. The failure increases
    /// [`num_requeues`](Self::num_requeues), but takes no token, so use it only if something else limits the retries.
    ///
    /// ```
    /// use gc_queue::{Clock, Config, Queue};
    /// use std::time::Duration;
    ///
    /// let queue = Queue::new(Config { clock: Clock::Manual, ..Config::default() });
    /// for item in 0..1_000 {
    ///     queue.add(item);
    ///     queue.get().unwrap().retry_without_limit(Duration::from_millis(5));
    /// }
    /// queue.advance(Duration::from_millis(5));
    /// assert_eq!((queue.len(), queue.num_requeues(&999)), (1_000, 1));
    /// ```
    pub fn retry_without_limit(mut self, delay: Duration) {
        self.last_step = LastStep::CountAndAddAfter(delay);
    }

    /// Ends the processing, and adds the item again after a delay, or at the back of its flow if the delay is zero.
    ///
    /// This is neither a failure nor a success: the retry count stays, so the next [`retry`](Self::retry)
    /// continues the back-off. After a success, call [`finish_ok_and_requeue_after`](Self::finish_ok_and_requeue_after).
    pub fn requeue_after(mut self, delay: Duration) {
        self.last_step = LastStep::AddAfter(delay);
    }

    /// The [priority](crate#priorities) with which the item was handed out. A retry or a requeue keeps it.
    pub fn priority(&self) -> i32 {
        self.priority
    }

    /// Changes the priority with which this guard adds the item again. If the item was also added while it was being
    /// processed, the higher priority applies.
    pub fn set_priority(&mut self, priority: i32) {
        self.priority = priority;
    }

    /// The retry count: how often the item was added with a rate limit since the count was last reset.
    pub fn num_requeues(&self) -> u32 {
        self.queue.num_requeues(&self.item)
    }
}

impl<T: Eq + Hash + Clone> Deref for Guard<'_, T> {
    type Target = T;

    fn deref(&self) -> &T {
        &self.item
    }
}

impl<T: Eq + Hash + Clone> Drop for Guard<'_, T> {
    fn drop(&mut self) {
        self.queue.finish(self.ticket, self.last_step, self.priority);
    }
}

impl<T: Eq + Hash + Clone + fmt::Debug> fmt::Debug for Guard<'_, T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_tuple("Guard").field(&self.item).finish()
    }
}
