//! Connects to the API server and to gc-daemon, and reads from them with the user's permissions. Changes no object.

mod api;
pub(crate) mod connection;
mod coverage;
pub(crate) mod daemon;
mod gaps;
pub(crate) mod holds;
pub(crate) mod leases;
pub(crate) mod objects;
pub(crate) mod owners;
mod parallel;
pub(crate) mod port_forward;
mod reach;
mod reader;
mod related;
mod search;
mod served_by;
mod stored;
pub(crate) mod types;
pub(crate) mod users;

pub(crate) use self::api::{Cluster, Lookup};
pub(crate) use self::gaps::{Fault, Gap};
pub(crate) use self::parallel::{
    SMALL_REQUESTS_MAX, SharedReads, both, map_in_parallel, send_in_parallel, send_urgently,
};
pub(crate) use self::reader::{ClusterView, Outline, WholeRead};
