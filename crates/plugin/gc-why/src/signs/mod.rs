//! What an object says about its own deletion: its status, its events, and who has written to it.

pub(crate) mod events;
pub(crate) mod message;
pub(crate) mod pause;
pub(crate) mod status;
pub(crate) mod writers;
