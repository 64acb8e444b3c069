#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! Runs `--keep-volumes-for`.

mod controller;
mod metrics;
mod status;

pub use controller::RetentionController;
pub use metrics::RetentionReport;

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
