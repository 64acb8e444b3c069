//! Which kinds the API server serves, and how current their watches are.

mod failing_kinds;
mod missing_kinds;
mod watch_progress;

pub use gc_api::Kinds;
pub(crate) use gc_api::is_possible_name;
pub(crate) use missing_kinds::MissingKinds;
pub(crate) use watch_progress::Wait;
pub use watch_progress::WatchProgress;
