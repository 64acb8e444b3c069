#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

pub mod blockers;
mod causes;
mod finalizers;
mod relatives;
mod remaining;
mod stuck;
pub mod terminating;

pub use causes::Cause;
pub use finalizers::{FinalizerEntry, FoundBy, KnownFinalizer};
pub use relatives::{FOUND_MAX, Relative, RelativeState, Relatives, search};
pub use remaining::Remaining;
pub use stuck::{Stuck, StuckCause};
