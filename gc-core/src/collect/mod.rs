//! The attempts of the garbage collector: whether to keep, patch or delete an object, and the requests that do so.
//!
//! Nothing here limits the load or writes a report. An attempt returns its requests and a [`Reason`] for each write.

mod blocking_cycle;
mod classify;
mod decision;
mod delete;
mod foreground;
mod orphan;
mod owner_check;
mod patch;
mod patch_attempt;
mod step;

pub use delete::DeleteAttempt;
pub use gc_api::{
    Evidence, FOREGROUND_FINALIZER, Finding, HUGE_OBJECT_THRESHOLD, MANY_OWNERS_THRESHOLD, ORPHAN_FINALIZER,
    Outcome, PROOF_AGE_MAX, PatchedField, RETRY_AFTER_MAX, Reply, Request, Step, Target, WAITING_AGE_MAX,
    Why, policy_of_finalizers,
};
pub use gc_verdict::{Class, FactSource, Facts, OwnerFact, Reason, Verdict, verdict};
pub use orphan::{DependentSearch, FoundDependents, OrphanAttempt, OrphanStep, ReleaseAttempt};
