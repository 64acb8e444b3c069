//! The settings that decisions depend on.

use std::time::Duration;

use serde::{Deserialize, Serialize};

use crate::CascadeLimit;
use crate::scratch::Exemptions;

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
}

impl Options {
    /// Replaces the default exemptions. They become an entry of `cascade_limits`, because a new field would break the
    /// programs that name all fields. So set the limits first.
    #[must_use]
    pub fn with_exemptions(mut self, exemptions: &Exemptions) -> Options {
        self.take_exemptions();
        if *exemptions != Exemptions::default() {
            self.cascade_limits.push(CascadeLimit::from_exemptions(exemptions));
        }
        self
    }

    /// Removes the exemptions, so that `cascade_limits` has only limits.
    pub(super) fn take_exemptions(&mut self) -> Exemptions {
        let exemptions = self.cascade_limits.iter().find_map(CascadeLimit::to_exemptions);
        self.cascade_limits.retain(|limit| limit.to_exemptions().is_none());
        exemptions.unwrap_or_default()
    }
}

impl Default for Options {
    fn default() -> Options {
        Options {
            absent_owners_max: 5_000,
            decides_from_graph: true,
            orphan_wait_limit: None,
            cascade_limits: Vec::new(),
        }
    }
}
