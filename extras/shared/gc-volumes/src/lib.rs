#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod appliers;
mod storage;
mod volume;

pub use appliers::{has_manifest, managed_reason};
pub use storage::{BACKENDS, Backend};
pub use volume::*;
