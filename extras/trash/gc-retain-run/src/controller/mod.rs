//! Runs `gc_retain`. Watches of volumes and claims fill the queue, and each decision follows from new reads.

mod admission;
mod classes;
mod report;
mod watches;
mod worker;

use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use gc_api::Kinds;
use gc_client::{ApiResource, Discovery};
use gc_controllers::{Context, Controller, Threads, WatchStatus};
use gc_loss::scratch::Exemptions;
use gc_queue::{Config, Limit, Queue, RateLimiter};
use gc_retain::{Disks, Settings, Tracker};
use gc_threads::{ThreadError, lock};

use self::admission::ProbeSchedule;
use self::classes::ClassSurvey;
use self::watches::PendingClaims;
use crate::metrics::RetentionReport;

const WORKERS: usize = 2;
/// The longest back-off. No event shows that a webhook or a permission was repaired.
const BACK_OFF_MAX: Duration = Duration::from_secs(60);

/// The controller that lets volumes outlive their claims.
pub struct RetentionController {
    context: Arc<Context>,
    reported: Arc<RetentionReport>,
    settings: Settings,
    exemptions: Exemptions,
    volumes: Arc<ApiResource>,
    claims: ApiResource,
    classes: ApiResource,
    survey: Mutex<ClassSurvey>,
    /// For the owners of claims. `None` before the first discovery.
    kinds: Mutex<Option<Kinds>>,
    tracker: Mutex<Tracker>,
    /// The last list of volumes.
    disks: Mutex<Disks>,
    pending_claims: Mutex<PendingClaims>,
    probes: Mutex<ProbeSchedule>,
    /// The names of volumes.
    queue: Queue<String>,
    volumes_status: Mutex<WatchStatus>,
    claims_status: Mutex<WatchStatus>,
    classes_status: Mutex<WatchStatus>,
    /// The origin of the tracker's time.
    start: Instant,
}

fn core_resource(resource: &str, kind: &str, namespaced: bool) -> ApiResource {
    ApiResource { namespaced, ..ApiResource::new("", "v1", resource, kind) }
}

impl RetentionController {
    /// Creates the controller, which keeps `reported` up to date.
    pub fn new(
        context: &Arc<Context>,
        settings: Settings,
        exemptions: Exemptions,
        reported: Arc<RetentionReport>,
    ) -> RetentionController {
        let rate_limiter =
            RateLimiter::new(Limit::Exponential { base: Duration::from_millis(50), max: BACK_OFF_MAX });
        reported.status().turn_on();
        RetentionController {
            context: Arc::clone(context),
            reported,
            settings,
            exemptions,
            volumes: Arc::new(core_resource("persistentvolumes", "PersistentVolume", false)),
            claims: core_resource("persistentvolumeclaims", "PersistentVolumeClaim", true),
            classes: ApiResource {
                namespaced: false,
                ..ApiResource::new("storage.k8s.io", "v1", "storageclasses", "StorageClass")
            },
            survey: Mutex::default(),
            kinds: Mutex::default(),
            tracker: Mutex::default(),
            disks: Mutex::default(),
            pending_claims: Mutex::default(),
            probes: Mutex::default(),
            queue: Queue::new(Config { rate_limiter, ..Config::default() }),
            volumes_status: Mutex::default(),
            claims_status: Mutex::default(),
            classes_status: Mutex::default(),
            start: Instant::now(),
        }
    }

    fn forget(&self, volume: &str) {
        lock(&self.tracker).forget(volume);
        self.reported.status().clear(volume);
    }
}

impl Controller for RetentionController {
    fn start(self: Arc<Self>, threads: &mut Threads) -> Result<(), ThreadError> {
        threads.start_workers("retain", WORKERS, &self, Self::work)?;
        threads.watches.push(self.watch_volumes()?);
        threads.watches.push(self.watch_claims()?);
        threads.watches.push(self.watch_classes()?);
        Ok(())
    }

    fn discovered(self: Arc<Self>, discovery: &Discovery) {
        *lock(&self.kinds) = Some(Kinds::new(discovery.resources.iter().cloned()));
    }

    fn is_watched(&self) -> bool {
        lock(&self.volumes_status).works() && lock(&self.claims_status).works()
    }

    fn tick(&self) {
        let is_leader = self.context.leadership.is_leader();
        let kept: Vec<f64> = if is_leader { lock(&self.tracker).kept_bytes().collect() } else { Vec::new() };
        self.reported.kept_volumes.set(kept.len() as i64);
        self.reported.kept_bytes.set(kept.iter().sum::<f64>() as i64);
        self.reported.status().set_standby(!is_leader);
        self.report_classes();
        self.schedule_probe(is_leader);
        self.reported.volumes_not_kept.set(self.reported.status().are_not_kept().into());
    }

    fn stop(&self) -> Option<JoinHandle<()>> {
        self.queue.shut_down();
        None
    }
}
