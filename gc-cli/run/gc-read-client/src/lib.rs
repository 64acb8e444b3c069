#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod events;
mod parallel;
mod server;

pub use parallel::{REQUESTS_MAX, SharedReads, both, map_in_parallel};
pub use server::Server;
