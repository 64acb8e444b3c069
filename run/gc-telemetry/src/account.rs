//! What is known about the account with which gc-daemon connects to the API server.

use std::fmt;

use jiff::Timestamp;
use serde::Serialize;

/// The results of the last checks of the account.
#[derive(Clone, Debug, Default)]
pub struct Account {
    /// `None` until the API server was asked.
    pub write_access: Option<WriteAccess>,
    /// `None` without a client certificate.
    pub certificate_expiry: Option<Timestamp>,
}

/// Whether the account may delete and patch objects. Each text is a message for the user.
#[derive(Clone, Debug, PartialEq, Eq, Serialize)]
#[serde(rename_all = "camelCase", tag = "state", content = "message")]
pub enum WriteAccess {
    /// It may, for all resources in all namespaces.
    Allowed,
    /// The account is restricted, but no permission that gc-daemon needs is known to be missing.
    Restricted(String),
    /// A permission is missing that gc-daemon needs in order to collect garbage.
    Denied(String),
    /// The API server gave no answer.
    Unknown(String),
}

impl fmt::Display for WriteAccess {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Self::Allowed => "this account may delete and patch all resources",
            Self::Restricted(message) | Self::Denied(message) | Self::Unknown(message) => message,
        })
    }
}
