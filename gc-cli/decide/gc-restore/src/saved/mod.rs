//! What was saved: the objects in the files, how they belong together, and the order in which they return. Nothing here
//! knows the cluster.

pub(crate) mod applications;
pub(crate) mod archive;
pub(crate) mod body;
pub(crate) mod bookkeeping;
pub(crate) mod claims;
pub(crate) mod completed_runs;
pub(crate) mod embedded;
pub mod file;
pub(crate) mod helm_history;
pub(crate) mod order;
pub(crate) mod postponed;
pub(crate) mod progress_mark;
pub(crate) mod rollouts;
pub(crate) mod selection;
