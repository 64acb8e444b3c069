//! What the controller of a finalizer waits for. A link needs evidence: a reference, a label, or a controller's words.

pub(super) mod drain;
pub(super) mod hooks;
pub(super) mod named;
pub(super) mod parts;
pub(super) mod tasks;
