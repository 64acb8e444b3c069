#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod frame;
mod query;
mod segment;
mod select;
mod state;
mod words;

pub use frame::{Header, TAG_LENGTH};
pub use query::{FileFrames, Page, Query};
pub use segment::{Limits, Segment, evictions};
pub use select::{Entry, Event, Head, Selector, bucket, is_watched};
pub use state::{Cursor, FORMAT, Gap, Index, State};
pub use words::words_of;
