//! The rules of the scheduler and of the client's limit on requests in flight. `cargo xtask simulate --mistakes` turns
//! each of them off in a copy of the workspace, where its trial must fail. A rule that no trial misses is needless.

mod trials;

pub use self::trials::{TRIALS, Trial};
use super::edit::Edit;

/// A rule, and how to turn it off.
#[derive(Clone, Copy, Debug)]
pub struct Rule {
    /// The name of the mistake that turns it off.
    pub name: &'static str,
    /// The name of the [`Trial`] that fails without it.
    pub trial: &'static str,
    pub(super) edit: Edit,
}

const BREAKER: &str = "gc-core/crates/gc-fair/src/breaker.rs";
const BULKHEADS: &str = "gc-core/crates/gc-fair/src/bulkheads.rs";
const RETRIES: &str = "gc-core/crates/gc-fair/src/failed_attempts.rs";
const SCHEDULER: &str = "gc-core/crates/gc-fair/src/scheduler.rs";
const WRITES: &str = "gc-core/crates/gc-fair/src/write_bulkhead.rs";
const ORPHAN: &str = "run/gc-workers/src/orphan.rs";
const SEATS: &str = "gc-client/src/limits/seats.rs";

/// The expression `old` becomes `new`.
const fn replace(
    name: &'static str,
    trial: &'static str,
    file: &'static str,
    [old, new]: [&'static str; 2],
) -> Rule {
    Rule { name, trial, edit: Edit::Replace { file, old, new } }
}

/// The statement `new` runs before the one that begins with `before`.
const fn insert(
    name: &'static str,
    trial: &'static str,
    file: &'static str,
    [before, new]: [&'static str; 2],
) -> Rule {
    Rule { name, trial, edit: Edit::Insert { file, before, new } }
}

/// The first statement of `Pool::take`.
const TAKE: &str = "if self.is_held_by(namespace, object) {";

/// All rules that the simulation can show. gc-core/crates/gc-fair/FAIRNESS.md has their reasons.
pub const RULES: &[Rule] = &[
    insert(
        "LateReadBreaksNothing",
        "beside_hanging_kind",
        BREAKER,
        ["self.in_flight.first().is_some_and(", "return false;"],
    ),
    insert(
        "LongTimeout",
        "after_hang",
        BREAKER,
        ["let slowest = self.circuits.get(", "return Duration::from_secs(60);"],
    ),
    insert("FixedTimeout", "slow_kind", BREAKER, ["let slowest = self.circuits.get(", "return TIMEOUT_MIN;"]),
    replace("FailuresBreakNothing", "rejected_reads", BREAKER, ["self.failures += 1", ""]),
    replace("NoReadProbe", "after_hang", BREAKER, ["circuit.probe_at <= now", "false"]),
    replace("NoProbeOfNamespace", "beside_hanging_namespace", BREAKER, ["own.is_some()", "true"]),
    replace("SilentKindTakesAll", "beside_hanging_kind", BREAKER, ["(free / 2).max(1)", "usize::MAX"]),
    replace(
        "ReadsInAnyOrder",
        "reads_beside_many_owners",
        BREAKER,
        ["circuit.waiting_before(namespace, now)", "0"],
    ),
    replace(
        "UnlimitedReads",
        "reads_of_many_owners",
        BREAKER,
        [
            "circuit.send_if(has_place, namespace, now)",
            "circuit.send_if(has_place || circuit.is_trusted(now), namespace, now)",
        ],
    ),
    replace("SlowObjectsAtOnce", "slow_owners", BREAKER, ["sent_at + TIMEOUT_MIN <= now", "false"]),
    insert(
        "FixedLateness",
        "queued_requests",
        BREAKER,
        ["self.read_time.saturating_mul(2)", "return LATE_AFTER;"],
    ),
    replace("NoSingleFlight", "shared_owner", SCHEDULER, ["asked_at == now", "false"]),
    replace("NoWaitForWriteSlot", "healthy_cascade", SCHEDULER, ["asked_at + WRITE_WAIT_MAX", "asked_at"]),
    insert("UnlimitedWrites", "beside_slow_writes", WRITES, ["let of_resource =", "return true;"]),
    insert(
        "NamespaceTakesAllWrites",
        "beside_slow_writes",
        WRITES,
        ["let of_resource =", "if self.in_flight.len() < self.workers * 3 / 2 { return true; }"],
    ),
    insert(
        "NoSlotsForFirstWrites",
        "beside_slow_writes",
        WRITES,
        ["let of_resource =", "if self.in_flight.len() < self.workers * 7 / 4 { return true; }"],
    ),
    replace("QuickWriteEndsTurn", "among_slow_writes", WRITES, ["took < LATE_AFTER", "false"]),
    replace(
        "NewGroupGoesLast",
        "among_slow_writes",
        WRITES,
        [
            "self.turns.push_front(Turn { group: Group::of(target), objects: [object].into() })",
            "self.turns.push_back(Turn { group: Group::of(target), objects: [object].into() })",
        ],
    ),
    replace(
        "NoBackOff",
        "lone_failure",
        RETRIES,
        ["(2 * failure.back_off).min(back_off_max).max(failure.back_off)", "BACK_OFF_MIN"],
    ),
    insert("UnlimitedRetries", "many_failures", RETRIES, ["let in_line =", "return Duration::ZERO;"]),
    replace(
        "NoShareOfRetries",
        "beside_new_failures",
        RETRIES,
        ["(1.0 / self.objects.len() as f64).midpoint(1.0 / sharers)", "1.0 / self.objects.len() as f64"],
    ),
    replace(
        "NoJitter",
        "several_failures",
        RETRIES,
        ["(lines.arrivals * GOLDEN_RATIO).fract().exp2()", "1.0"],
    ),
    replace("NoEarlyProbe", "among_failures", RETRIES, ["*pause < self.turn(it)", "false"]),
    replace(
        "NoProbeEachMinute",
        "lone_failure",
        RETRIES,
        ["(2 * probe.pause).min(PROBE_PAUSE_MAX)", "(2 * probe.pause).min(PROBE_PAUSE_MAX / 2)"],
    ),
    replace(
        "ProbeKeepsItsObject",
        "beside_lasting_failure",
        RETRIES,
        ["probe.pause == PROBE_PAUSE_MAX", "false"],
    ),
    replace(
        "ProbeReleasesAll",
        "short_outage_of_releases",
        ORPHAN,
        ["host.scheduler().is_early(Job::Orphan, uid, host.now())", "false"],
    ),
    replace(
        "NoRecovery",
        "many_failures",
        RETRIES,
        ["waiting.take(RETRIES_PER_RECOVERY)", "waiting.take(0)"],
    ),
    replace(
        "RecoveryKeepsBackOff",
        "flapping_webhook",
        RETRIES,
        ["failure.back_off.min(BACK_OFF_AFTER_RECOVERY)", "failure.back_off"],
    ),
    replace(
        "RequestsCostNothing",
        "failing_releases",
        RETRIES,
        ["u32::try_from(requests).unwrap_or(u32::MAX)", "1"],
    ),
    replace(
        "RejectionLengthensBackOff",
        "full_level",
        SCHEDULER,
        ["retry_after.filter(|_| may_wake(object)).unwrap_or(back_off_max)", "back_off_max"],
    ),
    insert(
        "UnlimitedManyOwners",
        "beside_many_owners",
        BULKHEADS,
        [
            TAKE,
            "if self.class == Class::ManyOwners { return Ok(Slot { class: self.class, number: u64::MAX, expires_at: Duration::MAX }); }",
        ],
    ),
    replace(
        "NoBriefSlots",
        "among_many_owners",
        SCHEDULER,
        ["Class::ManyOwnersBriefly", "Class::ManyOwners"],
    ),
    insert(
        "OneNameAtOnce",
        "one_name",
        BULKHEADS,
        [
            TAKE,
            "if self.class == Class::VirtualOwnerRead { return Ok(Slot { class: self.class, number: u64::MAX, expires_at: Duration::MAX }); }",
        ],
    ),
    insert(
        "UnlimitedOrphaning",
        "beside_slow_orphaning",
        BULKHEADS,
        [
            TAKE,
            "if self.class == Class::Orphaning { return Ok(Slot { class: self.class, number: u64::MAX, expires_at: Duration::MAX }); }",
        ],
    ),
    insert(
        "UnlimitedReleases",
        "quick_releases",
        BULKHEADS,
        [
            TAKE,
            "if self.class == Class::ReleaseThread { return Ok(Slot { class: self.class, number: u64::MAX, expires_at: Duration::MAX }); }",
        ],
    ),
    replace("NamespaceTakesAllSlots", "beside_slow_releases", BULKHEADS, ["left_by_others.div_ceil(5)", "0"]),
    replace(
        "NoThreadsForSlowReleases",
        "slow_releases",
        SCHEDULER,
        ["now < self.releases_slow_until", "false"],
    ),
    insert("NoLimitAfterRejection", "three_seats", SEATS, ["self.recent = self.recent << 1 | 1;", "return;"]),
    replace("LimitRisesAtOnce", "three_seats", SEATS, ["limit.rejected_at + HELD_FOR <= now", "true"]),
    replace("SlowRequestKeepsSeat", "beside_slow_seat", SEATS, ["now < seat.taken_at + COUNTED_FOR", "true"]),
    replace(
        "RejectedKindLimitsAll",
        "beside_rejected_kind",
        SEATS,
        ["self.count_rejection(kind, now) > REJECTED_SECONDS_MAX", "false"],
    ),
    replace(
        "AllRejectionsAreOurs",
        "random_rejections",
        SEATS,
        ["was_alone || FUTILE_REJECTIONS <= futile_rejections", "false"],
    ),
];
