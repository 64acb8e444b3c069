#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod claim;
mod decide;
mod timers;

pub use claim::{Claim, Surroundings};
pub use decide::{Change, Decision, Look, Settings, decide, needs_claim};
pub use timers::Timers;
