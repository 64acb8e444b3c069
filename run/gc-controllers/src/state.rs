//! The state behind its lock, the work queues, and the clock by which proofs expire.

use std::sync::{Arc, Mutex};
use std::time::Instant;

use gc_core::State;
use gc_graph::Uid;
use gc_queue::{Config, Queue};
use gc_telemetry::failures::Failures;
use gc_telemetry::health::Health;
use gc_telemetry::sources::{GraphChanges, Sources};

use crate::scheduling::Scheduling;
use crate::settings::Settings;

/// What the controllers own, and only they change. Pass it to [`run_event_loop`](crate::run_event_loop).
#[derive(Debug)]
pub struct ControllerState {
    pub(crate) state: Arc<Mutex<State>>,
    pub(crate) to_delete: Queue<Uid>,
    pub(crate) to_orphan: Queue<Uid>,
    pub(crate) scheduling: Arc<Scheduling>,
    /// The origin of [`State::now`].
    pub(crate) start: Instant,
    pub(crate) reports: Reports,
}

/// Where the garbage collector reports how its work goes.
#[derive(Debug)]
pub(crate) struct Reports {
    pub health: Arc<Health>,
    pub failures: Arc<Failures>,
    pub changes: Arc<GraphChanges>,
}

impl ControllerState {
    /// Creates the empty graph, the queues and the limits. Metrics and pages read them through the [`Sources`].
    pub fn new(settings: &Settings) -> (ControllerState, Sources) {
        let start = Instant::now();
        let health = Arc::new(Health::new(start));
        let owned = ControllerState {
            state: Arc::new(Mutex::new(State::new(settings.reloadable.options.clone()))),
            to_delete: queue(),
            to_orphan: queue(),
            scheduling: Arc::new(Scheduling::new(settings, start)),
            start,
            reports: Reports { health, failures: Arc::default(), changes: Arc::default() },
        };
        let sources = Sources {
            state: owned.state.clone(),
            to_delete: owned.to_delete.clone(),
            to_orphan: owned.to_orphan.clone(),
            start,
            scheduler: Some(owned.scheduling.clone()),
            changes: owned.reports.changes.clone(),
            health: owned.reports.health.clone(),
            failures: owned.reports.failures.clone(),
            refusals: Arc::default(),
            would_hold: Arc::default(),
            safeguards: Arc::default(),
            reporters: Vec::new(),
        };
        (owned, sources)
    }
}

fn queue() -> Queue<Uid> {
    Queue::new(Config { rate_limiter: gc_workers::rate_limiter(), ..Config::default() })
}
