#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

pub mod journal;
mod owner;
pub mod tally;
mod view;

pub use owner::{Owner, OwnerState};
pub use view::{AsView, View};
