//! `kubectl gc undo --finish`: finds what rescues have left in the cluster, and decides what may end.
//!
//! Nobody can see whether an application has overwritten its disk, so no rule here says that a snapshot is needless.

mod consent;
mod facts;
mod obstacle;

pub use self::consent::MayDestroy;
pub use self::facts::{Disk, Facts, release_patch};
pub use self::obstacle::Verdict;
