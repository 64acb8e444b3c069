#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! Starts and joins the threads of gc-daemon and kubectl gc, and locks their mutexes.

mod error;
mod simulation;
mod threads;

pub use error::ThreadError;
pub use simulation::{Instant, Scheduler, is_simulated, schedule, simulate, sleep, unix_time};
pub use threads::{
    STACK_BYTES, Task, first_ended, for_each_in_parallel, in_parallel, join_within, lock, spawn, wait_for,
};

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
