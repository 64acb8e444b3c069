//! Runs a [`DeleteAttempt`]: passes its requests on, and the replies back.

use std::time::Duration;

use gc_api::{Outcome, Reply, Request, Step};
use gc_client::RateToken;
use gc_core::DeleteAttempt;
use gc_core::recording::{AttemptId, AttemptStep};
use gc_fair::{Class, Ending, Work, WriteGroup};
use gc_graph::{Node, Uid};
use gc_telemetry::failures::FAILURES_MIN;
use log::warn;

use super::advice;
use super::owner_reads::{Next, OwnerReads};
use super::shared::{Shared, is_conflict, parts_to_read};
use crate::not_sent::NotSent;

/// The retry delay for delete attempts while the event loop has not yet loaded the previous leader's held cascades.
const INHERIT_DELAY: Duration = Duration::from_secs(1);
/// If a failed attempt ends with this many rejected DELETE requests in a row, the object changes faster than a request
/// can travel. One conflict is normal, and so is a second one with a lagging watch.
const DELETE_CONFLICTS_MIN: usize = 5;
/// Limits the retries of a long attempt after conflicts, because each retry may read all owners again (F2). The first
/// retry is cheap, because it uses the cached proofs of absence.
const LONG_CONFLICTS_MAX: usize = 1;

/// The last write that an attempt has sent.
struct SentWrite {
    group: WriteGroup,
    /// Set if it has got a 429.
    retry_after: Option<Duration>,
}

/// Runs one attempt. Returns `None` if the program stops first.
pub(super) fn attempt_to_delete(shared: &Shared, uid: &Uid) -> Option<Ending> {
    // An instance that is elected leader again can still have items queued from its last term. Postpone them until the
    // event loop has loaded the cascades that the previous leader held (R5g).
    if !shared.context.leadership.inherited_cascades().is_empty() {
        return Some(Ending::Postponed(INHERIT_DELAY, "the held cascades are not known yet".into()));
    }
    shared.wait_for_record();
    let mut turn = None;
    // With a rate limit, the first request can wait for many seconds. A trial step shows whether there is a request.
    // The real attempt begins after the wait, so that its decision is fresh (S7).
    if shared.context.settings.is_rate_limited {
        let mut trial = DeleteAttempt::new(uid.clone());
        let recorded = AttemptStep::first(AttemptId::Delete(uid.clone()));
        match shared.step(recorded, None, |state, now, reply| trial.step(state, now, reply)) {
            Step::Done(outcome) => {
                report_back_off(shared, &trial);
                return Some(Ending::new(outcome, None));
            }
            Step::Call(request) if !shared.context.reaches_server(&request) => {}
            Step::Call(_) => turn = Some(shared.context.client.wait_for_turn().ok()?),
        }
    }
    run_delete(shared, uid, turn)
}

/// Runs a delete attempt. Its first request spends `turn`.
fn run_delete(shared: &Shared, uid: &Uid, mut turn: Option<RateToken<'_>>) -> Option<Ending> {
    let mut attempt = DeleteAttempt::new(uid.clone());
    let mut owner_reads = OwnerReads::new(shared);
    let mut recorded = AttemptStep::first(AttemptId::Delete(uid.clone()));
    let mut reply = None;
    let mut conflicts = 0;
    let mut rejected_deletes = Vec::new();
    let mut last_write = None;
    let outcome = loop {
        let step = shared.step(recorded, reply.take(), |state, now, reply| attempt.step(state, now, reply));
        recorded = AttemptStep::next(AttemptId::Delete(uid.clone()));
        owner_reads.end_shared_read();
        let request = match step {
            Step::Done(Outcome::Retry(reason)) if attempt.polls_owner() => {
                return Some(Ending::Polled(reason));
            }
            Step::Done(Outcome::Retry(reason)) => {
                break Outcome::Retry(report_conflicts(shared, &rejected_deletes).unwrap_or(reason));
            }
            Step::Done(outcome) => {
                report_back_off(shared, &attempt);
                break outcome;
            }
            Step::Call(_) if shared.context.is_stopping() => return None,
            Step::Call(request) => request,
        };
        match owner_reads.prepare(&attempt, &request, &mut turn) {
            Next::End(outcome) => break outcome,
            Next::StepAgain => {}
            Next::Prefetched(sent_at, answer) => {
                attempt.was_sent_at(sent_at);
                recorded.sent_at = Some(sent_at);
                reply = Some(answer);
            }
            Next::Send => {
                let slot = match &request {
                    Request::Read(_) => None,
                    write => match shared.scheduler().admit(Work::WriteSlot(write.target(), uid)) {
                        Ok(slot) => Some(slot),
                        Err(delay) => {
                            return Some(Ending::Blocked(
                                delay,
                                "it waits until other writes have ended".into(),
                            ));
                        }
                    },
                };
                let answer = match send(shared, &attempt, &request) {
                    Ok(answer) => answer,
                    Err(not_sent) => break not_sent.outcome(&request),
                };
                if slot.is_some() {
                    let target = request.target();
                    let group = shared.write_group(&target.resource, &target.namespace);
                    last_write = Some(SentWrite { group, retry_after: answer.retry_after() });
                }
                drop(slot);
                report_refusal(shared, &request, &answer);
                conflicts += usize::from(is_conflict(&answer));
                if owner_reads.has_slot() && LONG_CONFLICTS_MAX < conflicts {
                    break Outcome::Retry("it keeps changing while its owners are read".into());
                }
                match (&request, &answer) {
                    (Request::Read(_), _) => {}
                    (Request::Delete { .. }, Reply::Conflict) => rejected_deletes.push(request),
                    _ => rejected_deletes.clear(),
                }
                reply = Some(answer);
            }
        }
    };
    Some(ending_of(outcome, last_write))
}

/// An attempt that fails after a write counts as a failed write.
fn ending_of(outcome: Outcome, last_write: Option<SentWrite>) -> Ending {
    let Some(write) = last_write else { return Ending::new(outcome, None) };
    let mut ending = Ending::new(outcome, write.retry_after);
    if let Ending::Failed(failure) = &mut ending {
        failure.write_group = Some(write.group);
    }
    ending
}

/// Returns the reason for the retry, with advice, if an attempt has failed because its object keeps changing (D11).
/// Posts an event too, once `/status` shows the failure.
fn report_conflicts(shared: &Shared, rejected_deletes: &[Request]) -> Option<String> {
    let Request::Delete { target, uid, policy, .. } = rejected_deletes.last()? else { return None };
    if rejected_deletes.len() < DELETE_CONFLICTS_MIN {
        return None;
    }
    let message = advice::conflicts(target, *policy);
    if FAILURES_MIN <= shared.to_delete.num_requeues(uid) + 1
        && let Some(object) = shared.state().graph().get(uid).map(Node::coordinate)
    {
        shared.context.recorder.delete_conflicts(object, &message);
    }
    Some(format!("{target} not deleted: {message}"))
}

/// Says once that garbage keeps coming back (D19).
fn report_back_off(shared: &Shared, attempt: &DeleteAttempt) {
    if !attempt.begins_back_off() {
        return;
    }
    let Some(object) = shared.state().graph().get(attempt.uid()).map(Node::coordinate) else { return };
    warn!("{object}: {}", advice::KEEPS_COMING_BACK);
    shared.context.recorder.garbage_returns(object, advice::KEEPS_COMING_BACK);
}

/// Posts an event if a DELETE is refused in a retry. Retries are rate-limited, and so are these events.
fn report_refusal(shared: &Shared, request: &Request, reply: &Reply) {
    if let (Request::Delete { uid, .. }, Reply::Refused(error) | Reply::Invalid(error)) = (request, reply)
        && 0 < shared.to_delete.num_requeues(uid)
        && let Some(object) = shared.state().graph().get(uid).map(Node::coordinate)
    {
        shared.context.recorder.delete_refused(object, &advice::with_account_advice(error));
    }
}

fn send(shared: &Shared, attempt: &DeleteAttempt, request: &Request) -> Result<Reply, NotSent> {
    // Many virtual nodes (owners known only from references) can share a name, so only one read per name runs at a time
    // (F2). Not so for cluster-scoped ones: a tenant could then delay other namespaces by referring to the same name.
    let _slot = match request {
        Request::Read(item) if attempt.reads_virtual_item() && !item.namespace.is_empty() => {
            Some(shared.take_slot_for_name(Class::VirtualOwnerRead, item).map_err(NotSent::NameIsBeingRead)?)
        }
        _ => None,
    };
    shared.send(request, attempt.reason(), parts_to_read(attempt.needs_owner_references()))
}
