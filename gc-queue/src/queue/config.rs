//! The settings of a [`Queue`](crate::Queue).
#![expect(unpredictable_function_pointer_comparisons, reason = "the queue never compares two custom clocks")]

use std::time::Instant;

use crate::extensible::Extensible;
use crate::rate_limiter::RateLimiter;

/// The clock of a [`Queue`](crate::Queue).
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Clock {
    /// The system's monotonic clock.
    #[default]
    System,
    /// Time passes only when [`Queue::advance`](crate::Queue::advance) is called. For tests and simulations.
    Manual,
    /// The time that this function returns. It must agree with the timer that
    /// [`get_async`](crate::Queue::get_async) gets, and must not call the queue.
    ///
    /// For tests with tokio's paused time, use `Clock::Custom(|| tokio::time::Instant::now().into_std())`.
    Custom(fn() -> Instant),
}

impl Clock {
    /// The current time, unless the clock is manual.
    #[inline]
    pub(super) fn read(self) -> Option<Instant> {
        match self {
            Clock::System => Some(Instant::now()),
            Clock::Manual => None,
            Clock::Custom(now) => Some(now()),
        }
    }
}

/// The settings of a [`Queue`](crate::Queue).
///
/// Later versions can add fields, so a literal must end with `..Config::default()`.
#[derive(Clone, Debug)]
pub struct Config {
    /// Computes the back-off delay of retries.
    pub rate_limiter: RateLimiter,
    /// A [flow](crate#flows) with this many items in progress gets no further worker. It is at least 1, and by default
    /// there is no limit.
    ///
    /// Set it below the number of your workers, so that a tenant whose items hang leaves workers to the others. The
    /// limit also applies to items that were added without a flow, which all belong to flow 0. An item that moves to
    /// another flow during its processing can take that flow past the limit.
    ///
    /// To find an item, `get` passes over each priority of each flow that is at its limit. So use few different
    /// priorities with this setting, and not a timestamp, for example.
    ///
    /// ```
    /// use gc_queue::{Config, Queue};
    ///
    /// let queue = Queue::new(Config { max_workers_per_flow: 1, ..Config::default() });
    /// queue.add_to_flow("a1", 1);
    /// queue.add_to_flow("a2", 1);
    /// let first = queue.try_get().unwrap();
    /// assert!(queue.try_get().is_none());
    /// first.finish_ok();
    /// assert_eq!(queue.try_get().as_deref(), Some(&"a2"));
    /// ```
    pub max_workers_per_flow: usize,
    /// The clock that the queue reads.
    pub clock: Clock,
    /// Whether to measure how long items wait and how long they are processed. If false, the queue reads the clock only
    /// for delayed items, which makes it about twice as fast.
    pub timing: bool,
    #[doc(hidden)]
    pub _extensible: Extensible,
}

impl Default for Config {
    fn default() -> Self {
        Self {
            rate_limiter: RateLimiter::default(),
            max_workers_per_flow: usize::MAX,
            clock: Clock::System,
            timing: true,
            _extensible: Extensible::default(),
        }
    }
}
