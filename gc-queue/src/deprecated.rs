//! Deprecated names, so that programs that use them keep working.

use std::hash::Hash;
use std::time::Duration;

use crate::flows;
use crate::queue::Guard;
use crate::remembered::REQUEUE_HISTORY_AGE;
use crate::work_queue::{LastStep, WorkQueue};

/// The same as [`REQUEUE_HISTORY_AGE`].
#[doc(hidden)]
#[deprecated(note = "use `REQUEUE_HISTORY_AGE`")]
pub const REMEMBERED_FOR: Duration = REQUEUE_HISTORY_AGE;

impl<T: Eq + Hash + Clone> WorkQueue<T> {
    /// Like [`add_rate_limited`](Self::add_rate_limited), with a delay of at least `at_least`.
    ///
    /// Returns whether this call has made the item ready.
    #[doc(hidden)]
    #[deprecated(
        note = "use `add_rate_limited`, or `add_after` for a delay that does not count as a failure"
    )]
    pub fn add_rate_limited_after(&mut self, now: Duration, item: T, at_least: Duration) -> bool {
        self.rate_limit(now, item, flows::DEFAULT, at_least)
    }
}

impl<T: Eq + Hash + Clone> Guard<'_, T> {
    /// Ends the processing, and adds the item again at once. This counts neither as a failure nor in the metric of
    /// retries.
    #[doc(hidden)]
    #[deprecated(note = "use `requeue_after(Duration::ZERO)`")]
    pub fn requeue(mut self) {
        self.last_step = LastStep::Add;
    }

    /// Like [`retry`](Self::retry), with a delay of at least `at_least`.
    #[doc(hidden)]
    #[deprecated(note = "use `retry`, or `requeue_after` for a delay that does not count as a failure")]
    pub fn retry_after(mut self, at_least: Duration) {
        self.last_step = LastStep::AddRateLimited(at_least);
    }
}

#[cfg(test)]
#[allow(deprecated)]
mod tests {
    use super::*;
    use crate::{Clock, Config, Queue};

    const MINUTE: Duration = Duration::from_secs(60);
    /// The first delay of the default rate limiter.
    const FIRST_DELAY: Duration = Duration::from_millis(5);

    fn queue_of(items: &[&'static str]) -> Queue<&'static str> {
        let queue = Queue::new(Config { clock: Clock::Manual, ..Config::default() });
        items.iter().for_each(|item| queue.add(*item));
        queue
    }

    #[test]
    fn requeue_goes_to_the_back_without_a_retry() {
        let queue = queue_of(&["a", "b"]);
        queue.try_get().unwrap().requeue();
        assert_eq!((queue.num_requeues(&"a"), queue.metrics().retries_total), (0, 0));
        assert_eq!(*queue.try_get().unwrap(), "b");
        let last = queue.try_get().unwrap();
        assert_eq!(*last, "a");
        queue.shut_down();
        last.requeue();
        assert!(queue.is_empty());
    }

    #[test]
    fn retry_after_waits_and_counts_a_failure() {
        let queue = queue_of(&["a"]);
        queue.try_get().unwrap().retry_after(MINUTE);
        queue.advance(MINUTE - FIRST_DELAY);
        assert!(queue.is_empty());
        queue.advance(FIRST_DELAY);
        assert_eq!(queue.try_get().unwrap().num_requeues(), 1);
    }

    #[test]
    fn add_rate_limited_after_takes_the_longer_delay() {
        for (at_least, expected) in [(MINUTE, MINUTE), (Duration::from_millis(1), FIRST_DELAY)] {
            let mut queue = WorkQueue::default();
            assert!(!queue.add_rate_limited_after(Duration::ZERO, "a", at_least));
            assert_eq!((queue.next_ready(Duration::ZERO), queue.num_requeues(&"a")), (Some(expected), 1));
        }
        assert_eq!(REMEMBERED_FOR, 60 * MINUTE);
    }
}
