//! The requests that read a cluster.

use std::ops::ControlFlow;
use std::time::Duration;

use gc_api::{ApiResource, Error, ListQuery, MetaRef, ObjectMeta};
use serde_json::Value;

/// Work for [`Reader::run_all`].
pub type Task<'a> = Box<dyn FnOnce() + Send + 'a>;

/// The events of one watch. An `ERROR` event is an [`Error::Status`].
pub type Events<'a> = Box<dyn Iterator<Item = Result<Event, Error>> + 'a>;

/// An event of a watch.
#[derive(Debug)]
pub struct Event {
    /// For example `DELETED`.
    pub kind: String,
    /// The object, or a [stub](gc_api::parse_object_or_stub) if that cannot be parsed.
    pub object: Value,
}

/// Reads a cluster with the user's permissions. No method changes an object.
///
/// An empty namespace stands for all. A list that has to start again passes some objects to its `sink` twice. A `sink`
/// must not send a request, because the number of requests in flight is limited.
#[expect(clippy::missing_errors_doc, reason = "each method returns the error of its request")]
pub trait Reader: Send + Sync {
    /// Reads a whole object.
    fn get(&self, resource: &ApiResource, namespace: &str, name: &str) -> Result<Value, Error>;

    /// Like [`Reader::get`], but the server may leave out everything but `metadata`.
    fn get_partial(&self, resource: &ApiResource, namespace: &str, name: &str) -> Result<Value, Error>;

    /// Reads the identity, the owners and the finalizers of an object.
    fn get_metadata(&self, resource: &ApiResource, namespace: &str, name: &str) -> Result<ObjectMeta, Error>;

    /// Reads a JSON document that is no object, such as a schema.
    fn get_document(&self, path: &str) -> Result<Value, Error>;

    /// Lists objects as JSON, and returns the resourceVersion of the list if that is a number. `sink` receives a
    /// [stub](gc_api::parse_object_or_stub) for an object that cannot be parsed.
    fn list(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        sink: &mut dyn FnMut(Value),
    ) -> Result<Option<u64>, Error>;

    /// Like [`Reader::list`], for the identity, the owners and the finalizers. This costs far less.
    fn list_metadata(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        sink: &mut dyn FnMut(MetaRef<'_>),
    ) -> Result<Option<u64>, Error>;

    /// Lists the present metadata and the `fields` of all objects, until `sink` has seen enough. Each field is a path
    /// of keys.
    fn scan(
        &self,
        resource: &ApiResource,
        namespace: &str,
        fields: &[&[&str]],
        sink: &mut dyn FnMut(MetaRef<'_>) -> ControlFlow<()>,
    ) -> Result<(), Error>;

    /// Opens a watch, which the server ends after `timeout_s`. It begins after the version of `query`, or else with an
    /// `ADDED` event for each object. It fails if the server is silent for `silence_max`.
    fn watch(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        timeout_s: u64,
        silence_max: Duration,
    ) -> Result<Events<'_>, Error>;

    /// Asks whether the user may send the request that these `resourceAttributes` describe.
    fn is_allowed(&self, attributes: &Value) -> Result<bool, Error>;

    /// Runs all tasks in any order, and in parallel if possible.
    fn run_all(&self, tasks: Vec<Task<'_>>);
}
