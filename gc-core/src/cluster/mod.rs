//! Which kinds the API server serves, and how current their watches are.

mod failing_kinds;
mod missing_kinds;
mod watch_progress;

pub(crate) use missing_kinds::MissingKinds;
pub(crate) use watch_progress::Wait;
pub use watch_progress::WatchProgress;
