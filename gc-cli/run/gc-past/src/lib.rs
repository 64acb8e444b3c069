#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod brief;
mod census;
mod intact;
mod pinpoint;
mod scan;
mod server;
mod snapshot;
mod source;
mod watch;
mod whole;

pub use brief::replay_deletions;
pub use intact::last_intact;
pub use scan::Scan;
pub use server::{Past, Place, current_version};
