//! The code that all controllers share: workers that take keys from a queue and run an attempt for each key.
//!
//! An attempt is a state machine from `gc_core`. It returns one request at a time and receives the reply, until it
//! reaches an outcome. The controller then updates its own state with that outcome.

use std::fmt::Display;
use std::hash::Hash;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use gc_api::{Reply, Request, Step};
use gc_client::{Client, NamespaceFilter, Writer};
use gc_core::ttl;
use gc_queue::{Guard, Queue};
use gc_telemetry::deletion_log::DeletionLog;
use gc_telemetry::events::Recorder;
use gc_telemetry::metrics::Metrics;
use gc_telemetry::observer::{Event, Observers};
use log::{error, info};

use crate::leader_election::Leadership;
use crate::settings::Settings;

/// How long workers may take to finish their current request before connections are closed. R6 allows 5 s for the whole
/// shutdown.
const WORKERS_STOP_WITHIN: Duration = Duration::from_secs(3);
/// The deadline for all threads to end, measured from the start of the shutdown. The rest of
/// the shutdown's 5 s is needed to release the Lease and to flush the files.
pub const THREADS_STOP_WITHIN: Duration = Duration::from_millis(3_400);

/// The services that the controllers of one daemon share.
#[derive(Debug)]
pub struct Context {
    /// The settings at startup. A reload does not change them.
    pub settings: Settings,
    /// Reads from the API server.
    pub client: Client,
    /// The only way to change objects; see [`leader_writer`](crate::leader_writer). `None` in a dry run.
    pub writer: Option<Writer>,
    /// The values that `/metrics` serves.
    pub metrics: Arc<Metrics>,
    /// Records events on objects.
    pub recorder: Recorder,
    /// Logs deletions, and summarizes them when they exceed the rate limit.
    pub deletion_log: DeletionLog,
    /// The optional parts that observe the controllers.
    pub observers: Observers,
    /// Whether this instance is the leader. Only the leader's workers process items.
    pub leadership: Arc<Leadership>,
    /// Whether the shutdown has begun. Initially false.
    pub is_stopping: AtomicBool,
}

impl Context {
    /// Whether the daemon is stopping. If so, workers must not send new requests.
    pub fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::SeqCst)
    }

    /// Whether nothing is written.
    pub fn is_dry_run(&self) -> bool {
        self.writer.is_none()
    }

    /// The value of `--namespaces`. A dry run has none.
    pub(crate) fn namespace_filter(&self) -> Option<&NamespaceFilter> {
        self.writer.as_ref().map(Writer::namespaces)
    }

    /// Whether `--namespaces` allows changes in this namespace, which is empty for cluster-scoped objects. Controllers
    /// ask this to skip work. The writer enforces it.
    pub fn may_change_in(&self, namespace: &str) -> bool {
        self.namespace_filter().is_none_or(|filter| filter.has_namespace(namespace))
    }

    /// Calls `input` to copy the input of a decision, but only if an observer needs it. Pass the result to
    /// [`Context::report_job_decision`].
    pub(crate) fn copy_input(&self, input: impl FnOnce() -> ttl::Input) -> Option<ttl::Input> {
        self.observers.need_decisions().then(input)
    }

    pub(crate) fn report_job_decision(&self, input: Option<ttl::Input>, decision: impl FnOnce() -> String) {
        if let Some(input) = input {
            self.observers.notify(&Event::JobDecision { input: &input, decision: &decision() });
        }
    }

    /// Begins the shutdown: workers start no new attempts or requests.
    pub(crate) fn begin_stop(&self) {
        info!("stopping");
        self.is_stopping.store(true, Ordering::SeqCst);
        self.leadership.begin_stop();
    }

    /// Completes the shutdown: waits for the workers to finish their current requests, closes all connections, and
    /// joins all threads. Both waits have a timeout.
    pub(crate) fn end_stop(&self, mut workers: Vec<JoinHandle<()>>, others: Vec<JoinHandle<()>>) {
        let start = Instant::now();
        gc_threads::wait_for(&workers, start + WORKERS_STOP_WITHIN);
        self.client.shut_down();
        workers.extend(others);
        gc_threads::join_within(workers, start + THREADS_STOP_WITHIN);
    }

    /// The body of a worker thread: processes the keys of a queue until the queue is shut down or the daemon stops. If
    /// `process` panics, the key is requeued, and the worker continues.
    pub fn run_worker<K: Eq + Hash + Clone + Display>(&self, queue: &Queue<K>, process: impl Fn(Guard<K>)) {
        while let Some(item) = queue.get() {
            if !self.leadership.is_leader() {
                // Requeue the item, so that it does not count as in progress while this worker waits for leadership.
                item.requeue_after(Duration::ZERO);
                self.leadership.wait(|| self.is_stopping());
                continue;
            }
            if self.is_stopping() {
                return item.finish_without_retry();
            }
            let key = K::clone(&item);
            if catch_unwind(AssertUnwindSafe(|| process(item))).is_err() {
                error!("a fault in this program: the attempt at {key} panicked");
            }
        }
    }

    /// Runs an attempt: calls `step` without a reply first, and then with the reply to each request. Returns `None` if
    /// the daemon stops before the attempt has an outcome.
    pub(crate) fn run_attempt<T>(
        &self,
        mut step: impl FnMut(Option<Reply>) -> Step<T>,
        send: impl Fn(&Request) -> Reply,
    ) -> Option<T> {
        let mut reply = None;
        loop {
            match step(reply) {
                Step::Done(outcome) => return Some(outcome),
                Step::Call(_) if self.is_stopping() => return None,
                Step::Call(request) => reply = Some(send(&request)),
            }
        }
    }
}
