//! Errors of requests to an API server.

use std::fmt;
use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::ApiResource;

/// Why a request failed.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize, thiserror::Error)]
pub enum Error {
    /// The server answered with an error status.
    #[error("{0}")]
    Status(Box<Status>),
    /// There is no complete answer, for example after a refused or reset connection, a timeout, or a TLS error. The
    /// server may have processed the request.
    #[error("{request}: {cause}")]
    Transport {
        /// Method and path, without the query, and the server's host and port.
        request: String,
        /// The cause. It never contains a secret.
        cause: String,
    },
    /// The answer cannot be decoded.
    #[error("{request}: cannot read the answer: {cause}")]
    Decode {
        /// Method and path, without the query.
        request: String,
        /// What was expected, and what was received.
        cause: String,
    },
    /// The credentials cannot be read, for example because a token file is missing or an exec plugin fails.
    #[error("credentials from {source}: {cause}")]
    Credentials {
        /// The file or the command.
        // With `r#`, thiserror does not take this field for the `source()` of the error.
        r#source: String,
        /// The cause. It never contains a secret.
        cause: String,
    },
    /// The request was not sent, because it is invalid or not permitted. For example, with an empty name its path would
    /// address the whole collection.
    #[error("{request}: not sent: {cause}")]
    Invalid {
        /// Method and path, without the query.
        request: String,
        /// What is wrong with the request.
        cause: String,
    },
    /// The client has been shut down.
    #[error("the client has been shut down")]
    ShutDown,
}

/// An error answer of an API server, or of a proxy in front of it.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Status {
    /// The HTTP status code. For an error in a watch event or in a successful response, the `code` field of the Status.
    pub code: u16,
    /// For example `NotFound`. Empty if the body was not a Status.
    pub reason: String,
    /// The server's message, shortened to at most 1,024 bytes.
    pub message: String,
    /// `details.name`. Empty if it is missing. It can contain control characters, so escape it before you print it.
    pub name: String,
    /// `details.kind`: usually the plural name of the resource, sometimes the kind. Empty if it is missing.
    pub kind: String,
    /// `details.group`. Empty if it is missing.
    pub group: String,
    /// `details.uid`. Empty if it is missing.
    pub uid: String,
    /// Whether the body was a `v1` Status. That alone proves nothing about an object: from Kubernetes 1.38, the 404 for
    /// a path that is not served is a Status too.
    pub is_status: bool,
    /// From the header `Retry-After` or from `details.retryAfterSeconds`.
    pub retry_after: Option<Duration>,
}

impl From<Status> for Error {
    fn from(status: Status) -> Error {
        Error::Status(Box::new(status))
    }
}

impl Status {
    /// Whether this status proves that `resource` has no object called `name`. The response must be a Status with
    /// code 404 and reason NotFound, whose details match the object's name and kind. Depending on the server,
    /// `details.kind` holds either the kind or the resource name.
    ///
    /// ```
    /// use gc_api::{ApiResource, Status};
    ///
    /// let pods = ApiResource { resource: "pods".into(), kind: "Pod".into(), ..ApiResource::default() };
    /// let not_found = Status {
    ///     code: 404, is_status: true, reason: "NotFound".into(), name: "a".into(), kind: "pods".into(),
    ///     ..Status::default()
    /// };
    /// assert!(not_found.proves_absent(&pods, "a"));
    /// let not_served = Status { code: 404, ..Status::default() };
    /// assert!(!not_served.proves_absent(&pods, "a"));
    /// ```
    pub fn proves_absent(&self, resource: &ApiResource, name: &str) -> bool {
        self.is_status
            && self.code == 404
            && self.reason == "NotFound"
            && !name.is_empty()
            && self.name == name
            && (self.kind.eq_ignore_ascii_case(&resource.resource)
                || self.kind.eq_ignore_ascii_case(&resource.kind))
    }

    /// Whether an admission webhook or policy has denied the request. Only the message shows that.
    pub(crate) fn is_denial(&self) -> bool {
        let is_of_webhook =
            self.message.starts_with("admission webhook ") && self.message.contains(" denied the request");
        is_of_webhook || self.message.contains(" is forbidden: ValidatingAdmissionPolicy '")
    }

    /// Whether a relist is needed: code 410, or the reason `Expired` or `Gone` (kubernetes/kubernetes#83520).
    pub fn is_expired(&self) -> bool {
        self.code == 410 || self.reason == "Expired" || self.reason == "Gone"
    }

    /// The version from which the watch cache has all events, if it has refused an earlier one. That is the second
    /// number in `too old resource version: 1 (2345)`.
    pub fn oldest_version(&self) -> Option<u64> {
        self.message.rsplit_once('(')?.1.strip_suffix(')')?.parse().ok()
    }
}

impl fmt::Display for Status {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "the server answered {}", self.code)?;
        if !self.reason.is_empty() {
            write!(f, " {}", self.reason)?;
        }
        if !self.message.is_empty() {
            write!(f, ": {}", self.message)?;
        }
        Ok(())
    }
}
