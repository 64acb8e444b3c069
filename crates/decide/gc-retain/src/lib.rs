#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod claim;
mod deprecated;
mod disks;
mod step;
mod tracker;

pub use claim::{ClaimState, Surroundings, Worth};
#[expect(deprecated, reason = "released names")]
pub use deprecated::{Change, Claim, Decision, Look, Timers, decide, needs_claim};
pub use disks::{Disks, Sharing};
pub use step::{Reading, Settings, Step, next_step};
pub use tracker::Tracker;
