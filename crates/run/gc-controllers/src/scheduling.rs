//! The queues and limits that the garbage collector's workers share.

use std::sync::Arc;
use std::time::Duration;

use gc_core::State;
use gc_graph::Uid;
use gc_queue::{Config, Limit, Queue, RateLimiter, TokenBucket};
use gc_telemetry::sources::{Scheduler, Sources};

use crate::permits::Permits;
use crate::searches::WaitingOwners;
use crate::settings::Settings;

/// The longest back-off of an object that cannot be deleted, as in client-go.
const DELETE_BACK_OFF_MAX: Duration = Duration::from_secs(1_000);
/// The longest back-off of an owner whose dependents cannot be orphaned (O2). It is short, because no watch event
/// requeues the owner when somebody repairs or deletes such a dependent.
const ORPHAN_BACK_OFF_MAX: Duration = Duration::from_secs(60);

/// Limits the requests and the searches of the garbage collector.
#[derive(Debug)]
pub struct Scheduling {
    /// The circuit breaker for unresponsive resources.
    pub(crate) permits: Permits,
    /// Owners that are deleted with the Orphan policy and wait until their dependents have been listed.
    pub(crate) waiting_owners: WaitingOwners,
}

impl Scheduler for Scheduling {
    fn owners_waiting_for_search(&self) -> usize {
        self.waiting_owners.len()
    }

    fn unanswering_resources(&self) -> usize {
        self.permits.broken_len()
    }
}

/// Creates the empty graph, the queues and the limits. Pass both results to [`run`](crate::run()).
pub fn initial_state(settings: &Settings) -> (Sources, Arc<Scheduling>) {
    let permits = Permits::new(settings.concurrent_gc_syncs);
    let scheduling = Arc::new(Scheduling { permits, waiting_owners: WaitingOwners::default() });
    let sources = Sources {
        to_delete: queue(DELETE_BACK_OFF_MAX),
        to_orphan: queue(ORPHAN_BACK_OFF_MAX),
        scheduler: Some(scheduling.clone()),
        ..Sources::new(State::new(settings.reloadable.options.clone()))
    };
    (sources, scheduling)
}

/// Creates a queue with client-go's rate limits for controllers: an exponential back-off per object, and a token bucket
/// for the whole queue. `back_off_max` caps only the back-off. If it also capped the bucket's delay, a tenant could get
/// more retries per second by creating more failing objects (F2).
fn queue(back_off_max: Duration) -> Queue<Uid> {
    let back_off = Limit::Exponential { base: Duration::from_millis(5), max: back_off_max };
    let limit = Limit::MaxOf(vec![back_off, Limit::TokenBucket(TokenBucket::per_second(10, 100))]);
    // A watch event can requeue an object before its back-off ends. Such an early retry must not lengthen the back-off,
    // or a tenant could delay the object by causing many events (F2).
    Queue::new(Config { rate_limiter: RateLimiter::new(limit).ignoring_early_retries(), ..Config::default() })
}
