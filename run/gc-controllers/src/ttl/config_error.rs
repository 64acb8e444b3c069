//! The errors of `--ttl-config`. Each message is one line that names the file and, where possible, the profile and the
//! key.

use std::path::PathBuf;

use gc_core::ttl::ProfileError;

/// A `--ttl-config` file that cannot be used.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("--ttl-config {}: {problem}", .file.display())]
pub struct ConfigError {
    pub(super) file: PathBuf,
    pub(super) problem: Problem,
}

/// What is wrong with a `--ttl-config` file. Each `usize` in a tuple is the index of a profile.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum Problem {
    /// The file cannot be read, for this reason.
    #[error("{0}")]
    Unreadable(String),
    /// The file is neither UTF-8 nor UTF-16 with a byte order mark.
    #[error("it is not a text file; write profiles in YAML, see docs/ttl.md")]
    NotText,
    /// The file has only white space.
    #[error("it is empty; add profiles, see docs/ttl.md")]
    Empty,
    /// The file has several YAML documents.
    #[error("it has several YAML documents; write all profiles into one list")]
    SeveralDocuments,
    /// The message of the YAML parser.
    #[error("{0}")]
    Yaml(String),
    /// A key is empty, and its default could delete more than was meant.
    #[error("{key}: needs a value at line {line}; for the default, remove the key")]
    EmptyValue {
        /// The path of the key in its profile.
        key: &'static str,
        /// The line in the file.
        line: u64,
    },
    /// The file has no profile, or too many.
    #[error("profiles: there are {count}; write 1 to {max}")]
    ProfileCount {
        /// The number of profiles.
        count: usize,
        /// The limit.
        max: usize,
    },
    /// A profile is refused.
    #[error("profiles[{0}].{1}")]
    Profile(usize, ProfileError),
    /// An earlier profile has the same name.
    #[error("profiles[{0}].resource: {1} already has a profile; merge the two")]
    Duplicate(usize, String),
    /// A field of a profile cannot be requested, for this reason.
    #[error("profiles[{0}]: {1}")]
    Fields(usize, String),
    /// `--ttl-allowed-resources` names this resource, which has no profile.
    #[error("profiles: there is none for {0}; remove it from --ttl-allowed-resources")]
    AllowedWithoutProfile(String),
}
