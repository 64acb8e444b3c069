#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod args;
mod cluster;
mod commands;
mod output;
mod run;
mod select;

pub use output::progress::Progress;
pub use run::{Terminal, run, run_with_width};
