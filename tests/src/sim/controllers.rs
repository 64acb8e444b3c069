//! Simulates two controllers: kube-apiserver's CRD controller, which establishes CustomResourceDefinitions and finishes
//! their deletion, and kube-controller-manager's namespace controller.

use std::sync::Arc;

use jiff::Timestamp;
use serde_json::{Value, json};

use super::deletion::{CLEANUP, DeleteOptions};
use super::object;
use super::object::set_condition;
use super::registry::{Actor, Part, Registry, Scope};
use super::resources::{Resource, from_definition};

/// The maximum number of times that [`Registry::settle`] runs the controllers. A write by one controller can create
/// work for the other, for example when a CRD and a namespace with objects of that CRD are deleted together.
const ROUNDS: usize = 4;

impl Registry {
    /// Runs the CRD controller, and the namespace controller if `namespaces_too` is set, until they are idle.
    pub fn settle(&mut self, now: Timestamp, namespaces_too: bool) {
        if self.settled_at == Some((self.state.resource_version, namespaces_too)) {
            return;
        }
        for _ in 0..ROUNDS {
            let before = self.state.resource_version;
            self.settle_definitions(Actor { now, user_agent: "kube-apiserver" });
            if namespaces_too {
                self.settle_namespaces(Actor { now, user_agent: "namespace-controller" });
            }
            if self.state.resource_version == before {
                self.settled_at = Some((before, namespaces_too));
                return;
            }
        }
    }

    fn settle_definitions(&mut self, actor: Actor<'_>) {
        let Some(definitions) = self.definitions() else { return };
        for definition in self.state.list(&definitions, "") {
            if object::being_deleted(&definition) {
                self.finish_definition(actor, &definitions, &definition);
            } else if !is_established(&definition) {
                self.establish(actor, &definitions, &definition);
            }
        }
    }

    fn establish(&mut self, actor: Actor<'_>, definitions: &Resource, definition: &Value) {
        let mut new = definition.clone();
        let Some(resource) = from_definition(definition) else { return };
        set_condition(&mut new, "NamesAccepted", "NoConflicts", "no conflicts found", actor.now);
        let message = "the initial names have been accepted";
        set_condition(&mut new, "Established", "InitialNamesAccepted", message, actor.now);
        new["status"]["acceptedNames"] = definition["spec"]["names"].clone();
        new["status"]["storedVersions"] = json!([resource.storage_version]);
        self.put(actor, definitions, new);
    }

    /// Deletes all custom resources of a terminating CRD. When none is left, removes the CRD's `CLEANUP` finalizer. If
    /// that is its last finalizer, removes the CRD itself.
    fn finish_definition(&mut self, actor: Actor<'_>, definitions: &Resource, definition: &Arc<Value>) {
        let finalizers = object::finalizers(definition);
        if !finalizers.iter().any(|f| f == CLEANUP) {
            return;
        }
        if let Some(resource) = self.state.find_qualified(object::name(definition)).cloned()
            && !self.delete_all(actor, &resource, "")
        {
            return;
        }
        let rest: Vec<String> = finalizers.into_iter().filter(|f| f != CLEANUP).collect();
        if rest.is_empty() {
            self.remove(actor, definitions, definition);
            return;
        }
        let mut new = Value::clone(definition);
        object::set_meta(&mut new, "finalizers", rest.into());
        self.put(actor, definitions, new);
    }

    fn settle_namespaces(&mut self, actor: Actor<'_>) {
        let Some(namespaces) = self.state.find("", "v1", "namespaces").cloned() else { return };
        for namespace in self.state.list(&namespaces, "") {
            let mut finalizers = namespace["spec"]["finalizers"].as_array().into_iter().flatten();
            if object::being_deleted(&namespace) && finalizers.any(|it| it == "kubernetes") {
                self.empty_namespace(actor, &namespaces, object::name(&namespace));
            }
        }
    }

    fn empty_namespace(&mut self, actor: Actor<'_>, namespaces: &Arc<Resource>, namespace: &str) {
        let mut left = false;
        for resource in self.state.resources.clone() {
            if resource.namespaced && !resource.versions.is_empty() {
                left |= !self.delete_all(actor, &resource, namespace);
            }
        }
        if left {
            return;
        }
        let scope = Scope::stored(namespaces.clone(), "");
        // Ignore errors: the update fails only if the namespace is already gone.
        let _ = self.update(actor, &scope, namespace, Part::Finalize, "", &|old| {
            let mut new = old.clone();
            let mut others = old["spec"]["finalizers"].as_array().cloned().unwrap_or_default();
            others.retain(|it| it != "kubernetes");
            new["spec"] = if others.is_empty() { json!({}) } else { json!({"finalizers": others}) };
            Ok(new)
        });
    }

    /// Deletes the objects of a resource in `namespace`, or in all namespaces if it is empty. Returns whether all of
    /// them are gone.
    fn delete_all(&mut self, actor: Actor<'_>, resource: &Arc<Resource>, namespace: &str) -> bool {
        for object in self.state.list(resource, namespace).iter().filter(|o| !object::being_deleted(o)) {
            let scope = Scope::stored(resource.clone(), object::meta_text(object, "namespace"));
            // Without preconditions, the only possible error is that the object is already gone.
            let _ = self.delete(actor, &scope, object::name(object), &DeleteOptions::default());
        }
        self.state.list(resource, namespace).is_empty()
    }

    fn definitions(&self) -> Option<Arc<Resource>> {
        self.state.find("apiextensions.k8s.io", "v1", "customresourcedefinitions").cloned()
    }

    /// The CustomResourceDefinition of a custom resource.
    pub fn definition_of(&self, resource: &Resource) -> Option<Arc<Value>> {
        self.state.get(&*self.definitions()?, &resource.qualified()).cloned()
    }

    /// If `resource` is `customresourcedefinitions`, rebuilds the list of custom resources from the established
    /// definitions. Must be called after each write.
    pub fn definitions_changed(&mut self, resource: &Resource) {
        if !resource.is_built_in("customresourcedefinitions") {
            return;
        }
        let established = self.state.list(resource, "").into_iter().filter(|d| is_established(d));
        let custom: Vec<Arc<Resource>> =
            established.filter_map(|d| from_definition(&d)).map(Arc::new).collect();
        self.state.resources.retain(|r| !r.custom);
        self.state.resources.extend(custom);
    }
}

fn is_established(definition: &Value) -> bool {
    let conditions = definition.pointer("/status/conditions").and_then(Value::as_array);
    conditions.into_iter().flatten().any(|c| c["type"] == "Established" && c["status"] == "True")
}
