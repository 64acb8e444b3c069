#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]
// Some parts of the simulated API server are used only with the `simulation` feature.
#![cfg_attr(not(feature = "simulation"), allow(dead_code, unused_imports))]

#[cfg(feature = "simulation")]
pub mod conversation;

pub mod experiment;
#[cfg(all(unix, feature = "simulation"))]
pub mod fuzz;
pub mod http;
pub mod port_forward;
pub mod random;
pub mod sim;
#[cfg(feature = "simulation")]
pub mod simulation;

pub use gc_fixtures::encode;

/// Compiles the example on the front page.
#[cfg(all(doctest, feature = "simulation"))]
#[doc = include_str!("../../README.md")]
struct FrontPage;
