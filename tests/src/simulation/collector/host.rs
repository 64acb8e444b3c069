//! Runs gc-workers in virtual time. A worker that waits is suspended, until the simulation resumes it.

use std::future::poll_fn;
use std::hash::{BuildHasher, BuildHasherDefault, DefaultHasher, Hash};
use std::pin::Pin;
use std::sync::{Mutex, MutexGuard};
use std::task::Poll;
use std::time::Duration;

use gc_api::{Outcome, Reply, Request};
use gc_client::Seats;
use gc_core::AttemptStep;
use gc_core::{DependentSearch, OrphanAttempt, State};
use gc_fair::{Job, RequestEnd, Scheduler, SearchSchedule, SearchStatus};
use gc_graph::Uid;
use gc_queue::{AddOptions, WorkQueue};
use gc_threads::lock;
use gc_workers::{Call, Host, Mode, Report, Signal, Threads, rate_limiter, take_release_thread};

use crate::simulation::traffic::Traffic;

/// How often a worker without a seat asks again, as in gc-client.
const SEAT_POLL_INTERVAL: Duration = Duration::from_millis(100);

/// Work that goes on when it is polled.
pub(super) type Suspended<'a, R> = Pin<Box<dyn Future<Output = R> + 'a>>;

/// What the workers of one collector share. Only one of them runs at a time, so no lock is ever contended.
pub(in crate::simulation) struct Process {
    state: Mutex<State>,
    scheduler: Mutex<Scheduler<Uid>>,
    parts: Mutex<Parts>,
    mode: Mode,
}

/// Everything in a [`Process`] that gc-workers does not lock itself.
pub(in crate::simulation) struct Parts {
    pub now: Duration,
    pub is_collecting: bool,
    pub to_delete: WorkQueue<Uid>,
    pub to_orphan: WorkQueue<Uid>,
    pub searches: SearchSchedule<Uid, Box<OrphanAttempt>>,
    /// The wait that the running worker ends.
    pub resumed: Option<Wait>,
    /// The waits of each worker. One that releases dependents has several.
    pub waits: Vec<Vec<Wait>>,
    /// The number of the worker that runs.
    pub running: usize,
    /// What that worker has done.
    pub notes: Vec<Note>,
    seats: Seats<u64>,
    last_id: u64,
}

/// Something that the checks must know about an attempt.
#[derive(Debug)]
pub(in crate::simulation) enum Note {
    Released { dependent: Uid, has_failed: bool },
    ParkedForSearch,
    ResumedAfterSearch,
}

/// A point at which a worker is suspended.
#[derive(Debug)]
pub(in crate::simulation) struct Wait {
    id: u64,
    /// Nothing happens before this time.
    pub due_at: Duration,
    pub reason: Reason,
}

#[derive(Debug)]
pub(in crate::simulation) enum Reason {
    /// A new thread has not run yet.
    Start,
    Signal(Signal),
    Seat(u64),
    Reply(Box<Flight>),
}

/// A request and its reply.
#[derive(Debug)]
pub(in crate::simulation) struct Flight {
    pub request: Request,
    pub timeout: Duration,
    /// [`Traffic::None`] until the simulation has sent the request.
    pub traffic: Traffic,
    /// Whether a 429 means that the server has had no seat for it.
    pub may_be_rejected: bool,
}

/// A seat of the client's limiter.
pub(in crate::simulation) struct Seat<'p>(&'p Process, u64);

impl Process {
    pub(super) fn new(state: State, concurrent_syncs: usize, workers: usize, mode: Mode) -> Process {
        let parts = Parts {
            now: Duration::ZERO,
            is_collecting: false,
            to_delete: WorkQueue::new(rate_limiter()),
            to_orphan: WorkQueue::new(rate_limiter()),
            searches: SearchSchedule::default(),
            resumed: None,
            waits: (0..workers).map(|_| Vec::new()).collect(),
            running: 0,
            notes: Vec::new(),
            seats: Seats::default(),
            last_id: 0,
        };
        let scheduler = Mutex::new(Scheduler::new(concurrent_syncs, usize::MAX));
        Process { state: Mutex::new(state), scheduler, parts: Mutex::new(parts), mode }
    }

    pub(in crate::simulation) fn parts(&self) -> MutexGuard<'_, Parts> {
        lock(&self.parts)
    }

    /// Suspends the running worker for `time`, unless it is woken earlier. Returns the reason as it is by then.
    async fn suspend(&self, reason: Reason, time: Duration) -> Reason {
        let id = self.parts().add_wait(reason, time);
        let resumed = || self.parts().resumed.take_if(|wait| wait.id == id);
        poll_fn(|_| resumed().map_or(Poll::Pending, |wait| Poll::Ready(wait.reason))).await
    }

    fn notify(&self, signal: Signal, count_max: usize) {
        self.parts().wake(count_max, |reason| matches!(reason, Reason::Signal(it) if *it == signal));
    }
}

impl Parts {
    pub(in crate::simulation) fn queue(&mut self, job: Job) -> &mut WorkQueue<Uid> {
        match job {
            Job::Delete => &mut self.to_delete,
            Job::Orphan => &mut self.to_orphan,
        }
    }

    fn next_id(&mut self) -> u64 {
        self.last_id += 1;
        self.last_id
    }

    fn add_wait(&mut self, reason: Reason, time: Duration) -> u64 {
        let id = self.next_id();
        self.waits[self.running].push(Wait { id, due_at: self.now + time, reason });
        id
    }

    /// Ends the oldest waits that match.
    fn wake(&mut self, count_max: usize, matches: impl Fn(&Reason) -> bool) {
        let now = self.now;
        let waits = self.waits.iter_mut().flatten();
        let mut asleep: Vec<_> = waits.filter(|wait| now < wait.due_at && matches(&wait.reason)).collect();
        asleep.sort_by_key(|wait| wait.id);
        asleep.into_iter().take(count_max).for_each(|wait| wait.due_at = now);
    }

    fn wake_first_without_seat(&mut self) {
        if let Some(&first) = self.seats.first_in_line() {
            self.wake(1, |reason| matches!(reason, Reason::Seat(it) if *it == first));
        }
    }
}

impl Drop for Seat<'_> {
    fn drop(&mut self) {
        let mut parts = self.0.parts();
        parts.seats.leave(&self.1);
        parts.wake_first_without_seat();
    }
}

impl Host for Process {
    type Token<'h> = ();
    type Seat<'h> = Seat<'h>;

    fn mode(&self) -> Mode {
        self.mode
    }

    fn is_stopping(&self) -> bool {
        false
    }

    fn now(&self) -> Duration {
        self.parts().now
    }

    fn hash(&self, value: impl Hash) -> u64 {
        BuildHasherDefault::<DefaultHasher>::new().hash_one(value)
    }

    fn state(&self) -> MutexGuard<'_, State> {
        let mut state = lock(&self.state);
        state.set_now(self.now());
        state
    }

    fn scheduler(&self) -> MutexGuard<'_, Scheduler<Uid>> {
        lock(&self.scheduler)
    }

    async fn wait<'h>(
        &'h self,
        scheduler: MutexGuard<'h, Scheduler<Uid>>,
        signal: Signal,
        time_max: Duration,
    ) -> MutexGuard<'h, Scheduler<Uid>> {
        drop(scheduler);
        self.suspend(Reason::Signal(signal), time_max).await;
        self.scheduler()
    }

    fn notify_one(&self, signal: Signal) {
        self.notify(signal, 1);
    }

    fn notify_all(&self, signal: Signal) {
        self.notify(signal, usize::MAX);
    }

    async fn in_parallel<T: Sync, R: Send>(
        &self,
        items: &[T],
        threads: Threads,
        work: impl AsyncFn(&T) -> R + Sync,
    ) -> Vec<R> {
        let on_thread = async |item| {
            self.suspend(Reason::Start, Duration::ZERO).await;
            work(item).await
        };
        let mut waiting = items.iter().peekable();
        // Each item that is being worked on, with the slot of its thread. The caller's thread needs none.
        let mut running: Vec<(Option<_>, Suspended<'_, R>)> = Vec::new();
        let mut results = Vec::new();
        poll_fn(|context| {
            running
                .retain_mut(|(_, item)| item.as_mut().poll(context).map(|it| results.push(it)).is_pending());
            while let Some(&item) = waiting.peek() {
                let slot = match threads {
                    Threads::Readers(count) if running.len() < count => None,
                    Threads::Readers(_) => break,
                    Threads::Releases(_) if running.iter().all(|(slot, _)| slot.is_some()) => None,
                    Threads::Releases(flow) => match take_release_thread(self, flow) {
                        None => break,
                        slot => slot,
                    },
                };
                waiting.next();
                let mut started = Box::pin(on_thread(item));
                // This poll only begins the wait for the start.
                _ = started.as_mut().poll(context);
                running.push((slot, started));
            }
            if running.is_empty() { Poll::Ready(std::mem::take(&mut results)) } else { Poll::Pending }
        })
        .await
    }

    fn enqueue(&self, job: Job, object: Uid, options: AddOptions) {
        let now = self.now();
        self.parts().queue(job).add_with(now, object, options);
    }

    fn take_search(&self, owner: &Uid) -> SearchStatus<Box<OrphanAttempt>> {
        let parts = &mut *self.parts();
        let status = parts.searches.take(owner, parts.now);
        parts.notes.extend(matches!(status, SearchStatus::Searched(_)).then_some(Note::ResumedAfterSearch));
        status
    }

    fn join_search(&self, search: DependentSearch, attempt: OrphanAttempt) -> bool {
        let DependentSearch { owner, namespace, resources } = search;
        let bytes = attempt.memory_bytes();
        let mut parts = self.parts();
        let has_joined = parts.searches.join(owner, namespace, resources, Box::new(attempt), bytes);
        parts.notes.extend(has_joined.then_some(Note::ParkedForSearch));
        has_joined
    }

    fn wait_for_token(&self) -> Option<()> {
        Some(())
    }

    fn wait_for_turn(&self) -> Option<()> {
        Some(())
    }

    async fn wait_for_seat(&self, time_max: Duration) -> Option<Seat<'_>> {
        let id = self.parts().next_id();
        let seat = Seat(self, id);
        let gives_up_at = self.now() + time_max;
        loop {
            let now = self.now();
            if self.parts().seats.take(&id, now) {
                // More than one seat may have become free.
                self.parts().wake_first_without_seat();
                return Some(seat);
            }
            if gives_up_at <= now {
                return None;
            }
            self.suspend(Reason::Seat(id), SEAT_POLL_INTERVAL).await;
        }
    }

    async fn send(&self, call: Call<'_>, seat: Option<&Self::Seat<'_>>) -> Option<(Reply, RequestEnd)> {
        let Call { request, timeout, .. } = call;
        if !matches!(request, Request::Read(_)) && !self.parts().is_collecting {
            return None;
        }
        let flight =
            Flight { request: request.clone(), timeout, traffic: Traffic::None, may_be_rejected: false };
        let Reason::Reply(mut flight) = self.suspend(Reason::Reply(Box::new(flight)), Duration::ZERO).await
        else {
            return None;
        };
        let reply = flight.traffic.take_reply()?;
        let parts = &mut *self.parts();
        let kind = format!("{:?} {}", std::mem::discriminant(request), request.target().resource);
        match (&reply, seat) {
            (Reply::TooManyRequests { .. }, Some(Seat(_, id))) if flight.may_be_rejected => {
                parts.seats.rejected(id, &kind, parts.now);
            }
            _ => parts.seats.served(&kind, parts.now),
        }
        let has_failed = matches!(reply, Reply::Failed(_) | Reply::TooManyRequests { .. });
        Some((reply, if has_failed { RequestEnd::Failed } else { RequestEnd::Answered }))
    }

    fn record_step(&self, _: &State, _: AttemptStep) {}

    fn report(&self, report: Report<'_>) {
        if let Report::Released(dependent, outcome) = report {
            let has_failed = !matches!(outcome, Outcome::Forget(_));
            self.parts().notes.push(Note::Released { dependent: dependent.clone(), has_failed });
        }
    }
}
