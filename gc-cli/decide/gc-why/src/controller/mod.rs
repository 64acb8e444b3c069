//! Finds the controller that has to remove a finalizer, and whether it can.

mod absent;
mod built_in;
mod clues;
mod hosted;
mod identify;
mod judge;
mod lease;
mod permissions;
pub(crate) mod pods;
mod scope;
mod search;
pub(crate) mod service;
pub(crate) mod workloads;

pub(crate) use permissions::is_allowed;
pub use search::{Controller, find_controller};
