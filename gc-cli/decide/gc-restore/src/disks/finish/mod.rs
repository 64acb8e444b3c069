//! `kubectl gc undo --finish`: finds what rescues have left in the cluster, and decides what may end.
//!
//! Nobody can see whether an application has overwritten its disk, so no rule here says that a snapshot is needless.

mod consent;
mod facts;
mod obstacle;
mod own_snapshots;
mod scope;
mod staying;

pub use self::consent::{Agreement, MayDestroy};
pub use self::facts::{Disk, Facts, release_patch};
pub(crate) use self::obstacle::Obstacle;
pub use self::obstacle::Verdict;
pub use self::own_snapshots::{OwnSnapshot, OwnSnapshotStep};
pub use self::scope::{Scope, Subject};
pub use self::staying::{ReadOwner, can_have_operator};
