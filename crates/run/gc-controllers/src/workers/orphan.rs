//! Runs an [`OrphanAttempt`]: releases the owner's dependents, waits for a search, and removes the finalizer.

use std::time::Duration;

use gc_api::{Outcome, Reply, Request};
use gc_client::wire::Parts;
use gc_core::recording::{AttemptId, AttemptStep};
use gc_core::{FoundDependents, OrphanAttempt, OrphanStep, Reason, State};
use gc_fair::Class;
use gc_graph::{Node, Uid};
use gc_telemetry::failures::FAILURES_MIN;

use super::advice::with_account_advice;
use super::notes::Notes;
use super::release::{Released, release_all};
use super::shared::Shared;
use crate::not_sent::NotSent;
use crate::searches::Owner;

/// The retry delay for an orphaning owner that cannot join a search for dependents, because `Searches` has reached a
/// limit on waiting owners or their memory.
const SEARCH_DELAY: Duration = Duration::from_secs(1);
/// An orphaning owner is requeued when the search for its dependents ends, or after this timeout.
const SEARCH_TIME_MAX: Duration = Duration::from_secs(60);

/// Runs or resumes one attempt. Returns `None` if the program stops first.
pub(super) fn attempt_to_orphan(shared: &Shared, uid: &Uid, notes: &mut Notes) -> Option<Outcome> {
    let outcome = run_orphan(shared, uid, notes)?;
    let outcome = notes.fail_after_429(outcome);
    if let Outcome::RetryAfter(..) = outcome {
        // The owner may wait until it is in the orphan record.
        shared.record_signals.wake();
    }
    let Outcome::Retry(reason) = &outcome else { return Some(outcome) };
    // `FailedWrites` keeps only objects in the graph. After a sweep, the owner may have left it, and has the queue's back-off.
    let owner = shared.state().graph().get(uid).map(Node::coordinate);
    notes.write_group = owner.as_ref().map(|it| shared.write_group(&it.kind, &it.namespace));
    // Retries are rate-limited, and so are these events.
    if FAILURES_MIN <= shared.to_orphan.num_requeues(uid) + 1
        && let Some(owner) = owner
    {
        shared.context.recorder.orphaning_fails(owner, &with_account_advice(reason));
    }
    Some(outcome)
}

fn run_orphan(shared: &Shared, uid: &Uid, notes: &mut Notes) -> Option<Outcome> {
    // Without a slot, the result of a search stays where it is until the next try.
    let _slot = match shared.take_slot(Class::Orphaning, uid) {
        Ok(slot) => slot,
        Err(delay) => {
            notes.lacks_place = true;
            return Some(Outcome::RetryAfter(delay, "other owners of its namespace go first".into()));
        }
    };
    let id = || AttemptId::Orphan(uid.clone());
    let (mut attempt, mut recorded) = match shared.searches.take(uid) {
        Owner::New => (OrphanAttempt::new(uid.clone()), AttemptStep::first(id())),
        Owner::Waits => return Some(wait_for_search()),
        Owner::Searched(attempt) => {
            let found = shared.context.recording.as_ref().and(attempt.found()).cloned();
            (*attempt, AttemptStep { found, ..AttemptStep::next(id()) })
        }
    };
    let (mut reply, mut is_replayable) = (None, true);
    loop {
        // A recording does not have the outcome of a release that was put off, so a replay would end this attempt
        // differently. Leave out that last step, which changes no state.
        let is_recorded = |step: &OrphanStep| is_replayable || !matches!(step, OrphanStep::Done(_));
        let step = |state: &mut State, now, reply| attempt.step(state, now, reply);
        let step = shared.step_and_record_if(is_recorded, recorded, reply.take(), step);
        recorded = AttemptStep::next(id());
        match step {
            OrphanStep::Done(outcome) => return Some(with_back_off(&attempt, outcome)),
            _ if shared.context.is_stopping() => return None,
            OrphanStep::Call(request) => match send_for_owner(shared, uid, &request) {
                Ok(answer) => {
                    notes.retry_after = answer.retry_after();
                    reply = Some(answer);
                }
                Err(not_sent) => return Some(with_back_off(&attempt, not_sent.outcome(&request))),
            },
            // A dry run removes no finalizer, so it needs no proof that the watches have missed no dependent.
            OrphanStep::Search(_) if shared.context.is_dry_run() => {
                attempt.searched(FoundDependents::default());
                recorded.found = attempt.found().cloned();
            }
            OrphanStep::Search(search) => {
                return Some(if shared.searches.wait(search, attempt) {
                    wait_for_search()
                } else {
                    Outcome::RetryAfter(SEARCH_DELAY, "other owners are searched first".into())
                });
            }
            OrphanStep::Release(releases) => {
                for Released { dependent, outcome, was_put_off, retry_after } in
                    release_all(shared, uid, &releases)
                {
                    is_replayable &= !was_put_off;
                    notes.retry_after = notes.retry_after.max(retry_after);
                    attempt.released(&dependent, outcome);
                }
            }
        }
    }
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
