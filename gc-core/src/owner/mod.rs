//! Owner references, for authors of controllers.
//!
//! [`metadata`] is the crate gc-owners, which sets and removes references and finalizers. It works on `ObjectMeta` of
//! k8s-openapi, and through [`Editable`] on the [`ObjectMeta`](gc_api::ObjectMeta) of this crate. [`validate`] finds the
//! problems in a list of references.

mod editable;
mod validate;

pub use editable::Editable;
#[doc(inline)]
pub use gc_owners as metadata;
pub use validate::{Problem, validate};
