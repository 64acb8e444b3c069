#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod keep_volumes;
mod marks;
mod reach;
pub mod rescue;
mod storage;

pub use keep_volumes::{KeepVolumes, Obstacle, Outcome, Review};
pub use marks::Marks;
pub use reach::{Reach, is_custom};
pub use storage::{Pair, Storage};
