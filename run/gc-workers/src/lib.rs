#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
#![doc = include_str!("../README.md")]

mod conflicts;
mod delete;
mod flows;
mod host;
mod not_sent;
mod orphan;
mod owner_reads;
mod permits;
mod queues;
mod release;
mod requests;
mod steps;
mod worker;

pub use host::{Call, Host, Mode, Report, Signal, Threads};
pub use permits::{PermitGuard, take_release_thread};
pub use queues::{queue_effects, queue_now, queue_probes, rate_limiter};
pub use worker::{attempt, jobs, schedule};
