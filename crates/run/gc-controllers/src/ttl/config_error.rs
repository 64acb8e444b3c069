//! The errors of `--ttl-config`. Each message is one line that names the file and, where possible, the profile and the
//! key (R7).

use std::fmt;
use std::path::PathBuf;

use gc_core::ttl::ProfileError;

/// A `--ttl-config` file that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct ConfigError {
    pub(super) file: PathBuf,
    pub(super) problem: Problem,
}

/// What is wrong with a `--ttl-config` file. Each `usize` in a tuple is the index of a profile.
#[derive(Clone, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum Problem {
    /// The file cannot be read, for this reason.
    Unreadable(String),
    /// The file is not UTF-8.
    NotText,
    /// The file has only white space.
    Empty,
    /// The file has several YAML documents.
    SeveralDocuments,
    /// The message of the YAML parser.
    Yaml(String),
    /// The file has no profile, or too many.
    ProfileCount {
        /// The number of profiles.
        count: usize,
        /// The limit.
        max: usize,
    },
    /// A profile is refused.
    Profile(usize, ProfileError),
    /// An earlier profile has the same name.
    Duplicate(usize, String),
    /// A field of a profile cannot be requested, for this reason.
    Fields(usize, String),
    /// `--ttl-allowed-resources` names this resource, which has no profile.
    AllowedWithoutProfile(String),
}

impl fmt::Display for ConfigError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "--ttl-config {}: {}", self.file.display(), self.problem)
    }
}

impl fmt::Display for Problem {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Problem::Unreadable(why) | Problem::Yaml(why) => f.write_str(why),
            Problem::NotText => f.write_str("it is not a text file; write profiles in YAML, see docs/ttl.md"),
            Problem::Empty => f.write_str("it is empty; add profiles, see docs/ttl.md"),
            Problem::SeveralDocuments => {
                f.write_str("it has several YAML documents; write all profiles into one list")
            }
            Problem::ProfileCount { count, max } => {
                write!(f, "profiles: there are {count}; write 1 to {max}")
            }
            Problem::Profile(index, error) => write!(f, "profiles[{index}].{error}"),
            Problem::Duplicate(index, name) => {
                write!(f, "profiles[{index}].resource: {name} already has a profile; merge the two")
            }
            Problem::Fields(index, why) => write!(f, "profiles[{index}]: {why}"),
            Problem::AllowedWithoutProfile(name) => {
                write!(f, "profiles: there is none for {name}; remove it from --ttl-allowed-resources")
            }
        }
    }
}

impl std::error::Error for ConfigError {}
impl std::error::Error for Problem {}
