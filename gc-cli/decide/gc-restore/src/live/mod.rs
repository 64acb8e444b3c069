//! What is in the cluster, and how that compares with what was saved.

pub(crate) mod claim_state;
pub(crate) mod cluster;
pub(crate) mod deployers;
pub(crate) mod doomed;
pub(crate) mod endpoints;
pub(crate) mod findings;
pub(crate) mod kept_volumes;
pub(crate) mod skip;
pub(crate) mod threat;
pub(crate) mod view;
