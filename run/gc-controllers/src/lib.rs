#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! The controllers of gc-daemon: the event loop and the workers of the garbage collector, the TTL controllers, and their
//! leader election. An optional controller implements [`Controller`].
//!
//! `gc-core` decides what to delete, and `gc-client` sends the requests. This crate connects them with threads and
//! queues.

mod account;
mod advice;
mod answer;
mod backlog;
mod clock;
mod condition;
mod context;
mod controller;
mod controllers;
mod discovery;
mod error;
mod event_loop;
mod held_annotation;
mod leader_election;
pub mod open_files;
mod orphan_record;
mod pause;
mod request_report;
mod scheduling;
mod searches;
mod send;
mod settings;
mod state;
pub mod ttl;
mod watch;
mod workers;

pub use answer::Answer;
pub use context::{Context, THREADS_STOP_WITHIN};
pub use controller::{Controller, Threads};
pub use controllers::Controllers;
pub use discovery::{Definition, list_api_services};
pub use error::Error;
pub use event_loop::run_event_loop;
pub use leader_election::{Election, Leadership};
pub use orphan_record::LAST_SWEEP_WITHIN;
pub use request_report::observe_write;
pub use scheduling::Scheduling;
pub use send::{Grace, leader_writer, send, send_merge_patch, send_write};
pub use settings::{Reloadable, Settings, TtlSettings};
pub use state::ControllerState;
pub use watch::{Watch, WatchStatus, update_status};

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
