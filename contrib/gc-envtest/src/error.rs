//! The error of this crate.

use std::fmt;
use std::time::Duration;

/// Why the collector does not run, or why an object is not gone. The message names the cause, and contains no
/// credentials.
#[derive(Clone, thiserror::Error)]
#[non_exhaustive]
pub enum Error {
    /// The kubeconfig cannot be read, or is invalid.
    #[error("{0}")]
    Kubeconfig(String),
    /// A flag or another option of the [`Builder`](crate::Builder) is invalid.
    #[error("{0}")]
    Options(String),
    /// The API server cannot be reached, or refuses the credentials.
    #[error("cannot use the API server {server}: {cause}")]
    Server {
        /// The URL of the API server.
        server: String,
        /// The error of the request.
        cause: String,
    },
    /// The system cannot start another thread.
    #[error("{0}")]
    Thread(String),
    /// The collector has not listed the objects in time.
    #[error("the garbage collector is not ready after {timeout:?}: {reason}")]
    NotReady {
        /// The value of [`Builder::ready_timeout`](crate::Builder::ready_timeout).
        timeout: Duration,
        /// What the collector waits for.
        reason: String,
    },
    /// The collector has ended by itself, for this reason.
    #[error("the garbage collector has ended: {0}")]
    Ended(String),
    /// The collector was resumed more often than it was paused.
    #[error("cannot resume the garbage collector: it is not paused")]
    NotPaused,
    /// The value does not identify an object of the API server, for this reason.
    #[error("cannot use this object: {0}; pass the whole object, as a get or a create has returned it")]
    InvalidObject(String),
    /// It is unknown whether the object is gone.
    #[error("cannot find out whether {object} is gone: {cause}")]
    Unreadable {
        /// For example `configmap/child -n default`.
        object: String,
        /// Why the last read has failed.
        cause: String,
    },
    /// The object has no owner reference, or one that leads to no owner.
    #[error("{object} would not go with its owner: {reason}")]
    WrongOwner {
        /// For example `configmap/child -n default`.
        object: String,
        /// What is wrong.
        reason: String,
    },
    /// The object still exists.
    #[error("{object} is not gone after {timeout:?}\n\n{reason}")]
    NotGone {
        /// For example `configmap/child -n default`.
        object: String,
        /// How long the wait has lasted.
        timeout: Duration,
        /// What holds the object, in several lines.
        reason: String,
    },
}

/// The same as `Display`, because `unwrap` and `?` in a test print this form.
impl fmt::Debug for Error {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        fmt::Display::fmt(self, f)
    }
}
