#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

pub mod caveats;
mod clock;
mod deletion;
pub mod disks;
mod link;
mod links;
mod object;
mod record;
mod replay;
mod routine;
pub mod search;

pub use clock::{Clock, Period};
pub use deletion::{Deletion, Intent, deletions};
pub use links::Links;
pub use object::{is_being_deleted, uid_of, version_of};
pub use record::{Record, Records};
pub use replay::Replay;
