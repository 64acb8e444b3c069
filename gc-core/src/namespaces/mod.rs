//! Deletes namespaces (N1 to N5). The API server only marks a deleted namespace as terminating. This module decides
//! what is deleted in it, and when the namespace itself can be removed.
//!
//! - A [`Termination`] is the deletion of one namespace. The caller steps it, sends each request, and passes the reply
//!   to the next step. Its attempts end with an [`Outcome`], which says when the next one begins.
//! - [`NamespacedKinds`] are the kinds that can have objects in the namespace. They come from discovery and from the
//!   objects that define kinds. A kind missing from discovery blocks the namespace's deletion (S8).
//! - A [`Listing`] has the objects of one resource in the namespace.
//! - A [`Namespace`] is the namespace as the API server returned it.
//!
//! Objects are deleted with their UID and resourceVersion, and only if two reads show the same terminating namespace,
//! one before the list and one after it. Otherwise they could belong to a new namespace with the same name.

mod conditions;
mod kinds;
mod listing;
mod namespace;
mod termination;

pub use kinds::NamespacedKinds;
pub use listing::Listing;
pub use namespace::Namespace;
pub use termination::{Outcome, Reply, Step, Termination};
