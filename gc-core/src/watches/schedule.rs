//! Decides when to run discovery: every 30 seconds, and soon after a CRD or APIService has changed (S2).

use std::time::Duration;

use gc_api::{Discovery, Error};

/// The normal interval between discoveries, as in kube-controller-manager.
const INTERVAL: Duration = Duration::from_secs(30);
/// The delays between discoveries after a CRD or APIService has changed. Discovery runs several times because its
/// results lag behind such a change: a new resource appears after a moment, and a deleted one stays until its objects
/// are gone. The delays add up to more than `MISSING_FOR`, so that the watch of a deleted resource can end.
const AFTER_CHANGE: [Duration; 5] = [
    Duration::from_millis(50),
    Duration::from_millis(250),
    Duration::from_secs(1),
    Duration::from_secs(2),
    Duration::from_secs(4),
];
/// The initial back-off after a failed or partial discovery. It doubles each time, so a starting server is found
/// quickly and an unavailable server gets few requests.
const AFTER_FAILURE: Duration = Duration::from_secs(1);
/// The maximum back-off while discovery fails completely. A longer one would delay the start of collection. After
/// partial responses, the back-off grows up to `INTERVAL` instead.
const AFTER_FAILURES_MAX: Duration = Duration::from_secs(8);
/// The initial back-off while a resource is missing from discovery. It doubles each time, up to `INTERVAL`.
const WHILE_MISSING: Duration = Duration::from_secs(1);
/// The minimum pause before a triggered discovery, as a multiple of the previous discovery's duration. This limits the
/// load on the server when hundreds of CRDs change at once.
const PAUSE_PER_DISCOVERY: u32 = 4;
/// The upper bound for that pause. A server that has just started can take many seconds for one discovery, and new
/// kinds must not stay hidden because of it.
const PAUSE_MAX: Duration = Duration::from_secs(1);

/// Why discovery must run earlier than planned.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiscoveryTrigger {
    /// A CustomResourceDefinition or an APIService has changed, or a resource must be watched in another version.
    Changed,
    /// A discovery response lacked a resource that was served before, or that a CRD or APIService says should exist.
    Missing,
}

/// The result of a discovery.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum DiscoveryResult {
    /// All groups were returned.
    Complete,
    /// Some groups are missing, because an aggregated API is down or the server is starting.
    Partial,
    /// There was no usable response.
    Failed,
}

impl DiscoveryResult {
    /// Classifies a discovery response.
    pub fn of(answer: Result<&Discovery, &Error>) -> DiscoveryResult {
        match answer {
            Ok(discovery) if discovery.failed.is_empty() => DiscoveryResult::Complete,
            Ok(_) => DiscoveryResult::Partial,
            Err(_) => DiscoveryResult::Failed,
        }
    }
}

/// Calculates when discovery runs next.
#[derive(Clone, Debug)]
pub struct Schedule {
    /// The index of the next delay in [`AFTER_CHANGE`]. It equals the array's length if there was no recent change.
    since_change: usize,
    /// Number of failed or partial discoveries in a row.
    failures: u32,
    /// Number of discoveries in a row in which a resource was missing.
    missing: u32,
    /// Whether a resource was missing in the last discovery.
    is_missing: bool,
}

impl Default for Schedule {
    fn default() -> Schedule {
        Schedule { since_change: AFTER_CHANGE.len(), failures: 0, missing: 0, is_missing: false }
    }
}

impl Schedule {
    /// How long a trigger must wait after a discovery that has lasted for `duration`.
    pub fn pause_after(duration: Duration) -> Duration {
        duration.saturating_mul(PAUSE_PER_DISCOVERY).min(PAUSE_MAX)
    }

    /// Records `trigger`, and returns the delay until the next discovery.
    pub fn triggered(&mut self, trigger: DiscoveryTrigger) -> Duration {
        match trigger {
            DiscoveryTrigger::Changed => {
                self.since_change = 1;
                AFTER_CHANGE[0]
            }
            DiscoveryTrigger::Missing => {
                if !std::mem::replace(&mut self.is_missing, true) {
                    self.missing = self.missing.saturating_add(1);
                }
                WHILE_MISSING.saturating_mul(1 << (self.missing - 1).min(8)).min(INTERVAL)
            }
        }
    }

    /// Records the result of a discovery, and returns the delay until the next discovery.
    pub fn next(&mut self, result: DiscoveryResult) -> Duration {
        if !std::mem::take(&mut self.is_missing) {
            self.missing = 0;
        }
        self.failures = if result == DiscoveryResult::Complete { 0 } else { self.failures.saturating_add(1) };
        let after_failure = AFTER_FAILURE.saturating_mul(1 << self.failures.saturating_sub(1).min(8));
        let after_change = AFTER_CHANGE.get(self.since_change).copied().unwrap_or(INTERVAL);
        if result == DiscoveryResult::Failed {
            return after_failure.min(AFTER_FAILURES_MAX);
        }
        self.since_change = (self.since_change + 1).min(AFTER_CHANGE.len());
        // For a group that keeps failing, the back-off grows to the normal interval.
        if result == DiscoveryResult::Partial { after_change.min(after_failure) } else { after_change }
    }

    /// Whether the last discovery was complete, and no extra discoveries are pending for a recent CRD or APIService
    /// change.
    #[cfg(any(test, feature = "fixture"))]
    pub fn is_quiet(&self) -> bool {
        self.failures == 0 && self.since_change == AFTER_CHANGE.len()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn s8_discovery_backs_off_while_a_resource_is_missing() {
        let mut schedule = Schedule::default();
        let mut look = |is_missing: bool| {
            let next = schedule.next(DiscoveryResult::Complete);
            if is_missing {
                next.min(schedule.triggered(DiscoveryTrigger::Missing)).as_secs()
            } else {
                next.as_secs()
            }
        };
        assert_eq!([(); 7].map(|()| look(true)), [1, 2, 4, 8, 16, 30, 30]);
        assert_eq!([look(false), look(true)], [30, 1]);
    }

    #[test]
    fn s2_discovery_repeats_quickly_after_a_change() {
        let mut schedule = Schedule::default();
        assert_eq!(schedule.next(DiscoveryResult::Complete), INTERVAL);
        assert_eq!(schedule.triggered(DiscoveryTrigger::Changed), AFTER_CHANGE[0]);
        let delays: Vec<u128> =
            (0..6).map(|_| schedule.next(DiscoveryResult::Complete).as_millis()).collect();
        assert_eq!(delays, [250, 1000, 2000, 4000, 30_000, 30_000]);
        assert_eq!(schedule.triggered(DiscoveryTrigger::Missing), WHILE_MISSING);
        let failing: Vec<u64> = (0..5).map(|_| schedule.next(DiscoveryResult::Failed).as_secs()).collect();
        assert_eq!(failing, [1, 2, 4, 8, 8]);
        assert_eq!(schedule.next(DiscoveryResult::Complete), INTERVAL);
        let partial: Vec<u64> = (0..7).map(|_| schedule.next(DiscoveryResult::Partial).as_secs()).collect();
        assert_eq!(partial, [1, 2, 4, 8, 16, 30, 30]);
        assert_eq!(schedule.next(DiscoveryResult::Complete), INTERVAL);
        assert_eq!(schedule.next(DiscoveryResult::Failed), AFTER_FAILURE);
    }

    #[test]
    fn s2_slow_discovery_causes_no_long_pause() {
        assert_eq!(Schedule::pause_after(Duration::from_millis(20)), Duration::from_millis(80));
        assert_eq!(Schedule::pause_after(Duration::from_secs(10)), Duration::from_secs(1));
    }

    #[test]
    fn s2_schedule_is_quiet_without_failures_or_changes() {
        let partial = Discovery { failed: vec![("apps/v1".into(), "503".into())], ..Discovery::default() };
        let mut schedule = Schedule::default();
        for (answer, is_quiet) in [(partial, false), (Discovery::default(), true)] {
            schedule.next(DiscoveryResult::of(Ok(&answer)));
            assert_eq!(schedule.is_quiet(), is_quiet);
        }
        schedule.triggered(DiscoveryTrigger::Changed);
        assert!(!schedule.is_quiet());
    }
}
