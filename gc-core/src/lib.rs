#![forbid(unsafe_code)]
//! | To | Begin with |
//! |---|---|
//! | Set, check and remove owner references | [`owner::metadata`], [`owner::validate`] |
//! | Decide whether an object is garbage, from the state of its owners | [`verdict`] |
//! | Run a garbage collector | [`State`], [`watches::GraphBuilder`], [`DeleteAttempt`], [`OrphanAttempt`] |
//!
#![doc = include_str!("../README.md")]

mod attempt_step;
pub mod cascades;
mod cluster;
mod collect;
pub mod orphan_record;
pub mod owner;
mod pairs;
mod scratch_index;
mod state;
pub mod watches;

pub use attempt_step::{AttemptId, AttemptStep};
pub use collect::{
    Class, DeleteAttempt, DependentSearch, FactSource, Facts, FoundDependents, OrphanAttempt, OrphanStep,
    OwnerFact, Reason, ReleaseAttempt, Verdict, verdict,
};
// What a program needs to run a collector, so that it need not depend on gc-api.
#[doc(inline)]
pub use gc_api::{
    ApiResource, Discovery, Evidence, Finding, Kinds, MetaBatch, MetaRef, ObjectMeta, Outcome,
    OwnerReference, PatchedField, Propagation, Reply, Request, Step, Target, WatchEvent, Why,
};
#[doc(inline)]
pub use gc_election as leader_election;
#[doc(inline)]
pub use gc_ttl as ttl;
pub use state::{Deletion, Options, State, Terminating};
