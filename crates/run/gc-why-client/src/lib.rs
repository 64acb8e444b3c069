#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod inventory;
mod owners;
mod requests;

pub use inventory::{dependents, group, object_id};
pub use owners::{OwnerState, owners, read_owner};
pub use requests::{failed, get, list};
