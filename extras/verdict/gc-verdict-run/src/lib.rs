#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! Gives gc-verdict the facts about a running dry run, and reports its verdict (R4b).

mod dry_run;
mod report;
mod timer;

pub use dry_run::DryRun;
pub use gc_verdict::Conclusion;
pub use report::VerdictReport;
pub use timer::start_timer;

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
