//! What was read, and what could not be.

use std::collections::BTreeMap;

use gc_api::Error;

use crate::clock::Clock;
use crate::record::Records;

/// Why objects of a resource may be missing.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Gap {
    /// The server no longer has the version that is needed.
    Expired,
    /// The user may not list the resource.
    Forbidden,
    /// The user may not list the resource in all namespaces, so only one was read.
    OtherNamespaces,
    /// The definition of the resource was deleted.
    Undefined,
    /// A request has failed with this message.
    Failed(String),
}

impl From<Error> for Gap {
    fn from(error: Error) -> Gap {
        match error {
            Error::Status(status) if status.code == 410 => Gap::Expired,
            Error::Status(status) if status.code == 403 => Gap::Forbidden,
            Error::Status(status) if status.code == 404 => Gap::Undefined,
            Error::Status(status) if !status.message.is_empty() => Gap::Failed(status.message),
            other => Gap::Failed(other.to_string()),
        }
    }
}

/// The result of a look at the past.
#[derive(Debug, Default)]
pub struct Findings {
    /// The objects.
    pub records: Records,
    /// The times that they tell.
    pub clock: Clock,
    /// By the name of the resource.
    pub gaps: BTreeMap<String, Gap>,
}

impl Findings {
    /// Adds `other`. If both have a record of an object, that of `self` stays.
    pub fn merge(&mut self, other: Findings) {
        for (uid, record) in other.records {
            self.records.entry(uid).or_insert(record);
        }
        self.clock.merge(other.clock);
        self.gaps.extend(other.gaps);
    }
}
