//! The TTL controller, in simulations with Jobs: gc-core's TTL engine and attempts, run step by step in one thread.
//! Unlike in gc-daemon, the engine and the graph share one watch of Jobs.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, MetaBatch, Reply, Request, Step};
use gc_client::wire::{Format, read_object_fields};
use gc_client::{Field, Fields, MetaRef, ObjectFields, WatchEvent};
use gc_core::ttl::{Attempt, Engine, Gone, Job, Limits, Outcome, Profile};
use gc_graph::Uid;
use serde_json::Value;

use super::Mistake;
use super::kinds::JOB;
use super::link::{CUT, Link, reply, text};
use super::traffic::{Traffic, check_preconditions, show_request as show};
use super::truth::{Violation, short_uid};
use crate::sim::{Response, lend_meta};

const WORKERS: usize = 2;
/// The longest interval between two reads of the clock. gc-daemon rereads the clock because it may have jumped.
const TICK: Duration = Duration::from_secs(5);

/// The TTL controller. A restart of the collector creates a new one.
pub(super) struct TtlController {
    engine: Engine,
    profile: Arc<Profile>,
    /// The fields that the controller reads from a Job.
    fields: Fields,
    resource: Arc<ApiResource>,
    workers: [Option<Running>; WORKERS],
    /// When the controller last read its clock, and how many milliseconds that clock was ahead of the server's at that
    /// time.
    last_clock_read: (Duration, i64),
}

/// A running attempt.
struct Running {
    attempt: Attempt,
    traffic: Traffic,
}

impl TtlController {
    pub(super) fn new(now: Duration) -> Option<TtlController> {
        let profile = Arc::new(Profile::batch_job());
        let limits = Limits { in_flight_max: WORKERS, ..Limits::default() };
        let engine = Engine::new(profile.clone(), limits);
        let fields = Fields::new(profile.paths().iter().cloned()).ok()?;
        let resource =
            Arc::new(ApiResource { kind: JOB.kind.into(), namespaced: true, ..profile.resource().clone() });
        let workers = [const { None }; WORKERS];
        Some(TtlController { engine, profile, fields, resource, workers, last_clock_read: (now, 0) })
    }

    /// Handles an event from the watch of Jobs.
    pub(super) fn handle_event(&mut self, link: &Link, event: &WatchEvent<MetaBatch>) {
        let now_ms = link.clock_ms();
        match event {
            WatchEvent::ListStarted => self.engine.begin_list(),
            WatchEvent::ListDone(_) => self.engine.end_list(),
            WatchEvent::Listed(jobs) | WatchEvent::Applied(jobs) => jobs.for_each(|meta| {
                if let Some(job) = link.truth.jobs.version(meta.uid, meta.resource_version) {
                    lend_job(&self.profile, job, |meta| {
                        self.engine.observe(now_ms, meta, &mut Vec::new());
                    });
                }
            }),
            WatchEvent::Deleted(jobs) => jobs.for_each(|meta| {
                self.engine.delete(now_ms, &Uid::new(meta.uid));
            }),
            WatchEvent::Bookmark(_)
            | WatchEvent::VersionDecreased(_)
            | WatchEvent::Ended
            | WatchEvent::Probing
            | WatchEvent::Watching
            | WatchEvent::Resumed
            | WatchEvent::NamespacesListed(_)
            | WatchEvent::Failed(_)
            | WatchEvent::Died => {}
        }
    }

    /// Stops the controller, because Jobs are no longer served.
    pub(super) fn stop(&mut self) {
        self.engine.stop();
    }

    /// Returns the workers that can take a step now, and the next wake-up time. The controller wakes up when a Job is
    /// due. If its clock has jumped, it also wakes up to reread the clock.
    pub(super) fn moves(&self, link: &Link) -> (Vec<usize>, Duration) {
        let due = self.engine.next_due_ms().map_or(Duration::MAX, |due_ms| link.at_clock(due_ms));
        // gc-daemon rereads the clock every `TICK`. This has no effect unless the clock has jumped, so the simulation
        // schedules a tick only after a jump.
        let has_jumped = self.last_clock_read.1 != link.clock_ahead_ms;
        let tick = if has_jumped { self.last_clock_read.0 + TICK } else { Duration::MAX };
        let wake = due.min(tick.max(link.now));
        let mut workers: Vec<usize> = (0..WORKERS).filter(|&number| self.workers[number].is_some()).collect();
        workers.extend(self.workers.iter().position(Option::is_none).filter(|_| wake <= link.now));
        (workers, wake)
    }

    /// The requests that are on their way to the server, each with the index of its worker. They can still arrive while
    /// the collector is paused, or after it was killed.
    pub(super) fn sent(&self) -> impl Iterator<Item = (usize, &Request)> {
        self.workers
            .iter()
            .enumerate()
            .filter_map(|(number, job)| Some((number, job.as_ref()?.traffic.sent()?)))
    }

    /// Whether no attempt is running, and no Job waits for its TTL.
    pub(super) fn is_settled(&self) -> bool {
        self.workers.iter().all(Option::is_none) && self.engine.jobs().all(|(job, ..)| job.due_ms.is_none())
    }

    /// Describes the Jobs that the engine still tracks, for the message of a `Check::NoRest` failure.
    pub(super) fn describe_unfinished_work(&self) -> String {
        let shown = self.engine.jobs().map(|(job, stage, at_ms)| format!("{job} {stage:?} at {at_ms}"));
        shown.collect::<Vec<_>>().join(", ")
    }

    /// Fails all in-flight requests, because no server is running.
    pub(super) fn fail_requests(&mut self) {
        let reads_hang = false;
        self.workers.iter_mut().flatten().for_each(|job| job.traffic.fail_in_flight(reads_hang));
    }

    pub(super) fn step(&mut self, number: usize, link: &mut Link) -> Result<String, Violation> {
        self.last_clock_read = (link.now, link.clock_ahead_ms);
        let Some(mut job) = self.workers[number].take() else { return self.begin(number, link) };
        let Some(request) = job.traffic.sent() else { return self.advance(number, job, link) };
        let reply = self.send(request, link)?;
        let text = text!(link, "{} -> {}", show(request), show_reply(&self.profile, &reply));
        job.traffic = Traffic::Back(reply);
        self.workers[number] = Some(job);
        Ok(text)
    }

    fn begin(&mut self, number: usize, link: &mut Link) -> Result<String, Violation> {
        let mut due = Vec::new();
        self.engine.take_due(link.clock_ms(), 1, &mut due);
        let Some(due) = due.pop() else { return Ok("looks at the clock".into()) };
        if link.mistake == Some(Mistake::ExpireAsObserved) {
            return self.expire_as_observed(&due, link);
        }
        let attempt = Attempt::new(self.profile.clone(), self.resource.clone(), due);
        self.advance(number, Running { attempt, traffic: Traffic::None }, link)
    }

    fn advance(&mut self, number: usize, mut job: Running, link: &mut Link) -> Result<String, Violation> {
        match job.attempt.step(link.clock_ms(), job.traffic.take_reply()) {
            Step::Call(request) => {
                link.truth.unless_ignored(check_preconditions(&request, false))?;
                let text = text!(link, "sends {}", show(&request));
                job.traffic = if link.is_away() {
                    link.requests += 1;
                    Traffic::Back(Reply::Failed(CUT.into()))
                } else {
                    Traffic::Sent(request)
                };
                self.workers[number] = Some(job);
                Ok(text)
            }
            Step::Done(outcome) => {
                let due = job.attempt.job();
                let text = text!(link, "{} {outcome:?}", short_uid(&due.uid.to_string()));
                self.engine.finish(link.clock_ms(), due, &outcome, &mut Vec::new());
                let is_denied = matches!(outcome, Outcome::Gone(Gone::NotFound));
                if is_denied && link.mistake == Some(Mistake::ExpireDeniedOnce) {
                    self.engine.delete(link.clock_ms(), &due.uid);
                }
                Ok(text)
            }
        }
    }

    /// Sends a request, and converts the response to a `Reply`, as gc-client does.
    fn send(&self, request: &Request, link: &mut Link) -> Result<Reply, Violation> {
        Ok(match (request, link.send_expiry(request)?) {
            (_, None) => Reply::Failed("no answer in time".into()),
            (Request::Read(_), Some(response)) if response.code == 200 => self.object(&response, link),
            (_, Some(response)) => reply(request, &response),
        })
    }

    fn object(&self, response: &Response, link: &Link) -> Reply {
        let (meta, values) = match read_object_fields(Format::Json, response.body_bytes(), Some(&self.fields))
        {
            Ok(read) => read,
            Err(error) => return Reply::Failed(error.to_string()),
        };
        // Round down to whole seconds, like the HTTP `Date` header.
        let server_time_ms = Some(link.server_ms() / 1_000 * 1_000);
        let server_time_ms = server_time_ms.filter(|_| link.mistake != Some(Mistake::ExpireByOwnClock));
        Reply::Fields(ObjectFields { meta, values, server_time_ms })
    }

    /// Deletes a Job without reading it first ([`Mistake::ExpireAsObserved`]).
    fn expire_as_observed(&mut self, due: &Job, link: &mut Link) -> Result<String, Violation> {
        let target = gc_api::Target {
            resource: self.resource.clone(),
            namespace: due.namespace.clone(),
            name: due.name.clone(),
        };
        let (uid, policy) = (due.uid.clone(), self.profile.propagation());
        let request = Request::Delete { target, uid, resource_version: String::new(), policy };
        let outcome = match self.send(&request, link)? {
            Reply::Deleted => Outcome::Deleted { due_ms: due.due_ms.unwrap_or_default(), lateness_ms: 0 },
            other => Outcome::Failed(format!("{other:?}")),
        };
        self.engine.finish(link.clock_ms(), due, &outcome, &mut Vec::new());
        Ok(text!(link, "{} -> {outcome:?}", show(&request)))
    }
}

fn show_reply(profile: &Profile, reply: &Reply) -> String {
    match reply {
        Reply::Fields(read) => {
            let verdict = read.meta.lend(&read.values, |meta| profile.verdict(meta));
            format!("{} v{} {verdict:?}", short_uid(&read.meta.uid), read.meta.resource_version)
        }
        other => format!("{other:?}"),
    }
}

/// Passes a Job's metadata and TTL fields to `call`, as gc-client would decode them.
fn lend_job(profile: &Profile, job: &Value, call: impl FnOnce(&MetaRef<'_>)) {
    let field = |path: &Vec<String>| {
        let value = path.iter().try_fold(job, |value, key| value.get(key));
        value.filter(|value| !value.is_null()).map_or(Field::Absent, |value| Field::Value(value.clone()))
    };
    let fields: Vec<Field> = profile.paths().iter().map(field).collect();
    lend_meta(job, |meta| call(&MetaRef { fields: &fields, ..meta }));
}
