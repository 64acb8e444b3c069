#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! The garbage collector as a program: its flags, and the code that starts and stops its parts.
//!
//! `gc-controllers` runs the controllers, `gc-telemetry` reports what they do, and `gc-serve` serves the pages. Other
//! programs can call [`daemon::daemon`] to run the garbage collector in their own process.

mod config_file;
pub mod daemon;
mod error;
mod extras;
mod features;
pub mod flags;
#[cfg(test)]
mod fuzz;
mod reload;
mod safeguards;
mod settings;
pub mod threads;
mod ttl_list;

pub use extras::{INCONCLUSIVE, replay};
pub use ttl_list::list_ttls;

/// The first digits of the commit that this program was built from. Empty if the build could not tell.
pub(crate) const COMMIT: &str = env!("GC_BUILD_COMMIT");
/// The version, followed by the commit if it is known, as `--version` prints them.
pub const FULL_VERSION: &str = concat!(env!("CARGO_PKG_VERSION"), env!("GC_BUILD_SUFFIX"));

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
