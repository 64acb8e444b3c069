//! The objects of a scenario.

use std::fmt;

use gc_client::ApiResource;
use serde_json::{Value, json};

use crate::support::api::Api;
use crate::support::failure::Result;
use crate::support::json::ValueExt;

/// A finalizer that only the tests remove.
pub const HOLD: &str = "article.example/hold";

/// Identifies an object. The object need not exist on the server.
#[derive(Clone, Debug)]
pub struct Object {
    /// For example `v1`.
    pub api_version: String,
    /// For example `ConfigMap`.
    pub kind: String,
    /// Empty for cluster-scoped objects.
    pub namespace: String,
    pub name: String,
    pub uid: String,
    /// The object's URL path on the API server.
    pub path: String,
}

impl Object {
    /// `namespace` is ignored for a cluster-scoped resource.
    pub fn new(resource: &ApiResource, namespace: &str, name: &str, uid: &str) -> Object {
        Object {
            api_version: resource.api_version(),
            kind: resource.kind.clone(),
            namespace: if resource.namespaced { namespace.into() } else { String::new() },
            name: name.into(),
            uid: uid.into(),
            path: resource.path(namespace, name),
        }
    }

    /// An object that has never existed.
    pub fn nonexistent(resource: &ApiResource, namespace: &str) -> Object {
        Object::new(resource, namespace, "nobody", "00000000-dead-4bad-8bad-000000000000")
    }

    /// The current state of the object, or `None` if it was deleted or replaced.
    pub fn state(&self, api: &Api) -> Result<Option<State>> {
        Ok(api.get(&self.path)?.map(|value| State::of(&value)).filter(|state| state.uid == self.uid))
    }

    pub fn reference(&self, block_owner_deletion: bool) -> Value {
        json!({
            "apiVersion": self.api_version, "kind": self.kind, "name": self.name, "uid": self.uid,
            "blockOwnerDeletion": block_owner_deletion,
        })
    }

    /// An owner reference like that of a built-in controller, with `controller` and `blockOwnerDeletion`.
    pub fn controller_reference(&self) -> Value {
        let mut reference = self.reference(true);
        reference["controller"] = json!(true);
        reference
    }
}

impl fmt::Display for Object {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}/{}", self.kind, self.name)
    }
}

/// The state of an object on the server.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct State {
    pub uid: String,
    pub resource_version: String,
    /// Whether the object has a deletionTimestamp.
    pub being_deleted: bool,
    pub finalizers: Vec<String>,
    /// The UIDs of the owners, in the order of the owner references.
    pub owners: Vec<String>,
}

impl State {
    /// Reads the state from an object's metadata.
    pub fn of(object: &Value) -> State {
        let metadata = &object["metadata"];
        State {
            uid: object.meta("uid").into(),
            resource_version: object.meta("resourceVersion").into(),
            being_deleted: metadata["deletionTimestamp"].is_string(),
            finalizers: metadata["finalizers"].elements().map(|name| name.text().into()).collect(),
            owners: metadata["ownerReferences"].elements().map(|it| it["uid"].text().into()).collect(),
        }
    }

    pub fn has(&self, finalizer: &str) -> bool {
        self.finalizers.iter().any(|name| name == finalizer)
    }

    /// Whether the object's owners are exactly `owners`, in the same order.
    pub fn is_owned_by(&self, owners: &[&Object]) -> bool {
        self.owners.iter().eq(owners.iter().map(|owner| &owner.uid))
    }
}

impl fmt::Display for State {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let deleted = if self.being_deleted { "being deleted" } else { "there" };
        write!(f, "{deleted}, finalizers {:?}, owners {:?}", self.finalizers, self.owners)
    }
}

/// A builder for a new object.
#[must_use = "an object exists once it has been created"]
pub struct Draft<'w> {
    api: &'w Api,
    leftovers: &'w mut Vec<String>,
    resource: ApiResource,
    namespace: String,
    name: String,
    owners: Vec<Value>,
    finalizers: Vec<&'static str>,
    labels: Value,
    body: Value,
}

impl<'w> Draft<'w> {
    /// Creates a builder for an object without owners, finalizers or contents. `leftovers` collects the URL paths to
    /// clean up after the scenario. `create` adds the object's path if the object is cluster-scoped or has finalizers.
    pub fn new(
        api: &'w Api,
        leftovers: &'w mut Vec<String>,
        resource: &ApiResource,
        namespace: String,
        name: String,
    ) -> Draft<'w> {
        let resource = resource.clone();
        let (owners, finalizers) = (Vec::new(), Vec::new());
        let (labels, body) = (json!({}), json!({}));
        Draft { api, leftovers, resource, namespace, name, owners, finalizers, labels, body }
    }

    /// Adds an owner whose foreground deletion does not wait for this object.
    pub fn owner(mut self, owner: &Object) -> Self {
        self.owners.push(owner.reference(false));
        self
    }

    /// Adds an owner whose foreground deletion waits for this object.
    pub fn blocking_owner(mut self, owner: &Object) -> Self {
        self.owners.push(owner.reference(true));
        self
    }

    /// Adds `owner` as the controller of this object, see [`Object::controller_reference`].
    pub fn controller(mut self, owner: &Object) -> Self {
        self.owners.push(owner.controller_reference());
        self
    }

    /// Adds the finalizer [`HOLD`], so that the object exists until the scenario removes the finalizer.
    pub fn held(mut self) -> Self {
        self.finalizers.push(HOLD);
        self
    }

    /// Overrides the scenario's namespace.
    pub fn in_namespace(mut self, namespace: &str) -> Self {
        self.namespace = namespace.into();
        self
    }

    /// Sets the object's labels.
    pub fn labels(mut self, labels: Value) -> Self {
        self.labels = labels;
        self
    }

    /// Sets all fields except apiVersion, kind and metadata.
    pub fn body(mut self, body: Value) -> Self {
        self.body = body;
        self
    }

    pub fn create(self) -> Result<Object> {
        let mut object = self.body;
        object["apiVersion"] = json!(self.resource.api_version());
        object["kind"] = json!(self.resource.kind);
        object["metadata"] = json!({
            "name": self.name,
            "labels": self.labels,
            "ownerReferences": self.owners,
            "finalizers": self.finalizers,
        });
        if !self.resource.namespaced || !self.finalizers.is_empty() {
            self.leftovers.push(self.resource.path(&self.namespace, &self.name));
        }
        let created = self.api.create(&self.resource.path(&self.namespace, ""), &object)?;
        Ok(Object::new(&self.resource, &self.namespace, &self.name, created.meta("uid")))
    }
}
