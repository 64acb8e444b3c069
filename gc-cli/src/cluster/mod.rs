//! Connects to the API server and to gc-daemon, and reads from them with the user's permissions. Changes no object.

mod api;
pub(crate) mod connection;
mod coverage;
pub(crate) mod daemon;
mod gaps;
pub(crate) mod holds;
pub(crate) mod leases;
mod lookup;
pub(crate) mod objects;
pub(crate) mod owners;
mod parallel;
pub(crate) mod port_forward;
mod reach;
mod read;
mod related;
mod search;
mod served_by;
mod stored;
pub(crate) mod types;
pub(crate) mod users;
mod view;

pub(crate) use self::api::Cluster;
pub(crate) use self::gaps::{Fault, Gap, is_metrics};
pub(crate) use self::lookup::Lookup;
pub(crate) use self::parallel::{REQUESTS_MAX, SharedReads, both, map_in_parallel};
pub(crate) use self::read::Read;
pub(crate) use self::view::{ClusterView, Outline, WholeRead};
