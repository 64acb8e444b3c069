//! Why a profile that a user has written is refused.

use crate::error::SpecError;

/// Why a profile that a user has written is refused. The message is one line that begins with the offending key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[non_exhaustive]
pub enum ProfileError {
    /// A value is invalid.
    #[error(transparent)]
    Invalid(SpecError),
    /// The profile does not describe finished jobs.
    #[error("{key}: {why}; to delete them anyway, add --ttl-allowed-resources {name}")]
    NotEligible {
        /// The name of the profile.
        name: String,
        /// The offending key.
        key: &'static str,
        /// Why the objects are not finished jobs.
        why: String,
    },
    /// `min` is zero.
    #[error("min: 0 leaves nobody time to read a result; write 1 or more, {default} is the default")]
    NoMinAge {
        /// The default of `min`, in seconds.
        default: i64,
    },
    /// A TTL in the profile is below `min`.
    #[error("{key}: {seconds} is below the minimum age of {min} seconds; raise it, or lower min")]
    BelowMinAge {
        /// The key of the TTL.
        key: &'static str,
        /// The TTL in seconds.
        seconds: i64,
        /// The minimum age in seconds.
        min: i64,
    },
}
