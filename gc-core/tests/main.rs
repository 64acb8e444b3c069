//! Tests of gc-core's decision logic. Most of them are text scripts that run in virtual time.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]
#![allow(clippy::needless_pass_by_value, reason = "an `Expect` is written in place, by value")]

mod attempts;
mod orphan_record;
mod owner;
mod watches;

use gc_fixtures::{fill, resource};
