//! Runs an [`OrphanAttempt`]: releases the owner's dependents, waits for a search, and removes the finalizer.

use std::time::Duration;

use gc_api::{Outcome, Reply, Request};
use gc_core::{AttemptId, AttemptStep};
use gc_core::{FoundDependents, OrphanAttempt, OrphanStep, Reason, State};
use gc_fair::{Class, Ending, Job, SearchStatus};
use gc_graph::Uid;

use crate::flows::is_huge;
use crate::host::{Host, Report};
use crate::not_sent::NotSent;
use crate::permits::take_slot;
use crate::release::{probe_then_release, release_all};
use crate::requests::{read, send};
use crate::steps::step_and_record_if;

/// The retry delay for an orphaning owner that cannot join a search for dependents, because a limit on waiting
/// owners or their memory is reached.
const SEARCH_DELAY: Duration = Duration::from_secs(1);
/// An orphaning owner is requeued when the search for its dependents ends, or after this timeout.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(60);

/// Runs or resumes one attempt. Returns `None` if the program stops first.
pub(crate) async fn attempt_to_orphan(host: &impl Host, uid: &Uid) -> Option<Ending> {
    // Without a slot, the result of a search stays where it is until the next try.
    let mut ending = match take_slot(host, Class::Orphaning, uid) {
        Ok(_slot) => run_orphan(host, uid).await?,
        Err(delay) => Ending::Blocked(delay, "other owners of its namespace go first".into()),
    };
    if let Ending::Failed(failure) = &mut ending {
        failure.back_off_max = host.state().back_off_limit(uid).unwrap_or(failure.back_off_max);
        host.report(Report::OrphaningFails(uid, &failure.reason));
    }
    Some(ending)
}

async fn run_orphan(host: &impl Host, uid: &Uid) -> Option<Ending> {
    let id = || AttemptId::Orphan(uid.clone());
    let (mut attempt, mut recorded) = match host.take_search(uid) {
        SearchStatus::New => (OrphanAttempt::new(uid.clone()), AttemptStep::first(id())),
        SearchStatus::Waits => return Some(Ending::new(wait_for_search(), None)),
        SearchStatus::Searched(attempt) => {
            let found = attempt.found().filter(|_| host.mode().is_recording).cloned();
            (*attempt, AttemptStep { found, ..AttemptStep::next(id()) })
        }
    };
    let mut reply = None;
    let mut is_replayable = true;
    let mut retry_after = None;
    let mut failed_releases = 0;
    let outcome = loop {
        // A recording does not have the outcome of a release that was put off, so a replay would end this attempt
        // differently. Leave out that last step, which changes no state.
        let is_recorded = |step: &OrphanStep| is_replayable || !matches!(step, OrphanStep::Done(_));
        let step = |state: &mut State, now, reply| attempt.step(state, now, reply);
        let step = step_and_record_if(host, is_recorded, recorded, reply.take(), step);
        recorded = AttemptStep::next(id());
        match step {
            OrphanStep::Done(outcome) => break with_back_off(&attempt, outcome),
            _ if host.is_stopping() => return None,
            OrphanStep::Call(request) => match send_for_owner(host, uid, &request).await {
                Ok(answer) => {
                    retry_after = answer.retry_after();
                    reply = Some(answer);
                }
                Err(not_sent) => break with_back_off(&attempt, not_sent.outcome(&request)),
            },
            // A dry run removes no finalizer, so it needs no proof that the watches have missed no dependent.
            OrphanStep::Search(_) if host.mode().is_dry_run => {
                attempt.searched(FoundDependents::default());
                recorded.found = attempt.found().cloned();
            }
            OrphanStep::Search(search) => {
                break if host.join_search(search, attempt) {
                    wait_for_search()
                } else {
                    Outcome::RetryAfter(SEARCH_DELAY, "other owners are searched first".into())
                };
            }
            OrphanStep::Release(releases) => {
                let is_probe =
                    may_wait_long(host, uid) && host.scheduler().is_early(Job::Orphan, uid, host.now());
                let outcomes = match is_probe {
                    true => probe_then_release(host, uid, releases).await,
                    false => release_all(host, uid, &releases).await,
                };
                for released in outcomes {
                    host.report(Report::Released(&released.dependent, &released.outcome));
                    let was_sent = !released.was_put_off;
                    failed_releases +=
                        usize::from(was_sent && !matches!(released.outcome, Outcome::Forget(_)));
                    is_replayable &= was_sent;
                    retry_after = retry_after.max(released.retry_after);
                    attempt.released(&released.dependent, released.outcome);
                }
            }
        }
    };
    let mut ending = Ending::new(outcome, retry_after);
    if let Ending::Failed(failure) = &mut ending
        && may_wait_long(host, uid)
    {
        failure.requests = failure.requests.max(failed_releases);
    }
    Some(ending)
}

/// Whether the retry of an owner may wait for as long as its many releases count. Only then does a probe notice a repair
/// meanwhile, and only the orphan record protects a late dependent that waits for its release (O2).
fn may_wait_long(host: &impl Host, owner: &Uid) -> bool {
    let state = host.state();
    state.back_off_limit(owner).is_none() && !state.has_late_dependents(owner)
}

/// With a fixed delay, such as that of a postponed request, an operator would go on replacing late dependents at a fixed rate.
fn with_back_off(attempt: &OrphanAttempt, outcome: Outcome) -> Outcome {
    match outcome {
        Outcome::RetryAfter(_, reason) if attempt.has_tried_late_dependents() => Outcome::Retry(reason),
        outcome => outcome,
    }
}

/// Reads an orphaning owner, or removes its finalizer. The read of a huge owner needs a slot (F3).
async fn send_for_owner(host: &impl Host, owner: &Uid, request: &Request) -> Result<Reply, NotSent> {
    let Request::Read(target) = request else {
        // This is the patch that removes the finalizer. It takes no slot: without a free slot, the attempt would be
        // requeued and lose the result of its search for dependents.
        return send(host, request, Reason::DependentsDone, false).await;
    };
    let slot = is_huge(host, owner).then(|| take_slot(host, Class::HugeObject, owner));
    let _slot = slot.transpose().map_err(NotSent::NoSlot)?;
    // Decode the owner references too: if one is malformed, the object must not be patched (S9).
    read(host, target, true).await
}

fn wait_for_search() -> Outcome {
    Outcome::RetryAfter(SEARCH_TIME_MAX, "its dependents are being searched".into())
}
