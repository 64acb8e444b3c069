//! The steps of `cargo xtask ci`. They are a library, so that the suites can test that a step runs each scenario.

#![forbid(unsafe_code)]

pub mod steps;
