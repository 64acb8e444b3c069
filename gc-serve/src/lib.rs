#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! The HTTP server of gc-daemon: health checks, metrics, debug pages and the live page, with TLS and access control.

#[cfg(test)]
mod fuzz;
#[cfg(test)]
#[allow(dead_code, reason = "several crates share these helpers")]
#[path = "../../gc-core/tests/script.rs"]
mod script;
mod server;

pub use server::access::Access;
pub use server::certificate::{Certificate, Files};
pub use server::{FlagValues, Pages, SECURE_CONNECTIONS_MAX, Security, Server, ToConfig};

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
