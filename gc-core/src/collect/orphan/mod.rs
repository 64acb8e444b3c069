//! Orphans the dependents of an owner: first *releases* each dependent by removing its owner reference, then removes
//! the owner's finalizer (O1, O2).
//!
//! Once the owner is gone, nothing in its dependents says that they were meant to stay, and a stale watch may have
//! missed some of them. So the owner is first entered in the [orphan record](crate::orphan_record) (O4).
//!
//! If that is not possible, the finalizer stays until a *search* has listed all kinds on the server, and the dependents
//! that it has found are released (O3). The owner is read before the search, and the patch that removes the finalizer
//! has the resourceVersion of that read as a precondition. The patch therefore fails if the user has changed the policy
//! since the search began.

mod dependents;
mod other_owners;
mod owner;
mod release;
mod releases;
mod removal;
mod search;
mod step;

pub use owner::OrphanAttempt;
pub use release::ReleaseAttempt;
pub use search::{DependentSearch, FoundDependents};
pub use step::OrphanStep;

/// The maximum number of dependents in one batch of releases, and in one search result. The limit bounds memory: an
/// owner may have 100,000 dependents, and each release takes a few hundred bytes.
const RELEASES_MAX: usize = 1_000;
