//! Starts and stops all controllers except the garbage collector, which the event loop runs.

use std::sync::Arc;
use std::thread::JoinHandle;

use gc_client::Discovery;
use gc_graph::Uid;
use gc_loss::scratch::Exemptions;
use gc_queue::Queue;

use crate::context::Context;
use crate::controller::{Controller, Threads};
use crate::error::Error;
use crate::namespaces::NamespaceController;
use crate::protection::ProtectionController;
use crate::retention::RetentionController;
use crate::trash::{TrashController, TrashSettings};
use crate::ttl::TtlController;

/// The running controllers.
#[derive(Debug, Default)]
pub struct Controllers {
    all: Vec<Arc<dyn Controller>>,
    /// Also in `all`. Other controllers wake it. `None` if it is disabled.
    namespaces: Option<Arc<NamespaceController>>,
    threads: Threads,
}

impl Controllers {
    /// Starts the controllers. The TTL controllers are idle until the first discovery.
    ///
    /// # Errors
    ///
    /// A field path in a profile is invalid, or a thread cannot be started.
    pub fn start(context: &Arc<Context>, namespace_queue: &Queue<Uid>) -> Result<Controllers, Error> {
        let mut controllers = Controllers::default();
        for settings in &context.settings.ttl {
            controllers.add(TtlController::new(settings, context)?)?;
        }
        if let Some(settings) = context.settings.namespaces {
            let controller = NamespaceController::new(context, settings, namespace_queue.clone())?;
            controllers.namespaces = Some(controllers.add(controller)?);
        }
        Ok(controllers)
    }

    /// Also starts one of the controllers that [`Settings`](crate::Settings) do not name.
    ///
    /// # Errors
    ///
    /// A thread cannot be started.
    pub fn start_protection(
        &mut self,
        context: &Arc<Context>,
        kind: gc_protection::Controller,
    ) -> Result<(), Error> {
        self.add(ProtectionController::new(context, kind, self.namespaces.clone())).map(drop)
    }

    /// Also starts the controller that lets volumes outlive their claims.
    ///
    /// # Errors
    ///
    /// A thread cannot be started.
    pub fn start_retention(
        &mut self,
        context: &Arc<Context>,
        settings: gc_retain::Settings,
        exemptions: Exemptions,
    ) -> Result<(), Error> {
        self.add(RetentionController::new(context, settings, exemptions)).map(drop)
    }

    /// Also starts the controller that keeps deleted objects.
    ///
    /// # Errors
    ///
    /// The directory cannot be used, or a thread cannot be started.
    pub fn start_trash(&mut self, context: &Arc<Context>, settings: TrashSettings) -> Result<(), Error> {
        self.add(TrashController::new(context, settings).map_err(Error::Trash)?).map(drop)
    }

    fn add<C: Controller + 'static>(&mut self, controller: C) -> Result<Arc<C>, Error> {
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
