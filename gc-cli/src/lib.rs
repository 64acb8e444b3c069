#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod args;
mod cluster;
mod commands;
mod diagnosis;
mod driver;
mod input;
mod loss;
mod output;
mod past;
mod run;
mod safe_point;
mod save;
mod select;
mod syncs;
mod unread;
mod volumes;

pub use output::progress::Progress;
pub use run::{Terminal, run};
