//! Sends the lists of one sweep, in threads of their own.

use std::ops::ControlFlow;
use std::sync::{Arc, Mutex};
use std::thread::JoinHandle;
use std::time::Duration;

use gc_client::MetaRef;
use gc_core::orphan_record::{RecordEvent, Sweep, SweepList};
use gc_threads::{ThreadError, in_parallel, lock};
use log::debug;

use super::apply;
use crate::context::Context;
use crate::searches::LISTS_IN_PARALLEL;
use crate::workers::Shared;

/// The response timeout of a list. The owners stay recorded if it fails.
const LIST_TIMEOUT: Duration = Duration::from_secs(20);

/// `None` once the sweep has ended. Its remaining lists then have no effect.
type Progress = Mutex<Option<Sweep>>;

pub(super) struct RunningSweep {
    progress: Arc<Progress>,
    thread: JoinHandle<()>,
}

impl RunningSweep {
    pub(super) fn start(shared: &Arc<Shared>, sweep: Sweep) -> Result<RunningSweep, ThreadError> {
        let lists = sweep.unfinished().to_vec();
        let progress = Arc::new(Mutex::new(Some(sweep)));
        let shared = Arc::clone(shared);
        let running = Arc::clone(&progress);
        let thread = gc_threads::spawn("sweep", move || {
            in_parallel(&lists, LISTS_IN_PARALLEL, "sweep", |list| send(&shared.context, list, &running));
            end(&shared, &running);
        })?;
        Ok(RunningSweep { progress, thread })
    }

    /// Do not call this with the lock of the state.
    pub(super) fn is_running(&self) -> bool {
        lock(&self.progress).is_some() && !self.thread.is_finished()
    }

    /// Applies the result so far. The unfinished lists count as failed.
    pub(super) fn end_early(&self, shared: &Shared) {
        end(shared, &self.progress);
    }

    /// Discards the result.
    pub(super) fn cancel(self) -> JoinHandle<()> {
        *lock(&self.progress) = None;
        self.thread
    }
}

fn send(context: &Context, list: &SweepList, progress: &Progress) {
    if lock(progress).is_none() {
        return;
    }
    let mut add = |object: MetaRef<'_>| {
        let Some(sweep) = &mut *lock(progress) else { return ControlFlow::Break(()) };
        sweep.add(list, &object);
        ControlFlow::Continue(())
    };
    let request =
        || context.client.list_within(&list.resource, &list.namespace, None, LIST_TIMEOUT, &mut add);
    if let Err(error) = context.metrics.measure("LIST", request) {
        debug!("orphaned owners stay recorded, because {} was not listed: {error}", list.resource);
    } else if let Some(sweep) = &mut *lock(progress) {
        sweep.finish(list);
    }
}

fn end(shared: &Shared, progress: &Progress) {
    // The lock keeps the next sweep from being planned before this result is applied.
    let mut progress = lock(progress);
    if let Some(sweep) = progress.take() {
        apply(shared, RecordEvent::Swept(Box::new(sweep)));
        shared.record_signals.wake();
    }
}
