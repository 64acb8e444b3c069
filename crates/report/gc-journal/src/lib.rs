#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

pub mod journal;
pub mod tally;
mod view;

pub use view::{AsView, View};
