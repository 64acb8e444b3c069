//! Starts and stops all controllers except the garbage collector, which the event loop runs.

use std::sync::Arc;
use std::thread::JoinHandle;

use gc_client::Discovery;
use gc_graph::Uid;
use gc_queue::Queue;
use gc_threads::ThreadError;

use crate::context::Context;
use crate::error::Error;
use crate::namespaces::NamespaceController;
use crate::protection::{self, ProtectionController};
use crate::ttl::TtlController;
use crate::watch::Watch;

/// The running controllers.
#[derive(Debug, Default)]
pub struct Controllers {
    ttl: Vec<Arc<TtlController>>,
    /// The namespace controller and its watch of namespaces. `None` if this controller is disabled.
    namespaces: Option<(Arc<NamespaceController>, Watch)>,
    /// The controllers of `gc_protection`, each with its watches.
    protection: Vec<(Arc<ProtectionController>, [Watch; 2])>,
    /// The worker threads, and the scheduler thread of each TTL controller.
    threads: Vec<JoinHandle<()>>,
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
            let controller = Arc::new(TtlController::new(settings, context)?);
            controllers.ttl.push(controller.clone());
            let worker = controller.clone();
            controllers.start_workers("expire", settings.workers, move || worker.work())?;
            controllers.threads.push(gc_threads::spawn("ttl", move || controller.schedule())?);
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
        let namespaces = self.namespaces.as_ref().map(|(controller, _)| controller.clone());
        let controller = Arc::new(ProtectionController::new(context, kind, namespaces));
        let worker = controller.clone();
        self.start_workers("protect", protection::WORKERS, move || worker.work())?;
        self.protection.push((controller.clone(), controller.watch()?));
        Ok(())
    }

    fn start_workers(
        &mut self,
        name: &str,
        count: usize,
        work: impl Fn() + Clone + Send + 'static,
    ) -> Result<(), ThreadError> {
        for i in 0..count {
            self.threads.push(gc_threads::spawn(&format!("{name}-{i}"), work.clone())?);
        }
        Ok(())
    }

    /// Tells the TTL controllers which resources are served (T4).
    pub(crate) fn discovered(&self, discovery: &Discovery) {
        self.ttl.iter().for_each(|controller| controller.discovered(discovery));
    }

    /// Whether the watches of all these controllers work; see [`WatchStatus::works`](crate::watch::WatchStatus::works).
    pub(crate) fn are_watched(&self) -> bool {
        self.ttl.iter().all(|controller| controller.is_watched())
            && self.namespaces.iter().all(|(controller, _)| controller.is_watched())
            && self.protection.iter().all(|(controller, _)| controller.is_watched())
    }

    /// The name of a controller thread that has exited, if any. These threads should run until [`Controllers::stop`].
    pub(crate) fn ended_thread(&self) -> Option<String> {
        let watch = self.namespaces.iter().map(|(_, watch)| &watch.thread);
        let others = self.protection.iter().flat_map(|(_, watches)| watches).map(|watch| &watch.thread);
        gc_threads::first_ended(self.threads.iter().chain(watch).chain(others))
    }

    /// Updates the TTL metrics, and drops stale items from the queues. Call this about once per second.
    pub(crate) fn tick(&self) {
        self.ttl.iter().for_each(|controller| controller.count_jobs());
        self.namespaces.iter().for_each(|(controller, _)| controller.drop_stale_items());
        self.protection.iter().for_each(|(controller, _)| controller.drop_stale_items());
    }

    /// Stops the controllers after `Context::begin_stop`. Returns the worker threads, which exit after their current
    /// request, and the watch threads, which exit when the client is shut down.
    pub(crate) fn stop(self) -> (Vec<JoinHandle<()>>, Vec<JoinHandle<()>>) {
        let mut watches: Vec<_> = self.ttl.iter().filter_map(|controller| controller.stop()).collect();
        if let Some((controller, watch)) = self.namespaces {
            controller.stop();
            watches.push(watch.thread);
        }
        for (controller, both) in self.protection {
            controller.stop();
            watches.extend(both.map(|watch| watch.thread));
        }
        (self.threads, watches)
    }
}
