//! What a command could not read. An error is classified here, and nowhere else.

use std::fmt::{self, Display};

use gc_api::Error;

/// Something that an answer lacks. Most name a resource or an API version.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Gap {
    /// The user may not list the resource.
    Forbidden(String),
    /// The user may list the resource only in the namespace of the context.
    OnlyAtHome(String),
    /// The user may list nothing in other namespaces.
    OtherNamespaces,
    /// A request has failed that would only have added details. This is no evidence of what blocks a deletion.
    Unread(String, Fault),
    /// A request has failed, so objects are missing.
    Unlisted(String, Fault),
    /// A request has failed that could only have added advice.
    Unadvised(String, Fault),
    /// A list of all namespaces lacks an object of another namespace.
    Unparsed {
        /// The resource of the object.
        resource: String,
        /// The namespace of the object.
        namespace: String,
    },
    /// In this namespace, or in "the cluster", too many owners are missing to read them all.
    TooManyOwners(String),
}

/// Why a request has failed, other than for lack of permission.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Fault {
    /// Such a resource does not block the deletion of a namespace, because the namespace controller skips it.
    NotFound,
    /// The program that serves or converts the resource is down.
    Outage(String),
    /// Any other failure, with its message.
    Other(String),
}

impl Gap {
    /// The gap after a request has failed for objects that the answer has to show.
    pub fn unlisted(resource: String, error: &Error) -> Option<Gap> {
        match error {
            Error::Status(status) if status.code == 403 => Some(Gap::Forbidden(resource)),
            _ => Fault::of(error).map(|fault| Gap::Unlisted(resource, fault)),
        }
    }

    /// The gap after a request for details has failed. A missing permission is normal for such a request.
    pub fn unread(what: String, error: &Error) -> Option<Gap> {
        // The request was not sent, because no object can have the name in an owner reference.
        if matches!(error, Error::Invalid { .. }) {
            return None;
        }
        Fault::of(error).map(|fault| Gap::Unread(what, fault))
    }

    pub(crate) fn unadvised(what: String, error: &Error) -> Option<Gap> {
        match Gap::unread(what, error)? {
            Gap::Unread(what, fault) if fault != Fault::NotFound => Some(Gap::Unadvised(what, fault)),
            _ => None,
        }
    }

    /// Whether the user may not list a resource.
    pub fn is_forbidden(&self) -> bool {
        matches!(self, Gap::Forbidden(_))
    }

    /// Whether a failed request makes the answer incomplete.
    pub fn is_failure(&self) -> bool {
        matches!(self, Gap::Unread(..) | Gap::Unlisted(..))
    }

    /// The resource or API version of which no objects were listed.
    pub fn missing_resource(&self) -> Option<&String> {
        if let Gap::Forbidden(name) | Gap::Unlisted(name, _) = self { Some(name) } else { None }
    }
}

impl Fault {
    /// `None` if the user lacks the permission, or the resource lacks the verb.
    fn of(error: &Error) -> Option<Fault> {
        let Error::Status(status) = error else { return Some(Fault::Other(error.to_string())) };
        let message = if status.message.is_empty() { error.to_string() } else { status.message.clone() };
        // The API server has no code of its own for a conversion webhook that is down.
        let is_unconvertible =
            ["conversion webhook", "storage is (re)initializing"].iter().any(|it| message.contains(it));
        match status.code {
            403 | 405 => None,
            404 => Some(Fault::NotFound),
            code if code == 503 || is_unconvertible => Some(Fault::Outage(message)),
            _ => Some(Fault::Other(message)),
        }
    }
}

impl Display for Fault {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Fault::NotFound => f.write_str("not found: 404"),
            Fault::Outage(message) | Fault::Other(message) => f.write_str(message),
        }
    }
}
