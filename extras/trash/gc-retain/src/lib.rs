#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod claim;
mod disks;
mod settings;
mod step;
mod survey;
mod tracker;

pub use claim::{ClaimState, Surroundings, Worth};
pub use disks::{Disks, Sharing};
pub use settings::Settings;
pub use step::{Reading, Step, next_step};
pub use survey::{ClassReport, Survey};
pub use tracker::Tracker;
