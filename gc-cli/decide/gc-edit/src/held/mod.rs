//! The decisions of `kubectl gc held keep` and `confirm`. The caller lists the [`scopes`] into an inventory, and reads the
//! missing owners.
//!
//! A [`Listing`] has the objects of a hold. For `keep`, a [`Rescue`] says which of them can be kept, with one [`Edit`] of
//! the owner references for each. For `confirm`, a [`Confirmation`] says which objects would go, and whether that has
//! changed since the plan.

mod confirm;
mod edit;
mod keep;
mod listing;

pub use confirm::Confirmation;
pub use edit::{Edit, Stale};
pub use keep::{Rescue, edits, successor_places};
pub use listing::{Listing, scopes};
