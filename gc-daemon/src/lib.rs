#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! The garbage collector as a program: flags, threads, the event loop, health checks and metrics.
//!
//! This crate does not decide what to delete. `gc-core` does that, and `gc-client` sends the requests. Other programs
//! can call [`daemon::daemon`] to run the garbage collector in their own process.

mod backlog;
mod cascades;
mod config_file;
mod controller;
pub mod daemon;
mod deletion_log;
mod discovery;
mod events;
#[cfg(test)]
mod fixture;
pub mod flags;
#[cfg(test)]
mod fuzz;
mod health;
mod journal;
mod journal_file;
mod lag;
mod leader_election;
pub mod logging;
mod metrics;
mod namespaces;
pub mod open_files;
mod os;
mod permits;
mod readers;
mod reads;
mod recording;
mod reload;
pub mod replay;
mod requests;
mod run;
#[cfg(test)]
#[path = "../../gc-core/tests/script.rs"]
mod script;
mod searches;
mod serve;
mod similar;
mod status;
mod text;
pub mod threads;
mod ttl;
mod workers;

pub use ttl::list::list_ttls;

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
