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
mod reason;
mod step;

pub use delete::DeleteAttempt;
pub use gc_graph::{Class, Facts, Verdict, verdict};
pub use orphan::{DependentSearch, FoundDependents, OrphanAttempt, OrphanStep, ReleaseAttempt};
pub use reason::{FactSource, OwnerFact, Reason};
