#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
#![doc = include_str!("../README.md")]

mod builder;
mod collector;
mod daemon;
mod error;
mod wait;
mod why;

pub use builder::Builder;
pub use collector::{Collector, PauseGuard};
pub use error::Error;

/// Starts a collector with the default options for the API server in the file `kubeconfig`, and blocks until it is
/// ready.
///
/// # Errors
///
/// As [`Builder::start`].
pub fn start(kubeconfig: impl AsRef<std::path::Path>) -> Result<Collector, Error> {
    Builder::new().start(kubeconfig)
}
