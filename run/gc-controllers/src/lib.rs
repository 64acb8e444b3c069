#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! The controllers of gc-daemon: the event loop and the workers of the garbage collector, the TTL controllers, the
//! namespace controller, the protection controllers, and their leader election.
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
mod namespaces;
pub mod open_files;
mod orphan_record;
mod pause;
mod protection;
mod request_report;
mod retention;
mod scheduling;
mod searches;
mod send;
mod settings;
mod state;
mod trash;
pub mod ttl;
mod watch;
mod workers;

pub use context::{Context, THREADS_STOP_WITHIN};
pub use controllers::Controllers;
pub use error::Error;
pub use event_loop::run_event_loop;
pub use leader_election::{Election, Leadership};
pub use namespaces::REQUESTS_IN_PARALLEL as NAMESPACE_REQUESTS_IN_PARALLEL;
pub use orphan_record::LAST_SWEEP_WITHIN;
pub use protection::WORKERS as PROTECTION_WORKERS;
pub use scheduling::Scheduling;
pub use send::leader_writer;
pub use settings::{NamespaceSettings, Reloadable, Settings, TtlSettings};
pub use state::ControllerState;
pub use trash::TrashSettings;

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
