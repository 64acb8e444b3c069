#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod archive;
mod body;
mod decide;
pub mod file;
mod key;
mod live;
mod object;
mod order;
mod plan;
mod restore;
mod risk;
mod skip;
mod view;
mod volumes;
mod write;
mod yaml;

pub use key::Key;
pub use live::RequestError;
pub use plan::{Action, Entry, Options, Remark};
pub use restore::{Restore, Step};
pub use write::{FIELD_MANAGER, Method, Write};
