//! The options of an add.

use std::time::Duration;

use crate::extensible::Extensible;

/// How [`Queue::add_with`](crate::Queue::add_with) adds an item. The default is a plain `add`.
///
/// Later versions can add fields, so a literal must end with `..AddOptions::default()`.
///
/// ```
/// use gc_queue::{AddOptions, Delay, Queue};
/// use std::time::Duration;
///
/// let queue = Queue::default();
/// let delay = Delay::For(Duration::from_millis(5));
/// queue.add_with("web", AddOptions { priority: 10, flow: 7, delay, ..AddOptions::default() });
/// assert_eq!(queue.get().map(|guard| guard.priority()), Some(10));
/// ```
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct AddOptions {
    /// Items with a higher [priority](crate#priorities) are handed out first. With the default, 0, and a
    /// `delay`, an item that is already in the queue keeps its priority.
    pub priority: i32,
    /// The item's [flow](crate#flows), such as a hash of its tenant. With the default, 0, an item that is already in
    /// the queue stays in its flow.
    pub flow: u64,
    /// When the item becomes ready.
    pub delay: Delay,
    #[doc(hidden)]
    pub _extensible: Extensible,
}

/// When an added item becomes ready.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub enum Delay {
    /// At once, as with [`add`](crate::WorkQueue::add).
    #[default]
    None,
    /// After this time, as with [`add_after`](crate::WorkQueue::add_after).
    For(Duration),
    /// When the rate limiter allows it, as with [`add_rate_limited`](crate::WorkQueue::add_rate_limited).
    RateLimited,
}
