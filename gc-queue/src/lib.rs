//! A work queue that behaves like client-go's, with priorities and fair flows.
//!
//! The queue holds *items that need to be processed*, not events about them. An item is a small key. The queue hands it
//! out to a worker once, no matter how often it was added, and the worker processes the current state of the object
//! that the key identifies.
//!
//! # Hello, world
//!
//! ```
//! let queue = gc_queue::Queue::default();
//! queue.add("world");
//! queue.add("world"); // A duplicate, which is ignored.
//! assert_eq!(queue.len(), 1);
//!
//! let guard = queue.get().expect("the queue is not shutting down");
//! assert_eq!(*guard, "world");
//! guard.finish_ok();
//! assert!(queue.is_empty());
//! ```
//!
//! # What most programs need
//!
//! | To | In a thread | In an async task |
//! |---|---|---|
//! | add an item | [`Queue::add`], [`Queue::add_after`], [`Queue::add_to_flow`] | the same |
//! | wait for an item | [`Queue::get`] | [`Queue::get_async`] |
//! | end its processing | [`Guard::finish_ok`], [`Guard::retry`] | the same |
//! | shut down gracefully | [`Queue::shut_down_with_drain_timeout`] | [`Queue::shut_down_with_drain_async`] |
//! | stop at once, and get the remaining items | [`Queue::shut_down_now`] | the same |
//! | let a test wait for the workers | [`Queue::wait_until_idle`] | [`Queue::wait_until_idle_async`] |
//! | export metrics | [`Queue::metrics`] | the same |
//!
//! The README has a complete controller with kube-rs.
//!
//! # The contract
//!
//! - Items are handed out first in, first out, without duplicates. Items can belong to [flows](#flows), which take
//!   turns. With flows, the order is kept within each flow, unless an item moves to another flow.
//!   A higher [priority](#priorities) goes before both rules.
//! - Two workers never process the same item at once. If an item is added while it is being processed, it is handed out
//!   again after it is done.
//! - An item is in the queue at most once, with the earliest due time that was requested. An immediate add cancels a
//!   delay. Only [`reschedule_after`](Queue::reschedule_after) can postpone an item. A retry that moves to another flow
//!   waits for a token of that flow.
//! - A [`Guard`] that is dropped without an ending retries its item.
//! - After [`shut_down`](Queue::shut_down), ready items are still handed out, and so are items that were added again
//!   while being processed. Delayed items, and later retries and adds, are dropped.
//!
//! **Each add or retry is followed by a processing that begins after it,** or is counted in
//! [`Snapshot::dropped_total`]. Only a shutdown, [`remove`](Queue::remove) and [`retain`](Queue::retain) drop work. Do
//! not rely on the exact number of times that an item is handed out.
//!
//! # Which method to use
//!
//! | You want to | Call | Retry count | The item comes back |
//! |---|---|---|---|
//! | end after a success | [`Guard::finish_ok`] | reset | no |
//! | end after a success, and repeat the work | [`Guard::finish_ok_and_requeue_after`] | reset | after the given delay |
//! | wait for something else | [`Guard::requeue_after`] | kept | after the given delay |
//! | retry a failure | [`Guard::retry`], or drop the guard | increased | when the rate limiter allows it |
//! | retry with a shorter back-off | [`Guard::retry_capped`] | increased | the same, with a cap on the back-off |
//! | retry at a time that you choose, *without the rate limiter* | [`Guard::retry_without_limit`] | increased | once, after the given delay |
//! | give up | [`Guard::give_up`] | reset | no |
//! | give up until the next add | [`Guard::finish_without_retry`] | kept | no |
//! | know whether an item is ready | [`Queue::is_empty`] and [`Queue::len`], which count only ready items | | |
//! | know whether any work is left | [`Queue::items_len`], which also counts delayed items and those in progress | | |
//!
//! No method limits the number of retries. [`Guard::num_requeues`] returns the retry count, under its name in client-go.
//!
//! # Delays
//!
//! ```
//! use std::time::Duration;
//!
//! let queue = gc_queue::Queue::default();
//! queue.add_after("certificate", Duration::from_millis(20));
//! let guard = queue.get().expect("waits for 20 milliseconds");
//! guard.finish_ok_and_requeue_after(Duration::from_secs(24 * 3600)); // Process the item again tomorrow.
//! assert!(queue.try_get().is_none(), "not yet");
//! assert_eq!(queue.metrics().waiting, 1);
//! ```
//!
//! # Failures and rate limits
//!
//! [`Guard::retry`] adds the item again. Its *back-off* grows with each failure, until a success resets the retry
//! count. The first retry is delayed too, by the base delay (kubernetes#108343). A plain add is never delayed.
//!
//! After its back-off, a retry takes a token from a [`TokenBucket`], and waits if there is none. So in every window of
//! time, the retries that become ready stay within the burst and the rate of that bucket, unless you set
//! [`RateLimiter::with_max_delay`].
//!
//! If periodic work ends with `requeue_after`, its failures add up, however far apart they are. With the default
//! limits, each retry after the 18th then waits 1,000 s.
//!
//! ```
//! use gc_queue::{Config, Limit, Queue, RateLimiter, TokenBucket};
//! use std::time::Duration;
//!
//! // The same limits as RateLimiter::default(), plus up to 10 percent of jitter with the seed 42.
//! let rate_limiter = RateLimiter::new(Limit::MaxOf(vec![
//!     Limit::Exponential { base: Duration::from_millis(5), max: Duration::from_secs(1000) },
//!     Limit::TokenBucket(TokenBucket::per_second(10, 100)),
//! ]))
//! .with_jitter(10, 42);
//! let queue = Queue::new(Config { rate_limiter, ..Config::default() });
//!
//! queue.add("flaky");
//! while let Some(guard) = queue.get() {
//!     if guard.num_requeues() < 3 {
//!         guard.retry();
//!     } else {
//!         guard.finish_ok();
//!         queue.shut_down();
//!     }
//! }
//! assert_eq!(queue.num_requeues(&"flaky"), 0);
//! ```
//!
//! [`TokenBucket::every`] allows rates below one a second. With [`Queue::with_custom_limiter`], your own function chooses
//! each back-off.
//!
//! Retry counts use bounded memory. If an item leaves the queue and its count was not reset, the
//! queue keeps the count for at least an hour, unless it reaches [`MAX_REMEMBERED_ITEMS`].
//!
//! # Flows
//!
//! In a plain queue, a tenant with a million items delays all other tenants. [`add_to_flow`](Queue::add_to_flow) gives
//! each tenant a flow of its own, and the flows take turns (fair queuing):
//!
//! ```
//! let queue = gc_queue::Queue::default();
//! for (item, tenant) in [("a1", 1), ("a2", 1), ("a3", 1), ("b1", 2)] {
//!     queue.add_to_flow(item, tenant);
//! }
//! let mut order = Vec::new();
//! while let Some(guard) = queue.try_get() {
//!     order.push(*guard);
//!     guard.finish_ok();
//! }
//! assert_eq!(order, ["a1", "b1", "a2", "a3"]);
//! ```
//!
//! The flow with the fewest items in progress goes first. So a tenant with slow items gets no further worker while a
//! tenant that occupies fewer workers has a ready item. But it gets all workers while the others have none, and a later
//! item must then wait for one of them. [`Config::max_workers_per_flow`] prevents that.
//!
//! Each flow has its own token bucket, so the failures of one tenant do not delay the retries of others. The bucket
//! lasts until it has refilled, even if its flow is empty. [`RateLimiter::shared_by_flows`] makes one bucket limit all
//! flows together, and [`RateLimiter::client_go`] is the default limiter with that setting.
//!
//! # Priorities
//!
//! [`Queue::add_with`] takes a priority, which is any `i32`. Higher priorities go first. [`Queue::add`] has
//! the priority 0.
//!
//! ```
//! use gc_queue::{AddOptions, Queue};
//!
//! let queue = Queue::default();
//! let resync = AddOptions { priority: -100, ..AddOptions::default() };
//! for item in ["a", "b", "c"] {
//!     queue.add_with(item, resync);
//! }
//! queue.add("c"); // It has changed, so it goes first.
//! let mut order = Vec::new();
//! while let Some(guard) = queue.try_get() {
//!     order.push(*guard);
//!     guard.finish_ok();
//! }
//! assert_eq!(order, ["c", "a", "b"]);
//! ```
//!
//! - If an item is added several times before it is handed out, it gets the highest priority and the earliest due time
//!   of these adds. A ready item whose priority rises becomes the last item of its flow in the new priority.
//! - A priority does not shorten a delay, and does not interrupt a worker.
//! - An add during the processing of an item has its own priority. A [`Guard`] adds the item again with the priority
//!   that it was handed out with, unless you call [`Guard::set_priority`].
//! - A delayed add without a priority, such as [`Queue::add_after`], keeps the priority of an item that is in the queue
//!   or in progress.
//! - Flows share the workers within one priority. A flow has one token bucket and one count of workers for all its
//!   priorities.
//! - **Priorities are strict.** While a higher priority has ready items, lower ones get no worker, whatever their flow,
//!   unless the flows of those items have reached their limit on workers. So if a tenant can cause any number of adds,
//!   such as changes of its objects, give those no higher priority than the
//!   work of other tenants. [`Snapshot::longest_wait_seconds`] and [`Queue::len_by_priority`] show a priority that starves.
//!
//! The first three rules are those of controller-runtime's priority queue. Its order differs in one respect: there, an
//! item can keep the place of an add that was delayed, or that came during its processing. Here, an item always gets
//! its place when it becomes ready.
//!
//! # Threads
//!
//! A [`Queue`] is a handle that can be cloned, or borrowed by scoped threads. [`Queue::get_owned`] and
//! [`Queue::get_async`] return a guard that can move into another thread or task. Threads and tasks can share one queue.
//!
//! ```
//! use gc_queue::{Drain, Queue};
//! use std::sync::atomic::{AtomicU64, Ordering};
//! use std::time::Duration;
//!
//! let queue = Queue::default();
//! let sum = AtomicU64::new(0);
//! std::thread::scope(|scope| {
//!     for _ in 0..4 {
//!         scope.spawn(|| {
//!             while let Some(guard) = queue.get() {
//!                 sum.fetch_add(*guard, Ordering::Relaxed);
//!                 guard.finish_ok();
//!             }
//!         });
//!     }
//!     (1..=100).for_each(|number| queue.add(number));
//!     let drain = queue.shut_down_with_drain_timeout(Duration::from_secs(10));
//!     assert!(matches!(drain, Drain::Complete { dropped: 0, .. }));
//! });
//! assert_eq!(sum.into_inner(), 5050);
//! ```
//!
//! # Virtual time
//!
//! With [`Clock::Manual`], time passes only when [`Queue::advance`] is called. This also applies to threads that are
//! blocked in `get`.
//!
//! ```
//! use gc_queue::{Clock, Config, Queue};
//! use std::time::Duration;
//!
//! let queue = Queue::new(Config { clock: Clock::Manual, ..Config::default() });
//! queue.add_after("next week", Duration::from_secs(7 * 24 * 3600));
//! queue.advance(Duration::from_secs(7 * 24 * 3600));
//! assert_eq!(queue.try_get().as_deref(), Some(&"next week"));
//! ```
//!
//! [`Clock::Custom`] takes a clock of your own, such as that of tokio, whose time a test can pause.
//!
//! A simulation in a single thread can use the inner [`WorkQueue`] instead. It is plain data, without locks, threads or
//! a clock. The caller passes the time and asks when the next item is due, so runs are deterministic.
//! [`WorkQueue::advance_to`] takes a point in time, while [`Queue::advance`] takes a duration.
//!
//! ```
//! use gc_queue::WorkQueue;
//! use std::time::Duration;
//!
//! let mut queue = WorkQueue::default();
//! let mut now = Duration::ZERO;
//! let mut attempts = Vec::new();
//! queue.add(now, "flaky");
//! while attempts.len() < 4 {
//!     now = queue.next_ready(now).expect("something is ready or waits");
//!     let item = queue.get(now).expect("it is ready now");
//!     attempts.push(now.as_millis());
//!     queue.add_rate_limited(now, item);
//!     queue.done(now, &item);
//! }
//! assert_eq!(attempts, [0, 5, 5 + 10, 5 + 10 + 20]);
//! ```
//!
//! # Metrics
//!
//! [`Queue::metrics`] returns a [`Snapshot`] of plain numbers and histograms, with the names that client-go uses. There
//! is no registry, so the caller decides where to export them.
//!
//! ```
//! use gc_queue::{Clock, Config, Queue};
//! use std::time::Duration;
//!
//! let queue = Queue::new(Config { clock: Clock::Manual, ..Config::default() });
//! queue.add("slow");
//! queue.advance(Duration::from_secs(2));
//! let guard = queue.get();
//! queue.advance(Duration::from_secs(30));
//!
//! let metrics = queue.metrics();
//! assert_eq!((metrics.depth, metrics.processing, metrics.adds_total), (0, 1, 1));
//! assert_eq!(metrics.queue_duration_seconds.sum_seconds(), 2.0);
//! assert_eq!(metrics.longest_running_processor_seconds, 30.0);
//! # drop(guard);
//! ```
//!
//! # Speed
//!
//! `cargo run --release -p gc-queue --example speed` measures the speed, and the example `scaling` each operation with
//! 100,000 and 1,000,000 items. `cargo xtask bench --rows queue` compares the speed with client-go's queue,
//! which runs the same workloads on the same machine, in alternating runs.
//!
//! - This queue is two to three times as fast as client-go's, with or without metrics, and more for delayed items.
//! - The advantage over client-go is smallest for items that are added many times before they are handed out. Such a
//!   duplicate add does not read the clock.
//! - With metrics, half of the time for an item is spent on reading the clock: when the item is added, handed out, and
//!   done.
//! - Threads back off exponentially when the lock is contended. An item therefore takes only 25% longer with many
//!   threads than with one.
//!
//! # Differences from client-go
//!
//! - Items can have priorities, and can belong to flows that take turns. In client-go, all items share one order
//!   and one rate limiter.
//! - An immediate add cancels the delay of the same item. In client-go, the item is handed out for both.
//! - A retry takes its token when it becomes ready, so one that is cancelled takes none. In client-go, each call
//!   reserves a token. A key that is added faster than the rate then accumulates hours of delay
//!   (controller-runtime#1594), and retries whose back-offs end together exceed the rate.
//! - Draining also waits for ready items, not only for those that are being processed. Several threads can wait for the
//!   same drain, and each can set a timeout. The result says how much work was dropped.
//! - After a shutdown, `get` waits for an item that was added again while being processed. In client-go, it returns at
//!   once if no item is ready.
//! - The depth counts only ready items (see [`Snapshot::depth`]).
//! - If a worker panics or returns early, its item is retried. In client-go, the item is only marked as done, provided that the worker
//!   defers `Done`.
//! - Retry counts use bounded memory, even if the caller never forgets an item.
#![forbid(unsafe_code)]

mod add_options;
mod custom_limiter;
mod delays;
mod extensible;
mod flows;
mod in_progress;
mod lane;
mod metrics;
mod priorities;
mod queue;
mod rate_limiter;
mod remembered;
mod retries;
mod time;
mod timers;
mod turns;
mod work_queue;

pub use add_options::{AddOptions, Delay};
pub use custom_limiter::Retry;
pub use metrics::{Histogram, Snapshot};
pub use queue::{Clock, Config, Drain, Guard, OwnedGuard, Queue};
pub use rate_limiter::{Limit, RateLimiter, TokenBucket};
pub use remembered::{MAX_REMEMBERED_ITEMS, REQUEUE_HISTORY_AGE};
pub use work_queue::WorkQueue;

#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
