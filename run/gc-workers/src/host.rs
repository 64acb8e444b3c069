//! What a worker needs from the program in which it runs.

use std::hash::Hash;
use std::sync::MutexGuard;
use std::time::Duration;

use gc_api::{ApiResource, Outcome, Reply, Request};
use gc_core::AttemptStep;
use gc_core::{DependentSearch, OrphanAttempt, Reason, State};
use gc_fair::{Job, RequestEnd, Scheduler, SearchStatus};
use gc_graph::Uid;
use gc_queue::AddOptions;

/// The clock, the locks, the waits and the client that all workers share.
///
/// Each method that may wait is `async`. gc-daemon blocks the thread in it. The simulation suspends the worker, and
/// decides when it goes on. No lock is held while a worker waits.
#[expect(async_fn_in_trait, reason = "no future moves to another thread")]
pub trait Host: Sync {
    /// A token of the client's rate limit. The next request of this thread spends it.
    type Token<'h>
    where
        Self: 'h;
    /// Permission from the client's limit on the requests in flight.
    type Seat<'h>
    where
        Self: 'h;

    /// The settings that change what a worker does.
    fn mode(&self) -> Mode;
    /// Whether the program stops, so that no further request may be sent.
    fn is_stopping(&self) -> bool;
    /// The time that the state and the scheduler expect.
    fn now(&self) -> Duration;
    /// A hash that tenants cannot predict.
    fn hash(&self, value: impl Hash) -> u64;

    /// Locks the state, and sets its clock.
    fn state(&self) -> MutexGuard<'_, State>;
    /// Locks the scheduler. Take this lock after that of the state, never before it.
    fn scheduler(&self) -> MutexGuard<'_, Scheduler<Uid>>;
    /// Unlocks the scheduler until `signal` is given or `time_max` has passed, like a condition variable.
    async fn wait<'h>(
        &'h self,
        scheduler: MutexGuard<'h, Scheduler<Uid>>,
        signal: Signal,
        time_max: Duration,
    ) -> MutexGuard<'h, Scheduler<Uid>>;
    /// Wakes one worker that waits for `signal`.
    fn notify_one(&self, signal: Signal);
    /// Wakes all workers that wait for `signal`.
    fn notify_all(&self, signal: Signal);
    /// Maps `work` over the items on several threads, including the caller's. The results are unordered.
    async fn in_parallel<T: Sync, R: Send>(
        &self,
        items: &[T],
        threads: Threads,
        work: impl AsyncFn(&T) -> R + Sync,
    ) -> Vec<R>;

    /// Adds an object to the queue of `job`.
    fn enqueue(&self, job: Job, object: Uid, options: AddOptions);
    /// Returns the status of an owner's search, with its parked attempt if the search has ended.
    fn take_search(&self, owner: &Uid) -> SearchStatus<Box<OrphanAttempt>>;
    /// Parks an attempt until its search has ended, and queues the owner then. Returns false if too many owners wait.
    fn join_search(&self, search: DependentSearch, attempt: OrphanAttempt) -> bool;

    /// Blocks until the rate limit allows a request. `None` if the program stops. The simulation has no rate limit.
    fn wait_for_token(&self) -> Option<Self::Token<'_>>;
    /// Like [`Host::wait_for_token`], for the first request of an attempt. Those of running attempts go first.
    fn wait_for_turn(&self) -> Option<Self::Token<'_>>;
    /// Waits until one more request may be in flight. `None` after `time_max`, or if the program stops.
    async fn wait_for_seat(&self, time_max: Duration) -> Option<Self::Seat<'_>>;
    /// Sends a request once. Returns `None` instead if it is a write, and the workers are paused by now (S7).
    async fn send(&self, call: Call<'_>, seat: Option<&Self::Seat<'_>>) -> Option<(Reply, RequestEnd)>;

    /// Adds a step to the recording. The state is still locked.
    fn record_step(&self, state: &State, step: AttemptStep);
    /// Tells users what has happened. The state and the scheduler are not locked.
    fn report(&self, report: Report<'_>);
}

/// See [`Host::mode`].
#[derive(Clone, Copy, Debug, Default)]
pub struct Mode {
    /// Whether writes are only reported.
    pub is_dry_run: bool,
    /// Whether a request can wait long for [`Host::wait_for_token`].
    pub is_rate_limited: bool,
    /// Whether [`Host::record_step`] is called.
    pub is_recording: bool,
}

impl Mode {
    /// Whether the request goes to the API server. The writes of a dry run do not.
    pub(crate) fn reaches_server(self, request: &Request) -> bool {
        matches!(request, Request::Read(_)) || !self.is_dry_run
    }
}

/// What a worker can wait for.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Signal {
    /// A request has begun or ended, so a read may be next.
    RequestChanged,
    /// The slot of a write is free.
    WriteSlotFreed,
    /// The result of a shared read is in the state, or the read has failed.
    OwnerRead,
}

/// How many threads [`Host::in_parallel`] uses.
#[derive(Clone, Copy, Debug)]
pub enum Threads {
    /// At most this many, for the reads of owners.
    Readers(usize),
    /// One more for each [`take_release_thread`](crate::take_release_thread) of this flow. A thread takes its slot again
    /// after each item, so threads join when other owners have finished, and leave when other namespaces have arrived.
    Releases(u64),
}

/// A request that may be sent now.
#[derive(Clone, Copy, Debug)]
pub struct Call<'a> {
    /// What to send.
    pub request: &'a Request,
    /// For the journal, which has only writes.
    pub reason: Reason<'a>,
    /// If false, the owner references of the reply need not be decoded.
    pub needs_owner_references: bool,
    /// How long to wait for the reply.
    pub timeout: Duration,
}

/// See [`Host::report`].
#[derive(Clone, Copy, Debug)]
pub enum Report<'a> {
    /// The reads of this resource are postponed. This is reported at most once a minute.
    Unanswered(&'a ApiResource),
    /// The DELETE of this object was refused, with this message.
    DeleteRefused(&'a Uid, &'a str),
    /// This object changes before each DELETE arrives (D11). The text is advice.
    DeleteConflicts(&'a Uid, &'a str),
    /// This garbage keeps coming back (D19). This is reported once.
    GarbageReturns(&'a Uid),
    /// An attempt of this orphaning owner has failed, for this reason.
    OrphaningFails(&'a Uid, &'a str),
    /// The release of this dependent has ended.
    Released(&'a Uid, &'a Outcome),
}
