//! Simulated workers. Sending a request, handling it on the server and processing the reply are separate steps, so that
//! other events can interleave.

use gc_core::{
    DeleteAttempt, OrphanAttempt, OrphanStep, Outcome, PatchedField, ReleaseAttempt, Reply, Request, Step,
    Target,
};
use gc_core::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER};
use gc_graph::Uid;

use super::collector::Collector;
use super::link::{Link, text};
use super::random::Random;
use super::truth::{Cause, Check, Violation, short_uid};

/// A worker of the delete queue or of the orphan queue.
#[derive(Debug)]
pub(super) struct Worker {
    pub is_orphan: bool,
    pub job: Option<Job>,
}

/// A running attempt.
#[derive(Debug)]
pub(super) struct Job {
    pub uid: Uid,
    since: u64,
    attempt: Attempt,
    pub traffic: Traffic,
    owner: OwnerRead,
    /// In an orphan attempt: the concurrent operations that each remove the owner reference from one dependent.
    pub releases: Vec<Release>,
}

/// Whether an attempt reads an owner itself, or waits for another worker's read. As in gc-daemon, workers that need the
/// same owner share one read.
#[derive(Debug)]
enum OwnerRead {
    None,
    Reads(Target),
    WaitsFor(Target),
}

#[derive(Debug)]
enum Attempt {
    Delete(Box<DeleteAttempt>),
    Orphan(Box<OrphanAttempt>),
}

#[derive(Debug)]
pub(super) struct Release {
    attempt: ReleaseAttempt,
    pub traffic: Traffic,
}

/// The state of a request.
#[derive(Debug)]
pub(super) enum Traffic {
    /// There is no request.
    None,
    /// The request is on its way to the server.
    Sent(Request),
    /// The reply is on its way back.
    Back(Reply),
}

impl Traffic {
    /// Sends a request. As in gc-daemon, a write fails while `GraphBuilder::is_collecting` is false (S7).
    ///
    /// During an outage, the request fails at once, except that reads hang if `Link::keeps_reads` is set. Writes never
    /// hang here, although they can with a real server; see "What remains" in SAFETY.md.
    fn send(request: Request, collector: &Collector, link: &mut Link) -> Traffic {
        let is_read = matches!(request, Request::Read(_));
        if !is_read && !collector.builder.is_collecting() {
            return Traffic::Back(Reply::Failed("nothing is written while no attempt may begin".into()));
        }
        if link.is_away() && !(is_read && link.keeps_reads) {
            link.requests += 1;
            return Traffic::Back(Reply::Failed("the connection was cut".into()));
        }
        Traffic::Sent(request)
    }

    /// Whether the next step is possible now. A read may hang until an outage ends. While the collector is paused, the
    /// only possible step is that a request reaches the server.
    fn can_step(&self, link: &Link, is_paused: bool) -> bool {
        match self {
            Traffic::Sent(Request::Read(_)) => !(link.keeps_reads && link.is_away()),
            Traffic::Sent(_) => true,
            Traffic::None | Traffic::Back(_) => !is_paused,
        }
    }
}

impl Worker {
    pub(super) fn for_deletion() -> Worker {
        Worker { is_orphan: false, job: None }
    }

    pub(super) fn for_orphaning() -> Worker {
        Worker { is_orphan: true, job: None }
    }

    fn reads(&self, owner: &Target) -> bool {
        self.job.as_ref().is_some_and(|job| matches!(&job.owner, OwnerRead::Reads(read) if read == owner))
    }

    /// Whether the worker has a job that can take a step now.
    pub(super) fn can_step(&self, link: &Link, is_paused: bool) -> bool {
        self.job.as_ref().is_some_and(|job| match &job.releases[..] {
            [] => job.traffic.can_step(link, is_paused),
            releases => releases.iter().any(|release| release.traffic.can_step(link, is_paused)),
        })
    }

    /// The requests that may still reach the server after the collector was killed.
    pub(super) fn into_sent_requests(self, life: u32) -> Vec<(Request, Cause)> {
        let Some(job) = self.job else { return Vec::new() };
        let mut sent = Vec::new();
        let since = job.since;
        for traffic in std::iter::once(job.traffic).chain(job.releases.into_iter().map(|r| r.traffic)) {
            if let Traffic::Sent(request) = traffic {
                let is_delete = matches!(request, Request::Delete { .. });
                sent.push((request, Cause { since, life, is_delete }));
            }
        }
        sent
    }
}

/// Fails all in-flight requests, because no server is running. If `reads_hang` is set, reads stay in flight.
pub(super) fn fail_requests(workers: &mut [Worker], reads_hang: bool) {
    let jobs = workers.iter_mut().filter_map(|worker| worker.job.as_mut());
    for traffic in jobs.flat_map(|job| {
        std::iter::once(&mut job.traffic).chain(job.releases.iter_mut().map(|r| &mut r.traffic))
    }) {
        let stays = reads_hang && matches!(traffic, Traffic::Sent(Request::Read(_)));
        if !stays && matches!(traffic, Traffic::Sent(_)) {
            *traffic = Traffic::Back(Reply::Failed("the connection was cut".into()));
        }
    }
}

/// Runs the next step of a worker.
pub(super) fn step(
    collector: &mut Collector,
    number: usize,
    link: &mut Link,
    chance: &mut Random,
    is_paused: bool,
) -> Result<String, Violation> {
    let Some(worker) = collector.workers.get_mut(number) else { return Ok(String::new()) };
    let is_orphan = worker.is_orphan;
    let Some(mut job) = worker.job.take() else {
        let queue = if is_orphan { &mut collector.to_orphan } else { &mut collector.to_delete };
        let Some(uid) = queue.get(link.now) else { return Ok(String::new()) };
        let mut job = Job::new(uid, is_orphan, link.truth.step);
        let text = job.advance(collector, link)?;
        return Ok(finish(collector, number, link, job, text));
    };
    let text = if collector.workers.iter().any(|other| job.waits_for(other)) {
        StepResult::Step("waits for another's read".into())
    } else if job.releases.is_empty() {
        match std::mem::replace(&mut job.traffic, Traffic::None) {
            Traffic::Sent(request) => {
                let reply = link.send(&request, &job.cause(&request, link.truth.life))?;
                let text = text!(link, "{} -> {}", show_request(&request), show_reply(&reply));
                job.traffic = Traffic::Back(reply);
                StepResult::Step(text)
            }
            back => {
                job.traffic = back;
                job.advance(collector, link)?
            }
        }
    } else {
        job.release(collector, link, chance, is_paused)?
    };
    Ok(finish(collector, number, link, job, text))
}

enum StepResult {
    Step(String),
    Done(Outcome),
}

fn finish(collector: &mut Collector, number: usize, link: &mut Link, job: Job, result: StepResult) -> String {
    let uid = short_uid(&job.uid.to_string()).to_owned();
    let Some(worker) = collector.workers.get_mut(number) else { return String::new() };
    match result {
        StepResult::Step(text) => {
            worker.job = Some(job);
            text!(link, "{uid}: {text}")
        }
        StepResult::Done(outcome) => {
            let text = text!(link, "{uid}: {outcome}");
            let is_orphan = worker.is_orphan;
            collector.settle(link.now, &job.uid, is_orphan, outcome);
            text
        }
    }
}

impl Job {
    fn new(uid: Uid, is_orphan: bool, since: u64) -> Job {
        let attempt = if is_orphan {
            Attempt::Orphan(Box::new(OrphanAttempt::new(uid.clone())))
        } else {
            Attempt::Delete(Box::new(DeleteAttempt::new(uid.clone())))
        };
        Job { uid, since, attempt, traffic: Traffic::None, owner: OwnerRead::None, releases: Vec::new() }
    }

    fn cause(&self, request: &Request, life: u32) -> Cause {
        Cause { since: self.since, life, is_delete: matches!(request, Request::Delete { .. }) }
    }

    /// Advances the attempt by one step, passing it the reply if one has arrived. Returns a description of the step, or
    /// the attempt's outcome.
    fn advance(&mut self, collector: &mut Collector, link: &mut Link) -> Result<StepResult, Violation> {
        let reply = match std::mem::replace(&mut self.traffic, Traffic::None) {
            Traffic::Back(reply) => Some(reply),
            Traffic::None | Traffic::Sent(_) => None,
        };
        let state = &mut collector.state;
        state.set_now(link.now);
        let request = match &mut self.attempt {
            Attempt::Delete(attempt) => match attempt.step(state, link.now, reply) {
                Step::Done(outcome) => return Ok(StepResult::Done(outcome)),
                Step::Call(request) => request,
            },
            Attempt::Orphan(attempt) => match attempt.step(state, link.now, reply) {
                OrphanStep::Done(outcome) => return Ok(StepResult::Done(outcome)),
                OrphanStep::Call(request) => request,
                OrphanStep::Search(search) => {
                    let found = link.search(&search)?;
                    let text = text!(link, "searches for dependents: {found:?}");
                    attempt.searched(found);
                    return Ok(StepResult::Step(text));
                }
                OrphanStep::Release(releases) => {
                    let text = format!("releases {} dependents", releases.len());
                    let release = |attempt| Release { attempt, traffic: Traffic::None };
                    self.releases = releases.into_iter().map(release).collect();
                    return Ok(StepResult::Step(text));
                }
            },
        };
        self.check(&request, link)?;
        self.owner = self.reading_or_waiting(&request, collector);
        if let OwnerRead::WaitsFor(owner) = &self.owner {
            return Ok(StepResult::Step(text!(link, "lets another read {owner}")));
        }
        let text = text!(link, "sends {}", show_request(&request));
        self.traffic = Traffic::send(request, collector, link);
        Ok(StepResult::Step(text))
    }

    /// Decides whether to read the owner or to wait for another worker's read. An attempt that has already waited reads
    /// the owner itself, because the other worker's read gave no usable result.
    fn reading_or_waiting(&self, request: &Request, collector: &Collector) -> OwnerRead {
        match (&self.attempt, request) {
            (Attempt::Delete(attempt), Request::Read(owner)) if attempt.reads_owner() => {
                let has_waited = matches!(self.owner, OwnerRead::WaitsFor(_));
                let is_read = || collector.workers.iter().any(|other| other.reads(owner));
                if !has_waited && is_read() {
                    OwnerRead::WaitsFor(owner.clone())
                } else {
                    OwnerRead::Reads(owner.clone())
                }
            }
            _ => OwnerRead::None,
        }
    }

    fn waits_for(&self, other: &Worker) -> bool {
        matches!(&self.owner, OwnerRead::WaitsFor(owner) if other.reads(owner))
    }

    /// Checks a request before it is sent: a write must have preconditions, and must not remove a finalizer too early.
    fn check(&self, request: &Request, link: &Link) -> Result<(), Violation> {
        let is_orphan = matches!(self.attempt, Attempt::Orphan(_));
        link.truth.unless_ignored(check_preconditions(request, is_orphan))?;
        // During an outage the patch fails anyway, so it needs no check.
        if let Request::Patch { change: PatchedField::Finalizers, body, .. } = request
            && !link.is_away()
        {
            let finalizer = match self.attempt {
                Attempt::Delete(_) => FOREGROUND_FINALIZER,
                Attempt::Orphan(_) => ORPHAN_FINALIZER,
            };
            let judged = link.truth.judge_release(&self.uid.to_string(), body, finalizer);
            link.truth.unless_ignored(judged)?;
        }
        Ok(())
    }

    /// Advances the orphaning of one dependent by one step. The dependent is picked at random from the entries of
    /// `releases` that are ready.
    fn release(
        &mut self,
        collector: &mut Collector,
        link: &mut Link,
        chance: &mut Random,
        is_paused: bool,
    ) -> Result<StepResult, Violation> {
        let releases = self.releases.iter().enumerate();
        let ready: Vec<usize> =
            releases.filter(|(_, it)| it.traffic.can_step(link, is_paused)).map(|(at, _)| at).collect();
        let at = chance.pick(&ready).copied().unwrap_or_default();
        let (since, life) = (self.since, link.truth.life);
        let Some(release) = self.releases.get_mut(at) else { return Ok(StepResult::Step(String::new())) };
        let uid = short_uid(&release.attempt.uid().to_string()).to_owned();
        let text = match std::mem::replace(&mut release.traffic, Traffic::None) {
            Traffic::Sent(request) => {
                let reply = link.send(&request, &Cause { since, life, is_delete: false })?;
                let text = text!(link, "{} -> {}", show_request(&request), show_reply(&reply));
                release.traffic = Traffic::Back(reply);
                text
            }
            traffic => {
                let reply = if let Traffic::Back(reply) = traffic { Some(reply) } else { None };
                collector.state.set_now(link.now);
                match release.attempt.step(&mut collector.state, link.now, reply) {
                    Step::Call(request) => {
                        link.truth.unless_ignored(check_preconditions(&request, true))?;
                        let text = text!(link, "sends {}", show_request(&request));
                        release.traffic = Traffic::send(request, collector, link);
                        text
                    }
                    Step::Done(outcome) => {
                        let text = text!(link, "{outcome}");
                        let done = self.releases.swap_remove(at);
                        if let Attempt::Orphan(attempt) = &mut self.attempt {
                            attempt.released(done.attempt.uid(), outcome);
                        }
                        text
                    }
                }
            }
        };
        Ok(StepResult::Step(text!(link, "dependent {uid}: {text}")))
    }
}

/// Checks that every DELETE and PATCH has UID and resourceVersion preconditions. A patch that orphans a dependent needs
/// only the UID, because it is correct at any resourceVersion.
pub(super) fn check_preconditions(request: &Request, is_orphan: bool) -> Result<(), Violation> {
    let complain = |what: &str| Err(Violation::new(Check::Precondition, format!("{what}: {request:?}")));
    match request {
        Request::Read(_) => Ok(()),
        Request::Delete { uid, resource_version, .. } if uid.is_empty() || resource_version.is_empty() => {
            complain("a DELETE without UID or version")
        }
        Request::Delete { .. } => Ok(()),
        Request::Patch { body, change, .. } => {
            let has = |field: &str| precondition(body, field).is_some_and(|text| !text.is_empty());
            let releases = is_orphan && *change == PatchedField::OwnerReferences;
            match (has("uid"), has("resourceVersion")) {
                (false, _) => complain("a PATCH without UID"),
                (true, false) if !releases => complain("a PATCH without version"),
                _ => Ok(()),
            }
        }
    }
}

/// Extracts the precondition `field` (`uid` or `resourceVersion`) from a patch.
pub(super) fn precondition(patch: &str, field: &str) -> Option<String> {
    let patch: serde_json::Value = serde_json::from_str(patch).unwrap_or_default();
    let path = format!("/metadata/{field}");
    let operation = patch.as_array().into_iter().flatten().find(|operation| operation["path"] == *path);
    let value = operation.map_or(&patch["metadata"][field], |operation| &operation["value"]);
    value.as_str().map(str::to_owned)
}

pub(super) fn show_request(request: &Request) -> String {
    match request {
        Request::Read(target) => format!("GET {target}"),
        Request::Delete { target, resource_version, policy, .. } => {
            format!("DELETE {target} v{resource_version} {policy}")
        }
        Request::Patch { target, body, .. } => format!("PATCH {target} {body}"),
    }
}

pub(super) fn show_reply(reply: &Reply) -> String {
    match reply {
        Reply::Object(live) => {
            let deleting = if live.being_deleted { " deleting" } else { "" };
            format!("{} v{}{deleting}", short_uid(&live.uid), live.resource_version)
        }
        other => format!("{other:?}"),
    }
}
