#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

mod limits;
mod postponed;
mod slots;

pub use limits::Class;
pub use postponed::Postponed;
pub use slots::{Slot, Slots};
