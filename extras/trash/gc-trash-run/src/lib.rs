#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! Runs `--trash-dir`.

mod controller;
mod metrics;
mod routes;

pub use controller::{TrashController, TrashSettings};
pub use metrics::TrashMetrics;
pub use routes::TrashRoutes;

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
