#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! Runs a controller of `gc_protection`: claim protection, volume protection, or ending pods without a Node.
//!
//! ```text
//! watch of the objects ──┐
//!                        ├─▶ Tracker ─▶ queue ─▶ workers (Attempt) ─▶ API server
//! watch of the blockers ─┘
//! ```
//!
//! Both watches read only metadata. Each write follows from the attempt's own reads, so a stale watch can only delay it.

mod report;
mod worker;

use std::hash::{BuildHasher, RandomState};
use std::ops::ControlFlow;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use gc_client::{ApiResource, MetaRef, ReflectorOptions, WatchEvent};
use gc_controllers::{Context, Controller, Threads, Watch, WatchStatus, update_status};
use gc_protection::{Key, Tracker};
use gc_queue::{Config, Limit, Queue, RateLimiter, TokenBucket};
use gc_threads::{ThreadError, lock};

pub use report::ProtectionMetrics;

/// The number of workers of each such controller. Each sends one request at a time.
pub const WORKERS: usize = 4;
/// The longest back-off. It is short, because no event shows that a webhook or a permission was repaired.
const BACK_OFF_MAX: Duration = Duration::from_secs(30);

/// Receives the namespace of each watched object that is gone.
pub type OnDeletion = Arc<dyn Fn(&str) + Send + Sync>;

/// The state that the watches and the workers of one controller share.
pub struct ProtectionController {
    context: Arc<Context>,
    controller: gc_protection::Controller,
    metrics: Arc<ProtectionMetrics>,
    on_deletion: Option<OnDeletion>,
    tracker: Mutex<Tracker>,
    queue: Queue<Key>,
    /// Gives each namespace its own flow in the queue.
    flows: RandomState,
    objects_status: Mutex<WatchStatus>,
    blockers_status: Mutex<WatchStatus>,
    /// The origin of the time that attempts get.
    start: Instant,
}

impl ProtectionController {
    /// Creates the controller.
    pub fn new(
        context: &Arc<Context>,
        controller: gc_protection::Controller,
        metrics: Arc<ProtectionMetrics>,
        on_deletion: Option<OnDeletion>,
    ) -> ProtectionController {
        let back_off = Limit::Exponential { base: Duration::from_millis(5), max: BACK_OFF_MAX };
        let limit = Limit::MaxOf(vec![back_off, Limit::TokenBucket(TokenBucket::per_second(10, 100))]);
        let rate_limiter = RateLimiter::new(limit).ignoring_early_retries().refilling_empty_flows();
        ProtectionController {
            context: Arc::clone(context),
            controller,
            metrics,
            on_deletion,
            tracker: Mutex::new(Tracker::new(controller)),
            queue: Queue::new(Config { rate_limiter, ..Config::default() }),
            flows: RandomState::new(),
            objects_status: Mutex::default(),
            blockers_status: Mutex::default(),
            start: Instant::now(),
        }
    }

    fn observe(&self, resource: &ApiResource, event: &WatchEvent<MetaRef<'_>>) {
        update_status(&self.objects_status, resource, event);
        if event.objects().is_none_or(|object| self.context.may_change_in(object.namespace)) {
            let key = lock(&self.tracker).observe(event);
            self.enqueue(key);
        }
    }

    fn observe_blocker(&self, resource: &ApiResource, event: &WatchEvent<MetaRef<'_>>) {
        update_status(&self.blockers_status, resource, event);
        let keys = lock(&self.tracker).observe_blocker(event);
        self.enqueue(keys);
    }

    fn enqueue(&self, keys: impl IntoIterator<Item = Key>) {
        for key in keys {
            let flow = self.flows.hash_one(key.namespace());
            self.queue.add_to_flow(key, flow);
        }
    }
}

impl Controller for ProtectionController {
    fn start(self: Arc<Self>, threads: &mut Threads) -> Result<(), ThreadError> {
        threads.start_workers("protect", WORKERS, &self, Self::work)?;
        let start = |resource: ApiResource, observe: fn(&Self, &ApiResource, &WatchEvent<MetaRef<'_>>)| {
            let this = Arc::clone(&self);
            Watch::start(&self.context.client, &resource.clone(), ReflectorOptions::default(), move |event| {
                observe(&this, &resource, &event);
                if let (WatchEvent::Deleted(object), Some(on_deletion)) = (&event, &this.on_deletion) {
                    on_deletion(object.namespace);
                }
                ControlFlow::Continue(())
            })
        };
        threads.watches.push(start(self.controller.resource(), Self::observe)?);
        threads.watches.push(start(self.controller.blocker_resource(), Self::observe_blocker)?);
        Ok(())
    }

    fn is_watched(&self) -> bool {
        lock(&self.objects_status).works() && lock(&self.blockers_status).works()
    }

    /// Drops the queue items that need no attempt any more (F3). Otherwise, the queue would grow without limit on a
    /// standby instance, whose workers process nothing.
    fn tick(&self) {
        let tracker = lock(&self.tracker);
        self.queue.retain(|key| tracker.contains(key));
    }

    fn stop(&self) -> Option<JoinHandle<()>> {
        self.queue.shut_down();
        None
    }
}

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
