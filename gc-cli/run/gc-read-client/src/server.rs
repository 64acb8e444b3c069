//! Sends the plugin's requests, other than its writes.

use std::collections::BTreeMap;
use std::io::{Read, Write};
use std::ops::ControlFlow;
use std::time::Duration;

use crossbeam_channel::{Receiver, Sender};
use gc_api::{ApiResource, Discovery, Error, ListQuery, MetaRef, ObjectMeta, parse_object};
use gc_client::{Client, Fields, HeaderMap, Request, ResourceNames, Review, Writer};
use gc_read::{Events, Reader, Task};
use serde_json::Value;

use crate::events;
use crate::parallel::{REQUESTS_MAX, map_in_parallel};

const JSON: &str = "application/json";
const METADATA: &str = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json";

/// An API server, with the user's permissions. Clones share the limit of requests in flight.
#[derive(Clone, Debug)]
pub struct Server {
    client: Client,
    /// A semaphore: this bounded channel has one message for each read in flight.
    in_flight: (Sender<()>, Receiver<()>),
}

/// Frees its place among the reads in flight when it is dropped.
struct Permit<'s>(&'s Receiver<()>);

impl Drop for Permit<'_> {
    fn drop(&mut self) {
        _ = self.0.try_recv();
    }
}

#[expect(clippy::missing_errors_doc, reason = "each method returns the error of its request")]
impl Server {
    /// Sends nothing yet.
    pub fn new(client: Client) -> Server {
        Server { client, in_flight: crossbeam_channel::bounded(REQUESTS_MAX) }
    }

    /// The same server, but a [`Writer`] made from it does not wait while the server has too many requests.
    #[must_use]
    pub fn urgent(&self) -> Server {
        Server { client: self.client.urgent(), ..self.clone() }
    }

    /// Waits until fewer than [`REQUESTS_MAX`] reads are in flight.
    fn permit(&self) -> Permit<'_> {
        let (sender, receiver) = &self.in_flight;
        // This cannot fail, because `self` has the receiver.
        _ = sender.send(());
        Permit(receiver)
    }

    /// Reads a document that is not JSON, such as the log of a pod.
    pub fn get_text(&self, path: &str) -> Result<String, Error> {
        let _permit = self.permit();
        let response = self.client.send_ok(&Request::get(path, "*/*"))?;
        Ok(String::from_utf8_lossy(&response.body).into_owned())
    }

    /// See [`Client::discover_with_names`].
    pub fn discover(&self) -> Result<(Discovery, Vec<ResourceNames>), Error> {
        self.client.discover_with_names()
    }

    /// See [`Client::stored_versions`].
    pub fn stored_versions(&self, group: &str) -> Result<BTreeMap<String, String>, Error> {
        let _permit = self.permit();
        self.client.stored_versions(group)
    }

    /// Creates a SubjectAccessReview with this `spec`, and returns its `status`.
    pub fn review_access(&self, spec: &Value) -> Result<Value, Error> {
        self.client.review(Review::SubjectAccess, spec)
    }

    /// See [`Client::check_update`].
    pub fn check_update(&self, resource: &ApiResource, namespace: &str, name: &str) -> Result<(), Error> {
        self.client.check_update(resource, namespace, name)
    }

    /// See [`Client::check_status_patch`]. The object is cluster-scoped.
    pub fn check_status_patch(&self, resource: &ApiResource, name: &str, patch: &Value) -> Result<(), Error> {
        self.client.check_status_patch(resource, "", name, patch.to_string().as_bytes())
    }

    /// See [`Client::upgrade`].
    pub fn upgrade(
        &self,
        path: &str,
        headers: &HeaderMap,
        silence_max: Duration,
    ) -> Result<(HeaderMap, impl Read + Write + Send + use<>), Error> {
        self.client.upgrade(path, headers, silence_max)
    }

    /// How far the server's clock was ahead of the local clock during the last discovery.
    pub fn clock_skew_s(&self) -> i64 {
        self.client.clock_skew_s()
    }

    /// The warnings that the server has sent since the last call.
    pub fn take_warnings(&self) -> Vec<String> {
        self.client.take_warnings()
    }
}

impl From<&Server> for Writer {
    fn from(server: &Server) -> Writer {
        Writer::new(server.client.clone())
    }
}

impl Reader for Server {
    fn get(&self, resource: &ApiResource, namespace: &str, name: &str) -> Result<Value, Error> {
        let _permit = self.permit();
        self.client.read_object(resource, namespace, name)
    }

    fn get_partial(&self, resource: &ApiResource, namespace: &str, name: &str) -> Result<Value, Error> {
        let _permit = self.permit();
        let response = self.client.read_response(resource, namespace, name, METADATA)?;
        parse(&resource.path(namespace, name), &response.body)
    }

    fn get_metadata(&self, resource: &ApiResource, namespace: &str, name: &str) -> Result<ObjectMeta, Error> {
        let _permit = self.permit();
        self.client.read(resource, namespace, name)
    }

    fn get_document(&self, path: &str) -> Result<Value, Error> {
        let _permit = self.permit();
        parse(path, &self.client.send_ok(&Request::get(path, JSON))?.body)
    }

    fn list(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        sink: &mut dyn FnMut(Value),
    ) -> Result<Option<u64>, Error> {
        let _permit = self.permit();
        self.client.list_with_stubs(resource, query, sink)
    }

    fn list_metadata(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        sink: &mut dyn FnMut(MetaRef<'_>),
    ) -> Result<Option<u64>, Error> {
        let _permit = self.permit();
        self.client.list_metadata(resource, query, sink)
    }

    fn scan(
        &self,
        resource: &ApiResource,
        namespace: &str,
        fields: &[&[&str]],
        sink: &mut dyn FnMut(MetaRef<'_>) -> ControlFlow<()>,
    ) -> Result<(), Error> {
        let paths = fields.iter().map(|path| path.iter().copied());
        let fields = (!fields.is_empty()).then(|| Fields::new(paths)).transpose();
        let fields = fields.map_err(|cause| Error::Invalid {
            request: format!("GET {}", resource.path(namespace, "")),
            cause,
        })?;
        let _permit = self.permit();
        self.client.list_fields(resource, namespace, fields.as_ref(), sink)
    }

    fn watch(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        timeout_s: u64,
        silence_max: Duration,
    ) -> Result<Events<'_>, Error> {
        let collection = resource.path(query.namespace, "");
        let start = query.version.map(|version| format!("&resourceVersion={version}")).unwrap_or_default();
        let path =
            format!("{collection}?watch=1&timeoutSeconds={timeout_s}{start}{}", query.selector_parameters());
        let accept = if query.is_metadata_enough { METADATA } else { JSON };
        let stream = self.client.open_watch(&path, accept, silence_max)?;
        Ok(events::decode(stream, resource, format!("GET {path}")))
    }

    fn is_allowed(&self, attributes: &Value) -> Result<bool, Error> {
        let _permit = self.permit();
        self.client.is_allowed(attributes)
    }

    fn run_all(&self, tasks: Vec<Task<'_>>) {
        map_in_parallel(tasks, |task| task());
    }
}

fn parse(path: &str, body: &[u8]) -> Result<Value, Error> {
    parse_object(body)
        .map_err(|cause| Error::Decode { request: format!("GET {path}"), cause: cause.to_string() })
}
