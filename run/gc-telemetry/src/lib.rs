#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! What gc-daemon reports: the log, metrics, health checks, the status and Kubernetes Events. Optional parts plug in as
//! an [`Observer`](observer::Observer) and a [`Reporter`](reporter::Reporter).

pub mod account;
pub mod backlog;
pub mod cascades;
pub mod deletion_log;
pub mod events;
pub mod failures;
mod foreground;
pub mod health;
pub mod lag;
pub mod lines;
pub mod logging;
pub mod metrics;
pub mod metrics_page;
pub mod observer;
mod os;
pub mod problems;
pub mod refusals;
pub mod reporter;
pub mod safeguards;
pub mod sources;
pub mod status;
pub mod text;

pub use backlog::FLUSH_WITHIN;
pub use os::private_file;

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
