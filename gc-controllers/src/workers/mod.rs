//! The workers of the garbage collector.

mod shared;
mod shared_reads;

pub(crate) use shared::{Shared, start_missing};
