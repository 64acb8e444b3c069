#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! What gc-daemon reports: the log, metrics, health checks, Kubernetes Events, and the files of the journal and the
//! recording.

pub mod account;
mod backlog;
pub mod bypassed_holds;
pub mod cascades;
pub mod deletion_log;
pub mod dry_run;
pub mod events;
pub mod failures;
mod foreground;
pub mod health;
pub mod journal;
mod journal_file;
pub mod lag;
pub mod lines;
pub mod logging;
pub mod metrics;
pub mod observed;
mod os;
mod problems;
pub mod recording;
pub mod refusals;
pub mod safeguards;
pub mod sources;
pub mod status;
pub mod text;
pub mod verdict;
pub mod volumes;

pub use backlog::FLUSH_WITHIN;

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
