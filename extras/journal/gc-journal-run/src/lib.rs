#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! Keeps the journal of a running gc-daemon: in memory, in `--journal-file`, and on its pages. It also logs and counts
//! the deletions that the watches show.

mod bypassed_holds;
mod file;
mod metrics;
mod observed;
mod parameters;
mod part;
mod report;
mod routes;
mod shared;

pub use parameters::InvalidParameter;
pub use part::JournalPart;
pub use shared::{SharedJournal, UnknownParameter};

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
