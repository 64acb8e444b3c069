#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

pub mod journal;
mod owner;
pub mod tally;

pub use owner::{Owner, OwnerState};
