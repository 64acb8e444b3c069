//! The data that API servers exchange with clients, as plain types.
//!
//! `gc-client` returns these types, and uses nothing else of this crate.

mod batch;
mod error;
mod event;
mod meta;
mod resource;
mod write;

pub use batch::MetaBatch;
#[doc(hidden)]
pub use batch::append;
pub use error::{Error, Status};
pub use event::WatchEvent;
pub use gc_graph::{OwnerReference, OwnerReferenceRef};
pub use meta::{Field, Malformed, MetaRef, ObjectFields, ObjectMeta};
pub use resource::{ApiResource, Discovery, NAME_BYTES_MAX, escape_into};
pub use write::{PatchType, Propagation};
