#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod recording;

pub use recording::{ControllerInput, Entry, Line, Replay, Start, Subject};
