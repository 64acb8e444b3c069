//! The crate's internal representation of time: whole nanoseconds since a starting point that the caller chooses.
//!
//! A `u64` has half the size of a [`Duration`], is compared in one instruction, and is sufficient for 584 years. Longer
//! times saturate, so a delay of centuries means "never".

use std::time::Duration;

/// A point in time (nanoseconds since a starting point that the caller chooses), or a duration in nanoseconds.
pub(crate) type Nanos = u64;

const NANOS_PER_SECOND: Nanos = 1_000_000_000;

/// Converts to nanoseconds, saturating at `u64::MAX`.
pub(crate) fn to_nanos(duration: Duration) -> Nanos {
    duration.as_secs().saturating_mul(NANOS_PER_SECOND).saturating_add(Nanos::from(duration.subsec_nanos()))
}

/// Converts to seconds, the unit of Prometheus.
#[expect(clippy::cast_precision_loss, reason = "a metric of more than 104 days may be off by a nanosecond")]
pub(crate) fn to_seconds(nanos: u128) -> f64 {
    nanos as f64 / 1e9
}
