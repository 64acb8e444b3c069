//! What every controller beside the garbage collector provides.

use std::sync::Arc;
use std::thread::JoinHandle;

use gc_client::Discovery;
use gc_threads::ThreadError;

use crate::watch::Watch;

/// A controller with its own watches, queue and workers.
pub trait Controller: Send + Sync {
    /// Starts the threads that run until the daemon stops, and adds them to `threads`.
    fn start(self: Arc<Self>, threads: &mut Threads) -> Result<(), ThreadError>;

    /// Tells the controller which resources are served.
    fn discovered(self: Arc<Self>, _discovery: &Discovery) {}

    /// Whether the watches work; see [`WatchStatus::works`](crate::watch::WatchStatus::works).
    fn is_watched(&self) -> bool;

    /// Does periodic work. Called about once per second, also on a standby instance.
    fn tick(&self);

    /// Wakes the threads, so that they exit. Returns the thread of a watch that is not in [`Threads`], if any.
    fn stop(&self) -> Option<JoinHandle<()>>;
}

/// The threads of the controllers. If one of them ends, the daemon stops.
#[derive(Debug, Default)]
pub struct Threads {
    /// These exit after their current request.
    pub workers: Vec<JoinHandle<()>>,
    /// These exit when the client is shut down.
    pub watches: Vec<Watch>,
}

impl Threads {
    /// Starts `count` threads with the names `name-0`, `name-1` and so on.
    pub fn start_workers<C: Send + Sync + 'static>(
        &mut self,
        name: &str,
        count: usize,
        controller: &Arc<C>,
        work: fn(&C),
    ) -> Result<(), ThreadError> {
        for number in 0..count {
            let controller = Arc::clone(controller);
            self.workers.push(gc_threads::spawn(&format!("{name}-{number}"), move || work(&controller))?);
        }
        Ok(())
    }
}
