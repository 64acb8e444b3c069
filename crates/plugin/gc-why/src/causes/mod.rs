//! The rules. Each module explains one kind of cause; `walk` applies them along the trail.

pub(crate) mod api;
mod containers;
mod drain;
mod finalizer;
pub(crate) mod hooks;
mod in_use;
mod missing;
pub(crate) mod namespace;
pub(crate) mod not_deleted;
pub(crate) mod owners;
pub(crate) mod protection;
pub(crate) mod stale_claims;
mod trail;
pub(crate) mod unserved;
pub(crate) mod walk;
pub(crate) mod webhook;
