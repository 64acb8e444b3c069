//! Diagnoses small clusters that are written as JSON. The reports in tests/reports need a real API server.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod causes;
mod cluster;
mod controllers;
mod evidence;
mod links;
mod logs;
mod pods;
mod progress;
mod snapshots;
mod sources;
