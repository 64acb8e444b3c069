#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod fence;
mod marks;
mod reach;
mod storage;

pub use fence::{Fence, Obstacle, Outcome, Review};
pub use marks::Marks;
pub use reach::{Reach, is_custom};
pub use storage::{Pair, Storage};
