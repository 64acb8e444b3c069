//! Disks and snapshots: which volume a claim gets, how long that stays retained, and its safe point.

pub(crate) mod binding;
pub(crate) mod chosen_volumes;
pub(crate) mod claim_manifests;
pub(crate) mod earlier_volumes;
pub(crate) mod findings;
pub mod finish;
pub(crate) mod go_back;
mod import;
pub(crate) mod last_copy;
pub(crate) mod mixed;
pub(crate) mod outcome;
pub(crate) mod own_snapshots;
pub(crate) mod policy;
pub(crate) mod sharers;
pub(crate) mod snapshot_attempt;
pub mod snapshots;
pub mod storage;
pub(crate) mod surviving_snapshots;
pub mod unmount;
