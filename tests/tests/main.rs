//! Tests of several crates together, against the simulated API server.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod encode;
mod experiment;
mod fuzz;
mod linear;
mod links;
mod outages;
mod restore;
mod simulation;
mod simulator;
mod small_worlds;
mod wire;
