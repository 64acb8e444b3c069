//! Which kinds the API server serves, and how current their watches are.

mod kinds;
mod missing_kinds;
mod watch_progress;

pub use kinds::Kinds;
pub(crate) use kinds::is_possible_name;
pub(crate) use missing_kinds::MissingKinds;
pub(crate) use watch_progress::Wait;
pub use watch_progress::WatchProgress;
