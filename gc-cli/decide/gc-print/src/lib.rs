#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod age;
mod command;
mod document;
mod flags;
mod layout;
mod render;
mod volumes;
mod wrap;

pub use age::age;
pub use command::Command;
pub use document::{Block, Cell, Color, Document};
pub use flags::Renderer;
pub use layout::Layout;
