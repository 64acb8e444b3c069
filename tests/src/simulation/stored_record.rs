//! The orphan record as the server has it.

use gc_core::orphan_record::Owners;
use gc_graph::Uid;

#[derive(Clone, Debug, Default)]
pub(super) struct Stored {
    /// The step of the last write.
    pub version: u64,
    pub owners: Owners,
}

impl Stored {
    pub(super) fn has(&self, owner: &str) -> bool {
        self.owners.values().any(|uids| uids.contains(&Uid::new(owner)))
    }
}
