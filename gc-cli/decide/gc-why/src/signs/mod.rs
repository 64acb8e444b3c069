//! What an object and its controller say about a deletion. All reading of their words happens here.

pub(crate) mod events;
pub(crate) mod fault;
mod handlers;
mod log_line;
pub(crate) mod logs;
pub(crate) mod message;
pub(crate) mod pause;
pub(crate) mod references;
pub(crate) mod status;
pub(crate) mod writers;
