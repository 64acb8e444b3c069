#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod directory;
mod keys;
mod lines;
mod search;
mod store;

pub use directory::{Error, read_index, read_segment};
pub use keys::{PrivateKey, PublicKey};
pub use search::{OTHER_KEY, search};
pub use store::Store;
