//! Runs the requests and the sweeps that [`gc_core::orphan_record`] asks for (O4).

mod lease;
mod store;
mod sweep;

use std::sync::Arc;
use std::sync::atomic::Ordering;
use std::thread::JoinHandle;
use std::time::{Duration, Instant};

use crossbeam_channel::{Sender, bounded};
use gc_api::MetaBatch;
use gc_client::WatchEvent;
use gc_core::orphan_record::RecordEvent;
use gc_core::watches::Input;
use gc_graph::Coordinate;
use gc_threads::{ThreadError, lock};
use log::{info, warn};

use crate::workers::{Shared, apply_effects};
use lease::RecordLease;
use store::{News, Store};
use sweep::RunningSweep;

/// How long an orderly stop waits for the last sweep of the orphan record. A pod has 30 s by default.
pub const LAST_SWEEP_WITHIN: Duration = Duration::from_secs(10);
/// The last sweep ends this much earlier, so that the dependents that it has found can still be released.
const RELEASE_TIME: Duration = Duration::from_secs(2);

/// The threads of the orphan record.
pub(crate) struct RecordKeeper {
    shared: Arc<Shared>,
    namespace: String,
    name: String,
    news: Arc<News>,
    /// Dropping this sender ends `store`.
    stop: Sender<()>,
    store: JoinHandle<()>,
    sweep: Option<RunningSweep>,
    closes_by: Option<Instant>,
}

impl RecordKeeper {
    pub(crate) fn start(shared: &Arc<Shared>, election: &Coordinate) -> Result<RecordKeeper, ThreadError> {
        let news = Arc::default();
        let lease = RecordLease::new(&shared.context, election);
        let store = Store::new(Arc::clone(shared), lease, Arc::clone(&news));
        let (stop, stopped) = bounded(0);
        Ok(RecordKeeper {
            shared: Arc::clone(shared),
            namespace: election.namespace.clone(),
            name: lease::name_beside(election),
            news,
            stop,
            store: gc_threads::spawn("orphan-record", move || store.run(&stopped))?,
            sweep: None,
            closes_by: None,
        })
    }

    /// Notices from a watch event of Leases that somebody else has changed or deleted the record.
    pub(crate) fn handle_event(&self, event: &WatchEvent<MetaBatch>) {
        let (WatchEvent::Applied(leases) | WatchEvent::Deleted(leases)) = event else { return };
        leases.for_each(|lease| {
            if lease.name == self.name && lease.namespace == self.namespace {
                self.news
                    .watched_version
                    .store(lease.resource_version.parse().unwrap_or(0), Ordering::SeqCst);
                self.shared.record_signals.wake();
            }
        });
    }

    /// Starts what is due. Call this at least once a second, while this instance leads and collects.
    pub(crate) fn tick(&mut self) {
        if self.shared.state().record_request().is_some() {
            self.shared.record_signals.wake();
        }
        if self.is_sweeping() {
            return;
        }
        let Some(sweep) = self.shared.state().due_sweep() else { return };
        self.sweep = RunningSweep::start(&self.shared, sweep).inspect_err(|reason| warn!("{reason}")).ok();
    }

    /// Why deletions wait for the record, if its last read has failed.
    pub(crate) fn read_failure(&self) -> Option<String> {
        lock(&self.news.read_failure).clone()
    }

    fn is_sweeping(&self) -> bool {
        self.sweep.as_ref().is_some_and(RunningSweep::is_running)
    }

    /// Begins or continues an orderly stop. Returns true when the last sweep has ended, or its time is over.
    pub(crate) fn close(&mut self) -> bool {
        if self.closes_by.is_none() {
            // A running sweep lacks the last owners, and one of its lists may hang.
            drop(self.sweep.take().map(RunningSweep::cancel));
            apply(&self.shared, RecordEvent::Closing);
            if self.shared.state().next_sweep().is_some() {
                info!("searching for missed dependents of orphaned owners before the stop");
            }
        }
        let deadline = *self.closes_by.get_or_insert_with(|| Instant::now() + LAST_SWEEP_WITHIN);
        if deadline <= Instant::now() + RELEASE_TIME
            && let Some(sweep) = &self.sweep
        {
            sweep.end_early(&self.shared);
        }
        self.tick();
        let is_sweeping = self.is_sweeping();
        let state = self.shared.state();
        let has_nothing = state.recorded_len() == 0 && state.is_record_unread();
        has_nothing || !is_sweeping && state.is_record_settled() || deadline <= Instant::now()
    }

    pub(crate) fn ended_thread(&self) -> Option<String> {
        gc_threads::first_ended(std::slice::from_ref(&self.store))
    }

    /// Tells the threads to end, and returns them.
    pub(crate) fn stop(self) -> Vec<JoinHandle<()>> {
        let owners = self.shared.state().recorded_len();
        if 0 < owners && self.shared.context.leadership.is_leader() {
            warn!(
                "the Lease {}/{} still has orphaned owners ({owners}), because they are terminating or a search was not \
                 completed; only a gc-daemon that reads this Lease keeps their remaining dependents",
                self.namespace, self.name
            );
        }
        drop(self.stop);
        self.sweep.map(RunningSweep::cancel).into_iter().chain([self.store]).collect()
    }
}

fn apply(shared: &Shared, event: RecordEvent) {
    let mut effects = Vec::new();
    let mut state = shared.state();
    state.apply_record_event(&event, &mut effects);
    shared.report_applied(&state, &Input::OrphanRecord(event));
    drop(state);
    shared.record_signals.changed.notify_all();
    apply_effects(shared, &mut effects);
}
