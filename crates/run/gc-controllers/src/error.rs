//! Why a controller cannot start or continue.

use std::fmt;

use gc_client::ConfigError;
use gc_threads::ThreadError;

/// Why a controller cannot start or continue. The message is one line that says what to do.
#[derive(Debug)]
#[non_exhaustive]
pub enum Error {
    /// A required thread could not be started, or has ended.
    Thread(ThreadError),
    /// The client for the leader election cannot be created.
    Client(ConfigError),
    /// A TTL profile has a field that cannot be requested.
    ProfileFields {
        /// The name of the profile.
        profile: String,
        /// Which field, and why.
        problem: String,
    },
    /// The namespace controller does not support a dry run.
    NamespacesInDryRun,
    /// The limit on open files allows no watch at all.
    NoFilesForWatches {
        /// The number of files that are needed for other purposes.
        reserved: u64,
        /// The limit on open files.
        limit: u64,
    },
    /// The limit on open files allows no further watch.
    NoFileForWatch {
        /// The limit on open files.
        limit: u64,
    },
}

impl fmt::Display for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Error::Thread(error) => error.fmt(f),
            Error::Client(error) => error.fmt(f),
            Error::ProfileFields { profile, problem } => write!(f, "{profile}: {problem}"),
            Error::NamespacesInDryRun => f.write_str("the namespace controller cannot run dry"),
            &Error::NoFilesForWatches { reserved, limit } => {
                let too_few = Error::NoFileForWatch { limit };
                write!(f, "{reserved} files are needed before anything can be watched: {too_few}")
            }
            Error::NoFileForWatch { limit } => write!(
                f,
                "this process may have only {limit} open files; raise the limit (ulimit -n, or LimitNOFILE= of systemd)"
            ),
        }
    }
}

impl std::error::Error for Error {}

impl From<ThreadError> for Error {
    fn from(error: ThreadError) -> Error {
        Error::Thread(error)
    }
}
