//! Outages in which a rule of the scheduler matters, each with the limit that the collector keeps.

use std::time::Duration;

use gc_api::Propagation::{self, Background, Foreground, Orphan};

use self::Limit::{Attempts, FailedRequests, InFlight, Millis, SlowRequests};
use crate::simulation::outages::Fault::{
    Queued, ReadsHangAfter, Rejected, Seats, SlowReads, SlowWrites, WritesFail, WritesFlapAfter,
};
use crate::simulation::outages::{Cause, Cost, Outage};
use crate::simulation::run_outages;

/// Outages that happen together, and a limit for the cost of the last one.
#[derive(Clone, Copy, Debug)]
pub struct Trial {
    /// What [`Rule::trial`](super::Rule::trial) refers to.
    pub name: &'static str,
    outages: &'static [Outage],
    limits: &'static [Limit],
}

/// The most that a figure of a [`Cost`] may be.
#[derive(Clone, Copy, Debug)]
enum Limit {
    Millis(u128),
    SlowRequests(u32),
    FailedRequests(u32),
    InFlight(usize),
    Attempts(u32),
}

impl Trial {
    /// Plays the outages.
    ///
    /// # Errors
    ///
    /// A check of the simulation has failed, or a limit is exceeded.
    pub fn run(&self) -> Result<Cost, String> {
        let cost = run_outages(1, self.outages).map_err(|violation| format!("{violation:?}"))?;
        match self.limits.iter().find(|limit| !limit.allows(&cost)) {
            Some(limit) => Err(format!("{cost:?} exceeds {limit:?}")),
            None => Ok(cost),
        }
    }
}

impl Limit {
    fn allows(self, cost: &Cost) -> bool {
        match self {
            Millis(max) => cost.time.as_millis() <= max,
            SlowRequests(max) => cost.slow_requests <= max,
            FailedRequests(max) => cost.failed_requests <= max,
            InFlight(max) => cost.in_flight <= max,
            Attempts(max) => cost.attempts <= max,
        }
    }
}

const fn ms(milliseconds: u64) -> Duration {
    Duration::from_millis(milliseconds)
}

/// Each owner has a namespace of its own.
const fn spread(outage: Outage) -> Outage {
    Outage { namespaces: outage.owners, ..outage }
}

/// A deletion of the same kinds in another namespace, which begins later.
const fn neighbor(policy: Propagation, dependents: usize, begins_at_ms: u64) -> Outage {
    Outage { begins_at: ms(begins_at_ms), ..Outage::new(policy, 1, dependents) }
}

const fn slowly(outage: Outage, latency_ms: u64) -> Outage {
    Outage { latency: ms(latency_ms), ..outage }
}

const fn of_secrets(outage: Outage) -> Outage {
    Outage { has_secrets: true, ..outage }
}

const fn garbage(objects: usize, cause: Cause) -> Outage {
    Outage { cause, ..Outage::new(Background, objects, 1) }
}

/// A hundred owners whose reads are never answered.
const HANGING: Outage = Outage::new(Foreground, 100, 1).with(ReadsHangAfter(ms(0)), 100);
/// Objects whose owners take minutes to read, in more namespaces than have a slot for that.
const MANY_OWNERS: Outage = spread(garbage(6, Cause::AbsentOwners(150))).with(SlowReads(ms(400)), 100);

/// All trials. A healthy neighbor may wait for a second (F1, F2), unless gc-core/crates/gc-fair/FAIRNESS.md names its case as a limit.
pub const TRIALS: &[Trial] = &[
    Trial {
        name: "beside_hanging_kind",
        outages: &[spread(HANGING), of_secrets(neighbor(Foreground, 3, 700))],
        limits: &[Millis(1_000)],
    },
    Trial {
        name: "beside_hanging_namespace",
        outages: &[HANGING, neighbor(Foreground, 3, 5_200)],
        limits: &[Millis(1_000)],
    },
    Trial {
        name: "after_hang",
        outages: &[HANGING.with(ReadsHangAfter(ms(0)), 10)],
        limits: &[Millis(15_000)],
    },
    Trial {
        name: "slow_kind",
        outages: &[Outage::new(Foreground, 1, 1).with(SlowReads(ms(3_000)), 300)],
        limits: &[Millis(12_000)],
    },
    Trial {
        name: "rejected_reads",
        outages: &[Outage::new(Foreground, 100, 1).with(Rejected(1_000), 30)],
        limits: &[FailedRequests(150)],
    },
    Trial {
        name: "slow_owners",
        outages: &[Outage::new(Foreground, 10, 10).with(SlowReads(ms(2_500)), 30)],
        limits: &[SlowRequests(30)],
    },
    Trial {
        name: "shared_owner",
        outages: &[Outage::new(Foreground, 1, 200).with(SlowReads(ms(10)), 100)],
        limits: &[SlowRequests(60)],
    },
    Trial {
        name: "queued_requests",
        outages: &[Outage::new(Foreground, 1, 100).with(Queued(ms(1_000)), 1_000)],
        limits: &[Millis(18_000)],
    },
    Trial { name: "healthy_cascade", outages: &[Outage::new(Foreground, 1, 200)], limits: &[Attempts(400)] },
    Trial {
        name: "beside_slow_writes",
        outages: &[
            Outage::new(Background, 1, 100).with(SlowWrites(ms(10_000)), 100),
            neighbor(Background, 60, 1_000),
        ],
        limits: &[Millis(100)],
    },
    Trial {
        name: "among_slow_writes",
        outages: &[
            spread(Outage::new(Background, 100, 3)).with(SlowWrites(ms(3_000)), 100),
            neighbor(Background, 20, 1_000),
        ],
        limits: &[Millis(6_000)],
    },
    Trial {
        name: "lone_failure",
        outages: &[Outage::new(Background, 1, 1).with(WritesFail, 700)],
        limits: &[Millis(760_000), FailedRequests(30)],
    },
    Trial {
        name: "several_failures",
        outages: &[Outage::new(Background, 1, 12).with(WritesFail, 22)],
        limits: &[Millis(25_000)],
    },
    Trial {
        name: "many_failures",
        outages: &[Outage::new(Background, 1, 200).with(WritesFail, 30)],
        limits: &[Millis(32_000), FailedRequests(600)],
    },
    Trial {
        name: "among_failures",
        outages: &[
            spread(Outage::new(Background, 200, 1)).with(WritesFail, 300),
            neighbor(Background, 1, 5_000).with(WritesFail, 2),
        ],
        limits: &[Millis(5_000)],
    },
    Trial {
        name: "beside_new_failures",
        outages: &[
            slowly(Outage::new(Background, 1, 300).with(WritesFail, 300), 1_000),
            neighbor(Background, 1, 8_100).with(WritesFail, 2),
        ],
        limits: &[Millis(5_000)],
    },
    Trial {
        name: "flapping_webhook",
        outages: &[slowly(Outage::new(Background, 1, 12).with(WritesFlapAfter(ms(600_000)), 3_000), 1_000)],
        limits: &[Millis(1_500_000)],
    },
    Trial {
        name: "full_level",
        outages: &[Outage::new(Orphan, 1, 5).with(Rejected(1_000), 100)],
        limits: &[Millis(102_000)],
    },
    Trial {
        name: "failing_releases",
        outages: &[Outage::new(Orphan, 8, 30).with(WritesFail, 20)],
        limits: &[FailedRequests(830)],
    },
    Trial {
        name: "short_outage_of_releases",
        outages: &[Outage::new(Orphan, 1, 500).with(WritesFail, 5)],
        limits: &[Millis(10_000), FailedRequests(520)],
    },
    Trial {
        name: "beside_lasting_failure",
        outages: &[
            neighbor(Background, 1, 3_000).with(WritesFail, 3_000),
            Outage::new(Background, 1, 1).with(WritesFail, 700),
        ],
        limits: &[Millis(830_000)],
    },
    Trial {
        name: "beside_many_owners",
        outages: &[
            garbage(80, Cause::AbsentOwners(20)).with(SlowReads(ms(300)), 100),
            of_secrets(neighbor(Background, 3, 25_500)),
        ],
        limits: &[Millis(1_000)],
    },
    Trial {
        name: "among_many_owners",
        outages: &[
            MANY_OWNERS,
            Outage { begins_at: ms(15_000), ..slowly(of_secrets(garbage(1, Cause::AbsentOwners(300))), 400) },
        ],
        limits: &[Millis(30_000)],
    },
    Trial {
        name: "reads_beside_many_owners",
        outages: &[MANY_OWNERS, neighbor(Foreground, 3, 30_000)],
        limits: &[Millis(1_000)],
    },
    Trial {
        name: "reads_of_many_owners",
        outages: &[garbage(20, Cause::AbsentOwners(40)).with(SlowReads(ms(200)), 100)],
        limits: &[InFlight(30)],
    },
    Trial {
        name: "one_name",
        outages: &[Outage { dependents: 60, ..garbage(1, Cause::OneName) }.with(SlowReads(ms(400)), 10)],
        limits: &[InFlight(2)],
    },
    Trial {
        name: "beside_slow_orphaning",
        outages: &[Outage::new(Orphan, 40, 2).with(SlowWrites(ms(10_000)), 100), neighbor(Orphan, 3, 1_000)],
        limits: &[Millis(1_000)],
    },
    Trial { name: "quick_releases", outages: &[Outage::new(Orphan, 1, 200)], limits: &[InFlight(65)] },
    Trial {
        name: "slow_releases",
        outages: &[Outage::new(Orphan, 1, 200).with(SlowWrites(ms(3_000)), 100)],
        limits: &[Millis(10_000)],
    },
    Trial {
        name: "beside_slow_releases",
        outages: &[
            Outage::new(Orphan, 1, 200).with(SlowWrites(ms(20_000)), 100),
            neighbor(Orphan, 12, 1_000).with(SlowWrites(ms(400)), 100),
        ],
        limits: &[Millis(1_000)],
    },
    Trial {
        name: "three_seats",
        outages: &[slowly(Outage::new(Background, 1, 300).with(Seats(3), 1_000), 50)],
        limits: &[FailedRequests(40)],
    },
    Trial {
        name: "random_rejections",
        outages: &[slowly(Outage::new(Background, 1, 200).with(Rejected(100), 1_000), 200)],
        limits: &[Millis(14_000)],
    },
    Trial {
        name: "beside_rejected_kind",
        outages: &[
            of_secrets(Outage::new(Background, 1, 30)).with(Rejected(1_000), 300),
            slowly(neighbor(Background, 100, 20_000), 50),
        ],
        limits: &[Millis(1_000)],
    },
    Trial {
        name: "beside_slow_seat",
        outages: &[
            of_secrets(Outage::new(Background, 1, 5)).with(Seats(1), 1),
            neighbor(Background, 3, 100).with(SlowWrites(ms(20_000)), 100),
            neighbor(Background, 3, 500),
        ],
        limits: &[Millis(3_000)],
    },
];
