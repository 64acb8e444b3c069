//! The error type of this package.

use std::fmt;

/// Why a command or a scenario failed, as a message for the user.
#[derive(Debug)]
pub struct Failure(String);

/// The result of most functions in this package.
pub type Result<T, E = Failure> = std::result::Result<T, E>;

/// Fails with the message from `otherwise` if `condition` is false.
pub fn ensure(condition: bool, otherwise: impl FnOnce() -> String) -> Result<()> {
    if condition { Ok(()) } else { Err(Failure::new(otherwise())) }
}

impl Failure {
    /// Creates a failure from a message, which should not end with a period.
    pub fn new(words: impl Into<String>) -> Failure {
        Failure(words.into())
    }

    /// Whether the message reports a 409 Conflict from the API server.
    pub fn is_conflict(&self) -> bool {
        self.0.contains(": 409: ")
    }

    /// Appends the last lines of a log to the message.
    pub fn with_log(self, tail: &str) -> Failure {
        Failure(format!("{}\n{tail}", self.0))
    }

    /// Prefixes the message with the operation that failed.
    pub fn context(self, doing: impl fmt::Display) -> Failure {
        Failure(format!("{doing}: {}", self.0))
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.0)
    }
}

impl From<gc_client::Error> for Failure {
    fn from(error: gc_client::Error) -> Failure {
        Failure(error.to_string())
    }
}

impl From<gc_client::ConfigError> for Failure {
    fn from(error: gc_client::ConfigError) -> Failure {
        Failure(error.to_string())
    }
}

/// An extension trait that adds context to the error of a `Result`.
pub trait Doing<T> {
    /// Converts the error into a [`Failure`], and prefixes its message with the text that `what_failed` returns.
    fn doing(self, what_failed: impl FnOnce() -> String) -> Result<T>;
}

impl<T, E: fmt::Display> Doing<T> for Result<T, E> {
    fn doing(self, what_failed: impl FnOnce() -> String) -> Result<T> {
        self.map_err(|error| Failure(format!("{}: {error}", what_failed())))
    }
}
