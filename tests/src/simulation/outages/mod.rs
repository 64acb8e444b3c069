//! Outages in exact time. Nothing else goes wrong, and only requests take time.
//!
//! A fault hits the requests of attempts. Watches, lists and the orphan record keep working.

mod gateway;
mod reference;

use std::time::Duration;

use gc_api::Propagation;

pub(super) use self::gateway::{Gateway, name_prefix};
use crate::random::Random;

/// A deletion, and what goes wrong with the requests for its objects.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outage {
    /// When the deletion and the fault begin.
    pub begins_at: Duration,
    /// What makes the dependents garbage, or orphans.
    pub cause: Cause,
    /// The number of owners. They are spread evenly over the namespaces.
    pub owners: usize,
    /// The number of dependents of each owner.
    pub dependents: usize,
    /// The number of namespaces. No other outage uses them.
    pub namespaces: usize,
    /// Whether all objects are Secrets. Otherwise ReplicaSets own ConfigMaps.
    pub has_secrets: bool,
    /// How long each request takes.
    pub latency: Duration,
    /// What goes wrong.
    pub fault: Fault,
    /// How long the fault lasts.
    pub lasts: Duration,
}

/// What happens at the beginning of an [`Outage`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Cause {
    /// The owners are deleted with this policy.
    Deletion(Propagation),
    /// The dependents are created. Each names this many owners of its own, none of which exists.
    AbsentOwners(usize),
    /// The dependents are created. All name the same absent owner, each with another UID.
    OneName,
}

/// What happens to requests during an [`Outage`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Nothing goes wrong.
    None,
    /// Each request waits this long in the queue of its priority level.
    Queued(Duration),
    /// Each read takes this much longer.
    SlowReads(Duration),
    /// Each write waits this long for a webhook.
    SlowWrites(Duration),
    /// No read is answered that is sent after this time.
    ReadsHangAfter(Duration),
    /// This share of all requests, in permille, gets a 429 with `Retry-After: 1`, whatever the load is.
    Rejected(u32),
    /// The priority level has this many seats. Each further request gets a 429.
    Seats(usize),
    /// Each write gets a 500.
    WritesFail,
    /// The same, but after this time, writes work in the last 3 s of every 17.
    WritesFlapAfter(Duration),
    /// Each request gets a 403.
    Forbidden,
}

/// What an [`Outage`] has cost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    /// The time until its deletions have ended.
    pub time: Duration,
    /// The requests for its objects.
    pub requests: u32,
    /// Those of them that have failed.
    pub failed_requests: u32,
    /// The most that were in flight at once.
    pub in_flight: usize,
    /// The requests that the fault has delayed.
    pub slow_requests: u32,
    /// The attempts of all workers meanwhile, which stand for their CPU time.
    pub attempts: u32,
}

impl Outage {
    /// A deletion in one namespace of a fast and healthy cluster.
    pub const fn new(policy: Propagation, owners: usize, dependents: usize) -> Outage {
        Outage {
            begins_at: Duration::ZERO,
            cause: Cause::Deletion(policy),
            owners,
            dependents,
            namespaces: 1,
            has_secrets: false,
            latency: Duration::from_millis(5),
            fault: Fault::None,
            lasts: Duration::ZERO,
        }
    }

    /// The same deletion, with a fault that lasts for this number of seconds.
    #[must_use]
    pub const fn with(self, fault: Fault, seconds: u64) -> Outage {
        Outage { fault, lasts: Duration::from_secs(seconds), ..self }
    }

    /// A random outage that the model of the reference can play.
    pub fn of_seed(seed: u64) -> Outage {
        let mut chance = Random::apart(seed, 40);
        let faults = [
            Fault::Queued(chance.millis(100, 1_500)),
            Fault::Rejected(1_000),
            Fault::Rejected(chance.within(20, 200)),
            Fault::WritesFail,
            Fault::Forbidden,
        ];
        let (owners, dependents) = chance.one_of(&[(1, 1), (1, 20), (1, 200), (8, 30), (40, 4)]);
        let policy = chance.one_of(&[Propagation::Background, Propagation::Foreground, Propagation::Orphan]);
        Outage {
            namespaces: chance.one_of(&[1, owners]),
            latency: Duration::from_millis(chance.one_of(&[5, 50, 200])),
            fault: chance.one_of(&faults),
            lasts: chance.millis(2_000, 120_000),
            ..Outage::new(policy, owners, dependents)
        }
    }

    /// The cost with a model of kube-controller-manager, which has its default flags. `None` unless owners are deleted.
    pub fn cost_of_reference(&self, seed: u64) -> Option<Cost> {
        let Cause::Deletion(policy) = self.cause else { return None };
        Some(reference::cost(self, policy, Gateway::new(&[*self], seed, Duration::ZERO)))
    }
}
