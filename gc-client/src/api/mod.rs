//! The requests of the Kubernetes API that end after one response or one list: discovery, reads, lists and reviews.
//! Only `writer` changes objects.

mod delete_response;
pub(crate) mod discovery;
mod dry_run;
pub(crate) mod list;
mod list_metadata;
pub(crate) mod list_objects;
pub(crate) mod read;
mod read_by_list;
mod read_stored;
pub(crate) mod review;
pub(crate) mod similar;
mod stored_version;
pub(crate) mod watch_error;
pub(crate) mod writer;
