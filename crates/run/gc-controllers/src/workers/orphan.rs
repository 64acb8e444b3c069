//! Runs an [`OrphanAttempt`]: releases the owner's dependents, waits for a search, and removes the finalizer.

use std::time::Duration;

use gc_api::{Outcome, Reply, Request};
use gc_client::wire::Parts;
use gc_core::recording::{AttemptId, AttemptStep};
use gc_core::{FoundDependents, OrphanAttempt, OrphanStep, Reason, State};
use gc_fair::{Class, Ending, Failure};
use gc_graph::{Node, Uid};
use gc_telemetry::failures::FAILURES_MIN;

use super::advice::with_account_advice;
use super::release::release_all;
use super::shared::Shared;
use crate::not_sent::NotSent;
use crate::searches::Owner;

/// The retry delay for an orphaning owner that cannot join a search for dependents, because `Searches` has reached a
/// limit on waiting owners or their memory.
const SEARCH_DELAY: Duration = Duration::from_secs(1);
/// An orphaning owner is requeued when the search for its dependents ends, or after this timeout.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(60);

/// Runs or resumes one attempt. Returns `None` if the program stops first.
pub(super) fn attempt_to_orphan(shared: &Shared, uid: &Uid) -> Option<Ending> {
    // Without a slot, the result of a search stays where it is until the next try.
    let mut ending = match shared.take_slot(Class::Orphaning, uid) {
        Ok(_slot) => run_orphan(shared, uid)?,
        Err(delay) => Ending::Blocked(delay, "other owners of its namespace go first".into()),
    };
    match &mut ending {
        // The owner may wait until it is in the orphan record.
        Ending::Postponed(..) | Ending::Blocked(..) => shared.record_signals.wake(),
        Ending::Failed(failure) => count_as_failed_write(shared, uid, failure),
        Ending::Finished(_) | Ending::Polled(_) => {}
    }
    Some(ending)
}

/// Each failed attempt of an owner in the graph counts as a failed write. After a sweep, the owner may have left the graph.
fn count_as_failed_write(shared: &Shared, uid: &Uid, failure: &mut Failure) {
    let state = shared.state();
    let Some(owner) = state.graph().get(uid).map(Node::coordinate) else { return };
    failure.back_off_max = state.back_off_limit(uid).unwrap_or(failure.back_off_max);
    drop(state);
    failure.write_group = Some(shared.write_group(&owner.kind, &owner.namespace));
    // Retries are rate-limited, and so are these events.
    if FAILURES_MIN <= shared.to_orphan.num_requeues(uid) + 1 {
        shared.context.recorder.orphaning_fails(owner, &with_account_advice(&failure.reason));
    }
}

fn run_orphan(shared: &Shared, uid: &Uid) -> Option<Ending> {
    let id = || AttemptId::Orphan(uid.clone());
    let (mut attempt, mut recorded) = match shared.searches.take(uid) {
        Owner::New => (OrphanAttempt::new(uid.clone()), AttemptStep::first(id())),
        Owner::Waits => return Some(Ending::new(wait_for_search(), None)),
        Owner::Searched(attempt) => {
            let found = shared.context.recording.as_ref().and(attempt.found()).cloned();
            (*attempt, AttemptStep { found, ..AttemptStep::next(id()) })
        }
    };
    let mut reply = None;
    let mut is_replayable = true;
    let mut retry_after = None;
    let outcome = loop {
        // A recording does not have the outcome of a release that was put off, so a replay would end this attempt
        // differently. Leave out that last step, which changes no state.
        let is_recorded = |step: &OrphanStep| is_replayable || !matches!(step, OrphanStep::Done(_));
        let step = |state: &mut State, now, reply| attempt.step(state, now, reply);
        let step = shared.step_and_record_if(is_recorded, recorded, reply.take(), step);
        recorded = AttemptStep::next(id());
        match step {
            OrphanStep::Done(outcome) => break with_back_off(&attempt, outcome),
            _ if shared.context.is_stopping() => return None,
            OrphanStep::Call(request) => match send_for_owner(shared, uid, &request) {
                Ok(answer) => {
                    retry_after = answer.retry_after();
                    reply = Some(answer);
                }
                Err(not_sent) => break with_back_off(&attempt, not_sent.outcome(&request)),
            },
            // A dry run removes no finalizer, so it needs no proof that the watches have missed no dependent.
            OrphanStep::Search(_) if shared.context.is_dry_run() => {
                attempt.searched(FoundDependents::default());
                recorded.found = attempt.found().cloned();
            }
            OrphanStep::Search(search) => {
                break if shared.searches.wait(search, attempt) {
                    wait_for_search()
                } else {
                    Outcome::RetryAfter(SEARCH_DELAY, "other owners are searched first".into())
                };
            }
            OrphanStep::Release(releases) => {
                for released in release_all(shared, uid, &releases) {
                    is_replayable &= !released.was_put_off;
                    retry_after = retry_after.max(released.retry_after);
                    attempt.released(&released.dependent, released.outcome);
                }
            }
        }
    };
    Some(Ending::new(outcome, retry_after))
}

/// With a fixed delay, such as that of a postponed request, an operator would go on replacing late dependents at a fixed rate.
fn with_back_off(attempt: &OrphanAttempt, outcome: Outcome) -> Outcome {
    match outcome {
        Outcome::RetryAfter(_, reason) if attempt.has_tried_late_dependents() => Outcome::Retry(reason),
        outcome => outcome,
    }
}

/// Reads an orphaning owner, or removes its finalizer. The read of a huge owner needs a slot (F3).
fn send_for_owner(shared: &Shared, owner: &Uid, request: &Request) -> Result<Reply, NotSent> {
    let Request::Read(target) = request else {
        // This is the patch that removes the finalizer. It takes no slot: without a free slot, the attempt would be
        // requeued and lose the result of its search for dependents.
        return shared.send(request, Reason::DependentsDone, Parts::WithoutOwners);
    };
    let slot = shared.is_huge(owner).then(|| shared.take_slot(Class::HugeObject, owner));
    let _slot = slot.transpose().map_err(NotSent::NoSlot)?;
    // Decode the owner references too: if one is malformed, the object must not be patched (S9).
    shared.read(target, Parts::Metadata)
}

fn wait_for_search() -> Outcome {
    Outcome::RetryAfter(SEARCH_TIME_MAX, "its dependents are being searched".into())
}
