//! The workers of the garbage collector: each takes a UID from a queue, runs an attempt and sends its requests.
//!
//! ```text
//! queues ─▶ pool ─┬▶ delete ─▶ owner_reads ─┬▶ crate::send
//!                 └▶ orphan ─▶ release ─────┘
//! ```

mod advice;
mod delete;
mod orphan;
mod owner_reads;
mod pool;
mod queues;
mod record_signals;
mod release;
mod release_threads;
mod shared;
mod shared_reads;

pub(crate) use pool::Workers;
pub(crate) use queues::{apply_effects, drop_all_items, drop_stale_items, queue_probes};
pub(crate) use shared::Shared;
