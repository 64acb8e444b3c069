//! Runs `gc_retain`. A watch of the volumes' metadata fills the queue, and each decision follows from new reads.

mod worker;

use std::ops::ControlFlow;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use gc_client::{ApiResource, Discovery, ReflectorOptions, WatchEvent};
use gc_core::Kinds;
use gc_core::scratch::Exemptions;
use gc_queue::{Config, Limit, Queue, RateLimiter};
use gc_retain::{Settings, Timers};
use gc_threads::{ThreadError, lock};

use crate::context::Context;
use crate::controller::{Controller, Threads};
use crate::watch::{Watch, WatchStatus, update_status};

const WORKERS: usize = 2;
/// The longest back-off. No event shows that a webhook or a permission was repaired.
const BACK_OFF_MAX: Duration = Duration::from_secs(60);

#[derive(Debug)]
pub(crate) struct RetentionController {
    context: Arc<Context>,
    settings: Settings,
    exemptions: Exemptions,
    volumes: Arc<ApiResource>,
    /// For the owners of claims. `None` before the first discovery.
    kinds: Mutex<Option<Kinds>>,
    timers: Mutex<Timers>,
    /// The names of volumes.
    queue: Queue<String>,
    status: Mutex<WatchStatus>,
    /// The origin of the timers.
    start: Instant,
}

fn core_resource(resource: &str, kind: &str, namespaced: bool) -> ApiResource {
    ApiResource { namespaced, ..ApiResource::new("", "v1", resource, kind) }
}

impl RetentionController {
    pub(crate) fn new(
        context: &Arc<Context>,
        settings: Settings,
        exemptions: Exemptions,
    ) -> RetentionController {
        let rate_limiter =
            RateLimiter::new(Limit::Exponential { base: Duration::from_millis(50), max: BACK_OFF_MAX });
        RetentionController {
            context: Arc::clone(context),
            settings,
            exemptions,
            volumes: Arc::new(core_resource("persistentvolumes", "PersistentVolume", false)),
            kinds: Mutex::default(),
            timers: Mutex::default(),
            queue: Queue::new(Config { rate_limiter, ..Config::default() }),
            status: Mutex::default(),
            start: Instant::now(),
        }
    }
}

impl Controller for RetentionController {
    fn start(self: Arc<Self>, threads: &mut Threads) -> Result<(), ThreadError> {
        threads.start_workers("retain", WORKERS, &self, Self::work)?;
        let this = Arc::clone(&self);
        let watch =
            Watch::start(&self.context.client, &self.volumes, ReflectorOptions::default(), move |event| {
                update_status(&this.status, &this.volumes, &event);
                if let WatchEvent::Deleted(volume) = &event {
                    lock(&this.timers).forget(volume.name);
                    // On a standby instance, no worker takes the name out.
                    this.queue.retain(|name| name != volume.name);
                } else if let Some(volume) = event.objects() {
                    this.queue.add(volume.name.to_owned());
                }
                ControlFlow::Continue(())
            })?;
        threads.watches.push(watch);
        Ok(())
    }

    fn discovered(self: Arc<Self>, discovery: &Discovery) {
        *lock(&self.kinds) = Some(Kinds::new(discovery.resources.iter().cloned()));
    }

    fn is_watched(&self) -> bool {
        lock(&self.status).works()
    }

    fn tick(&self) {
        let (count, bytes) =
            if self.context.leadership.is_leader() { lock(&self.timers).totals() } else { (0, 0.0) };
        self.context.metrics.trash.kept_volumes.set(count as i64);
        self.context.metrics.trash.kept_bytes.set(bytes as i64);
    }

    fn stop(&self) -> Option<JoinHandle<()>> {
        self.queue.shut_down();
        None
    }
}
