//! Runs the [`ReleaseAttempt`]s that remove an orphaning owner from a batch of its dependents (O1).

use std::sync::Mutex;
use std::time::Duration;

use gc_api::{Outcome, Reply, Step};
use gc_core::{AttemptId, AttemptStep};
use gc_core::{Reason, ReleaseAttempt};
use gc_fair::{Class, Job};
use gc_graph::Uid;
use gc_threads::lock;

use crate::flows::{flow, is_huge};
use crate::host::{Host, Threads};
use crate::not_sent::wait_for_slot;
use crate::permits::take_slot;
use crate::queues::queue_now;
use crate::requests::send;
use crate::steps::step;

/// How the release of one dependent has ended.
pub(crate) struct Released {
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

/// Like [`release_all`], but tries one dependent first, and the others only if that works. This is only for an attempt
/// before its time. One that is due tries all, because kube-controller-manager would release those that it can.
pub(crate) async fn probe_then_release(
    host: &impl Host,
    owner: &Uid,
    mut releases: Vec<ReleaseAttempt>,
) -> Vec<Released> {
    // Another one each time, because one may be refused for good.
    let Some(index) = (host.hash(host.now()) as usize).checked_rem(releases.len()) else { return Vec::new() };
    let mut outcomes = release_all(host, owner, &[releases.swap_remove(index)]).await;
    match outcomes.first().map(|first| first.outcome.clone()) {
        Some(failure @ (Outcome::Retry(_) | Outcome::RetryAfter(..))) => {
            outcomes.extend(releases.iter().map(|it| Released::put_off(it, failure.clone())));
        }
        _ => outcomes.extend(release_all(host, owner, &releases).await),
    }
    outcomes
}

/// Orphans the dependents in parallel.
pub(crate) async fn release_all(host: &impl Host, owner: &Uid, releases: &[ReleaseAttempt]) -> Vec<Released> {
    let next_release = Mutex::default();
    let release = async |it: &&ReleaseAttempt| run_release(host, (*it).clone(), &next_release).await;
    let (huge, small): (Vec<_>, Vec<_>) = releases.iter().partition(|it| is_huge(host, it.uid()));
    let mut outcomes = host.in_parallel(&small, Threads::Releases(flow(host, owner)), &release).await;
    // Huge dependents share one slot and are released one after the other, to limit memory (F3).
    match huge.first().map(|first| take_slot(host, Class::HugeObject, first.uid())) {
        Some(Err(delay)) => {
            outcomes.extend(huge.iter().map(|it| Released::put_off(it, wait_for_slot(delay))));
        }
        Some(Ok(_slot)) => {
            for it in &huge {
                outcomes.push(release(it).await);
            }
        }
        None => {}
    }
    outcomes
}

/// With a rate limit, a release can wait for many seconds. It begins afterwards, so that its decision is fresh (S7).
/// Only the holder of an owner's `next_release` waits for a token, so that other work does not wait behind all of them.
fn wait_for_turn<'h, H: Host>(host: &'h H, next_release: &Mutex<()>) -> Option<H::Token<'h>> {
    if !host.mode().is_rate_limited || host.mode().is_dry_run {
        return None;
    }
    let _next = lock(next_release);
    // This fails only if the program stops, and then no request is sent.
    host.wait_for_turn()
}

async fn run_release(host: &impl Host, mut release: ReleaseAttempt, next_release: &Mutex<()>) -> Released {
    let _turn = wait_for_turn(host, next_release);
    let id = AttemptId::Release(release.owner().clone(), release.uid().clone());
    let mut reply = None;
    let put_off = loop {
        let recorded = AttemptStep { is_new: reply.is_none(), ..AttemptStep::next(id.clone()) };
        let retry_after = reply.as_ref().and_then(Reply::retry_after);
        let request = match step(host, recorded, reply, |state, now, reply| release.step(state, now, reply)) {
            Step::Done(outcome) => {
                if let Outcome::Enqueue(uids) = &outcome {
                    queue_now(host, Job::Delete, uids);
                }
                return Released {
                    dependent: release.uid().clone(),
                    outcome,
                    was_put_off: false,
                    retry_after,
                };
            }
            Step::Call(_) if host.is_stopping() => {
                break Outcome::Retry("the program stops".into());
            }
            Step::Call(request) => request,
        };
        match send(host, &request, Reason::Orphaned(release.owner()), release.needs_owner_references()).await
        {
            Ok(answer) => reply = Some(answer),
            Err(not_sent) => break not_sent.outcome(&request),
        }
    };
    Released::put_off(&release, put_off)
}
