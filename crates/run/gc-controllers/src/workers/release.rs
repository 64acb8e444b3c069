//! Runs the [`ReleaseAttempt`]s that remove an orphaning owner from a batch of its dependents (O1).

use std::time::Duration;

use gc_core::journal::Reason;
use gc_core::recording::{AttemptId, AttemptStep};
use gc_core::{Outcome, ReleaseAttempt, Step};
use gc_fair::{Class, Waiter};
use gc_graph::Uid;
use gc_threads::in_parallel;

use super::queues::queue_deletes;
use super::shared::{LONG_CONFLICTS_MAX, Shared, is_conflict, parts_to_read};
use crate::not_sent::wait_for_slot;

/// How the release of one dependent has ended.
pub(super) struct Released {
    pub dependent: Uid,
    pub outcome: Outcome,
    /// Whether the worker has ended the attempt. If not, the outcome is that of the attempt's last step.
    pub was_put_off: bool,
}

impl Released {
    fn put_off(release: &ReleaseAttempt, outcome: Outcome) -> Released {
        Released { dependent: release.uid().clone(), outcome, was_put_off: true }
    }
}

/// Orphans the dependents in parallel. Dependents are skipped while `must_yield` is true, and are missing from the
/// result. `keep_worker` tries to get the slot with which the owner need not yield.
pub(super) fn release_all(
    shared: &Shared,
    owner: &Uid,
    releases: &[ReleaseAttempt],
    must_yield: impl Fn() -> bool + Sync,
    keep_worker: impl FnOnce() -> bool,
) -> Vec<Released> {
    // If each patch waits for a webhook, only more patches at once shorten the batch.
    let is_slow = has_slow_writes(shared, releases);
    let own_threads =
        if is_slow && keep_worker() { shared.release_threads.take(releases.len()) } else { None };
    let waiter = if own_threads.is_some() { Waiter::OwnThread } else { Waiter::Worker };
    let release = |it: &&ReleaseAttempt| {
        (!must_yield()).then(|| run_release(shared, (*it).clone(), waiter, &must_yield))
    };
    let (huge, small): (Vec<_>, Vec<_>) = releases.iter().partition(|it| shared.is_huge(it.uid()));
    // Namespaces share the threads (F2). This owner's share is fixed until the batch has ended.
    let share = shared.take_slot(Class::Releases, owner);
    let threads = match &own_threads {
        Some(own) => own.count,
        None => share.as_ref().map_or(1, |share| share.threads()),
    };
    let mut outcomes = in_parallel(&small, threads, "orphan", release);
    drop(share);
    // Huge dependents share one slot and are released one after the other, to limit memory (F3).
    match huge.first().map(|first| shared.take_slot(Class::HugeObject, first.uid())) {
        Some(Err(delay)) => {
            outcomes.extend(huge.iter().map(|it| Some(Released::put_off(it, wait_for_slot(delay)))));
        }
        Some(Ok(_slot)) => outcomes.extend(huge.iter().map(release)),
        None => {}
    }
    let mut outcomes: Vec<Released> = outcomes.into_iter().flatten().collect();
    if !is_slow && has_slow_writes(shared, releases) {
        // The delays date from before the first timeout, when the resource seemed to be broken.
        for released in outcomes.iter_mut().filter(|released| released.was_put_off) {
            if let Outcome::RetryAfter(delay, _) = &mut released.outcome {
                *delay = Duration::ZERO;
            }
        }
    }
    outcomes
}

fn has_slow_writes(shared: &Shared, releases: &[ReleaseAttempt]) -> bool {
    releases.first().is_some_and(|first| shared.has_slow_writes(first.uid()))
}

fn run_release(
    shared: &Shared,
    mut release: ReleaseAttempt,
    waiter: Waiter,
    must_yield: impl Fn() -> bool,
) -> Released {
    let id = AttemptId::Release(release.owner().clone(), release.uid().clone());
    let (mut reply, mut conflicts) = (None, 0);
    let put_off = loop {
        let recorded = AttemptStep { is_new: reply.is_none(), ..AttemptStep::next(id.clone()) };
        let request = match shared.step(recorded, reply, |state, now, reply| release.step(state, now, reply))
        {
            Step::Done(outcome) => {
                if let Outcome::Enqueue(uids) = &outcome {
                    queue_deletes(shared, uids);
                }
                return Released { dependent: release.uid().clone(), outcome, was_put_off: false };
            }
            Step::Call(_) if shared.context.is_stopping() => {
                break Outcome::Retry("the program stops".into());
            }
            Step::Call(request) => request,
        };
        let parts = parts_to_read(release.needs_owner_references());
        let answer = match shared.send_as(waiter, &request, Reason::Orphaned(release.owner()), parts) {
            Ok(answer) => answer,
            Err(not_sent) => break not_sent.outcome(&request),
        };
        // After a conflict, the release starts again and may read other owners, which can take seconds each time (F2).
        conflicts += usize::from(is_conflict(&answer));
        if is_conflict(&answer) && LONG_CONFLICTS_MAX < conflicts && must_yield() {
            break Outcome::Retry("it keeps changing while other owners wait".into());
        }
        reply = Some(answer);
    };
    Released::put_off(&release, put_off)
}
