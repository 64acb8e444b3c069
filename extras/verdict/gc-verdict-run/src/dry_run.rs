//! The comparison of a dry run, which the event loop, the workers and the pages share (R4b).

use std::sync::{Arc, Mutex, OnceLock};
use std::time::{Duration, Instant};

use gc_api::{Reply, Request};
use gc_core::{Reason, State};
use gc_graph::Uid;
use gc_queue::Queue;
use gc_telemetry::health::Health;
use gc_telemetry::observer::{Event, Observer};
use gc_telemetry::sources::Sources;
use gc_threads::lock;
use gc_verdict::{Comparison, Conclusion, Conditions, NAMED_MAX, Verdict};
use jiff::Timestamp;
use log::info;

/// Compares what the garbage collector would delete with what others delete.
#[derive(Debug)]
pub struct DryRun {
    start: Instant,
    state: Arc<Mutex<State>>,
    to_delete: Queue<Uid>,
    health: Arc<Health>,
    /// Whoever also needs the lock of the state takes that one first.
    comparison: Mutex<Comparison>,
    ignored_resources: Vec<String>,
    last_verdict: OnceLock<Verdict>,
}

impl DryRun {
    /// `ignored_resources` are those of `--gc-ignored-resources`.
    pub fn new(sources: &Sources, ignored_resources: Vec<String>) -> DryRun {
        DryRun {
            start: Instant::now(),
            state: Arc::clone(&sources.state),
            to_delete: sources.to_delete.clone(),
            health: Arc::clone(&sources.health),
            comparison: Mutex::default(),
            ignored_resources,
            last_verdict: OnceLock::new(),
        }
    }

    /// Calls `act` with the comparison and the current time.
    fn compare<T>(&self, act: impl FnOnce(&mut Comparison, Duration) -> T) -> T {
        act(&mut lock(&self.comparison), self.start.elapsed())
    }

    /// The number of objects that would have been deleted, and that nobody else has deleted yet.
    pub(crate) fn garbage_len(&self) -> usize {
        let state = lock(&self.state);
        self.compare(|comparison, _| comparison.garbage_len(&state))
    }

    /// Lists up to `limit` objects. The caller must not hold the lock of the state.
    pub(crate) fn verdict(&self, limit: usize) -> Verdict {
        // The queue is read first, so that an object that is just being checked is in it or in the comparison.
        let queue = self.to_delete.metrics();
        let health = self.health.status(Instant::now());
        let conditions = Conditions {
            timestamp: Timestamp::now(),
            duration: self.health.ready_since().map(|since| since.elapsed()).unwrap_or_default(),
            not_ready: health.not_ready,
            failing_resources: health.failing_kinds.items.into_iter().map(|kind| kind.name).collect(),
            ignored_resources: self.ignored_resources.clone(),
            queued: queue.depth + queue.processing,
            limit,
        };
        let state = lock(&self.state);
        self.compare(|comparison, now| comparison.verdict(now, &state, &conditions))
    }

    /// Takes the last verdict, unless there is one. Call this before the shutdown ends the watches.
    fn end(&self) {
        self.last_verdict.get_or_init(|| self.verdict(NAMED_MAX));
    }

    /// Like [`DryRun::end`], but does nothing while the verdict is inconclusive. Returns whether it has ended.
    pub(crate) fn end_if_conclusive(&self) -> bool {
        let verdict = self.verdict(NAMED_MAX);
        if verdict.conclusion() != Conclusion::Inconclusive {
            self.last_verdict.get_or_init(|| verdict);
        }
        self.last_verdict.get().is_some()
    }

    /// Writes the last verdict to the log, and returns its conclusion.
    pub fn log(&self) -> Option<Conclusion> {
        let verdict = self.last_verdict.get()?;
        for line in verdict.lines() {
            info!("{line}");
        }
        Some(verdict.conclusion())
    }
}

impl Observer for DryRun {
    fn observe(&self, event: &Event<'_>) {
        match *event {
            Event::Watch { state, source, event } => {
                self.compare(|comparison, now| comparison.observe(now, state, source, event));
            }
            Event::Written {
                request: Request::Delete { target, uid, .. },
                reason: Some(Reason::Owners(..)),
                reply: Reply::DryRun,
                ..
            } => {
                let state = lock(&self.state);
                self.compare(|comparison, now| comparison.would_delete(now, &state, &target.resource, uid));
            }
            Event::Written {
                request: Request::Patch { uid, .. },
                reason: Some(reason),
                reply: Reply::DryRun,
                ..
            } => {
                self.compare(|comparison, now| comparison.would_patch(now, uid, reason));
            }
            Event::DeleteAttemptEnded { lock_state, uid, ending } => {
                let state = lock_state();
                self.compare(|comparison, now| comparison.attempt_ended(now, &state, uid, ending));
            }
            Event::Tick { lock_state, .. } => {
                let state = lock_state();
                self.compare(|comparison, now| comparison.tick(now, &state));
            }
            Event::Stopping => self.end(),
            _ => {}
        }
    }
}
