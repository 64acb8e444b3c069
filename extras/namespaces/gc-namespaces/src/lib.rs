#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

mod conditions;
mod input;
mod kinds;
mod listing;
mod namespace;
mod termination;

pub use input::Input;
pub use kinds::NamespacedKinds;
pub use listing::Listing;
pub use namespace::Namespace;
pub use termination::{Outcome, Reply, Step, Termination};
