//! What the event loop and the workers share.

use std::hash::RandomState;
use std::sync::atomic::{AtomicU64, Ordering};
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use crossbeam_channel::Sender;
use gc_api::Finding;
use gc_core::State;
use gc_core::orphan_record::RecordEvent;
use gc_core::watches::Input;
use gc_fair::Job;
use gc_graph::Uid;
use gc_queue::Queue;
use gc_telemetry::failures::Failures;
use gc_telemetry::health::Health;
use gc_telemetry::observer::Event;
use gc_telemetry::sources::GraphChanges;
use gc_threads::lock;

use super::progress::Progress;
use super::record_signals::RecordSignals;
use crate::context::Context;
use crate::pause::Pause;
use crate::scheduling::Scheduling;
use crate::searches::Searches;
use crate::state::{ControllerState, Reports};

/// The maximum number of owners in the orphan record. They take 40 to 140 KB, and an object's annotations may have 256.
const RECORDED_OWNERS_MAX: usize = 1_000;
/// How long a worker waits for the orphan record before it begins an attempt that may have to be repeated.
const RECORD_WAIT_MAX: Duration = Duration::from_secs(1);

/// What the event loop and the workers share.
#[derive(Debug)]
pub(crate) struct Shared {
    /// Metrics and pages read the state and the queues too.
    pub state: Arc<Mutex<State>>,
    pub to_delete: Queue<Uid>,
    pub to_orphan: Queue<Uid>,
    /// The origin of [`Shared::now`].
    pub start: Instant,
    pub health: Arc<Health>,
    pub failures: Arc<Failures>,
    pub changes: Arc<GraphChanges>,
    /// The limits on requests and searches.
    pub scheduling: Arc<Scheduling>,
    /// What the garbage collector shares with the other controllers.
    pub context: Arc<Context>,
    pub searches: Searches,
    pub pause: Pause,
    pub record_signals: RecordSignals,
    /// The last term of this instance as the leader that the state knows of.
    term: AtomicU64,
    /// Sends findings to the event loop, which applies them to the graph.
    pub(super) findings: Sender<Finding>,
    pub(super) progress: Progress,
    /// Hashes a namespace name to its flow ID for fair queuing.
    pub(super) hasher: RandomState,
}

impl Shared {
    /// Creates the shared state. `findings` is the channel from the workers to the event loop.
    pub(crate) fn new(owned: ControllerState, context: Arc<Context>, findings: Sender<Finding>) -> Shared {
        let ControllerState { state, to_delete, to_orphan, scheduling, start, reports, .. } = owned;
        let Reports { health, failures, changes } = reports;
        Shared {
            searches: Searches::new(
                context.clone(),
                state.clone(),
                to_orphan.clone(),
                scheduling.waiting_owners.clone(),
            ),
            state,
            to_delete,
            to_orphan,
            start,
            health,
            failures,
            changes,
            scheduling,
            context,
            pause: Pause::default(),
            record_signals: RecordSignals::new(),
            term: AtomicU64::new(0),
            findings,
            progress: Progress::default(),
            hasher: RandomState::new(),
        }
    }

    /// The time since the daemon started, which is what `gc_core` uses as the current time.
    pub(crate) fn now(&self) -> Duration {
        self.start.elapsed()
    }

    /// Locks the state and sets the current time. Never hold this lock during a request.
    pub(crate) fn state(&self) -> MutexGuard<'_, State> {
        let mut state = lock(&self.state);
        state.set_now(self.now());
        // A worker can notice an election before the event loop does, and must not decide with the old orphan record.
        let term = self.context.leadership.term();
        if self.term.swap(term, Ordering::SeqCst) != term {
            let event = RecordEvent::Elected { capacity: RECORDED_OWNERS_MAX };
            state.apply_record_event(&event, &mut Vec::new());
            self.report_applied(&state, &Input::OrphanRecord(event));
            self.record_signals.wake();
        }
        state
    }

    /// Blocks for a moment if the orphan record has to be read. This only saves requests: attempts check it too.
    pub(super) fn wait_for_record(&self) {
        let state = self.state();
        if state.is_record_unread() {
            self.record_signals.wake();
            drop(
                self.record_signals
                    .changed
                    .wait_timeout_while(state, RECORD_WAIT_MAX, |it| it.is_record_unread()),
            );
        }
    }

    /// Tells the observers of a change of the state. The caller must still hold the state lock.
    pub(crate) fn report_applied(&self, state: &State, input: &Input) {
        self.context.observers.notify(&Event::Applied { state, input });
    }

    /// Whether `--namespaces` excludes this object. An owner that is known only from references is never excluded,
    /// because its dependents need to know whether it exists.
    pub(super) fn is_excluded(&self, object: &Uid) -> bool {
        let Some(filter) = self.context.namespace_filter().filter(|it| !it.is_unlimited()) else {
            return false;
        };
        let state = lock(&self.state);
        state.graph().get(object).filter(|node| !node.is_virtual()).is_some_and(|node| {
            let is_namespace = (node.api_version(), node.kind()) == ("v1", "Namespace");
            !filter.has_namespace(if is_namespace { node.name() } else { node.namespace() })
        })
    }

    pub(super) fn queue(&self, job: Job) -> &Queue<Uid> {
        match job {
            Job::Delete => &self.to_delete,
            Job::Orphan => &self.to_orphan,
        }
    }

    /// How long workers have been busy without any progress.
    pub(crate) fn workers_stuck_for(&self) -> Duration {
        let longest_s = |queue: &Queue<Uid>| queue.metrics().longest_running_processor_seconds;
        let longest_attempt =
            Duration::try_from_secs_f64(longest_s(&self.to_delete).max(longest_s(&self.to_orphan)));
        self.progress.stuck_for(longest_attempt.unwrap_or_default(), self.now())
    }

    /// Tells the workers to exit after their current request.
    pub(crate) fn stop(&self) {
        self.context.begin_stop();
        self.pause.end();
        self.to_delete.shut_down();
        self.to_orphan.shut_down();
    }
}
