//! The released decisions of the earlier trash, which set volumes to Retain for a while. gc-daemon does not use them.
#![allow(deprecated, reason = "these items refer to each other")]

mod claim;
mod decide;
mod timers;

pub use claim::Claim;
pub use decide::{Change, Decision, Look, decide, needs_claim};
pub use timers::Timers;
