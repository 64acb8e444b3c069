//! Why a profile that a user has written is refused.

use std::fmt;

use crate::error::SpecError;

/// Why a profile that a user has written is refused. The message is one line that begins with the offending key.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ProfileError {
    /// A value is invalid.
    Invalid(SpecError),
    /// The profile does not describe finished jobs (T7).
    NotEligible {
        /// The name of the profile.
        name: String,
        /// The offending key.
        key: &'static str,
        /// Why the objects are not finished jobs.
        why: String,
    },
    /// `min` is zero.
    NoMinAge {
        /// The default of `min`, in seconds.
        default: i64,
    },
    /// A TTL in the profile is below `min`.
    BelowMinAge {
        /// The key of the TTL.
        key: &'static str,
        /// The TTL in seconds.
        seconds: i64,
        /// The minimum age in seconds.
        min: i64,
    },
}

impl fmt::Display for ProfileError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            ProfileError::Invalid(error) => error.fmt(f),
            ProfileError::NotEligible { name, key, why } => {
                write!(f, "{key}: {why}; to delete them anyway, add --ttl-allowed-resources {name}")
            }
            ProfileError::NoMinAge { default } => {
                write!(
                    f,
                    "min: 0 leaves nobody time to read a result; write 1 or more, {default} is the default"
                )
            }
            ProfileError::BelowMinAge { key, seconds, min } => {
                write!(
                    f,
                    "{key}: {seconds} is below the minimum age of {min} seconds; raise it, or lower min"
                )
            }
        }
    }
}

impl std::error::Error for ProfileError {}
