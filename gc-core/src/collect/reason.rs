//! The facts behind a write request, as plain data. Logs and the journal are made from them.

use std::time::Duration;

use gc_api::OwnerReference;
use gc_graph::Uid;
use serde::{Deserialize, Serialize};

use super::Class;

/// How and when an attempt learned the state of an owner.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct OwnerFact {
    /// Where the fact comes from.
    pub source: FactSource,
    /// When the fact was known to be true.
    pub since: Duration,
}

impl OwnerFact {
    /// The owner cannot be read, so its state was never known. The attempt assumes that the owner exists.
    pub const UNREADABLE: OwnerFact = OwnerFact { source: FactSource::Read, since: Duration::MAX };
}

/// Where a fact about an owner comes from.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum FactSource {
    /// The ownership graph, which the watches keep up to date.
    Watch,
    /// The attempt has read the owner, or has found that it cannot be read.
    Read,
    /// The owner was already known to be absent or in foreground deletion, from a read for another dependent or from a
    /// watch event that showed its deletion.
    Earlier,
}

/// Why a request changes an object.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Reason<'a> {
    /// The decision follows from the state of the object's owners. Each slice has one element per owner.
    Owners(&'a [OwnerReference], &'a [Class], &'a [OwnerFact]),
    /// This owner was deleted with the policy Orphan.
    Orphaned(&'a Uid),
    /// The object is being deleted and no longer waits for its dependents.
    DependentsDone,
    /// The object is in a cycle of objects in foreground deletion that block each other.
    BlockingCycle,
    /// The object has finished, and its time to live has passed.
    Expired,
    /// The object's namespace is being deleted.
    NamespaceDeleted,
}
