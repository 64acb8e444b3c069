//! Outages in exact time: the same deletions meet the same fault with our collector and with a model of
//! kube-controller-manager's. Nothing else goes wrong, and only requests take time.
//!
//! The fault hits the requests of attempts. Watches, lists and the orphan record keep working.

mod reference;

use std::time::Duration;

use gc_api::{Propagation, Reply};

use crate::random::Random;

const SECOND: Duration = Duration::from_secs(1);

/// Owners that are deleted at the moment at which a fault begins.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Outage {
    /// How the owners are deleted.
    pub policy: Propagation,
    /// Each has a namespace of its own if `namespaces` is as large. Otherwise they share these evenly.
    pub owners: usize,
    /// The number of namespaces.
    pub namespaces: usize,
    /// The number of dependents of each owner.
    pub dependents: usize,
    /// How long each request takes.
    pub latency: Duration,
    /// What goes wrong.
    pub fault: Fault,
    /// When the fault ends.
    pub lasts: Duration,
}

/// What happens to requests during an [`Outage`].
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Fault {
    /// Each request waits this long in the queue of its priority level.
    Queued(Duration),
    /// This share of all requests, in permille, gets a 429 with `Retry-After: 1`, whatever the load is.
    Rejected(u32),
    /// Each write gets a 500.
    WritesFail,
    /// Each request gets a 403.
    Forbidden,
}

/// What an [`Outage`] has cost.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct Cost {
    /// The time until all deletions have ended.
    pub time: Duration,
    /// The requests until then.
    pub requests: u32,
    /// Those of them that have failed.
    pub failed_requests: u32,
}

impl Outage {
    /// A random outage.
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
        Outage {
            policy: chance.one_of(&[Propagation::Background, Propagation::Foreground, Propagation::Orphan]),
            owners,
            namespaces: chance.one_of(&[1, owners]),
            dependents,
            latency: Duration::from_millis(chance.one_of(&[5, 50, 200])),
            fault: chance.one_of(&faults),
            lasts: chance.millis(2_000, 120_000),
        }
    }

    /// The cost with a model of kube-controller-manager, which has its default flags.
    pub fn cost_of_reference(&self, seed: u64) -> Cost {
        reference::cost(self, Gateway::new(*self, seed, Duration::ZERO))
    }
}

/// Stands between a collector and the API server during an [`Outage`].
pub(super) struct Gateway {
    outage: Outage,
    began_at: Duration,
    chance: Random,
    requests: u32,
    failed_requests: u32,
}

impl Gateway {
    pub(super) fn new(outage: Outage, seed: u64, now: Duration) -> Gateway {
        Gateway { outage, began_at: now, chance: Random::apart(seed, 41), requests: 0, failed_requests: 0 }
    }

    /// How long a request takes, and its reply if it fails.
    pub(super) fn meet(
        &mut self,
        is_write: bool,
        timeout: Duration,
        now: Duration,
    ) -> (Duration, Option<Reply>) {
        let Outage { latency, fault, lasts, .. } = self.outage;
        let (time, failure) = match fault {
            _ if self.began_at + lasts <= now => (latency, None),
            Fault::Queued(wait) if timeout < latency + wait => {
                (timeout, Some(Reply::Failed("timeout".into())))
            }
            Fault::Queued(wait) => (latency + wait, None),
            Fault::Rejected(permille) => {
                let rejection = Reply::TooManyRequests { retry_after: SECOND, message: "429".into() };
                (latency, self.chance.permille(permille).then_some(rejection))
            }
            Fault::WritesFail => (latency, is_write.then(|| Reply::Failed("500".into()))),
            Fault::Forbidden => (latency, Some(Reply::Refused("403".into()))),
        };
        self.requests += 1;
        self.failed_requests += u32::from(failure.is_some());
        (time, failure)
    }

    /// The cost if the deletions have ended `now`.
    pub(super) fn cost(&self, now: Duration) -> Cost {
        Cost { time: now - self.began_at, requests: self.requests, failed_requests: self.failed_requests }
    }
}
