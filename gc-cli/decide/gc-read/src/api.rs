//! A [`Reader`], together with the resources that its server has.

use std::collections::BTreeSet;
use std::fmt::Display;
use std::ops::ControlFlow;
use std::sync::Arc;

use gc_api::{
    ApiResource, Discovery, Error, Kinds, ListQuery, MetaRef, ObjectExt, ObjectMeta, Reference, Target,
    is_stub,
};
use serde_json::Value;

use crate::absence;
use crate::gap::{Fault, Gap};
use crate::read::Read;
use crate::reader::{Reader, Task};

/// The API of one cluster. It keeps no objects.
pub struct Api {
    reader: Arc<dyn Reader>,
    /// The resources that the server has.
    pub discovery: Discovery,
    /// The same resources, by kind.
    pub kinds: Kinds,
    /// The user's namespace, if objects of other namespaces may be left out.
    home: Option<String>,
    record_gap: Box<dyn Fn(Gap) + Send + Sync>,
}

impl Api {
    /// For a caller that handles each error itself, with [`Read::needed`].
    pub fn new(reader: Arc<dyn Reader>, discovery: Discovery) -> Api {
        let kinds = Kinds::new(discovery.resources.iter().cloned());
        Api { reader, discovery, kinds, home: None, record_gap: Box::new(drop) }
    }

    /// Passes each gap to `record`. `home` is the user's namespace.
    #[must_use]
    pub fn with_gaps(self, home: &str, record: impl Fn(Gap) + Send + Sync + 'static) -> Api {
        Api { home: Some(home.into()), record_gap: Box::new(record), ..self }
    }

    /// Replaces the result of discovery.
    pub fn set_discovery(&mut self, discovery: Discovery) {
        self.kinds = Kinds::new(discovery.resources.iter().cloned());
        self.discovery = discovery;
    }

    /// For a caller that reads earlier versions or watches, and has its own account of failures.
    pub fn reader(&self) -> &Arc<dyn Reader> {
        &self.reader
    }

    /// Finds a resource by its API group and plural name, and returns its preferred version.
    pub fn built_in(&self, group: &str, resource: &str) -> Option<&ApiResource> {
        let mut resources = self.discovery.resources.iter();
        resources.find(|it| it.preferred && it.group == group && it.resource == resource)
    }

    /// Finds a resource by its exact name, such as `deployments.apps`, and returns its preferred version.
    pub fn resource_named(&self, name: &str) -> Option<&ApiResource> {
        let (resource, group) = name.split_once('.').unwrap_or((name, ""));
        self.built_in(group, resource)
    }

    /// Where the requests for an object go, in the preferred version of its kind.
    ///
    /// # Errors
    ///
    /// If the server does not have the kind.
    pub fn locate(&self, Reference { group, kind, namespace, name }: &Reference) -> Result<Target, Error> {
        let Some(resource) = self.kinds.resolve_in_group(group, kind) else {
            let cause = format!("the server has no kind {kind}");
            return Err(Error::Invalid { request: name.clone(), cause });
        };
        let namespace = if resource.namespaced { namespace.clone() } else { String::new() };
        Ok(Target { resource: resource.clone(), namespace, name: name.clone() })
    }

    /// Records the failed discovery of each API version for which `is_needed` is true. Returns whether there is one.
    pub fn note_unavailable(&self, is_needed: impl Fn(&str) -> bool) -> bool {
        let mut is_any = false;
        for (version, cause) in self.discovery.failed.iter().filter(|(version, _)| is_needed(version)) {
            (self.record_gap)(Gap::Unread(version.clone(), Fault::Outage(cause.clone())));
            is_any = true;
        }
        is_any
    }

    /// Turns the result of other requests into a [`Read`]. A gap names it as `what`.
    pub fn outcome<T>(&self, what: &dyn Display, result: Result<T, Error>) -> Read<'_, T> {
        Read { record_gap: &*self.record_gap, what: what.to_string(), result }
    }

    /// Calls `read` for all items in parallel, and returns the results in the order of `items`.
    pub fn in_parallel<T: Send, R: Send>(&self, items: Vec<T>, read: impl Fn(T) -> R + Sync) -> Vec<R> {
        let read = &read;
        let mut results: Vec<Option<R>> = items.iter().map(|_| None).collect();
        let mut tasks: Vec<Task<'_>> = Vec::new();
        for (item, result) in items.into_iter().zip(&mut results) {
            tasks.push(Box::new(move || *result = Some(read(item))));
        }
        self.reader.run_all(tasks);
        results.into_iter().flatten().collect()
    }

    /// A whole object that has to exist.
    pub fn get(&self, resource: &ApiResource, namespace: &str, name: &str) -> Read<'_, Value> {
        self.outcome(resource, self.reader.get(resource, namespace, name))
    }

    /// The metadata of an object that has to exist.
    pub fn get_metadata(&self, resource: &ApiResource, namespace: &str, name: &str) -> Read<'_, ObjectMeta> {
        self.outcome(resource, self.reader.get_metadata(resource, namespace, name))
    }

    /// A JSON document that is no object, such as a schema.
    pub fn get_document(&self, path: &str) -> Read<'_, Value> {
        self.outcome(&path, self.reader.get_document(path))
    }

    /// A whole object, or `None` if it is [absent](Api::proves_absent).
    pub fn find(&self, resource: &ApiResource, namespace: &str, name: &str) -> Read<'_, Option<Value>> {
        self.if_present(resource, name, self.reader.get(resource, namespace, name))
    }

    /// Like [`Api::find`], for the metadata.
    pub fn find_metadata(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Read<'_, Option<ObjectMeta>> {
        self.if_present(resource, name, self.reader.get_metadata(resource, namespace, name))
    }

    /// Like [`Api::find`], but a Secret or a ConfigMap may have only its `metadata`.
    pub fn find_without_data(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Read<'_, Option<Value>> {
        self.if_present(resource, name, self.get_without_data(resource, namespace, name).needed())
    }

    pub(crate) fn get_without_data(
        &self,
        resource: &ApiResource,
        namespace: &str,
        name: &str,
    ) -> Read<'_, Value> {
        if !has_only_data(resource) {
            return self.get(resource, namespace, name);
        }
        self.outcome(resource, self.reader.get_partial(resource, namespace, name))
    }

    fn if_present<T>(
        &self,
        resource: &ApiResource,
        name: &str,
        read: Result<T, Error>,
    ) -> Read<'_, Option<T>> {
        let found = match read {
            Err(error) if self.proves_absent(resource, name, &error) => Ok(None),
            read => read.map(Some),
        };
        self.outcome(resource, found)
    }

    /// Whether the error of a request for an object shows that the object does not exist. This can take two more
    /// requests.
    pub fn proves_absent(&self, resource: &ApiResource, name: &str, error: &Error) -> bool {
        absence::names_object(resource, name, error) || self.proves_undefined(resource, error)
    }

    /// Whether the error of any request for a resource shows that its CRD was deleted, and all its objects with it.
    pub fn proves_undefined(&self, resource: &ApiResource, error: &Error) -> bool {
        absence::is_not_found(error) && absence::is_undefined(&*self.reader, resource)
    }

    /// Whether the user may send the request that these `resourceAttributes` describe.
    pub fn is_allowed(&self, attributes: &Value) -> Read<'_, bool> {
        self.outcome(&"selfsubjectaccessreviews", self.reader.is_allowed(attributes))
    }

    /// Whole objects, each once.
    pub fn list_whole<'q>(
        &self,
        resource: &ApiResource,
        query: impl Into<ListQuery<'q>>,
    ) -> Read<'_, Vec<Value>> {
        let mut objects = Vec::new();
        let listed = self.list_each(resource, query, |object| objects.push(object)).needed();
        self.outcome(resource, listed.map(|()| objects))
    }

    /// Passes whole objects to `sink`, each once.
    pub fn list_each<'q>(
        &self,
        resource: &ApiResource,
        query: impl Into<ListQuery<'q>>,
        sink: impl FnMut(Value),
    ) -> Read<'_, ()> {
        let query = query.into();
        let is_search = query.namespace.is_empty() && query.name.is_empty();
        let may_skip = |namespace: &str| is_search && self.leaves_out_unparsed(resource, namespace);
        self.outcome(resource, self.list_parsable(resource, query, sink, may_skip))
    }

    /// Fails for an object that cannot be parsed, unless `may_skip` is true for its namespace.
    pub(crate) fn list_parsable(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        mut sink: impl FnMut(Value),
        may_skip: impl Fn(&str) -> bool,
    ) -> Result<(), Error> {
        // A list that starts again repeats objects.
        let mut seen = BTreeSet::new();
        let mut unparsed = None;
        self.reader.list(resource, query, &mut |object| {
            let is_new = seen.insert([object.namespace().to_owned(), object.name().to_owned()]);
            if is_stub(&object) {
                if !may_skip(object.namespace()) {
                    unparsed = Some(object.reference());
                }
            } else if is_new {
                sink(object);
            }
        })?;
        let Some(object) = unparsed else { return Ok(()) };
        let request = format!("GET {}", resource.path(query.namespace, ""));
        Err(Error::Decode { request, cause: format!("{} cannot be parsed", object.shown("")) })
    }

    /// Whether a search can go on without an object that cannot be parsed, and if so, records that. It is a gap only of
    /// its own namespace. Otherwise one tenant could stop the commands of all others.
    pub fn leaves_out_unparsed(&self, resource: &ApiResource, namespace: &str) -> bool {
        let is_foreign = !namespace.is_empty() && self.home.as_ref().is_some_and(|home| home != namespace);
        if is_foreign {
            (self.record_gap)(Gap::Unparsed { resource: resource.to_string(), namespace: namespace.into() });
        }
        is_foreign
    }

    /// Passes the metadata of all objects to `sink`, some perhaps twice. An empty `namespace` stands for all.
    pub fn scan(
        &self,
        resource: &ApiResource,
        namespace: &str,
        mut sink: impl FnMut(MetaRef<'_>),
    ) -> Read<'_, ()> {
        self.scan_fields(resource, namespace, &[], |meta| {
            sink(meta);
            ControlFlow::Continue(())
        })
    }

    /// Like [`Api::scan`], with some `fields` of each object, until `sink` has seen enough.
    pub fn scan_fields(
        &self,
        resource: &ApiResource,
        namespace: &str,
        fields: &[&[&str]],
        mut sink: impl FnMut(MetaRef<'_>) -> ControlFlow<()>,
    ) -> Read<'_, ()> {
        self.outcome(resource, self.reader.scan(resource, namespace, fields, &mut sink))
    }

    /// Like [`Api::scan`], for the objects that a query selects.
    pub fn scan_selected(
        &self,
        resource: &ApiResource,
        query: ListQuery<'_>,
        mut sink: impl FnMut(MetaRef<'_>),
    ) -> Read<'_, ()> {
        self.outcome(resource, self.reader.list_metadata(resource, query, &mut sink).map(drop))
    }
}

/// Secrets and ConfigMaps can be large, and have neither a spec nor a status.
pub(crate) fn has_only_data(resource: &ApiResource) -> bool {
    resource.group.is_empty() && ["secrets", "configmaps"].contains(&resource.resource.as_str())
}
