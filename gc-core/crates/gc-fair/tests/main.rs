//! Tests of gc-fair. They run in virtual time.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod beside_reference;
mod breaker;
mod bulkheads;
mod failed_attempts;
mod scheduler;
mod write_bulkhead;
