//! Runs the [`ReleaseAttempt`]s that remove an orphaning owner from a batch of its dependents (O1).

use std::sync::Mutex;
use std::time::Duration;

use gc_api::{Outcome, Reply, Step};
use gc_client::RateToken;
use gc_core::recording::{AttemptId, AttemptStep};
use gc_core::{Reason, ReleaseAttempt};
use gc_fair::Class;
use gc_graph::Uid;
use gc_threads::lock;

use super::queues::queue_deletes;
use super::release_threads::on_shared_threads;
use super::shared::{Shared, parts_to_read};
use crate::not_sent::wait_for_slot;

/// How the release of one dependent has ended.
pub(super) struct Released {
    pub dependent: Uid,
    pub outcome: Outcome,
    /// Whether the worker has ended the attempt. If not, the outcome is that of the attempt's last step.
    pub was_put_off: bool,
    /// Set if the last request has got a 429.
    pub retry_after: Option<Duration>,
}

impl Released {
    fn put_off(release: &ReleaseAttempt, outcome: Outcome) -> Released {
        Released { dependent: release.uid().clone(), outcome, was_put_off: true, retry_after: None }
    }
}

/// Orphans the dependents in parallel.
pub(super) fn release_all(shared: &Shared, owner: &Uid, releases: &[ReleaseAttempt]) -> Vec<Released> {
    let next_release = Mutex::default();
    let release = |it: &&ReleaseAttempt| run_release(shared, (*it).clone(), &next_release);
    let (huge, small): (Vec<_>, Vec<_>) = releases.iter().partition(|it| shared.is_huge(it.uid()));
    let mut outcomes = on_shared_threads(shared.scheduler(), shared.flow(owner), &small, release);
    // Huge dependents share one slot and are released one after the other, to limit memory (F3).
    match huge.first().map(|first| shared.take_slot(Class::HugeObject, first.uid())) {
        Some(Err(delay)) => {
            outcomes.extend(huge.iter().map(|it| Released::put_off(it, wait_for_slot(delay))));
        }
        Some(Ok(_slot)) => outcomes.extend(huge.iter().map(release)),
        None => {}
    }
    outcomes
}

/// With a rate limit, a release can wait for many seconds. It begins afterwards, so that its decision is fresh (S7).
/// Only the holder of an owner's `next_release` waits for a token, so that other work does not wait behind all of them.
fn wait_for_turn<'a>(shared: &'a Shared, next_release: &Mutex<()>) -> Option<RateToken<'a>> {
    if !shared.context.settings.is_rate_limited || shared.context.is_dry_run() {
        return None;
    }
    let _next = lock(next_release);
    // This fails only if the program stops, and then no request is sent.
    shared.context.client.wait_for_turn().ok()
}

fn run_release(shared: &Shared, mut release: ReleaseAttempt, next_release: &Mutex<()>) -> Released {
    let _turn = wait_for_turn(shared, next_release);
    let id = AttemptId::Release(release.owner().clone(), release.uid().clone());
    let mut reply = None;
    let put_off = loop {
        let recorded = AttemptStep { is_new: reply.is_none(), ..AttemptStep::next(id.clone()) };
        let retry_after = reply.as_ref().and_then(Reply::retry_after);
        let request = match shared.step(recorded, reply, |state, now, reply| release.step(state, now, reply))
        {
            Step::Done(outcome) => {
                if let Outcome::Enqueue(uids) = &outcome {
                    queue_deletes(shared, uids);
                }
                return Released {
                    dependent: release.uid().clone(),
                    outcome,
                    was_put_off: false,
                    retry_after,
                };
            }
            Step::Call(_) if shared.context.is_stopping() => {
                break Outcome::Retry("the program stops".into());
            }
            Step::Call(request) => request,
        };
        let parts = parts_to_read(release.needs_owner_references());
        match shared.send(&request, Reason::Orphaned(release.owner()), parts) {
            Ok(answer) => reply = Some(answer),
            Err(not_sent) => break not_sent.outcome(&request),
        }
    };
    Released::put_off(&release, put_off)
}
