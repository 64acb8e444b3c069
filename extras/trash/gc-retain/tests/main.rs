//! The trash's decisions, beside a model of Kubernetes. The scenario `trash_volumes` compares that with the real one.
#![allow(clippy::unwrap_used, clippy::panic, reason = "a test fails by panicking")]

mod cases;
mod cluster;
mod evidence;
mod histories;
mod legacy;
mod provisioners;
mod steps;
mod world;
