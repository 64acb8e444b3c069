//! Tests of namespace deletion, against a small server in virtual time.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]
#![allow(clippy::needless_pass_by_value, reason = "an `Expect` is written in place, by value")]

#[path = "../../../../gc-core/tests/helpers.rs"]
mod helpers;
mod kinds;
mod termination;
mod world;

use helpers::{fill, resource};
