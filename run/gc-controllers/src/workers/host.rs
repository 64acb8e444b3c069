//! Runs gc-workers on threads. Each wait blocks its thread, so no async runtime is needed.

use std::hash::{BuildHasher, Hash};
use std::pin::pin;
use std::sync::MutexGuard;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use gc_api::Reply;
use gc_client::wire::Parts;
use gc_client::{RateToken, Seat};
use gc_core::{AttemptStep, DependentSearch, OrphanAttempt, State};
use gc_fair::{Job, RequestEnd, Scheduler, SearchStatus};
use gc_graph::Uid;
use gc_queue::AddOptions;
use gc_telemetry::observer::Event;
use gc_threads::{in_parallel, lock};
use gc_workers::{Call, Host, Mode, Report, Signal, Threads, take_release_thread};

use super::release_threads::on_shared_threads;
use super::reports;
use super::shared::Shared;
use crate::send::send_unless_paused;

/// Runs a function of gc-workers to its end. No method of [`Shared`] suspends it, so the first poll returns the result.
pub(super) fn block_on<T>(work: impl Future<Output = T>) -> T {
    let mut work = pin!(work);
    loop {
        if let Poll::Ready(result) = work.as_mut().poll(&mut Context::from_waker(Waker::noop())) {
            return result;
        }
    }
}

impl Host for Shared {
    type Token<'h> = RateToken<'h>;
    type Seat<'h> = Seat<'h>;

    fn mode(&self) -> Mode {
        Mode {
            is_dry_run: self.context.is_dry_run(),
            is_rate_limited: self.context.settings.is_rate_limited,
            is_recording: self.context.observers.need_decisions(),
        }
    }

    fn is_stopping(&self) -> bool {
        self.context.is_stopping()
    }

    fn now(&self) -> Duration {
        Shared::now(self)
    }

    fn hash(&self, value: impl Hash) -> u64 {
        self.hasher.hash_one(value)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        Shared::state(self)
    }

    fn scheduler(&self) -> MutexGuard<'_, Scheduler<Uid>> {
        lock(&self.scheduling.scheduler)
    }

    async fn wait<'h>(
        &'h self,
        scheduler: MutexGuard<'h, Scheduler<Uid>>,
        signal: Signal,
        time_max: Duration,
    ) -> MutexGuard<'h, Scheduler<Uid>> {
        self.scheduling.condition(signal).wait(scheduler, time_max)
    }

    fn notify_one(&self, signal: Signal) {
        self.scheduling.condition(signal).notify_one();
    }

    fn notify_all(&self, signal: Signal) {
        self.scheduling.condition(signal).notify_all();
    }

    async fn in_parallel<T: Sync, R: Send>(
        &self,
        items: &[T],
        threads: Threads,
        work: impl AsyncFn(&T) -> R + Sync,
    ) -> Vec<R> {
        let work = |item: &T| block_on(work(item));
        match threads {
            Threads::Readers(count) => in_parallel(items, count, "owner", work),
            Threads::Releases(flow) => on_shared_threads(items, || take_release_thread(self, flow), work),
        }
    }

    fn enqueue(&self, job: Job, object: Uid, options: AddOptions) {
        self.queue(job).add_with(object, options);
    }

    fn take_search(&self, owner: &Uid) -> SearchStatus<Box<OrphanAttempt>> {
        self.searches.take(owner)
    }

    fn join_search(&self, search: DependentSearch, attempt: OrphanAttempt) -> bool {
        self.searches.wait(search, attempt)
    }

    fn wait_for_token(&self) -> Option<RateToken<'_>> {
        self.progress.while_rate_limited(|| self.context.client.wait_for_token().ok())
    }

    fn wait_for_turn(&self) -> Option<RateToken<'_>> {
        self.progress.while_rate_limited(|| self.context.client.wait_for_turn().ok())
    }

    async fn wait_for_seat(&self, time_max: Duration) -> Option<Seat<'_>> {
        self.context.client.wait_for_seat(time_max)
    }

    // The client finds the seat by its thread.
    async fn send(&self, call: Call<'_>, _: Option<&Self::Seat<'_>>) -> Option<(Reply, RequestEnd)> {
        let parts = if call.needs_owner_references { Parts::Metadata } else { Parts::WithoutOwners };
        let answer =
            send_unless_paused(&self.context, &self.pause, call.request, call.reason, parts, call.timeout);
        self.progress.record(self.now());
        answer
    }

    fn record_step(&self, state: &State, step: AttemptStep) {
        self.context.observers.notify(&Event::Step { state, step: &step });
    }

    fn report(&self, report: Report<'_>) {
        reports::report(self, report);
    }
}
