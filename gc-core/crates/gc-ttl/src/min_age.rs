//! The minimum time that a finished object is kept (T7).

use crate::profile_error::ProfileError;
use crate::spec::{ProfileSpec, SecondsSpec};

/// The default minimum time, in seconds, that a finished object is kept, so that its result can still be read (T7). A
/// profile can override it with `min`.
const MIN_AGE_S: i64 = 60;

/// Rejects TTLs in the spec that are below `min`, which defaults to `MIN_AGE_S`. Also stores this default in
/// `spec.min`, except for a resource with a built-in profile: there, users set a TTL on each job and may choose zero.
pub(crate) fn set_min_age(spec: &mut ProfileSpec, is_built_in: bool) -> Result<(), ProfileError> {
    let min = SecondsSpec {
        success: spec.min.success.or(Some(MIN_AGE_S)),
        failure: spec.min.failure.or(Some(MIN_AGE_S)),
    };
    if !is_built_in {
        if min.success == Some(0) || min.failure == Some(0) {
            return Err(ProfileError::NoMinAge { default: MIN_AGE_S });
        }
        spec.min = min;
    }
    let ttl = spec.ttl.seconds.iter().map(|seconds| ("ttl.seconds", *seconds));
    let defaults = spec.defaults.iter().map(|default| ("defaults.seconds", default.seconds));
    for (key, seconds) in ttl.chain(defaults) {
        for (seconds, min) in [(seconds.success, min.success), (seconds.failure, min.failure)] {
            if let (Some(seconds), Some(min)) = (seconds, min)
                && seconds < min
            {
                return Err(ProfileError::BelowMinAge { key, seconds, min });
            }
        }
    }
    Ok(())
}
