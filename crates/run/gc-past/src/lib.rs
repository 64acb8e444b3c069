#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod findings;
mod scan;
mod server;
mod snapshot;
mod watch;

pub use findings::{Findings, Gap};
pub use server::{Past, Place, current_version};
