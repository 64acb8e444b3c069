//! Errors, printed as kubectl prints them.

use std::{fmt, io};

use gc_client::{CONNECTION_REFUSED, Error};

#[derive(Debug)]
pub(crate) enum Failure {
    /// Any other error, such as an invalid argument or configuration, a timeout, or a failed request to gc-daemon.
    Other(String),
    /// No object has this UID.
    UnknownUid(String),
    /// A request to the API server failed.
    Request(Error),
    /// The command refused to continue: a change is unsafe or was not confirmed, or the plan is no longer the one that
    /// the user saw. The exit status is 3.
    Refused(String),
    /// Requests failed, and the message says so. No separate warning about an incomplete answer precedes it.
    Incomplete(String),
    Output(io::Error),
}

impl From<io::Error> for Failure {
    fn from(error: io::Error) -> Failure {
        Failure::Output(error)
    }
}

impl From<Error> for Failure {
    fn from(error: Error) -> Failure {
        Failure::Request(error)
    }
}

impl fmt::Display for Failure {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Failure::Other(message) | Failure::Refused(message) | Failure::Incomplete(message) => {
                write!(f, "error: {message}")
            }
            Failure::UnknownUid(uid) => write!(f, "error: no object has the UID {uid}"),
            Failure::Request(Error::Status(status)) if !status.reason.is_empty() => {
                write!(f, "Error from server ({}): {}", status.reason, status.message)
            }
            Failure::Request(Error::Transport { request, cause }) => {
                write!(f, "Unable to connect to the server: {request}: {cause}")?;
                if cause == CONNECTION_REFUSED {
                    f.write_str("; check that the cluster runs, and the server's URL in the kubeconfig")?;
                }
                Ok(())
            }
            Failure::Request(error) => write!(f, "error: {error}"),
            Failure::Output(error) => write!(f, "error: cannot write the output: {error}"),
        }
    }
}
