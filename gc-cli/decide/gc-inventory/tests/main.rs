//! All tests of gc-inventory.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod inventory;
mod preview;
mod stuck;
