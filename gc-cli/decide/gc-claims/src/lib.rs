#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod claim;
mod copy;
mod copy_fate;
mod snapshot;
#[cfg(test)]
mod tests;

pub use claim::{ClaimPhase, ClaimSource, VolumeClaim};
pub use copy::{Content, Copies, StoredCopy};
pub use copy_fate::{Blocker, CopyFate, WantedSnapshot};
pub use snapshot::Snapshot;
