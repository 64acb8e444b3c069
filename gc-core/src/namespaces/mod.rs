//! Deletes namespaces (N1 to N5). The API server only marks a deleted namespace as terminating. This module decides
//! what is deleted in it, and when the namespace itself can be removed.
//!
//! - A [`Termination`] is a state machine that deletes one namespace. The caller sends each step's requests and passes
//!   the reply back. Each attempt ends with an [`Outcome`], which says whether and when to try again.
//! - [`NamespacedKinds`] are the kinds that can have objects in the namespace. They come from discovery, CRDs and
//!   APIServices. A kind missing from discovery blocks the namespace's deletion (S8).
//! - A [`Listing`] has the objects of one resource in the namespace.
//! - A [`Namespace`] is the namespace as the API server returned it.
//!
//! An object is deleted only if the namespace was read before and after the list, with the same UID and terminating
//! both times. Otherwise the object could belong to a new namespace with the same name (N3).

mod conditions;
mod kinds;
mod listing;
mod namespace;
mod termination;

pub use kinds::NamespacedKinds;
pub use listing::Listing;
pub use namespace::Namespace;
pub use termination::{Outcome, Reply, Step, Termination};
