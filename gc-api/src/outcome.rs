//! How an attempt of the garbage collector ends. `State` is in gc-core.

use std::fmt;
use std::time::Duration;

use gc_graph::{Coordinate, Uid};
use serde::{Deserialize, Serialize};

use crate::{Evidence, Propagation, quoted};

/// The result of an attempt. It tells the caller what to do with the queue item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Nothing more to do until something changes. Reset the item's back-off.
    Forget(Why),
    /// Add these nodes to the attempt-to-delete queue, and forget the item.
    Enqueue(Vec<Uid>),
    /// Pass this finding to `State::apply`, and forget the item. Findings and other changes of the graph must be
    /// applied one at a time, in order.
    Found(Finding),
    /// Add the item again with exponential back-off.
    Retry(String),
    /// Add the item again after this delay, for example to confirm that an object is absent, or because the
    /// server is overloaded. The next attempt makes a new decision, because the current decision may be stale by then.
    RetryAfter(Duration, String),
    /// No resource serves this kind (yet). Forget the item: `State::set_kinds` requeues it when the kind is served.
    WaitForKind {
        /// For example `example.com/v1`.
        api_version: String,
        /// For example `Widget`.
        kind: String,
    },
}

/// What an attempt has found out about the item's coordinate (API version, kind, namespace, name and UID).
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum Finding {
    /// No object has this coordinate, according to a read.
    Absent(Coordinate, Evidence),
    /// The item cannot be read at this coordinate, because the coordinate is invalid or its kind is not served. An
    /// unserved kind is reported here only if other dependents refer to the item's UID by a kind that is served.
    Impossible(Coordinate),
}

/// Why nothing more has to be done for an item.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Why {
    // D1
    /// The item has left the graph.
    LeftGraph,
    // D1
    /// The item is already being deleted, and has no finalizer that this attempt must remove.
    BeingDeleted,
    // D4
    /// The item has no owners.
    NoOwners,
    // D8, D17
    /// An owner exists, and no reference has to be removed.
    OwnerAlive,
    // D8, O1
    /// The item stays, and the references to this many owners were removed. Orphaning counts only the owner that
    /// it releases.
    ReferencesRemoved(usize),
    // D3
    /// The item was part of a blocking cycle. This many references were made non-blocking.
    ReferencesUnblocked(usize),
    // D9, D10
    /// The API server accepted the deletion.
    Deleted(Propagation),
    // D13
    /// The finalizer was removed, now or earlier.
    FinalizerRemoved(&'static str),
    // D3
    /// All blocking dependents are being deleted.
    WaitsForDependents,
    // D6
    /// An owner reference can never be resolved. The item is cluster-scoped and the owner's kind is namespaced, or
    /// the owner's name is invalid.
    UnresolvableOwner,
    // S9
    /// Some of the item's metadata could not be read. The item is checked again when it changes.
    Malformed,
    // R4
    /// A dry run changes nothing. The item is checked again when it changes.
    DryRun,
    /// The object does not exist any more.
    Gone,
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Outcome::Forget(why) => why.fmt(f),
            Outcome::Enqueue(uids) => write!(f, "waits for {} blocking dependents", uids.len()),
            Outcome::Found(Finding::Absent(coordinate, _)) => write!(f, "{coordinate} does not exist"),
            Outcome::Found(Finding::Impossible(coordinate)) => write!(f, "{coordinate} cannot be read"),
            Outcome::Retry(reason) => write!(f, "will be tried again: {reason}"),
            Outcome::RetryAfter(delay, reason) => {
                write!(f, "will be tried again in {} ms: {reason}", delay.as_millis())
            }
            Outcome::WaitForKind { api_version, kind } => {
                write!(f, "waits until the kind {} of {} is served", quoted(kind), quoted(api_version))
            }
        }
    }
}

impl fmt::Display for Why {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Why::LeftGraph => f.write_str("has left the graph"),
            Why::BeingDeleted => f.write_str("is already being deleted"),
            Why::NoOwners => f.write_str("has no owners"),
            Why::OwnerAlive => f.write_str("has an existing owner"),
            Why::ReferencesRemoved(n) => write!(f, "stays; {n} owner references removed"),
            Why::ReferencesUnblocked(n) => {
                write!(f, "was in a blocking cycle; {n} owner references made non-blocking")
            }
            Why::Deleted(policy) => write!(f, "deleted ({policy})"),
            Why::FinalizerRemoved(finalizer) => write!(f, "finalizer {finalizer} removed"),
            Why::WaitsForDependents => f.write_str("waits for blocking dependents that are being deleted"),
            Why::UnresolvableOwner => {
                f.write_str("names an owner that can never be resolved (a namespaced kind without a namespace, or an impossible name)")
            }
            Why::Malformed => f.write_str("is malformed, and is never deleted or changed"),
            Why::DryRun => f.write_str("is not changed in a dry run"),
            Why::Gone => f.write_str("is gone"),
        }
    }
}
