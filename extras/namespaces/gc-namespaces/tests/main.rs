//! Tests of namespace deletion, against a small server in virtual time.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]
#![allow(clippy::needless_pass_by_value, reason = "an `Expect` is written in place, by value")]

mod kinds;
mod termination;
mod world;

use gc_fixtures::{fill, resource};
