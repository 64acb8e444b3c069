//! Runs a [`DeleteAttempt`]: passes its requests on, and the replies back.

use gc_api::{Outcome, Reply, Request, Step};
use gc_core::DeleteAttempt;
use gc_core::{AttemptId, AttemptStep};
use gc_fair::{Class, Ending, Work};
use gc_graph::{Node, Uid};

use crate::conflicts;
use crate::host::{Host, Report};
use crate::not_sent::NotSent;
use crate::owner_reads::{Next, OwnerReads};
use crate::permits::{admit, take_slot_for_name};
use crate::requests;
use crate::steps::step;

/// If a failed attempt ends with this many rejected DELETE requests in a row, the object changes faster than a request
/// can travel. One conflict is normal, and so is a second one with a lagging watch.
const DELETE_CONFLICTS_MIN: usize = 5;
/// Limits the retries of a long attempt after conflicts, because each retry may read all owners again (F2). The first
/// retry is cheap, because it uses the cached proofs of absence.
const LONG_CONFLICTS_MAX: usize = 1;

/// Runs one attempt. Returns `None` if the program stops first.
pub(crate) async fn attempt_to_delete(host: &impl Host, uid: &Uid) -> Option<Ending> {
    let mut turn = None;
    // With a rate limit, the first request can wait for many seconds. A trial step shows whether there is a request.
    // The real attempt begins after the wait, so that its decision is fresh (S7).
    if host.mode().is_rate_limited {
        let mut trial = DeleteAttempt::new(uid.clone());
        let recorded = AttemptStep::first(AttemptId::Delete(uid.clone()));
        match step(host, recorded, None, |state, now, reply| trial.step(state, now, reply)) {
            Step::Done(outcome) => {
                report_back_off(host, &trial);
                return Some(Ending::new(outcome, None));
            }
            Step::Call(request) if !host.mode().reaches_server(&request) => {}
            Step::Call(_) => turn = Some(host.wait_for_turn()?),
        }
    }
    run_delete(host, uid, turn).await
}

/// Runs a delete attempt. Its first request spends `turn`.
async fn run_delete<H: Host>(host: &H, uid: &Uid, mut turn: Option<H::Token<'_>>) -> Option<Ending> {
    let mut attempt = DeleteAttempt::new(uid.clone());
    let mut owner_reads = OwnerReads::new(host);
    let mut recorded = AttemptStep::first(AttemptId::Delete(uid.clone()));
    let mut reply = None;
    let mut conflicts = 0;
    let mut rejected_deletes = Vec::new();
    let mut retry_after = None;
    let outcome = loop {
        let next = step(host, recorded, reply.take(), |state, now, reply| attempt.step(state, now, reply));
        recorded = AttemptStep::next(AttemptId::Delete(uid.clone()));
        owner_reads.end_shared_read();
        let request = match next {
            Step::Done(Outcome::Retry(reason)) if attempt.polls_owner() => {
                return Some(Ending::Polled(reason));
            }
            Step::Done(Outcome::Retry(reason)) => {
                break Outcome::Retry(report_conflicts(host, &rejected_deletes).unwrap_or(reason));
            }
            Step::Done(outcome) => {
                report_back_off(host, &attempt);
                break outcome;
            }
            Step::Call(_) if host.is_stopping() => return None,
            Step::Call(request) => request,
        };
        match owner_reads.prepare(&attempt, &request, &mut turn).await {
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
                    write => match admit(host, Work::WriteSlot(write.target(), uid)).await {
                        Ok(slot) => Some(slot),
                        Err(postponement) => {
                            return Some(Ending::Blocked(
                                postponement.delay,
                                "it waits until other writes have ended".into(),
                            ));
                        }
                    },
                };
                let answer = match send(host, &attempt, &request).await {
                    Ok(answer) => answer,
                    Err(not_sent) => break not_sent.outcome(&request),
                };
                if slot.is_some() {
                    retry_after = answer.retry_after();
                }
                drop(slot);
                report_refusal(host, &request, &answer);
                conflicts += usize::from(matches!(answer, Reply::Conflict | Reply::Invalid(_)));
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
    Some(Ending::new(outcome, retry_after))
}

/// Returns the reason for the retry, with advice, if an attempt has failed because its object keeps changing (D11).
fn report_conflicts(host: &impl Host, rejected_deletes: &[Request]) -> Option<String> {
    let Request::Delete { target, uid, policy, .. } = rejected_deletes.last()? else { return None };
    if rejected_deletes.len() < DELETE_CONFLICTS_MIN {
        return None;
    }
    let message = conflicts::advice(target, *policy);
    host.report(Report::DeleteConflicts(uid, &message));
    Some(format!("{target} not deleted: {message}"))
}

/// Says once that garbage keeps coming back (D19).
fn report_back_off(host: &impl Host, attempt: &DeleteAttempt) {
    if attempt.begins_back_off() {
        host.report(Report::GarbageReturns(attempt.uid()));
    }
}

fn report_refusal(host: &impl Host, request: &Request, reply: &Reply) {
    if let (Request::Delete { uid, .. }, Reply::Refused(error) | Reply::Invalid(error)) = (request, reply) {
        host.report(Report::DeleteRefused(uid, error));
    }
}

async fn send(host: &impl Host, attempt: &DeleteAttempt, request: &Request) -> Result<Reply, NotSent> {
    // Many virtual nodes (owners known only from references) can share a name, so only one read per name runs at a time
    // (F2). Not so for cluster-scoped ones: a tenant could then delay other namespaces by referring to the same name.
    let _slot = match request {
        Request::Read(item) if attempt.reads_virtual_item() && !item.namespace.is_empty() => {
            Some(take_slot_for_name(host, Class::VirtualOwnerRead, item).map_err(NotSent::NameIsBeingRead)?)
        }
        _ => None,
    };
    // A blocking dependent can appear while the patch of its owner waits (D3).
    let last_check = || {
        let is_blocked = attempt.removes_foreground_finalizer()
            && host.state().graph().get(attempt.uid()).is_some_and(Node::is_blocked);
        if is_blocked { Err(NotSent::BlockedAgain) } else { Ok(()) }
    };
    requests::send_checked(host, request, attempt.reason(), attempt.needs_owner_references(), last_check)
        .await
}
