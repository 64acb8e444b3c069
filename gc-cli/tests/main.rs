//! Runs commands against the simulated API server, over HTTP. Each test describes a cluster as text.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

mod causes;
mod change;
mod daemon;
mod formats;
mod health;
mod jobs;
mod journal;
mod krew;
mod lists;
mod preview;
mod proof;
#[expect(dead_code, reason = "these tests have no tables")]
#[path = "../../gc-core/tests/script.rs"]
mod script;
mod scripts;
mod speed;
mod tree;
mod usage;
mod why;
mod world;
