//! What the suites share: the rig of real servers, a client, the collectors under test, and processes.

pub mod api;
pub mod cargo;
pub mod chart;
pub mod collector;
pub mod compaction;
pub mod dirs;
pub mod extension;
pub mod failure;
pub mod flags;
pub mod http2;
pub mod interrupt;
pub mod json;
pub mod kinds;
pub mod kubeconfig;
pub mod kubelet;
pub mod net;
pub mod poll;
pub mod process;
pub mod proxy;
pub mod rig;
pub mod skip;
pub mod suite;
pub mod threads;
pub mod ttl_kinds;
pub mod usage;
pub mod workloads;
