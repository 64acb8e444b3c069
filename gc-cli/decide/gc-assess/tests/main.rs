//! All tests of gc-assess.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod inventories;
mod storage;
mod unowned;
mod world;
