//! Adds objects to the queues of the workers.

use std::time::Duration;

use gc_api::HUGE_OBJECT_THRESHOLD;
use gc_fair::{BACK_OFF_MAX, BACK_OFF_MIN, Job};
use gc_graph::{Effect, Node, Uid};
use gc_queue::{AddOptions, Delay, Limit, RateLimiter, TokenBucket};

use crate::flows::flow_in;
use crate::host::Host;

/// The check of an owner scans all references to it. An owner with many references is therefore requeued with this
/// delay per reference, so that the scans take about 1% of the time at most.
const DELAY_PER_REFERENCE: Duration = Duration::from_micros(30);
/// The minimum retry delay for an owner with many references. Each different coordinate in these references needs its
/// own check, so the checks must be infrequent.
const RECHECK_DELAY_MIN: Duration = Duration::from_secs(10);

/// The rate limits of client-go for controllers: an exponential back-off per object, and a token bucket.
pub fn rate_limiter() -> RateLimiter {
    let back_off = Limit::Exponential { base: BACK_OFF_MIN, max: BACK_OFF_MAX };
    let limit = Limit::MaxOf(vec![back_off, Limit::TokenBucket(TokenBucket::per_second(10, 100))]);
    // A watch event can requeue an object before its back-off ends. Such an early retry must not lengthen the back-off,
    // or a tenant could delay the object by causing many events (F2).
    RateLimiter::new(limit).ignoring_early_retries().refilling_empty_flows()
}

/// Queues the objects that the effects ask for.
pub fn queue_effects(host: &impl Host, effects: &[Effect]) {
    let state = host.state();
    let flow_of = |effect: &Effect| match effect {
        Effect::AttemptToDelete(uid)
        | Effect::AttemptToDeleteRateLimited(uid)
        | Effect::AttemptToOrphan(uid) => flow_in(host, state.graph(), uid),
        Effect::InvalidOwnerReference(_) | Effect::Absent(_) => 0,
    };
    let flows: Vec<u64> = effects.iter().map(flow_of).collect();
    drop(state);
    for (effect, flow) in effects.iter().zip(flows) {
        let (job, uid, delay) = match effect {
            Effect::AttemptToDelete(uid) => (Job::Delete, uid, Delay::None),
            Effect::AttemptToDeleteRateLimited(uid) => (Job::Delete, uid, recheck_delay(host, uid)),
            Effect::AttemptToOrphan(uid) => (Job::Orphan, uid, Delay::None),
            Effect::InvalidOwnerReference(_) | Effect::Absent(_) => continue,
        };
        host.enqueue(job, uid.clone(), AddOptions { flow, delay, ..AddOptions::default() });
    }
}

/// Queues objects without a delay.
pub fn queue_now(host: &impl Host, job: Job, uids: &[Uid]) {
    // Most calls have no UID, and should not wait for the state's lock.
    if uids.is_empty() {
        return;
    }
    let state = host.state();
    let flows: Vec<u64> = uids.iter().map(|uid| flow_in(host, state.graph(), uid)).collect();
    drop(state);
    for (uid, flow) in uids.iter().zip(flows) {
        host.enqueue(job, uid.clone(), AddOptions { flow, ..AddOptions::default() });
    }
}

/// Queues the objects that test whether failed requests work again. Call this once a second.
pub fn queue_probes(host: &impl Host) {
    let objects = host.scheduler().due_probes(Job::Delete, |_| true, host.now());
    queue_now(host, Job::Delete, &objects);
    // An operator replaces what an attempt releases, so an owner with late dependents is never retried early (O2).
    let state = host.state();
    let owners =
        host.scheduler().due_probes(Job::Orphan, |owner| !state.has_late_dependents(owner), host.now());
    drop(state);
    queue_now(host, Job::Orphan, &owners);
}

/// The delay of an owner whose check may scan all references to it. A tenant can cause such checks again and again, so
/// the delay grows with the number of references (F2).
fn recheck_delay(host: &impl Host, owner: &Uid) -> Delay {
    let references = host.state().graph().get(owner).map_or(0, Node::incoming_references_len);
    if references < HUGE_OBJECT_THRESHOLD {
        return Delay::RateLimited;
    }
    let references = u32::try_from(references).unwrap_or(u32::MAX);
    Delay::For(DELAY_PER_REFERENCE.saturating_mul(references).max(RECHECK_DELAY_MIN))
}
