//! Starts and stops all controllers except the garbage collector, which the event loop runs.

use std::sync::Arc;
use std::thread::JoinHandle;

use gc_client::Discovery;

use crate::context::Context;
use crate::controller::{Controller, Threads};
use crate::error::Error;
use crate::ttl::TtlController;

/// The running controllers.
#[derive(Default)]
pub struct Controllers {
    all: Vec<Arc<dyn Controller>>,
    threads: Threads,
}

impl Controllers {
    /// Starts the TTL controllers. They are idle until the first discovery.
    ///
    /// # Errors
    ///
    /// A field path in a profile is invalid, or a thread cannot be started.
    pub fn start(context: &Arc<Context>) -> Result<Controllers, Error> {
        let mut controllers = Controllers::default();
        for settings in &context.settings.ttl {
            controllers.add(TtlController::new(settings, context)?)?;
        }
        Ok(controllers)
    }

    /// Starts one more controller.
    ///
    /// # Errors
    ///
    /// A thread cannot be started.
    pub fn add<C: Controller + 'static>(&mut self, controller: C) -> Result<Arc<C>, Error> {
        let controller = Arc::new(controller);
        self.all.push(controller.clone());
        controller.clone().start(&mut self.threads)?;
        Ok(controller)
    }

    pub(crate) fn discovered(&self, discovery: &Discovery) {
        self.all.iter().for_each(|controller| controller.clone().discovered(discovery));
    }

    pub(crate) fn are_watched(&self) -> bool {
        self.all.iter().all(|controller| controller.is_watched())
    }

    /// The name of a controller thread that has exited, if any. These threads should run until [`Controllers::stop`].
    pub(crate) fn ended_thread(&self) -> Option<String> {
        let watches = self.threads.watches.iter().map(|watch| &watch.thread);
        gc_threads::first_ended(self.threads.workers.iter().chain(watches))
    }

    pub(crate) fn tick(&self) {
        self.all.iter().for_each(|controller| controller.tick());
    }

    /// Stops the controllers after `Context::begin_stop`. Returns the worker threads, and the watch threads.
    pub(crate) fn stop(self) -> (Vec<JoinHandle<()>>, Vec<JoinHandle<()>>) {
        let mut watches: Vec<_> = self.all.iter().filter_map(|controller| controller.stop()).collect();
        watches.extend(self.threads.watches.into_iter().map(|watch| watch.thread));
        (self.threads.workers, watches)
    }
}
