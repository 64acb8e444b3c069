//! Tests of the collector with the simulated API server.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

mod errors;
mod pausing;
#[cfg(target_os = "linux")]
mod process;
mod running;
mod waiting;
mod world;
