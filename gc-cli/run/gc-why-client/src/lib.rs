#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod inventory;
mod owners;
mod requests;
mod users;

pub use inventory::{dependents, group, object_id};
pub use owners::{OwnerState, classify_owner, describe_owner_elsewhere, owners, read_owner};
pub use requests::{failed, get, list};
pub use users::{ClaimUsers, users_of_claims};
