//! Simulated workers. Sending a request, handling it on the server and processing the reply are separate steps, so that
//! other events can interleave.

use gc_api::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER, Outcome, PatchedField, Request, Step, Target};
use gc_core::{DeleteAttempt, OrphanAttempt, OrphanStep, ReleaseAttempt};
use gc_graph::Uid;

use super::Collector;
use crate::random::Random;
use crate::simulation::link::{Link, text};
use crate::simulation::traffic::{Traffic, check_preconditions, show_request};
use crate::simulation::truth::{Violation, short_uid};

/// A worker of the delete queue or of the orphan queue.
#[derive(Debug)]
pub(in crate::simulation) struct Worker {
    pub is_orphan: bool,
    pub job: Option<Job>,
}

/// A running attempt.
#[derive(Debug)]
pub(in crate::simulation) struct Job {
    pub uid: Uid,
    /// The step in which the attempt began.
    pub since: u64,
    attempt: Attempt,
    traffic: Traffic,
    owner: OwnerRead,
    /// In an orphan attempt: the concurrent operations that each remove the owner reference from one dependent.
    releases: Vec<Release>,
    /// In an orphan attempt: the dependents that were known at its beginning, and whose release it has not tried.
    skipped: Vec<Uid>,
    has_failed_release: bool,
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
struct Release {
    attempt: ReleaseAttempt,
    traffic: Traffic,
}

impl Worker {
    fn reads(&self, owner: &Target) -> bool {
        self.job.as_ref().is_some_and(|job| matches!(&job.owner, OwnerRead::Reads(read) if read == owner))
    }

    /// Whether the worker has a running attempt that can take a step now.
    pub(in crate::simulation) fn can_step(&self, link: &Link, is_paused: bool) -> bool {
        self.job.as_ref().is_some_and(|job| match &job.releases[..] {
            [] => job.traffic.can_step(link, is_paused),
            releases => releases.iter().any(|release| release.traffic.can_step(link, is_paused)),
        })
    }
}

pub(in crate::simulation) fn step(
    collector: &mut Collector,
    number: usize,
    link: &mut Link,
    chance: &mut Random,
    is_paused: bool,
) -> Result<String, Violation> {
    let is_orphan = collector.workers[number].is_orphan;
    let queue = if is_orphan { &mut collector.to_orphan } else { &mut collector.to_delete };
    let next_job = || Some(Job::new(queue.get(link.now)?, is_orphan, link.truth.step));
    let Some(mut job) = collector.workers[number].job.take().or_else(next_job) else {
        return Ok(String::new());
    };
    if is_orphan && job.since == link.truth.step {
        job.skipped = collector.known_dependents(&job.uid);
    }
    let result = if collector.workers.iter().any(|other| job.waits_for(other)) {
        StepResult::Step("waits for another's read".into())
    } else if !job.releases.is_empty() {
        StepResult::Step(job.release(collector, link, chance, is_paused)?)
    } else if let Some(text) = job.traffic.arrive(link, job.since)? {
        StepResult::Step(text)
    } else {
        job.advance(collector, link)?
    };
    let uid = short_uid(&job.uid.to_string()).to_owned();
    match result {
        StepResult::Step(text) => {
            collector.workers[number].job = Some(job);
            Ok(text!(link, "{uid}: {text}"))
        }
        StepResult::Done(outcome) => {
            let text = text!(link, "{uid}: {outcome}");
            if job.has_failed_release {
                for dependent in &job.skipped {
                    link.truth.note_skipped(dependent.to_string(), job.uid.to_string(), job.since);
                }
            }
            collector.settle(link.now, &job.uid, is_orphan, outcome);
            Ok(text)
        }
    }
}

enum StepResult {
    Step(String),
    Done(Outcome),
}

impl Job {
    fn new(uid: Uid, is_orphan: bool, since: u64) -> Job {
        let attempt = if is_orphan {
            Attempt::Orphan(Box::new(OrphanAttempt::new(uid.clone())))
        } else {
            Attempt::Delete(Box::new(DeleteAttempt::new(uid.clone())))
        };
        Job {
            uid,
            since,
            attempt,
            traffic: Traffic::None,
            owner: OwnerRead::None,
            releases: Vec::new(),
            skipped: Vec::new(),
            has_failed_release: false,
        }
    }

    /// The state of each request of the attempt.
    pub(in crate::simulation) fn all_traffic(&mut self) -> impl Iterator<Item = &mut Traffic> {
        std::iter::once(&mut self.traffic).chain(self.releases.iter_mut().map(|release| &mut release.traffic))
    }

    /// Advances the attempt by one step, passing it the reply if one has arrived. Returns a description of the step, or
    /// the attempt's outcome.
    fn advance(&mut self, collector: &mut Collector, link: &mut Link) -> Result<StepResult, Violation> {
        let reply = self.traffic.take_reply();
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
        self.traffic = Traffic::send(request, collector.builder.is_collecting(), link);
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
            let finalizer = if is_orphan { ORPHAN_FINALIZER } else { FOREGROUND_FINALIZER };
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
    ) -> Result<String, Violation> {
        let releases = self.releases.iter().enumerate();
        let ready: Vec<usize> =
            releases.filter(|(_, it)| it.traffic.can_step(link, is_paused)).map(|(at, _)| at).collect();
        let at = chance.pick(&ready).copied().unwrap_or_default();
        let release = &mut self.releases[at];
        let uid = short_uid(&release.attempt.uid().to_string()).to_owned();
        if let Some(text) = release.traffic.arrive(link, self.since)? {
            return Ok(text!(link, "dependent {uid}: {text}"));
        }
        collector.state.set_now(link.now);
        match release.attempt.step(&mut collector.state, link.now, release.traffic.take_reply()) {
            Step::Call(request) => {
                link.truth.unless_ignored(check_preconditions(&request, true))?;
                let text = text!(link, "dependent {uid}: sends {}", show_request(&request));
                release.traffic = Traffic::send(request, collector.builder.is_collecting(), link);
                Ok(text)
            }
            Step::Done(outcome) => {
                let text = text!(link, "dependent {uid}: {outcome}");
                let done = self.releases.swap_remove(at);
                self.skipped.retain(|uid| uid != done.attempt.uid());
                self.has_failed_release |= !matches!(outcome, Outcome::Forget(_));
                if let Attempt::Orphan(attempt) = &mut self.attempt {
                    attempt.released(done.attempt.uid(), outcome);
                }
                Ok(text)
            }
        }
    }
}
