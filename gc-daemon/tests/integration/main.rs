//! Runs the daemon as a process against a simulated API server. Each test has its own server and daemon.
//!
//! The initial and the expected objects are written as text. Tests poll for conditions with a timeout. To check that
//! something does *not* happen, a test uses a fence: an object that the daemon deletes only after it has processed all
//! earlier events of the same kind.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic)] // A test fails by panicking.

mod cached_reads;
mod operators;
mod orphan_record;
mod pages;
mod process;
mod world;

mod account;
mod after_30_s;
mod cascades;
mod chosen_namespaces;
mod data;
mod deletion;
mod dry_run;
mod evidence;
mod fairness;
mod help;
mod idle;
mod incidents;
mod input;
mod journal;
mod leader_election;
mod limits;
mod logging;
mod malformed;
mod namespaces;
mod other_users;
mod proofs;
mod protection;
mod rate_limit;
mod recording;
mod reload;
mod request_counts;
mod running;
mod scratch;
mod searches;
mod secure_port;
#[cfg(target_os = "linux")]
mod signals;
mod status;
mod stored;
mod survival;
mod systemd;
mod tls;
mod trash;
mod ttl;
mod version;
mod watching;
