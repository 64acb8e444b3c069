//! The shared data that `/metrics` and the other pages read at each request.

use std::fmt::Debug;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex};
use std::time::Instant;

use gc_core::State;
use gc_graph::Uid;
use gc_queue::{Queue, Snapshot};
use gc_threads::lock;

use crate::cascades::WouldHold;
use crate::failures::Failures;
use crate::health::Health;
use crate::refusals::Refusals;
use crate::reporter::Reporter;
use crate::safeguards::Safeguards;

/// What metrics and pages read. The state and the queues belong to the controllers, and only they change them. Clones
/// refer to the same data.
#[derive(Clone, Debug)]
pub struct Sources {
    /// The graph and the caches.
    pub state: Arc<Mutex<State>>,
    /// The attempt-to-delete queue.
    pub to_delete: Queue<Uid>,
    /// The attempt-to-orphan queue.
    pub to_orphan: Queue<Uid>,
    /// The origin of the times in the state, and in the evidence of attempts.
    pub start: Instant,
    /// Limits requests and searches. Without it, its counts are 0.
    pub scheduler: Option<Arc<dyn Scheduler>>,
    /// Metrics of the queue between the watches and the graph.
    pub changes: Arc<GraphChanges>,
    /// The health state, including the watched kinds.
    pub health: Arc<Health>,
    /// The objects whose attempts keep failing.
    pub failures: Arc<Failures>,
    /// The resources for which the API server has refused a write.
    pub refusals: Arc<Refusals>,
    /// The cascades that a dry run would have held.
    pub would_hold: Arc<WouldHold>,
    /// The settings that protect data, and how they compare with the leader's.
    pub safeguards: Arc<Safeguards>,
    /// The optional parts. Set them before the sources are cloned.
    pub reporters: Vec<Arc<dyn Reporter>>,
}

impl Sources {
    /// Sources that no controller changes, with empty queues and without a scheduler.
    pub fn new(state: State) -> Sources {
        Sources {
            state: Arc::new(Mutex::new(state)),
            to_delete: Queue::default(),
            to_orphan: Queue::default(),
            start: Instant::now(),
            scheduler: None,
            changes: Arc::default(),
            health: Arc::new(Health::new(Instant::now())),
            failures: Arc::default(),
            refusals: Arc::default(),
            would_hold: Arc::default(),
            safeguards: Arc::default(),
            reporters: Vec::new(),
        }
    }

    /// The metrics of each queue, under the name that the queue has in kube-controller-manager.
    pub(crate) fn queues(&self) -> Vec<(&'static str, Snapshot)> {
        let mut to_delete = self.to_delete.metrics();
        let mut to_orphan = self.to_orphan.metrics();
        if let Some(scheduler) = &self.scheduler {
            scheduler.count_backlogs(&mut to_delete, &mut to_orphan);
        }
        let mut queues = vec![
            ("garbage_collector_attempt_to_delete", to_delete),
            ("garbage_collector_attempt_to_orphan", to_orphan),
            ("garbage_collector_graph_changes", self.changes.metrics()),
        ];
        queues.extend(self.reporters.iter().filter_map(|reporter| reporter.queue()));
        queues
    }
}

/// The counts that `/metrics` reads from the code that schedules requests and searches.
pub trait Scheduler: Debug + Send + Sync {
    /// The number of owners that are deleted with the Orphan policy and wait until their dependents have been listed.
    fn owners_waiting_for_search(&self) -> usize;
    /// The number of resources whose requests are not answered in time.
    fn unanswering_resources(&self) -> usize;
    /// Adds the objects that wait for a place to the metrics of their queues, which count them as delayed.
    fn count_backlogs(&self, _to_delete: &mut Snapshot, _to_orphan: &mut Snapshot) {}
}

/// Work queue metrics for the channel between the watches and the graph.
#[derive(Debug, Default)]
pub struct GraphChanges {
    /// The number of objects that readers have sent or are waiting to send. An event without objects counts as one.
    pub sent: AtomicU64,
    /// The count and the timings of the objects that the event loop has applied to the graph.
    pub received: Mutex<Snapshot>,
}

impl GraphChanges {
    /// The current metrics. The depth is the number of objects that were sent but have not been applied yet.
    pub(crate) fn metrics(&self) -> Snapshot {
        let mut metrics = lock(&self.received).clone();
        // Read `sent` last, so that it is never smaller than the number of received objects.
        let received = std::mem::replace(&mut metrics.adds_total, self.sent.load(Ordering::Relaxed));
        metrics.depth = metrics.adds_total.saturating_sub(received) as usize;
        metrics
    }
}
