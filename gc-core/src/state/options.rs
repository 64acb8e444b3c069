//! The settings that decisions depend on.

use std::time::Duration;

use gc_loss::scratch::Exemptions;
use serde::{Deserialize, Serialize};

use crate::cascades::CascadeLimit;

/// Settings of the garbage collector.
#[derive(Clone, Debug, Serialize, Deserialize)]
pub struct Options {
    /// Size of the cache of absent owners, which saves a read for each dependent. An entry takes about 400 bytes,
    /// so 5,000 entries take 2 MB. kube-controller-manager caches 500.
    pub absent_owners_max: usize,
    /// Whether an object may be deleted at its last observed resourceVersion, without reading it first. If the
    /// object has changed, the server refuses the delete, and the object is read.
    pub decides_from_graph: bool,
    /// How long an owner keeps the finalizer `orphan` while a kind that may hold dependents cannot be listed.
    /// There is no limit by default: once the finalizer is removed, any dependent that was missed may be garbage
    /// collected.
    pub orphan_wait_limit: Option<Duration>,
    /// A cascade that exceeds any of these limits is held. Empty means no limit.
    pub cascade_limits: Vec<CascadeLimit>,
    /// What the user has declared to be scratch data.
    #[serde(default)]
    pub exemptions: Exemptions,
}

impl Default for Options {
    fn default() -> Options {
        Options {
            absent_owners_max: 5_000,
            decides_from_graph: true,
            orphan_wait_limit: None,
            cascade_limits: Vec::new(),
            exemptions: Exemptions::default(),
        }
    }
}
