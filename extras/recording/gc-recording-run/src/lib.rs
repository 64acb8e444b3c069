#![forbid(unsafe_code)]
#![warn(unreachable_pub)]
//! Writes the files of `--record`, and reads them for `gc-daemon replay`.

mod recording;
mod replay;

pub use recording::{LINE_START, Recording, RecordingError};
pub use replay::{Args, replay};

// The example in the README runs as a test.
#[cfg(doctest)]
#[doc = include_str!("../README.md")]
struct Readme;
