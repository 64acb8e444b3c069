//! Creates, updates and removes objects, like `k8s.io/apiserver/pkg/registry`. DELETE requests are handled in
//! `deletion.rs`.

use std::collections::VecDeque;
use std::sync::Arc;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::object::{self, NameRule};
use super::resources::Resource;
use super::status::{ApiError, Named, OPTIMISTIC_LOCK};
use super::store::{Change, State, WRITES_KEPT, Write, key};
use crate::random::Random;

/// The author and the time of a write.
#[derive(Clone, Copy)]
pub(crate) struct Actor<'a> {
    pub now: Timestamp,
    pub user_agent: &'a str,
}

/// The resource, version and namespace in the path of a request.
#[derive(Clone)]
pub(crate) struct Scope {
    pub resource: Arc<Resource>,
    pub version: String,
    pub namespace: String,
}

impl Scope {
    /// The scope of a resource's storage version.
    pub fn stored(resource: Arc<Resource>, namespace: &str) -> Scope {
        Scope { version: resource.storage_version.clone(), resource, namespace: namespace.into() }
    }

    pub fn key(&self, name: &str) -> String {
        key(&self.resource, &self.namespace, name)
    }
}

/// The part of an object that an update may change.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Part {
    Main,
    Status,
    /// `namespaces/NAME/finalize`.
    Finalize,
}

/// The stored objects, with the log of recent writes and the state of the simulated controllers.
pub(crate) struct Registry {
    pub state: State,
    pub writes: VecDeque<Write>,
    /// Lets `settle` skip the controllers if nothing has changed since they were last idle. Holds the resourceVersion
    /// at that time, and whether the namespace controller was enabled. If `None`, `settle` runs the controllers.
    pub settled_at: Option<(u64, bool)>,
    random: Random,
}

impl Registry {
    pub fn new(seed: u64) -> Registry {
        Registry { state: State::new(), writes: VecDeque::new(), settled_at: None, random: Random::new(seed) }
    }

    pub fn get(&self, scope: &Scope, name: &str) -> Result<Arc<Value>, ApiError> {
        let object = self.state.get(&scope.resource, &scope.key(name));
        object.cloned().ok_or_else(|| ApiError::not_found(&scope.resource, name))
    }

    pub fn create(
        &mut self,
        actor: Actor<'_>,
        scope: &Scope,
        mut object: Value,
    ) -> Result<Arc<Value>, ApiError> {
        let resource = &*scope.resource;
        check_shape(resource, &object)?;
        if !["", "0"].contains(&object::resource_version(&object)) {
            let message = "resourceVersion should not be set on objects to be created";
            return Err(ApiError::status(500, "", message, Value::Null));
        }
        check_namespace(scope, &mut object)?;
        let generate_name = object::meta_text(&object, "generateName").to_string();
        if object::name(&object).is_empty() && !generate_name.is_empty() {
            let name = format!("{generate_name}{}", self.random_suffix());
            object::set_meta(&mut object, "name", name.into());
        }
        self.check_namespace_is_open(scope, &object)?;
        self.check_definition_is_open(scope, &object)?;
        object::set_meta(&mut object, "uid", self.new_uid().into());
        object::set_meta(&mut object, "creationTimestamp", object::rfc3339(actor.now).into());
        for key in ["resourceVersion", "deletionTimestamp", "deletionGracePeriodSeconds", "managedFields"] {
            object::set_meta(&mut object, key, Value::Null);
        }
        prepare_for_create(resource, &mut object);
        let name = object::name(&object).to_string();
        object::validate(&object, name_rule(resource), resource.custom)
            .map_err(|why| ApiError::invalid(&resource.group, &resource.kind, &name, &why))?;
        if self.get(scope, &name).is_ok() {
            return Err(ApiError::already_exists(resource, &name));
        }
        Ok(self.put(actor, resource, object))
    }

    /// Replaces an object with the result of `change`, or removes it if the update completes a pending deletion. Unless
    /// `uid` is empty, the stored object must have that UID.
    pub fn update(
        &mut self,
        actor: Actor<'_>,
        scope: &Scope,
        name: &str,
        part: Part,
        uid: &str,
        change: &dyn Fn(&Value) -> Result<Value, ApiError>,
    ) -> Result<Arc<Value>, ApiError> {
        let resource = &*scope.resource;
        let old = self.get(scope, name)?;
        if !uid.is_empty() && uid != object::uid(&old) {
            let why = "the UID in the precondition is not that of the object";
            return Err(ApiError::conflict(resource, Named::Resource, name, why));
        }
        let mut new = change(&old)?;
        check_shape(resource, &new)?;
        if object::name(&new) != name {
            let given = object::name(&new);
            let message =
                format!("the name of the object ({given}) does not match the name on the URL ({name})");
            return Err(ApiError::bad_request(&message));
        }
        check_namespace(scope, &mut new)?;
        check_version(resource, name, &new, &old)?;
        prepare_for_update(resource, part, &mut new, &old);
        object::validate(&new, name_rule(resource), resource.custom)
            .and_then(|()| object::validate_update(&new, &old))
            .map_err(|why| ApiError::invalid(&resource.group, &resource.kind, name, &why))?;
        if is_finished(resource, &new, &old) {
            let removed = self.remove(actor, resource, &old);
            object::copy_meta(&mut new, &removed, "resourceVersion");
            return Ok(Arc::new(new));
        }
        Ok(self.put_if_changed(actor, resource, &old, new))
    }

    pub fn put(&mut self, actor: Actor<'_>, resource: &Resource, object: Value) -> Arc<Value> {
        self.write(actor, resource, object, false)
    }

    pub fn put_if_changed(
        &mut self,
        actor: Actor<'_>,
        resource: &Resource,
        old: &Arc<Value>,
        new: Value,
    ) -> Arc<Value> {
        if object::same_content(&new, old) { old.clone() } else { self.put(actor, resource, new) }
    }

    /// Removes a stored object. Returns a copy with the resourceVersion of the deletion.
    pub fn remove(&mut self, actor: Actor<'_>, resource: &Resource, stored: &Value) -> Arc<Value> {
        self.write(actor, resource, stored.clone(), true)
    }

    /// Commits a change, and logs it.
    fn write(&mut self, actor: Actor<'_>, resource: &Resource, object: Value, deleted: bool) -> Arc<Value> {
        let Change { resource_version, key, before, object, .. } =
            self.state.commit(resource, object, deleted);
        if self.writes.len() == WRITES_KEPT {
            self.writes.pop_front();
        }
        self.writes.push_back(Write {
            time: actor.now,
            user_agent: actor.user_agent.into(),
            resource_version,
            resource: resource.store.clone(),
            key,
            before,
            after: (!deleted).then(|| object.clone()),
        });
        self.definitions_changed(resource);
        object
    }

    /// A version 4 UUID that is derived from the seed.
    fn new_uid(&mut self) -> String {
        let high = (self.random.next() & 0xffff_ffff_ffff_0fff) | 0x4000;
        let low = (self.random.next() & 0x3fff_ffff_ffff_ffff) | 0x8000_0000_0000_0000;
        let digits = format!("{high:016x}{low:016x}");
        [&digits[..8], &digits[8..12], &digits[12..16], &digits[16..20], &digits[20..]].join("-")
    }

    /// Five random characters to append to `generateName`. There are no vowels, so they cannot form a word.
    fn random_suffix(&mut self) -> String {
        const ALPHABET: &[u8; 27] = b"bcdfghjklmnpqrstvwxz2456789";
        (0..5).map(|_| char::from(self.random.one_of(ALPHABET))).collect()
    }

    /// Like the admission plug-in NamespaceLifecycle: refuses new objects in a namespace that is absent or being
    /// deleted.
    fn check_namespace_is_open(&self, scope: &Scope, object: &Value) -> Result<(), ApiError> {
        if !scope.resource.namespaced {
            return Ok(());
        }
        let Some(namespaces) = self.state.find("", "v1", "namespaces") else { return Ok(()) };
        let namespace = scope.namespace.as_str();
        let Some(found) = self.state.get(namespaces, namespace) else {
            return Err(ApiError::not_found(namespaces, namespace));
        };
        if found.pointer("/status/phase").and_then(Value::as_str) == Some("Terminating") {
            let why = format!("namespace {namespace} is being terminated");
            return Err(ApiError::forbidden(&scope.resource, object::name(object), &why));
        }
        Ok(())
    }

    /// Refuses to create a custom resource whose CRD is being deleted.
    fn check_definition_is_open(&self, scope: &Scope, object: &Value) -> Result<(), ApiError> {
        if scope.resource.custom
            && self.definition_of(&scope.resource).is_some_and(|d| object::being_deleted(&d))
        {
            let why = "create not allowed while custom resource definition is terminating";
            return Err(ApiError::forbidden(&scope.resource, object::name(object), why));
        }
        Ok(())
    }
}

/// Checks the types of the fields that this server uses.
fn check_shape(resource: &Resource, object: &Value) -> Result<(), ApiError> {
    let Some(field) = object::field_of_wrong_type(object, resource.custom) else { return Ok(()) };
    let message = format!(
        "{} in version {:?} cannot be handled as a {}: json: cannot unmarshal {field}",
        resource.kind,
        resource.stored_api_version(),
        resource.kind
    );
    Err(ApiError::bad_request(&message))
}

/// If the object has no namespace, sets it from the request path. Fails if the object has a different namespace.
/// Like kube-apiserver, clears the namespace of a cluster-scoped object.
fn check_namespace(scope: &Scope, object: &mut Value) -> Result<(), ApiError> {
    let given = object::meta_text(object, "namespace");
    if scope.resource.namespaced && !given.is_empty() && given != scope.namespace {
        let message = "the namespace of the provided object does not match the namespace sent on the request";
        return Err(ApiError::bad_request(message));
    }
    object::set_meta(object, "namespace", scope.namespace.as_str().into());
    Ok(())
}

/// Rejects an update whose resourceVersion is stale, or is missing although the resource requires it.
fn check_version(resource: &Resource, name: &str, new: &Value, old: &Value) -> Result<(), ApiError> {
    let given = object::resource_version(new);
    if given.is_empty() || given == "0" {
        if resource.traits.needs_resource_version {
            let why = "metadata.resourceVersion: must be specified for an update";
            return Err(ApiError::invalid(&resource.group, &resource.plural, name, why));
        }
        return Ok(());
    }
    if given != object::resource_version(old) {
        return Err(ApiError::conflict(resource, Named::Resource, name, OPTIMISTIC_LOCK));
    }
    Ok(())
}

fn prepare_for_create(resource: &Resource, object: &mut Value) {
    object::set_top(object, "apiVersion", resource.stored_api_version().into());
    object::set_top(object, "kind", resource.kind.as_str().into());
    if resource.traits.generation {
        object::set_meta(object, "generation", 1.into());
    }
    if resource.traits.status {
        object::set_top(object, "status", Value::Null);
    }
    object::tidy(object);
    object::drop_repeated_references(object);
    match resource.plural.as_str() {
        _ if resource.custom => {}
        "namespaces" => {
            label_namespace(object);
            let mut finalizers = object["spec"]["finalizers"].as_array().cloned().unwrap_or_default();
            if !finalizers.contains(&json!("kubernetes")) {
                finalizers.push(json!("kubernetes"));
            }
            object::set_top(object, "spec", json!({"finalizers": finalizers}));
            object::set_top(object, "status", json!({"phase": "Active"}));
        }
        "pods" => object::set_top(object, "status", json!({"phase": "Pending"})),
        "deployments" | "replicasets" | "statefulsets" => set_replicas(object),
        "persistentvolumes" | "persistentvolumeclaims" => {
            // Add the finalizer that the admission plug-in StorageObjectInUseProtection adds on a real server.
            let short = if resource.plural == "persistentvolumes" { "pv" } else { "pvc" };
            let mut finalizers = object::finalizers(object);
            finalizers.push(format!("kubernetes.io/{short}-protection"));
            object::set_meta(object, "finalizers", finalizers.into());
        }
        _ => {}
    }
}

/// Sets the label `kubernetes.io/metadata.name`, which every namespace has even if an update omits it.
fn label_namespace(namespace: &mut Value) {
    namespace["metadata"]["labels"]["kubernetes.io/metadata.name"] = object::name(namespace).into();
}

/// Defaults `spec.replicas` to 1, because `kubectl describe` crashes without it.
fn set_replicas(object: &mut Value) {
    if let Some(spec) = object.get_mut("spec").and_then(Value::as_object_mut) {
        spec.entry("replicas").or_insert_with(|| 1.into());
    }
}

fn prepare_for_update(resource: &Resource, part: Part, new: &mut Value, old: &Value) {
    object::set_top(new, "apiVersion", resource.stored_api_version().into());
    object::set_top(new, "kind", resource.kind.as_str().into());
    object::tidy(new);
    object::drop_repeated_references(new);
    match part {
        Part::Main if resource.traits.status => {
            object::set_top(new, "status", old["status"].clone());
        }
        Part::Main => {}
        Part::Status => {
            let status = new["status"].clone();
            let metadata = new["metadata"].clone();
            *new = old.clone();
            object::set_top(new, "status", status);
            if !resource.custom {
                // For built-in resources, unlike custom resources, a status update can also change the metadata.
                object::set_top(new, "metadata", metadata);
            }
        }
        Part::Finalize => {
            let finalizers = new.pointer("/spec/finalizers").cloned().unwrap_or_default();
            let metadata = new["metadata"].clone();
            *new = old.clone();
            object::set_top(new, "metadata", metadata);
            let empty = finalizers.as_array().is_none_or(Vec::is_empty);
            object::set_top(new, "spec", if empty { json!({}) } else { json!({"finalizers": finalizers}) });
        }
    }
    if resource.is_built_in("namespaces") {
        label_namespace(new);
        if part == Part::Main {
            object::set_top(new, "spec", old["spec"].clone());
        }
    }
    object::copy_meta(new, old, "generation");
    let bump = resource.traits.generation && !object::same_desired_state(new, old, resource.traits.status);
    if let (true, Some(generation)) = (bump, object::meta_number(old, "generation")) {
        object::set_meta(new, "generation", (generation + 1).into());
    }
    if object::uid(new).is_empty() {
        object::copy_meta(new, old, "uid");
    }
    object::copy_meta(new, old, "creationTimestamp");
    object::copy_meta(new, old, "resourceVersion");
    if object::being_deleted(old) {
        object::copy_meta(new, old, "deletionTimestamp");
    }
    let grace = "deletionGracePeriodSeconds";
    if object::meta(old, grace).is_some() && object::meta(new, grace).is_none() {
        object::copy_meta(new, old, grace);
    }
}

/// Whether this update completes a pending deletion: no finalizer or grace period is left.
fn is_finished(resource: &Resource, new: &Value, old: &Value) -> bool {
    let held_by_namespace = resource.is_built_in("namespaces") && new.pointer("/spec/finalizers/0").is_some();
    object::being_deleted(old)
        && object::finalizers(new).is_empty()
        && object::meta_number(old, "deletionGracePeriodSeconds").unwrap_or(0) == 0
        && !held_by_namespace
}

fn name_rule(resource: &Resource) -> NameRule {
    match (resource.group.as_str(), resource.plural.as_str()) {
        ("rbac.authorization.k8s.io", _) => NameRule::PathSegment,
        ("", "namespaces" | "services") => NameRule::Label,
        _ => NameRule::Subdomain,
    }
}
