#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod fence;
mod reach;
mod storage;

pub use fence::{Fence, Obstacle, Outcome};
pub use reach::{Reach, is_custom};
pub use storage::{Pair, Storage};
