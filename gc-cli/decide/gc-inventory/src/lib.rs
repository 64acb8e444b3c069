#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod causes;
mod inventory;
mod preview;

pub use causes::FoundCause;
pub use inventory::{Inventory, Scope};
pub use preview::Preview;
