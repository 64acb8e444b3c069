//! Connects to the API server and to gc-daemon, and reads from them with the user's permissions. Changes no object.

mod api;
pub(crate) mod connection;
mod coverage;
pub(crate) mod daemon;
mod gaps;
pub(crate) mod holds;
pub(crate) mod leases;
pub(crate) mod owners;
pub(crate) mod port_forward;
mod reach;
mod related;
mod search;
mod served_by;
mod stored;
pub(crate) mod types;
pub(crate) mod users;
mod view;

pub(crate) use gc_read::{Fault, Gap, Lookup};
pub(crate) use gc_read_client::{REQUESTS_MAX, SharedReads, both, map_in_parallel};

pub(crate) use self::api::Cluster;
pub(crate) use self::gaps::is_metrics;
pub(crate) use self::view::{ClusterView, Outline, WholeRead};
