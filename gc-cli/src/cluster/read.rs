//! Sends all reads of the plugin. No other file has the client.
//!
//! The client retries a read that fails for a reason that can pass. What is left is a [`Read`], whose caller has to say
//! what a failure means.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::io::{BufRead, BufReader};
use std::ops::ControlFlow;
use std::thread;
use std::time::{Duration, Instant};

use gc_api::{ObjectExt, Target, is_built_in, parse_object};
use gc_client::{ApiResource, Client, Error, Fields, ListQuery, MetaRef, ObjectMeta, Request};
use serde_json::Value;

use super::api::Cluster;
use super::gaps::{Gap, Gaps};

const JSON: &str = "application/json";
const METADATA: &str = "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1,application/json";

/// The result of a read.
#[must_use]
pub(crate) struct Read<'c, T> {
    gaps: &'c Gaps,
    /// How the report names what was read.
    what: String,
    result: Result<T, Error>,
}

impl<T> Read<'_, T> {
    /// The caller fails with the error, or says itself what is unknown.
    pub(crate) fn needed(self) -> Result<T, Error> {
        self.result
    }

    /// The command goes on, but a failure makes its answer incomplete. A missing permission does not.
    pub(crate) fn optional(self) -> Option<T> {
        self.result.inspect_err(|error| self.gaps.add_unread(&self.what, error)).ok()
    }

    /// The same for objects that the answer has to show, so a missing permission is named too.
    pub(crate) fn listed(self) -> Option<T> {
        self.result.inspect_err(|error| self.gaps.add_unlisted(self.what, error)).ok()
    }

    /// The command does the same without this, and may only have less advice. A failure is named, and changes no status.
    pub(crate) fn for_advice(self) -> Option<T> {
        self.result.inspect_err(|error| self.gaps.add_unadvised(&self.what, error)).ok()
    }
}

impl Cluster {
    /// The client, for the [`Sender`](crate::driver::Sender) and for the crates that read by themselves.
    pub(crate) fn lend_client(&self) -> &Client {
        &self.client
    }

    /// A read that takes other requests than those below, such as an access review.
    pub(crate) fn ask<T>(
        &self,
        what: &dyn Display,
        send: impl FnOnce(&Client) -> Result<T, Error>,
    ) -> Read<'_, T> {
        Read { gaps: &self.gaps, what: what.to_string(), result: send(&self.client) }
    }

    /// A whole object that has to exist.
    pub(crate) fn get(&self, resource: &ApiResource, namespace: &str, name: &str) -> Read<'_, Value> {
        self.ask(resource, |client| client.read_object(resource, namespace, name))
    }

    /// The metadata of an object that has to exist.
    pub(crate) fn get_metadata(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Read<'_, ObjectMeta> {
        self.ask(resource, |client| client.read(resource, namespace, name))
    }

    /// A whole object, or `None` if it is [absent](Cluster::proves_absent).
    pub(crate) fn find(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Read<'_, Option<Value>> {
        self.ask(resource, |client| {
            self.if_present(resource, name, client.read_object(resource, namespace, name))
        })
    }

    /// Like [`Cluster::find`], for the metadata.
    pub(crate) fn find_metadata(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Read<'_, Option<ObjectMeta>> {
        self.ask(resource, |client| self.if_present(resource, name, client.read(resource, namespace, name)))
    }

    /// Like [`Cluster::find`], but the object may have only its `metadata`.
    pub(crate) fn find_partial(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Read<'_, Option<Value>> {
        let read = self.document(&resource.path(namespace, name), METADATA);
        self.ask(resource, |_| self.if_present(resource, name, read))
    }

    fn if_present<T>(
        &self,
        resource: &ApiResource,
        name: &str,
        read: Result<T, Error>,
    ) -> Result<Option<T>, Error> {
        match read {
            Err(error) if self.proves_absent(resource, name, &error) => Ok(None),
            read => read.map(Some),
        }
    }

    /// Whether the error of a request for an object shows that it does not exist. A proxy can answer 404 too, so the
    /// answer has to name the object. Without its definition, the server no longer knows the path, and names nothing.
    pub(crate) fn proves_absent(&self, resource: &ApiResource, name: &str, error: &Error) -> bool {
        let Error::Status(status) = error else { return false };
        if status.code != 404 || is_built_in(&resource.group) || status.proves_absent(resource, name) {
            return status.proves_absent(resource, name);
        }
        let Some(definitions) = self.built_in("apiextensions.k8s.io", "customresourcedefinitions") else {
            return false;
        };
        matches!(self.find_metadata(definitions, "", &resource.to_string()).result, Ok(None))
    }

    /// Whole objects, each once.
    pub(crate) fn list_whole<'q>(
        &self,
        resource: &ApiResource,
        query: impl Into<ListQuery<'q>>,
    ) -> Read<'_, Vec<Value>> {
        let mut objects = Vec::new();
        let Read { gaps, what, result } = self.list_each(resource, query, |object| objects.push(object));
        Read { gaps, what, result: result.map(|()| objects) }
    }

    /// Passes whole objects to `sink`, each once.
    pub(crate) fn list_each<'q>(
        &self,
        resource: &ApiResource,
        query: impl Into<ListQuery<'q>>,
        mut sink: impl FnMut(Value),
    ) -> Read<'_, ()> {
        let query = query.into();
        // A list that starts again repeats objects.
        let mut seen = BTreeSet::new();
        let is_search = query.namespace.is_empty() && query.name.is_empty();
        let mut unparsed = |namespace: &str| is_search && self.leaves_out_unparsed(resource, namespace);
        let mut sink = |object: Value| {
            if seen.insert([object.namespace().to_owned(), object.name().to_owned()]) {
                sink(object);
            }
        };
        self.ask(resource, |client| client.list_parsable(resource, query, &mut sink, &mut unparsed).map(drop))
    }

    /// Whether a search can go on without an object that cannot be parsed, and if so, records that. It is a gap only of
    /// its own namespace. Otherwise one tenant could stop the commands of all others.
    pub(crate) fn leaves_out_unparsed(&self, resource: &ApiResource, namespace: &str) -> bool {
        let is_foreign = !namespace.is_empty() && namespace != self.namespace;
        if is_foreign {
            self.gaps.extend([Gap::Unparsed { resource: resource.to_string(), namespace: namespace.into() }]);
        }
        is_foreign
    }

    /// Passes the metadata of all objects to `sink`, some perhaps twice. An empty `namespace` stands for all.
    pub(crate) fn scan(
        &self,
        resource: &ApiResource,
        namespace: &str,
        mut sink: impl FnMut(MetaRef<'_>),
    ) -> Read<'_, ()> {
        self.ask(resource, |client| client.list(resource, namespace, &mut sink))
    }

    /// Like [`Cluster::scan`], with some `fields` of each object, until `sink` has seen enough.
    pub(crate) fn scan_fields(
        &self,
        resource: &ApiResource,
        namespace: &str,
        fields: Option<&Fields>,
        mut sink: impl FnMut(MetaRef<'_>) -> ControlFlow<()>,
    ) -> Read<'_, ()> {
        self.ask(resource, |client| client.list_fields(resource, namespace, fields, &mut sink))
    }

    /// Like [`Cluster::scan`], for the objects that a query selects.
    pub(crate) fn scan_selected(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        mut sink: impl FnMut(MetaRef<'_>),
    ) -> Read<'_, ()> {
        self.ask(resource, |client| client.list_metadata(resource, query, &mut sink).map(drop))
    }

    /// A JSON document that is no object, such as a schema.
    pub(crate) fn get_document(&self, path: &str) -> Read<'_, Value> {
        self.ask(&path, |_| self.document(path, JSON))
    }

    fn document(&self, path: &str, accept: &str) -> Result<Value, Error> {
        parse_object(&self.client.send_ok(&Request::get(path, accept))?.body)
            .map_err(|cause| Error::Decode { request: format!("GET {path}"), cause: cause.to_string() })
    }

    /// Returns when a watch shows that `target` has gone, and after `limit` at the latest. The caller reads it again in
    /// any case, so a watch that fails only makes this a pause.
    pub(crate) fn await_deletion(&self, Target { resource, namespace, name }: &Target, limit: Duration) {
        let start = Instant::now();
        let selector = ListQuery { name, ..ListQuery::default() }.selector_parameters();
        let path = format!(
            "{}?watch=true&timeoutSeconds={}{selector}",
            resource.path(namespace, ""),
            limit.as_secs() + 1
        );
        if let Ok(events) = self.client.open_watch(&path, METADATA, limit) {
            let events = BufReader::new(events).lines().map_while(Result::ok);
            let is_deletion =
                |line: String| serde_json::from_str(&line).is_ok_and(|it: Value| it["type"] == "DELETED");
            if events.take_while(|_| start.elapsed() < limit).any(is_deletion) {
                return;
            }
        }
        thread::sleep(limit.saturating_sub(start.elapsed()));
    }
}
