//! Why a controller cannot start or continue.

use gc_client::ConfigError;
use gc_threads::ThreadError;

/// Why a controller cannot start or continue. The message is one line that says what to do.
#[derive(Debug, thiserror::Error)]
pub enum Error {
    /// A required thread could not be started, or has ended.
    #[error(transparent)]
    Thread(#[from] ThreadError),
    /// The client for the leader election cannot be created.
    #[error(transparent)]
    Client(ConfigError),
    /// A TTL profile has a field that cannot be requested.
    #[error("{profile}: {problem}")]
    ProfileFields {
        /// The name of the profile.
        profile: String,
        /// Which field, and why.
        problem: String,
    },
    /// The limit on open files allows no watch at all.
    #[error("{reserved} files are needed before anything can be watched: {}", Error::NoFileForWatch { limit: *.limit })]
    NoFilesForWatches {
        /// The number of files that are needed for other purposes.
        reserved: u64,
        /// The limit on open files.
        limit: u64,
    },
    /// The limit on open files allows no further watch.
    #[error(
        "this process may have only {limit} open files; raise the limit (ulimit -n, or LimitNOFILE= of systemd)"
    )]
    NoFileForWatch {
        /// The limit on open files.
        limit: u64,
    },
}
