//! Tests of the deletion of finished jobs after their TTL. Most of them are text scripts that run in virtual time.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]
#![allow(clippy::needless_pass_by_value, reason = "an `Expect` is written in place, by value")]

mod attempts;
mod clocks;
mod engine;
mod events;
mod options;
mod profiles;
mod size;
mod volcano;
mod world;
