#![forbid(unsafe_code)]
//! | To | Begin with |
//! |---|---|
//! | Set, check and remove owner references | [`owner::metadata`], [`owner::validate`] |
//! | Decide whether an object is garbage, from the state of its owners | [`verdict`] |
//! | Run a garbage collector | [`State`], [`watches::GraphBuilder`], [`DeleteAttempt`], [`OrphanAttempt`] |
//! | Find what blocks a deletion, or what would go with an object | [`explain::Inventory`] |
//! | Read what gc-daemon has stored | [`journal::Record`], [`recording::Replay`] |
//!
#![doc = include_str!("../README.md")]

pub mod api;
pub mod cascades;
mod cluster;
pub mod collect;
pub mod orphan_record;
pub mod owner;
mod pairs;
mod report;
pub mod scratch;
mod state;
pub mod watches;

#[doc(inline)]
pub use api::{ApiResource, ObjectMeta, OwnerReference};
pub use cluster::Kinds;
#[doc(inline)]
pub use collect::{DeleteAttempt, OrphanAttempt, Outcome, Reply, Request, Step, Verdict, verdict};
#[doc(inline)]
pub use gc_election as leader_election;
#[doc(inline)]
pub use gc_journal::{journal, tally};
#[doc(inline)]
pub use gc_namespaces as namespaces;
#[doc(inline)]
pub use gc_ttl as ttl;
pub use report::{explain, recording};
pub use state::{Options, State};

// Shorter paths. The documentation shows these items in their modules, or in gc-fair.
#[doc(hidden)]
pub use {
    api::{PatchType, Propagation},
    cascades::{
        CASCADE_LIMIT_MAX, CascadeCause, CascadeLimit, CascadeSize, Cascades, DataAtStake, GroupKind,
        HeldCascade, HeldWithData, RESTORED, lease,
    },
    collect::{
        Class, DependentSearch, Evidence, FOREGROUND_FINALIZER, Facts, Finding, FoundDependents,
        HUGE_OBJECT_THRESHOLD, MANY_OWNERS_THRESHOLD, ORPHAN_FINALIZER, OrphanStep, PROOF_AGE_MAX,
        PatchedField, RETRY_AFTER_MAX, ReleaseAttempt, Target, WAITING_AGE_MAX, Why, policy_of_finalizers,
    },
    explain::{Holder, WaitingObject},
    gc_fair::{Admission, CircuitBreaker, LATE_AFTER, Postponed, RequestEnd},
    watches::{UnservedOwner, WatchProgress},
};
