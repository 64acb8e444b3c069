//! The code that all controllers share: workers that take keys from a queue and run an attempt for each key.
//!
//! An attempt is a state machine from `gc_core`. It returns one request at a time and receives the reply, until it
//! reaches an outcome. The controller then updates its own state with that outcome.
//!
//! [`Controllers`] starts and stops all controllers except the garbage collector, which the event loop runs.

use std::fmt::Display;
use std::hash::Hash;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use gc_client::{Client, Discovery, WatchEvent, Writer};
use gc_core::recording::{ControllerInput, Entry};
use gc_core::{Reply, Request, Step};
use gc_graph::Uid;
use gc_queue::{Guard, Queue};
use gc_telemetry::events::Recorder;
use gc_telemetry::journal::SharedJournal;
use gc_telemetry::metrics::Metrics;
use gc_telemetry::recording::Recording;
use log::{error, info};

use crate::event_loop::readers::Watch;
use crate::leader_election::Leadership;
use crate::namespaces::NamespaceController;
use crate::settings::Settings;
use crate::ttl::TtlController;

/// How long workers may take to finish their current request before connections are closed. R6 allows 5 s for the whole
/// shutdown.
const WORKERS_STOP_WITHIN: Duration = Duration::from_secs(3);
/// The deadline for all threads to end, measured from the start of the shutdown. The rest of
/// the shutdown's 5 s is needed to release the Lease and to flush the files.
pub const THREADS_STOP_WITHIN: Duration = Duration::from_millis(3_400);
/// A controller's watch counts as broken once it has been failing for this long. The delay leaves time for an API
/// server restart. A broken watch makes the daemon unready, but only if the garbage collector is disabled.
const FAILING_MAX: Duration = Duration::from_secs(60);

/// Tracks whether the watch of a TTL controller or of the namespace controller works.
#[derive(Debug, Default)]
pub(crate) struct WatchStatus {
    is_listed: bool,
    /// When the current series of failures began. `None` while the watch works.
    failing_since: Option<Instant>,
}

impl WatchStatus {
    /// Records an event. Returns whether the resource had already been listed before this event.
    pub(crate) fn update<O>(&mut self, event: &WatchEvent<O>) -> bool {
        let was_listed = self.is_listed;
        match event {
            WatchEvent::Failed(_) => _ = self.failing_since.get_or_insert_with(Instant::now),
            WatchEvent::ListDone(_) => *self = WatchStatus { is_listed: true, failing_since: None },
            WatchEvent::Watching => self.failing_since = None,
            _ => {}
        }
        was_listed
    }

    /// Whether the resource has been listed, and its watch either works or has been failing for less than
    /// [`FAILING_MAX`].
    pub(crate) fn works(&self) -> bool {
        self.is_listed && self.failing_since.is_none_or(|since| since.elapsed() < FAILING_MAX)
    }
}

/// The services that the controllers of one daemon share.
#[derive(Debug)]
pub struct Context {
    /// The settings at startup. A reload does not change them.
    pub settings: Settings,
    /// Reads from the API server.
    pub client: Client,
    /// The only way to change objects. `None` in a dry run (R4).
    pub writer: Option<Writer>,
    /// The values that `/metrics` serves. Also holds the rate-limited logger for deletions.
    pub metrics: Arc<Metrics>,
    /// Records events on objects.
    pub recorder: Recorder,
    /// The journal, which records why objects were deleted or changed.
    pub journal: Arc<SharedJournal>,
    /// Records decisions for `gc-daemon replay`. `None` unless `--record` is set (R5d).
    pub recording: Option<Recording>,
    /// Whether this instance is the leader. Only the leader's workers process items (R3).
    pub leadership: Arc<Leadership>,
    /// Whether the shutdown has begun. Initially false.
    pub is_stopping: AtomicBool,
}

impl Context {
    /// Whether the daemon is stopping. If so, workers must not send new requests.
    pub(crate) fn is_stopping(&self) -> bool {
        self.is_stopping.load(Ordering::SeqCst)
    }

    /// Calls `input` to copy the input of a decision, but only with `--record`. Pass the result to [`Context::record`].
    pub(crate) fn copy_input(&self, input: impl FnOnce() -> ControllerInput) -> Option<ControllerInput> {
        self.recording.is_some().then(input)
    }

    /// Adds a decision about a finished Job or a terminating namespace to the recording, if there is one (R5d).
    pub(crate) fn record(&self, input: Option<ControllerInput>, decision: impl FnOnce() -> String) {
        if let Some((recording, input)) = self.recording.as_ref().zip(input) {
            let entry = Entry::Controller { input: Box::new(input), decision: decision() };
            recording.record(self.journal.now(), entry);
        }
    }

    /// Begins the shutdown: workers start no new attempts or requests.
    pub(crate) fn begin_stop(&self) {
        info!("stopping");
        self.is_stopping.store(true, Ordering::SeqCst);
        self.leadership.wake();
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
    pub(crate) fn run_worker<K: Eq + Hash + Clone + Display>(
        &self,
        queue: &Queue<K>,
        process: impl Fn(Guard<K>),
    ) {
        while let Some(item) = queue.get() {
            if !self.leadership.is_leader() {
                // Requeue the item, so that it does not count as in progress while this worker waits for leadership.
                item.requeue_after(Duration::ZERO);
                self.leadership.wait(|| self.is_stopping());
                continue;
            }
            if self.is_stopping() {
                return;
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

/// The running TTL controllers and the namespace controller.
#[derive(Debug, Default)]
pub struct Controllers {
    ttl: Vec<Arc<TtlController>>,
    /// The namespace controller and its watch of namespaces. `None` if this controller is disabled.
    namespaces: Option<(Arc<NamespaceController>, Watch)>,
    /// The worker threads, and the scheduler thread of each TTL controller.
    threads: Vec<JoinHandle<()>>,
}

impl Controllers {
    /// Starts the controllers. The TTL controllers are idle until the first discovery.
    ///
    /// # Errors
    ///
    /// Returns a one-line message if a field path in a profile is invalid or a thread cannot be started.
    pub fn start(context: &Arc<Context>, namespace_queue: &Queue<Uid>) -> Result<Controllers, String> {
        let mut controllers = Controllers::default();
        for settings in &context.settings.ttl {
            let controller = Arc::new(TtlController::new(settings, context)?);
            controllers.ttl.push(controller.clone());
            let worker = controller.clone();
            controllers.start_workers("expire", settings.workers, move || worker.work())?;
            controllers
                .threads
                .push(gc_threads::spawn("ttl", move || controller.schedule()).map_err(|e| e.to_string())?);
        }
        if let Some(settings) = context.settings.namespaces {
            let controller = Arc::new(NamespaceController::new(
                context,
                settings.finalize_delay,
                namespace_queue.clone(),
            )?);
            let (count, worker) = (settings.workers, controller.clone());
            controllers.start_workers("namespace", count, move || worker.work())?;
            controllers.namespaces = Some((controller.clone(), controller.watch()?));
        }
        Ok(controllers)
    }

    fn start_workers(
        &mut self,
        name: &str,
        count: usize,
        work: impl Fn() + Clone + Send + 'static,
    ) -> Result<(), String> {
        for i in 0..count {
            self.threads
                .push(gc_threads::spawn(&format!("{name}-{i}"), work.clone()).map_err(|e| e.to_string())?);
        }
        Ok(())
    }

    /// Tells the TTL controllers which resources are served (T4).
    pub(crate) fn discovered(&self, discovery: &Discovery) {
        self.ttl.iter().for_each(|controller| controller.discovered(discovery));
    }

    /// Whether the watches of all these controllers work; see [`WatchStatus::works`].
    pub(crate) fn are_watched(&self) -> bool {
        self.ttl.iter().all(|controller| controller.is_watched())
            && self.namespaces.iter().all(|(controller, _)| controller.is_watched())
    }

    /// The name of a controller thread that has exited, if any. These threads should run until [`Controllers::stop`].
    pub(crate) fn ended_thread(&self) -> Option<String> {
        let watch = self.namespaces.iter().map(|(_, watch)| &watch.thread);
        gc_threads::first_ended(self.threads.iter().chain(watch))
    }

    /// Updates the TTL metrics, and drops stale items from the namespace queue. Call this about once per second.
    pub(crate) fn tick(&self) {
        self.ttl.iter().for_each(|controller| controller.count_jobs());
        self.namespaces.iter().for_each(|(controller, _)| controller.drop_stale_items());
    }

    /// Stops the controllers after `Context::begin_stop`. Returns the worker threads, which exit after their current
    /// request, and the watch threads, which exit when the client is shut down.
    pub(crate) fn stop(self) -> (Vec<JoinHandle<()>>, Vec<JoinHandle<()>>) {
        let mut watches: Vec<_> = self.ttl.iter().filter_map(|controller| controller.stop()).collect();
        if let Some((controller, watch)) = self.namespaces {
            controller.stop();
            watches.push(watch.thread);
        }
        (self.threads, watches)
    }
}
