//! Owner references, for authors of controllers.
//!
//! [`metadata`] is the crate gc-owners, which sets and removes references and finalizers. It works on `ObjectMeta` of
//! k8s-openapi, and through [`Editable`] on the [`ObjectMeta`](crate::ObjectMeta) of this crate. The other functions of
//! this module create, find and validate references.

mod deprecated;
mod editable;
mod references;
mod validate;

#[allow(deprecated)]
pub use deprecated::{OwnerError, adopt_patch, release_patch, set_controller_reference, set_owner_reference};
pub use editable::Editable;
#[doc(inline)]
pub use gc_owners as metadata;
pub use references::{
    Owner, controller_of, is_controlled_by, is_owned_by, new_controller_ref, new_owner_ref,
};
pub use validate::{Problem, validate};
