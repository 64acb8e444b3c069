//! The data that API servers exchange with clients, as plain types. They are defined in the crate `gc-api`.

pub use gc_api::{
    ApiResource, Discovery, Error, Field, Malformed, MetaBatch, MetaRef, NAME_BYTES_MAX, NamespaceFilter,
    ObjectFields, ObjectMeta, OwnerReference, OwnerReferenceRef, PatchType, Propagation, Status, WatchEvent,
    escape_into,
};
#[doc(hidden)]
pub use gc_api::{and_more, append};
