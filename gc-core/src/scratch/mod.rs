//! Scratch data: data whose deletion is routine, such as the workspace of a build (R5j).
//!
//! [`State::is_scratch`](crate::State::is_scratch) is the one test for it. The limit `data` does not hold such objects,
//! and metrics, the log and the list of deleted volumes do not report them as data.

mod exemptions;
mod index;

pub use exemptions::{ExemptOwner, Exemptions};
pub(crate) use index::ScratchIndex;
