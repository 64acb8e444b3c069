//! The threads of the garbage collector's workers. Each takes a UID from a queue, and lets gc-workers run an attempt.
//!
//! ```text
//! queues ─▶ pool ─▶ gc-workers ─▶ host ─▶ crate::send
//! ```

mod host;
mod pool;
mod progress;
mod queues;
mod record_signals;
mod release_threads;
mod reports;
mod shared;

pub(crate) use pool::Workers;
pub(crate) use queues::{apply_effects, drop_all_items, drop_stale_items};
pub(crate) use shared::Shared;
