#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

pub mod api;
mod blocking_cycle;
mod cascades;
mod classify;
mod coordinate_cache;
mod delete;
pub mod explain;
pub mod journal;
mod kind_queue;
mod kinds;
mod orphan;
pub mod owner;
mod owner_cache;
mod patch;
mod patch_attempt;
pub mod recording;
mod state;
mod step;
mod tables;
mod terminating;
mod verdict;
mod virtual_delete;
mod watch_progress;
pub mod watches;

pub use api::{ApiResource, ObjectMeta, OwnerReference, PatchType, Propagation};
pub use cascades::{
    CASCADE_LIMIT_MAX, CascadeCause, CascadeLimit, CascadeSize, Cascades, GroupKind, HeldCascade, RESTORED,
};
pub use delete::DeleteAttempt;
pub use gc_api::{
    Evidence, FOREGROUND_FINALIZER, Finding, ORPHAN_FINALIZER, Outcome, PROOF_AGE_MAX, PatchedField,
    RETRY_AFTER_MAX, Reply, Request, Step, Target, WAITING_AGE_MAX, Why, policy_of_finalizers,
};
#[doc(inline)]
pub use gc_election as leader_election;
pub use gc_fair::{Admission, CircuitBreaker, LATE_AFTER, Postponed, RequestEnd};
#[doc(inline)]
pub use gc_namespaces as namespaces;
#[doc(inline)]
pub use gc_ttl as ttl;
pub use kinds::Kinds;
pub use orphan::{DependentSearch, FoundDependents, OrphanAttempt, OrphanStep, ReleaseAttempt};
pub use state::{Options, State};
pub use terminating::{Holder, WaitingObject};
pub use verdict::{Class, Facts, Verdict, verdict};
pub use watch_progress::WatchProgress;
