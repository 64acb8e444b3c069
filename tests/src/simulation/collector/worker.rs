//! Steps the workers of gc-workers, and checks what they send. Sending a request, handling it on the server and
//! processing the reply are separate steps, so that other events can interleave.

use std::sync::Arc;
use std::task::{Context, Poll, Waker};
use std::time::Duration;

use gc_api::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER, Outcome, PatchedField, Request};
use gc_fair::{Ending, Job, NextRun};
use gc_graph::Uid;

use super::Collector;
use super::host::{Flight, Note, Reason, Suspended, Wait};
use crate::random::Random;
use crate::simulation::link::{Link, text};
use crate::simulation::outages::Gateway;
use crate::simulation::traffic::{Traffic, check_preconditions, show_request};
use crate::simulation::truth::{Violation, short_uid};

/// A worker of the delete queue or of the orphan queue.
pub(in crate::simulation) struct Worker {
    pub job: Job,
    pub attempt: Option<Attempt>,
}

/// A running attempt.
pub(in crate::simulation) struct Attempt {
    pub uid: Uid,
    pub history: History,
    run: Suspended<'static, Option<Ending>>,
}

/// What the checks know about an attempt.
#[derive(Debug, Default)]
pub(in crate::simulation) struct History {
    /// The step in which the attempt began.
    pub since: u64,
    /// In an orphan attempt: the dependents that were known at its beginning, and whose release it has not tried.
    skipped: Vec<Uid>,
    failed_releases: Vec<Uid>,
    /// Whether it goes on after a search.
    is_parked: bool,
}

impl Wait {
    /// When the next step of this wait is possible. `None` if that has to wait until the collector's pause ends.
    pub(in crate::simulation) fn next_step_at(&self, link: &Link, is_paused: bool) -> Option<Duration> {
        match &self.reason {
            Reason::Reply(flight) if flight.traffic.can_step(link, is_paused) => Some(self.due_at),
            _ if is_paused => None,
            // A read hangs until the outage ends.
            Reason::Reply(_) => Some(link.down_until),
            Reason::Start | Reason::Signal(_) | Reason::Seat(_) => Some(self.due_at),
        }
    }
}

impl Collector {
    /// Begins an attempt of this worker, lets one of its requests arrive, or resumes it until it waits again.
    pub(in crate::simulation) fn step_worker(
        &mut self,
        number: usize,
        link: &mut Link,
        chance: &mut Random,
        is_paused: bool,
    ) -> Result<String, Violation> {
        let job = self.workers[number].job;
        let Some(mut attempt) = self.workers[number].attempt.take().or_else(|| self.begin(job, link)) else {
            return Ok(String::new());
        };
        let uid = text!(link, "{}", short_uid(&attempt.uid.to_string()));
        let text = match self.choose_wait(number, &attempt, link, chance, is_paused)? {
            Some(arrival) => arrival,
            None => {
                let result = attempt.run.as_mut().poll(&mut Context::from_waker(Waker::noop()));
                self.take_notes(&mut attempt);
                if let Poll::Ready(ending) = result {
                    let text =
                        text!(link, "{uid}: {}", ending.as_ref().map(Ending::to_string).unwrap_or_default());
                    self.end(job, attempt, ending, link);
                    return Ok(text);
                }
                self.send_new_requests(number, &attempt, link)?
            }
        };
        self.workers[number].attempt = Some(attempt);
        Ok(text!(link, "{uid}: {text}"))
    }

    fn begin(&self, job: Job, link: &mut Link) -> Option<Attempt> {
        let uid = self.process.parts().queue(job).get(link.now)?;
        link.gateway.iter_mut().for_each(Gateway::count_attempt);
        let skipped = if job == Job::Orphan { self.known_dependents(&uid) } else { Vec::new() };
        let process = Arc::clone(&self.process);
        let object = uid.clone();
        let run = Box::pin(async move { gc_workers::attempt(&*process, job, &object).await });
        Some(Attempt { uid, history: History { since: link.truth.step, skipped, ..History::default() }, run })
    }

    /// Picks one of the worker's waits. If its request arrives now, returns a description. Otherwise the wait ends.
    fn choose_wait(
        &self,
        number: usize,
        attempt: &Attempt,
        link: &mut Link,
        chance: &mut Random,
        is_paused: bool,
    ) -> Result<Option<String>, Violation> {
        let parts = &mut *self.process.parts();
        (parts.running, parts.is_collecting) = (number, self.builder.is_collecting());
        let waits = &mut parts.waits[number];
        let is_due = |at: &usize| waits[*at].next_step_at(link, is_paused).is_some_and(|due| due <= link.now);
        let due: Vec<usize> = (0..waits.len()).filter(is_due).collect();
        let Some(&at) = chance.pick(&due) else { return Ok(None) };
        if let Reason::Reply(flight) = &mut waits[at].reason
            && let Some(text) = flight.traffic.arrive(link, attempt.history.since)?
        {
            return Ok(Some(text));
        }
        parts.resumed = Some(waits.remove(at));
        Ok(None)
    }

    fn take_notes(&mut self, attempt: &mut Attempt) {
        let history = &mut attempt.history;
        for note in self.process.parts().notes.drain(..) {
            match note {
                Note::Released { dependent, has_failed } => {
                    history.skipped.retain(|uid| *uid != dependent);
                    history.failed_releases.extend(has_failed.then_some(dependent));
                }
                Note::ParkedForSearch => history.is_parked = true,
                Note::ResumedAfterSearch => {
                    *history =
                        History { is_parked: false, ..self.parked.remove(&attempt.uid).unwrap_or_default() };
                }
            }
        }
    }

    fn send_new_requests(
        &self,
        number: usize,
        attempt: &Attempt,
        link: &mut Link,
    ) -> Result<String, Violation> {
        let mut text = text!(link, "waits");
        for wait in &mut self.process.parts().waits[number] {
            let Reason::Reply(flight) = &mut wait.reason else { continue };
            let Flight { request, timeout, traffic: traffic @ Traffic::None, may_be_rejected } =
                &mut **flight
            else {
                continue;
            };
            check(request, self.workers[number].job, &attempt.uid, link)?;
            text = text!(link, "sends {}", show_request(request));
            let delay;
            (*traffic, delay) = Traffic::send(request.clone(), *timeout, link);
            wait.due_at += delay;
            *may_be_rejected = link.has_priority_levels;
        }
        Ok(text)
    }

    /// Does what the scheduler says, like a worker of gc-daemon.
    fn end(&mut self, job: Job, attempt: Attempt, ending: Option<Ending>, link: &mut Link) {
        let Attempt { uid, history, .. } = attempt;
        let now = link.now;
        if history.is_parked {
            self.parked.insert(uid.clone(), history);
            self.next_search = Some(now);
        } else if !history.failed_releases.is_empty() {
            for dependent in &history.failed_releases {
                link.truth.note_failed_release(dependent.to_string(), uid.to_string(), history.since);
            }
            for dependent in &history.skipped {
                link.truth.note_skipped(dependent.to_string(), uid.to_string(), history.since);
            }
        }
        // A simulated collector is killed, and never stops in the middle of an attempt.
        let Some(ending) = ending else { return };
        let retries = self.process.parts().queue(job).num_requeues(&uid);
        let next_run = gc_workers::schedule(&*self.process, job, &uid, &ending, retries).next_run;
        let mut parts = self.process.parts();
        let queue = parts.queue(job);
        match next_run {
            NextRun::Never => queue.forget(&uid),
            NextRun::After(delay) | NextRun::RetryAfter(delay) => {
                _ = queue.add_after(now, uid.clone(), delay);
            }
            NextRun::RetryByQueue => _ = queue.add_rate_limited(now, uid.clone()),
        }
        queue.done(now, &uid);
        drop(parts);
        match ending {
            Ending::Finished(Outcome::Found(finding)) => self.findings.push_back(finding),
            Ending::Finished(Outcome::Enqueue(uids)) => {
                gc_workers::queue_now(&*self.process, Job::Delete, &uids);
            }
            _ => {}
        }
    }

    /// Calls `change` for the traffic of each request, with the step in which its attempt began.
    pub(in crate::simulation) fn for_each_request(&self, mut change: impl FnMut(&mut Traffic, u64)) {
        for (worker, waits) in self.workers.iter().zip(&mut self.process.parts().waits) {
            let Some(attempt) = &worker.attempt else { continue };
            for wait in waits {
                if let Reason::Reply(flight) = &mut wait.reason {
                    change(&mut flight.traffic, attempt.history.since);
                }
            }
        }
    }
}

/// Checks a request before it is sent: a write must have preconditions, and must not remove a finalizer too early.
fn check(request: &Request, job: Job, object: &Uid, link: &Link) -> Result<(), Violation> {
    let is_orphan = job == Job::Orphan;
    link.truth.unless_ignored(check_preconditions(request, is_orphan))?;
    // During an outage the patch fails anyway, so it needs no check.
    if let Request::Patch { change: PatchedField::Finalizers, body, .. } = request
        && !link.is_away()
    {
        let finalizer = if is_orphan { ORPHAN_FINALIZER } else { FOREGROUND_FINALIZER };
        let judged = link.truth.judge_release(&object.to_string(), body, finalizer);
        link.truth.unless_ignored(judged)?;
    }
    Ok(())
}
