//! The tests of this crate.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod checks;
mod examples;
mod gaps;
mod needs;
mod random;
mod references;
mod world;
