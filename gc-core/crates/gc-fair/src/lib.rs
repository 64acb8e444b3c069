#![forbid(unsafe_code)]
#![doc = include_str!("../README.md")]

mod breaker;
mod bulkheads;
mod ending;
mod failed_attempts;
mod limits;
pub mod memory;
mod postponed;
mod scheduler;
mod searches;
mod shares;
mod write_bulkhead;

pub use breaker::{Admission, CircuitBreaker, LATE_AFTER, RequestEnd};
pub use bulkheads::{Bulkheads, Slot};
pub use ending::{Ending, Failure};
pub use failed_attempts::{BACK_OFF_MAX, BACK_OFF_MIN, FailedAttempts, RetryGroup};
pub use limits::Class;
pub use scheduler::{Decision, Job, NextRun, Permit, Postponement, Schedule, Scheduler, Work};
pub use searches::{Search, SearchSchedule, SearchStatus};
pub use shares::Shares;
pub use write_bulkhead::WriteBulkhead;

/// Groups of at least this many similar holds or volumes are listed last, so that they do not hide the others.
pub const BACKLOG_MIN: usize = 5;
