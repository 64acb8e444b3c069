//! The TTL controller for one resource. A watch feeds the jobs to an engine that tracks their TTLs, and workers delete
//! the expired jobs.
//!
//! Each resource has its own workers, so an unresponsive resource does not delay the others (F1).

use std::ops::ControlFlow;
use std::sync::{Arc, Condvar, Mutex, PoisonError};
use std::thread::JoinHandle;
use std::time::Duration;

use gc_api::{PROOF_AGE_MAX, Reply, Request};
use gc_client::wire::Parts;
use gc_client::{ApiResource, Discovery, Fields, MetaRef, ReflectorOptions, WatchEvent};
use gc_core::ttl::{
    Attempt, Engine, Input, Job, Limits, Outcome, Profile, Reason, Report, is_scope_eligible,
};
use gc_graph::{Coordinate, Uid};
use gc_queue::Queue;
use gc_threads::{ThreadError, lock};
use log::{debug, info, trace, warn};

use super::{now_ms, unserved_profile};
use crate::context::Context;
use crate::controller::{Controller, Threads};
use crate::error::Error;
use crate::send::send;
use crate::settings::TtlSettings;
use crate::watch::{Watch, WatchStatus};

/// The maximum number of jobs in flight per worker: one being processed, and one queued.
const IN_FLIGHT_PER_WORKER: usize = 2;
/// The page size for lists. It limits the API server's memory use: a job takes several kilobytes, and each page is
/// built in memory.
const PAGE_SIZE: u32 = 500;
/// The scheduler reads the wall clock at least this often, so that it notices clock jumps.
const CLOCK_CHECK_MS: i64 = 5_000;

/// A controller that deletes the finished jobs of one resource when their TTL has expired.
#[derive(Debug)]
pub(crate) struct TtlController {
    /// The controller's name in `--controllers`. It prefixes log lines and is the source of Events.
    name: &'static str,
    workers: usize,
    allows_cluster_scoped: bool,
    profile: Arc<Profile>,
    fields: Fields,
    context: Arc<Context>,
    /// The jobs that are due.
    queue: Queue<Job>,
    state: Mutex<State>,
    /// Notified if a job is due before [`State::wakes_at_ms`].
    has_earlier_job: Condvar,
}

#[derive(Debug)]
struct State {
    engine: Engine,
    /// The resource as of the last discovery, or `None` if it is not served.
    resource: Option<Arc<ApiResource>>,
    /// Whether the next discovery must set up the watch even if the resource is unchanged. This is the case at the
    /// start, and after the watch has died or could not be started.
    needs_setup: bool,
    /// `None` if the resource is not served, if its objects must not be deleted (T7), or if the watch has died or could
    /// not be started.
    watch: Option<Watch>,
    status: WatchStatus,
    /// The generation of the current watch. Events from earlier generations are ignored.
    generation: u64,
    /// When [`TtlController::schedule`] checks for due jobs again, in Unix milliseconds.
    wakes_at_ms: i64,
    /// Whether the job counts in the metrics may be out of date.
    needs_recount: bool,
}

impl TtlController {
    /// Creates a controller. Its watch starts after the first discovery.
    pub(crate) fn new(settings: &TtlSettings, context: &Arc<Context>) -> Result<TtlController, Error> {
        let in_flight_max = settings.workers * IN_FLIGHT_PER_WORKER;
        let profile = Arc::new(settings.profile.clone());
        let fields = Fields::new(profile.paths())
            .map_err(|problem| Error::ProfileFields { profile: profile.name().to_owned(), problem })?;
        context.metrics.ttl.begin(profile.name());
        let state = State {
            engine: Engine::new(profile.clone(), Limits { in_flight_max, ..Limits::default() }),
            resource: None,
            needs_setup: true,
            watch: None,
            status: WatchStatus::default(),
            generation: 0,
            wakes_at_ms: 0,
            needs_recount: false,
        };
        Ok(TtlController {
            name: settings.name,
            workers: settings.workers,
            allows_cluster_scoped: settings.allows_cluster_scoped,
            profile,
            fields,
            context: context.clone(),
            queue: Queue::default(),
            state: Mutex::new(state),
            has_earlier_job: Condvar::new(),
        })
    }

    /// Puts due jobs into the queue until the program stops.
    fn schedule(&self) {
        let mut state = lock(&self.state);
        while !self.context.is_stopping() {
            if !self.context.leadership.is_leader() {
                // A standby queues nothing, because jobs that the leader deletes would pile up in its queue.
                drop(state);
                self.context.leadership.wait(|| self.context.is_stopping());
                state = lock(&self.state);
                continue;
            }
            let (now_ms, mut due) = (now_ms(), Vec::new());
            state.engine.take_due(now_ms, usize::MAX, &mut due);
            state.needs_recount |= !due.is_empty();
            due.into_iter().for_each(|due| self.queue.add(due));
            let latest_ms = now_ms.saturating_add(CLOCK_CHECK_MS);
            state.wakes_at_ms = state.engine.next_due_ms().map_or(latest_ms, |due_ms| due_ms.min(latest_ms));
            let wait_ms = u64::try_from(state.wakes_at_ms.saturating_sub(now_ms)).unwrap_or(0);
            let waited = self.has_earlier_job.wait_timeout(state, Duration::from_millis(wait_ms));
            state = waited.unwrap_or_else(PoisonError::into_inner).0;
        }
    }

    /// Deletes due jobs until the program stops.
    fn work(&self) {
        self.context.run_worker(&self.queue, |item| {
            let job = Job::clone(&item);
            let Some(outcome) = self.attempt(&job) else { return item.finish_without_retry() };
            item.finish_ok();
            self.finish(&job, &outcome);
        });
    }

    /// Runs one attempt to delete a job. Returns `None` if the program is stopping.
    fn attempt(&self, job: &Job) -> Option<Outcome> {
        let Some(resource) = lock(&self.state).resource.clone() else {
            return Some(Outcome::Failed("the resource is no longer served".into()));
        };
        let mut attempt = Attempt::new(self.profile.clone(), resource.clone(), job.clone());
        let step = |reply: Option<Reply>| {
            let now_ms = now_ms();
            let input = self.context.copy_input(|| {
                let (resource, job) = (resource.clone(), attempt.job().clone());
                let profile = self.profile.for_namespace(&job.namespace).into();
                Input::Step { profile, resource, job, now_ms, reply: reply.clone() }
            });
            let step = attempt.step(now_ms, reply);
            self.context.report_job_decision(input, || step.to_string());
            step
        };
        self.context.run_attempt(step, |request| self.send(request))
    }

    fn send(&self, request: &Request) -> Reply {
        // Time out reads after `PROOF_AGE_MAX`, because the attempt would discard a later reply (F2).
        let timeout = if matches!(request, Request::Read(_)) { PROOF_AGE_MAX } else { Duration::MAX };
        let parts = Parts::Fields(&self.fields);
        let (reply, _) = send(&self.context, request, gc_core::Reason::Expired, parts, timeout);
        if reply != Reply::Deleted {
            trace!("{request:?} -> {reply:?}");
        }
        reply
    }

    fn finish(&self, job: &Job, outcome: &Outcome) {
        let (mut state, mut reports) = (lock(&self.state), Vec::new());
        let (name, metrics) = (self.profile.name(), &self.context.metrics.ttl);
        metrics.outcome(name, outcome.as_str());
        match outcome {
            Outcome::Deleted { lateness_ms, .. } => metrics.late(name, *lateness_ms),
            other => debug!("{}: {name} {job}: {other:?}", self.name),
        }
        state.engine.finish(now_ms(), job, outcome, &mut reports);
        self.after_change(&mut state, reports);
    }

    /// Handles a watch event. `generation` identifies the watch that sent it.
    fn handle_event(&self, generation: u64, event: &WatchEvent<MetaRef<'_>>) -> ControlFlow<()> {
        let (mut guard, mut reports) = (lock(&self.state), Vec::new());
        let state = &mut *guard;
        if state.generation != generation || state.watch.is_none() {
            return ControlFlow::Break(());
        }
        let (name, was_listed) = (self.profile.name(), state.status.update(event));
        match event {
            WatchEvent::ListStarted => state.engine.begin_list(),
            WatchEvent::Listed(meta) | WatchEvent::Applied(meta)
                if !self.context.may_change_in(meta.namespace) => {}
            WatchEvent::Listed(meta) | WatchEvent::Applied(meta) => {
                let input = self.context.copy_input(|| {
                    let profile = self.profile.for_namespace(meta.namespace).into();
                    let fields = meta.fields.to_vec();
                    Input::Observed { profile, meta: meta.to_owned(), fields }
                });
                self.context.report_job_decision(input, || self.profile.verdict(meta).to_string());
                state.engine.observe(now_ms(), meta, &mut reports);
            }
            WatchEvent::Deleted(meta) => state.engine.delete(now_ms(), &Uid::new(meta.uid)),
            WatchEvent::ListDone(_) => {
                state.engine.end_list();
                if !was_listed {
                    info!("{}: {name} are listed and watched", self.name);
                }
            }
            WatchEvent::NamespacesListed(namespaces) => state.engine.end_list_by_namespace(namespaces),
            WatchEvent::Failed(error) if !state.status.works() => {
                warn!("{}: {name} cannot be listed; will retry: {error}", self.name);
            }
            WatchEvent::Failed(error) => {
                debug!("{}: the watch of {name} failed and will be tried again: {error}", self.name);
            }
            WatchEvent::Died => (state.watch, state.needs_setup) = (None, true),
            // Ignore events about the watch's progress. A stale watch is harmless, because each job is reread before it
            // is deleted.
            WatchEvent::Bookmark(_)
            | WatchEvent::VersionDecreased(_)
            | WatchEvent::Ended
            | WatchEvent::Probing
            | WatchEvent::Watching
            | WatchEvent::Resumed => return ControlFlow::Continue(()),
        }
        self.after_change(state, reports);
        ControlFlow::Continue(())
    }

    fn watch(self: &Arc<Self>, generation: u64, resource: &ApiResource) -> Result<Watch, ThreadError> {
        let fields = Some(self.fields.clone());
        let options = ReflectorOptions { fields, page_size: PAGE_SIZE, ..ReflectorOptions::default() };
        let controller = Arc::clone(self);
        let handle = move |event: WatchEvent<MetaRef<'_>>| controller.handle_event(generation, &event);
        Watch::start(&self.context.client, resource, options, handle)
    }

    /// Wakes the scheduler if a job is now due before its next wakeup. Logs the engine's reports and posts them as
    /// Events.
    fn after_change(&self, state: &mut State, reports: Vec<Report>) {
        state.needs_recount = true;
        if state.engine.next_due_ms().is_some_and(|due_ms| due_ms < state.wakes_at_ms) {
            self.has_earlier_job.notify_one();
        }
        for Report { job, reason, message } in reports {
            warn!("{}: {} {job}: {}: {message}", self.name, self.profile.name(), reason.as_str());
            // Post no Event for `TooManyJobs`, because it concerns the whole cluster and not this job.
            if let Some(resource) = state.resource.as_ref().filter(|_| reason != Reason::TooManyJobs) {
                let (api_version, kind) = (resource.api_version(), resource.kind.clone());
                let Job { namespace, name, uid, .. } = job;
                let object = Coordinate { api_version, kind, namespace, name, uid };
                self.context.recorder.warning(self.name, object, reason.as_str(), &message);
            }
        }
    }
}

impl Controller for TtlController {
    fn start(self: Arc<Self>, threads: &mut Threads) -> Result<(), ThreadError> {
        threads.start_workers("expire", self.workers, &self, Self::work)?;
        threads.workers.push(gc_threads::spawn("ttl", move || self.schedule())?);
        Ok(())
    }

    /// Starts or stops the watch (T4).
    fn discovered(self: Arc<Self>, discovery: &Discovery) {
        let (mut guard, name) = (lock(&self.state), self.profile.name());
        let state = &mut *guard;
        if state.generation == 0 {
            unserved_profile(&self.profile, discovery).iter().for_each(|message| warn!("{message}"));
        }
        let wanted = self.profile.resource();
        let found = if discovery.failed.iter().any(|(failed, _)| *failed == wanted.api_version()) {
            // A failed discovery does not show that the resource is gone.
            state.resource.clone()
        } else {
            let path = (&wanted.group, &wanted.version, &wanted.resource);
            let mut served = discovery.resources.iter();
            served.find(|it| (&it.group, &it.version, &it.resource) == path).cloned().map(Arc::new)
        };
        if !state.needs_setup && state.resource == found {
            return;
        }
        if state.watch.take().is_some() {
            info!("{}: {name} is no longer served as it was", self.name);
        }
        state.engine.stop();
        state.generation += 1;
        state.resource = found.clone();
        (state.needs_setup, state.status) = (false, WatchStatus::default());
        match found {
            None => info!("{}: {name} is not served yet", self.name),
            Some(resource) if !is_scope_eligible(&resource, self.allows_cluster_scoped) => warn!(
                "{name} are not deleted: they are cluster-scoped, and finished jobs are not; to delete them anyway, \
                 add --ttl-allowed-resources {name}"
            ),
            Some(resource) => match self.watch(state.generation, &resource) {
                Ok(watch) => state.watch = Some(watch),
                Err(error) => {
                    warn!("{}: {name} is not watched: {error}", self.name);
                    state.needs_setup = true;
                }
            },
        }
    }

    /// Also true if no watch is needed, because the resource is not served or its objects must not be deleted (T7).
    fn is_watched(&self) -> bool {
        let state = lock(&self.state);
        !state.needs_setup && (state.watch.is_none() || state.status.works())
    }

    /// Updates the job counts in the metrics, which iterates over all jobs.
    fn tick(&self) {
        let mut state = lock(&self.state);
        if std::mem::take(&mut state.needs_recount) {
            self.context.metrics.ttl.jobs(self.profile.name(), state.engine.counts(now_ms()));
        }
    }

    fn stop(&self) -> Option<JoinHandle<()>> {
        self.queue.shut_down();
        let mut state = lock(&self.state);
        self.has_earlier_job.notify_one();
        state.watch.take().map(|watch| watch.thread)
    }
}
