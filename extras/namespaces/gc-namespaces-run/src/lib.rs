#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! Deletes terminating namespaces. One thread watches namespaces, and workers run the attempts.
//!
//! ```text
//! watch ─terminating namespace─▶ queue ─▶ workers (gc_namespaces) ─▶ API server
//! ```
//!
//! `gc_namespaces` decides what is deleted, and when a namespace is finalized. Its decisions use only reads and
//! lists from the API server, so a stale watch can only delay a deletion.

mod kinds;
mod report;
mod worker;

use std::ops::ControlFlow;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use gc_client::{ApiResource, MetaRef, ReflectorOptions, WatchEvent, Writer};
use gc_controllers::{Context, Controller, Threads, Watch, WatchStatus};
use gc_graph::Uid;
use gc_namespaces::{Input, Termination};
use gc_queue::Queue;
use gc_threads::{ThreadError, lock};
use hashbrown::{HashMap, HashSet};
use log::{debug, warn};

use kinds::KindsCache;
pub use report::NamespaceQueue;
pub use worker::REQUESTS_IN_PARALLEL;

/// The delay of [`NamespaceController::wake`], within which the deletions of several objects cause only one attempt.
const WAKE_AFTER: Duration = Duration::from_millis(100);

/// The settings of the namespace controller.
#[derive(Clone, Copy, Debug)]
pub struct NamespaceSettings {
    /// The number of workers.
    pub workers: usize,
    /// The minimum time before a deleted namespace is removed.
    pub finalize_delay: Duration,
}

/// Receives the input of a decision, and the decision as text.
pub type OnDecision = Box<dyn Fn(Input, String) + Send + Sync>;

/// The state that the watch and the workers share.
pub struct NamespaceController {
    context: Arc<Context>,
    writer: Writer,
    settings: NamespaceSettings,
    queue: Queue<Uid>,
    on_decision: Option<OnDecision>,
    /// The state of each terminating namespace. A worker removes the entry when it has finished with the namespace, and
    /// the watch removes it when the namespace is deleted.
    terminations: Mutex<HashMap<Uid, Termination>>,
    kinds: KindsCache,
    status: Mutex<WatchStatus>,
    /// The wall-clock time at `start`. `now()` counts on from this value with a monotonic clock, because gc-core needs
    /// a time that never goes backwards and also serves as the timestamp of status conditions.
    start_since_epoch: Duration,
    start: Instant,
}

/// The `v1` `namespaces` resource, which every API server serves.
fn namespaces() -> ApiResource {
    ApiResource::new("", "v1", "namespaces", "Namespace")
}

impl NamespaceController {
    /// Creates the controller. It needs a `writer`, because it does not support a dry run.
    pub fn new(
        context: &Arc<Context>,
        writer: Writer,
        settings: NamespaceSettings,
        queue: &NamespaceQueue,
        on_decision: Option<OnDecision>,
    ) -> NamespaceController {
        NamespaceController {
            context: Arc::clone(context),
            writer,
            settings,
            queue: queue.0.clone(),
            on_decision,
            terminations: Mutex::default(),
            kinds: KindsCache::default(),
            status: Mutex::default(),
            start_since_epoch: SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default(),
            start: Instant::now(),
        }
    }

    /// Ends the back-off of a terminating namespace, because an object in it is gone.
    pub fn wake(&self, name: &str) {
        let terminations = lock(&self.terminations);
        for (uid, _) in terminations.iter().filter(|(_, termination)| termination.name() == name) {
            self.queue.add_after(uid.clone(), WAKE_AFTER);
        }
    }

    /// Handles an event of the namespace watch. During a relist, `unlisted` contains the known terminating namespaces
    /// that the list has not returned yet.
    fn observe(&self, event: &WatchEvent<MetaRef<'_>>, unlisted: &mut HashSet<Uid>) {
        lock(&self.status).update(event);
        match event {
            WatchEvent::ListStarted => *unlisted = lock(&self.terminations).keys().cloned().collect(),
            // Namespaces that are missing from the list have been deleted, and the watch missed the event. Remove their
            // entries here, because no worker does so on a standby instance (F3).
            WatchEvent::ListDone(_) => lock(&self.terminations).retain(|uid, _| !unlisted.contains(uid)),
            WatchEvent::Listed(meta) | WatchEvent::Applied(meta)
                if meta.being_deleted && self.context.may_change_in(meta.name) =>
            {
                let uid = Uid::new(meta.uid);
                unlisted.remove(&uid);
                let mut terminations = lock(&self.terminations);
                // Queue each namespace only once. Later events, for example from this controller's status updates, can
                // be ignored, because each attempt rereads the namespace.
                if !terminations.contains_key(&uid) {
                    debug!("namespace {} is being deleted", meta.name);
                    let delay = self.settings.finalize_delay;
                    terminations.insert(uid.clone(), Termination::new(meta.name, uid.clone(), delay));
                    self.queue.add(uid);
                }
            }
            WatchEvent::Deleted(meta) => _ = lock(&self.terminations).remove(&Uid::new(meta.uid)),
            WatchEvent::Failed(error) if !self.is_watched() => {
                warn!("namespaces cannot be listed; will retry: {error}");
            }
            WatchEvent::Failed(error) => {
                debug!("the watch of terminating namespaces failed and will be tried again: {error}");
            }
            _ => {}
        }
    }

    fn now(&self) -> Duration {
        self.start_since_epoch + self.start.elapsed()
    }
}

impl Controller for NamespaceController {
    fn start(self: Arc<Self>, threads: &mut Threads) -> Result<(), ThreadError> {
        threads.start_workers("namespace", self.settings.workers, &self, Self::work)?;
        let (client, mut unlisted) = (self.context.client.clone(), HashSet::new());
        threads.watches.push(Watch::start(
            &client,
            &namespaces(),
            ReflectorOptions::default(),
            move |event| {
                self.observe(&event, &mut unlisted);
                ControlFlow::Continue(())
            },
        )?);
        Ok(())
    }

    fn is_watched(&self) -> bool {
        lock(&self.status).works()
    }

    /// Drops the queue items of namespaces that no longer exist. Otherwise, the queue would grow without limit on a
    /// standby instance, whose workers process nothing.
    fn tick(&self) {
        let terminations = lock(&self.terminations);
        self.queue.retain(|uid| terminations.contains_key(uid));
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
