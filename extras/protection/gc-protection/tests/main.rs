//! Tests of the decisions.
#![allow(clippy::panic, reason = "a test fails by panicking")]

mod claims;
mod pods;
mod tracker;
mod volumes;
mod world;
