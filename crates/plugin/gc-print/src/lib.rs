#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod command;
mod flags;
mod render;
mod volumes;

pub use command::Command;
pub use flags::Renderer;
