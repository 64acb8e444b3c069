//! Deletes terminating namespaces (N1 to N5). This module has the threads of the controller: one that watches
//! namespaces, and workers that run the attempts.
//!
//! ```text
//! watch ─terminating namespace─▶ queue ─▶ workers (gc_core::namespaces) ─▶ API server
//! ```
//!
//! `gc_core::namespaces` decides what is deleted, and when a namespace is finalized. It reads everything that it needs
//! from the API server, so a stale watch can only delay a deletion.

mod kinds;
mod worker;

use std::ops::ControlFlow;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use gc_client::{ApiResource, MetaRef, ReflectorOptions, WatchEvent, Writer};
use gc_core::namespaces::Termination;
use gc_graph::Uid;
use gc_queue::Queue;
use hashbrown::HashMap;
use log::{debug, warn};

use crate::controller::{Context, WatchStatus};
use crate::readers::Watch;
use crate::threads::{self, lock};
use kinds::KindsCache;
pub(crate) use worker::REQUESTS_IN_PARALLEL;

/// The running controller.
#[derive(Debug)]
pub struct NamespaceController {
    shared: Arc<Shared>,
    watch: Watch,
}

/// What the watch and the workers share.
#[derive(Debug)]
struct Shared {
    context: Arc<Context>,
    writer: Writer,
    queue: Queue<Uid>,
    /// The terminating namespaces. An entry is removed when its namespace is gone, which bounds the size of the map.
    terminations: Mutex<HashMap<Uid, Termination>>,
    kinds: KindsCache,
    status: Mutex<WatchStatus>,
    /// The wall-clock time at `start`. Decisions need a monotonic clock, and status conditions need the date.
    start_since_epoch: Duration,
    start: Instant,
}

/// The `v1` `namespaces` resource, which every API server serves.
fn namespaces() -> ApiResource {
    ApiResource::new("", "v1", "namespaces", "Namespace")
}

impl NamespaceController {
    /// Starts the controller. Also returns its workers, which end when the program stops.
    ///
    /// # Errors
    ///
    /// A one-line message if a thread could not be started.
    pub fn start(
        context: &Arc<Context>,
        queue: Queue<Uid>,
    ) -> Result<(NamespaceController, Vec<JoinHandle<()>>), String> {
        let shared = Arc::new(Shared {
            context: Arc::clone(context),
            writer: context.writer.clone().ok_or("the namespace controller cannot run dry")?,
            queue,
            terminations: Mutex::default(),
            kinds: KindsCache::default(),
            status: Mutex::default(),
            start_since_epoch: SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default(),
            start: Instant::now(),
        });
        let mut workers = Vec::new();
        for i in 0..context.flags.concurrent_namespace_syncs {
            let shared = Arc::clone(&shared);
            workers.push(threads::spawn(&format!("namespace-{i}"), move || worker::run(&shared))?);
        }
        let watching = Arc::clone(&shared);
        let handle = move |event: WatchEvent<MetaRef<'_>>| {
            watching.observe(&event);
            ControlFlow::Continue(())
        };
        let watch = Watch::start(&context.client, &namespaces(), ReflectorOptions::default(), handle)?;
        Ok((NamespaceController { shared, watch }, workers))
    }

    /// Whether all namespaces have been listed and are watched.
    pub fn is_watched(&self) -> bool {
        lock(&self.shared.status).works()
    }

    /// Drops the queue items of namespaces that no longer exist (F3). On a standby instance, no worker drains the
    /// queue.
    pub fn drop_stale_items(&self) {
        let terminations = lock(&self.shared.terminations);
        self.shared.queue.retain(|uid| terminations.contains_key(uid));
    }

    /// The thread that watches namespaces. If it exits, the controller no longer notices terminating namespaces.
    pub fn watch(&self) -> &JoinHandle<()> {
        &self.watch.thread
    }

    /// Ends the workers. Returns the thread of the watch, which ends when the client is shut down.
    pub fn stop(self) -> JoinHandle<()> {
        self.shared.queue.shut_down();
        self.watch.thread
    }
}

impl Shared {
    fn observe(&self, event: &WatchEvent<MetaRef<'_>>) {
        let was_listed = lock(&self.status).update(event);
        match event {
            WatchEvent::Listed(meta) | WatchEvent::Applied(meta) if meta.being_deleted => {
                let uid = Uid::new(meta.uid);
                let mut terminations = lock(&self.terminations);
                // Queue each namespace only once. Later events, such as our own status updates, can be ignored, because
                // the worker rereads the namespace.
                if !terminations.contains_key(&uid) {
                    debug!("namespace {} is being deleted", meta.name);
                    let delay = self.context.flags.namespace_finalize_delay;
                    terminations.insert(uid.clone(), Termination::new(meta.name, uid.clone(), delay));
                    self.queue.add(uid);
                }
            }
            WatchEvent::Deleted(meta) => _ = lock(&self.terminations).remove(&Uid::new(meta.uid)),
            WatchEvent::Failed(error) if !was_listed => {
                warn!("namespaces cannot be listed; will retry: {error}")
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
