//! Explains why an object still exists: all of [`gc_explain`], and the same questions to a collector's state.

mod holders;
mod remaining;
mod stuck;

pub use gc_explain::*;
pub use holders::{Holder, WaitingObject};
pub use remaining::Remaining;
pub use stuck::{Stuck, StuckCause};
