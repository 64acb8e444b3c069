//! Runs the searches for the dependents of owners that are deleted with the Orphan policy (O3), as
//! [`SearchSchedule`] decides.
//!
//! A search can be slow if a list is large or hangs. Therefore its owners do not occupy workers: their attempts are
//! parked in the schedule, and the owners are requeued when the search ends.

mod lists;

use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant};

use gc_core::{DependentSearch, OrphanAttempt, State};
use gc_fair::{Search, SearchSchedule, SearchStatus};
use gc_graph::{Graph, Uid};
use gc_queue::Queue;
use gc_threads::lock;
use log::warn;

use crate::context::Context;
use crate::open_files;
pub(crate) use lists::LISTS_IN_PARALLEL;
use lists::{Found, RoundResult, SHARED_OBJECTS_MAX};

/// The retry delay for the owners of a search whose thread could not be started or panicked.
const RETRY_DELAY: Duration = Duration::from_secs(1);

/// Runs each round and each search on its own thread. Clones share the same schedule.
#[derive(Clone, Debug)]
pub(crate) struct Searches {
    context: Arc<Context>,
    state: Arc<Mutex<State>>,
    to_orphan: Queue<Uid>,
    waiting: WaitingOwners,
    start: Instant,
}

/// The owners that wait for a search, or for a worker to pick up its result.
#[derive(Clone, Debug, Default)]
pub(crate) struct WaitingOwners(Arc<Mutex<SearchSchedule<Uid, Box<OrphanAttempt>>>>);

impl WaitingOwners {
    /// The number of waiting owners.
    pub(crate) fn len(&self) -> usize {
        lock(&self.0).waiting_len()
    }
}

impl Searches {
    /// Creates the search runner. When a search ends, its owners are requeued in `to_orphan`.
    pub(crate) fn new(
        context: Arc<Context>,
        state: Arc<Mutex<State>>,
        to_orphan: Queue<Uid>,
        waiting: WaitingOwners,
    ) -> Searches {
        Searches { context, state, to_orphan, waiting, start: Instant::now() }
    }

    /// Returns the owner's search status, with its parked attempt if the search has ended.
    pub(crate) fn take(&self, uid: &Uid) -> SearchStatus<Box<OrphanAttempt>> {
        lock(&self.waiting.0).take(uid, self.start.elapsed())
    }

    /// Parks an attempt until its search has ended. Returns false if a limit on waiting owners or their memory is
    /// reached.
    pub(crate) fn wait(&self, search: DependentSearch, attempt: OrphanAttempt) -> bool {
        let (DependentSearch { owner, namespace, resources }, bytes) = (search, attempt.memory_bytes());
        let has_joined = lock(&self.waiting.0).join(owner, namespace, resources, Box::new(attempt), bytes);
        self.start_next();
        has_joined
    }

    /// Starts the searches and the round that the limits allow. Call this every second, because some limits depend on
    /// the time.
    pub(crate) fn start_next(&self) {
        // The round and the sweep of the orphan record each need as many connections as a search.
        let running_max = open_files::for_searches(open_files::limit()) as usize / LISTS_IN_PARALLEL;
        let running_max = running_max.saturating_sub(2).max(1);
        let next_search = || lock(&self.waiting.0).start(running_max, self.start.elapsed());
        while let Some(search) = next_search() {
            let running = RunningSearch { searches: self.clone(), search, found: Found::new() };
            self.spawn(move || running.run());
        }
        let round = lock(&self.waiting.0).start_round(self.start.elapsed());
        if let Some(round) = round {
            let running = RunningRound { searches: self.clone(), round, result: RoundResult::default() };
            self.spawn(move || running.run());
        }
    }

    /// If the thread cannot be started, `work` is dropped, which ends its search or round.
    fn spawn(&self, work: impl FnOnce() + Send + 'static) {
        let searches = self.clone();
        let spawned = gc_threads::spawn("search", move || {
            work();
            searches.start_next();
        });
        if let Err(reason) = spawned {
            warn!("{reason}");
        }
    }

    /// Drops the results that have expired, or whose owners have left the graph.
    pub(crate) fn drop_old_results(&self, graph: &Graph) {
        lock(&self.waiting.0).drop_old_results(self.start.elapsed(), |uid| graph.get(uid).is_some());
    }
}

/// When this is dropped, the searches of the round become ready.
struct RunningRound {
    searches: Searches,
    round: Search<Uid>,
    result: RoundResult,
}

impl RunningRound {
    fn run(mut self) {
        let large = lock(&self.searches.state).resources_with_more_objects_than(SHARED_OBJECTS_MAX);
        self.round.resources.retain(|resource| !large.contains(resource));
        self.result = lists::rule_out(&self.searches.context, &self.round);
    }
}

impl Drop for RunningRound {
    fn drop(&mut self) {
        let RoundResult { ruled_out, lists } = &self.result;
        lock(&self.searches.waiting.0).end_round(ruled_out, *lists, self.searches.start.elapsed());
    }
}

/// When this is dropped, the owners of the search return to the queue.
struct RunningSearch {
    searches: Searches,
    search: Search<Uid>,
    found: Found,
}

impl RunningSearch {
    fn run(mut self) {
        self.found = lists::find_dependents(&self.searches.context, &self.search);
    }
}

impl Drop for RunningSearch {
    fn drop(&mut self) {
        let RunningSearch { searches, search, found } = self;
        let has_failed = found.is_empty();
        lock(&searches.waiting.0).end(search, searches.start.elapsed(), |owner, attempt| {
            let found = found.remove(owner)?;
            let has_dependents = !found.dependents.is_empty();
            attempt.searched(found);
            Some(has_dependents)
        });
        for owner in search.owners.drain(..) {
            if has_failed {
                searches.to_orphan.reschedule_after(owner, RETRY_DELAY);
            } else {
                searches.to_orphan.add(owner);
            }
        }
    }
}
