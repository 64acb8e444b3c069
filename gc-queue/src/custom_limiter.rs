//! A rate limiter that the user of the queue writes.

use std::fmt;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::time::Duration;

/// A rate-limited add, for which a [custom limiter](crate::Queue::with_custom_limiter) chooses the back-off.
#[derive(Debug)]
#[non_exhaustive]
pub struct Retry<'item, T> {
    /// The item that is added.
    pub item: &'item T,
    /// The item's flow.
    pub flow: u64,
    /// The item's retry count before this add. It is 0 after the first failure.
    pub requeues: u32,
    /// The queue's time.
    pub now: Duration,
    /// The back-off that the queue's [`RateLimiter`](crate::RateLimiter) has calculated.
    pub suggested_delay: Duration,
}

type ChooseDelay<T> = dyn FnMut(Retry<'_, T>) -> Duration + Send + Sync;

/// The function is unwind safe for the queue, because [`when`](Self::when) catches its panics.
pub(crate) struct CustomLimiter<T>(AssertUnwindSafe<Box<ChooseDelay<T>>>);

impl<T> CustomLimiter<T> {
    pub(crate) fn new(choose_delay: Box<ChooseDelay<T>>) -> Self {
        Self(AssertUnwindSafe(choose_delay))
    }

    pub(crate) fn when(&mut self, retry: Retry<'_, T>) -> Duration {
        // This runs while a guard is dropped. A panic would leave the item in progress for ever.
        let suggested_delay = retry.suggested_delay;
        let choose_delay = &mut *self.0;
        catch_unwind(AssertUnwindSafe(|| choose_delay(retry))).unwrap_or(suggested_delay)
    }
}

impl<T> fmt::Debug for CustomLimiter<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.debug_struct("CustomLimiter").finish_non_exhaustive()
    }
}
