#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod confirm;
mod edit;
mod keep;
mod listing;

pub use confirm::Confirmation;
pub use edit::{Edit, Stale};
pub use keep::{Rescue, edits, successor_places};
pub use listing::{Listing, scopes};
