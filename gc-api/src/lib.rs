#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

mod batch;
mod boolean;
mod duration;
mod error;
mod event;
mod evidence;
pub mod expected;
mod finalizers;
pub mod json;
pub mod json_patch;
mod k8s;
mod kinds;
mod label_selector;
mod limits;
mod list_query;
mod meta;
mod namespace_filter;
mod object;
mod outcome;
mod parse;
mod printable;
mod quantity;
mod request;
mod resource;
mod step;
mod terminating;
mod text;
mod write;

pub use batch::{MetaBatch, append};
pub use boolean::{FALSE_SPELLINGS, TRUE_SPELLINGS, parse_boolean};
pub use duration::parse_duration;
pub use error::{Error, Status};
pub use event::WatchEvent;
pub use evidence::{Clock, Evidence, PROOF_AGE_MAX, WAITING_AGE_MAX, valid_until};
pub use finalizers::{
    CLAIM_FINALIZER, DEFINITION_FINALIZER, FOREGROUND_FINALIZER, NAMESPACE_FINALIZER, ORPHAN_FINALIZER,
    VOLUME_FINALIZER, policy_of_finalizers,
};
pub use gc_graph::Propagation;
pub use gc_graph::{OwnerReference, OwnerReferenceRef};
pub use kinds::{Kinds, is_possible_name};
pub use label_selector::LabelSelector;
pub use limits::{HUGE_OBJECT_THRESHOLD, MANY_OWNERS_THRESHOLD};
pub use list_query::ListQuery;
pub use meta::{Field, Malformed, MetaRef, ObjectFields, ObjectMeta};
pub use namespace_filter::NamespaceFilter;
pub use object::{
    ClaimUse, Derived, ObjectExt, ObjectId, Reference, ServedBy, claims_in, claims_of, is_built_in,
    is_reserved, stateful_set,
};
pub use outcome::{Finding, Outcome, Why};
pub use parse::{is_stub, parse_object, parse_object_or_stub};
pub use printable::{printable, quoted, shell_word};
pub use quantity::quantity;
pub use request::{PatchedField, RETRY_AFTER_MAX, Reply, Request, Target};
pub use resource::{ApiResource, Discovery, NAME_BYTES_MAX, escape_into};
pub use step::Step;
pub use terminating::Terminating;
pub use text::{and_more, list_names, shorten, truncate};
pub use write::PatchType;
