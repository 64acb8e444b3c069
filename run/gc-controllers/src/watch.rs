//! The thread that lists and watches one resource, and whether that works.

use std::hash::{BuildHasher, RandomState};
use std::ops::ControlFlow;
use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::AtomicBool;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crossbeam_channel::{Sender, bounded};
use gc_client::{ApiResource, Client, MetaRef, Reflector, ReflectorOptions, WatchEvent};
use gc_threads::{ThreadError, lock};
use log::{debug, error, warn};

/// A controller's watch counts as broken once it has been failing for this long. The delay leaves time for an API
/// server restart. A broken watch makes the daemon unready, but only if the garbage collector is disabled.
const FAILING_MAX: Duration = Duration::from_secs(60);

/// A thread that lists and watches a resource. After the `Watch` is dropped, the thread exits at its next event.
#[derive(Debug)]
pub struct Watch {
    /// The thread, which also exits when the client is shut down.
    pub thread: JoinHandle<()>,
    /// Dropping this sender ends the watch. It never sends a message.
    pub stop: Sender<()>,
    /// See [`Reflector::stall_flag`].
    pub is_stalled: Arc<AtomicBool>,
}

impl Watch {
    /// Starts the thread, which calls `handle` for each event until `handle` returns `Break`.
    ///
    /// # Errors
    ///
    /// The thread cannot be started.
    pub fn start(
        client: &Client,
        resource: &ApiResource,
        options: ReflectorOptions,
        mut handle: impl FnMut(WatchEvent<MetaRef<'_>>) -> ControlFlow<()> + Send + 'static,
    ) -> Result<Watch, ThreadError> {
        let (stop, stopped) = bounded(0);
        // With a random seed for the jitter, two replicas do not send their requests at the same time.
        let options = ReflectorOptions { seed: RandomState::new().hash_one(0), ..options };
        let reflector = Reflector::new(client.clone(), resource.clone(), options);
        let is_stalled = reflector.stall_flag();
        let thread = gc_threads::spawn(&format!("watch-{}", resource.resource), move || {
            if catch_unwind(AssertUnwindSafe(|| reflector.run(&stopped, &mut handle))).is_err() {
                error!("a fault in this program: a watch panicked");
                // Without a `Died` event, the resource would still count as watched although its thread has exited.
                let _ = handle(WatchEvent::Died);
            }
        })?;
        Ok(Watch { thread, stop, is_stalled })
    }
}

/// Tracks whether a watch of a controller other than the garbage collector works.
#[derive(Debug, Default)]
pub struct WatchStatus {
    is_listed: bool,
    /// When the current series of failures began. `None` while the watch works.
    failing_since: Option<Instant>,
}

impl WatchStatus {
    /// Records an event. Returns whether the resource had already been listed before this event.
    pub fn update<O>(&mut self, event: &WatchEvent<O>) -> bool {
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
    /// a minute.
    pub fn works(&self) -> bool {
        self.is_listed && self.failing_since.is_none_or(|since| since.elapsed() < FAILING_MAX)
    }
}

/// Records an event, and logs a failure.
pub fn update_status(status: &Mutex<WatchStatus>, resource: &ApiResource, event: &WatchEvent<MetaRef<'_>>) {
    let mut status = lock(status);
    status.update(event);
    match event {
        WatchEvent::Failed(error) if !status.works() => {
            warn!("{resource} cannot be listed; will retry: {error}");
        }
        WatchEvent::Failed(error) => {
            debug!("the watch of {resource} failed and will be tried again: {error}");
        }
        _ => {}
    }
}
