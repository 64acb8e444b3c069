#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
#![doc = include_str!("../README.md")]

mod error;
mod finalizers;
mod k8s;
mod metadata;
mod owner;
mod patches;
mod references;

pub use error::Error;
pub use finalizers::{add_finalizer, contains_finalizer, remove_finalizer};
pub use metadata::{Metadata, Object, Reference};
pub use owner::Owner;
pub use patches::{adopt_patch, finalizers_patch, release_patch};
pub use references::{
    controller_of, has_controller_reference, has_owner_reference, is_controlled_by, is_owned_by,
    remove_controller_reference, remove_owner_reference, set_controller_reference, set_owner_reference,
};
