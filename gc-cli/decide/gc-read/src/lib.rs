#![doc = include_str!("../README.md")]
#![forbid(unsafe_code)]

mod absence;
mod api;
mod built_in;
mod gap;
mod objects;
mod read;
mod reader;

pub use api::Api;
pub use built_in::Lookup;
pub use gap::{Fault, Gap};
pub use objects::{
    CLUSTER_LIST_FROM, LIST_FROM, list_objects, list_without_data, read_metadata, read_metadata_with,
    read_objects, read_without_data,
};
pub use read::Read;
pub use reader::{Event, Events, Reader, Task};
