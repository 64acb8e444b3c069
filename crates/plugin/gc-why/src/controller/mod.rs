//! Finds the controller that has to remove a finalizer, and whether it can.

mod identify;
mod judge;
mod lease;
pub(crate) mod logs;
mod permissions;
pub(crate) mod pods;
mod scope;
mod search;
pub(crate) mod service;
pub(crate) mod state;
pub(crate) mod workloads;

pub use search::{Controller, find_controller};
pub use state::State;
