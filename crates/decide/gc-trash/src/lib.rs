#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod segment;
mod select;
mod state;

pub use segment::{Limits, Segment, evictions};
pub use select::{Entry, Event, Head, Selector, bucket, is_watched};
pub use state::{Cursor, FORMAT, Gap, Index, State};
