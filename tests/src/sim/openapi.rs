//! Serves OpenAPI v3 documents. kubectl reads them for `kubectl explain`, and to find out whether the server supports
//! server-side field validation.
//!
//! The documents are generated from the served resources. For built-in resources, they describe little more than the
//! metadata, because the simulator has no schemas. The schema of a custom resource comes from its CRD.

use serde_json::{Map, Value, json};

use super::request::Response;
use super::resources::Resource;
use super::status::ApiError;
use super::store::State;

const GVK: &str = "x-kubernetes-group-version-kind";

/// The response for `/openapi/v3`: the paths of all documents, one for each group and version.
pub(crate) fn index(state: &State) -> Response {
    let mut paths = Map::new();
    for resource in &state.resources {
        for version in &resource.versions {
            let prefix = if resource.group.is_empty() { "api" } else { "apis" };
            let path = format!("{prefix}/{}", resource.api_version(version));
            let url = format!("/openapi/v3/{path}");
            paths.insert(path, json!({ "serverRelativeURL": url }));
        }
    }
    Response::json(200, &json!({ "paths": paths }))
}

/// The response for `/openapi/v3/api/v1` or `/openapi/v3/apis/GROUP/VERSION`.
pub(crate) fn document(state: &State, group: &str, version: &str) -> Result<Response, ApiError> {
    let mut paths = Map::new();
    let mut schemas = json!({ "ObjectMeta": object_meta(), "OwnerReference": owner_reference() });
    for resource in state.resources.iter().filter(|r| r.group == group && r.serves(version)) {
        let scope = if resource.namespaced { "namespaces/{namespace}/" } else { "" };
        let prefix = if group.is_empty() { "api" } else { "apis" };
        let path = format!("/{prefix}/{}/{scope}{}/{{name}}", resource.api_version(version), resource.plural);
        let kind = json!({ "group": group, "version": version, "kind": resource.kind });
        paths.insert(path, operations(&kind));
        schemas[&resource.kind] = schema(state, resource, version, &kind);
    }
    if paths.is_empty() {
        return Err(ApiError::page_not_found());
    }
    let document = json!({
        "openapi": "3.0.0",
        "info": { "title": "Simulated Kubernetes API server", "version": "v1.36.3" },
        "paths": paths,
        "components": { "schemas": schemas },
    });
    Ok(Response::json(200, &document))
}

/// The OpenAPI operations of a kind. PATCH must advertise `fieldValidation`: otherwise kubectl validates objects
/// client-side, with schemas that the simulator does not have.
fn operations(kind: &Value) -> Value {
    let parameter = |name: &str| json!({ "name": name, "in": "query", "schema": { "type": "string" } });
    let responses = json!({ "200": { "description": "OK" } });
    json!({
        "get": { "responses": responses, GVK: kind },
        "patch": {
            "parameters": [parameter("dryRun"), parameter("fieldValidation")],
            "responses": responses,
            GVK: kind,
        },
    })
}

fn schema(state: &State, resource: &Resource, version: &str, kind: &Value) -> Value {
    let mut schema = custom_schema(state, resource, version).unwrap_or_else(|| built_in_schema(resource));
    schema[GVK] = json!([kind]);
    let properties = &mut schema["properties"];
    properties["apiVersion"] =
        text("The group and version of the object, such as apps/v1; only the version in the core group.");
    properties["kind"] = text("The type of the object, such as ConfigMap.");
    properties["metadata"] = json!({
        "description": "Name, labels, owners and more.",
        "allOf": [{ "$ref": "#/components/schemas/ObjectMeta" }],
    });
    schema
}

/// The schema in the CustomResourceDefinition. `None` for built-in resources, and for definitions without one.
fn custom_schema(state: &State, resource: &Resource, version: &str) -> Option<Value> {
    if !resource.custom {
        return None;
    }
    let definitions = state.find_qualified("customresourcedefinitions.apiextensions.k8s.io")?;
    let definition = state.get(definitions, &resource.qualified())?;
    let versions = definition.pointer("/spec/versions")?.as_array()?;
    let schema = versions.iter().find(|v| v["name"] == version)?.pointer("/schema/openAPIV3Schema")?;
    let has_properties = schema.get("properties").is_none_or(Value::is_object);
    (schema.is_object() && has_properties).then(|| schema.clone())
}

fn built_in_schema(resource: &Resource) -> Value {
    let note = "This API server is a simulation. It stores this field as it was sent, without validation.";
    let any = json!({ "type": "object", "description": note });
    let properties = match resource.plural.as_str() {
        "configmaps" | "secrets" => json!({
            "data": { "type": "object", "description": note, "additionalProperties": { "type": "string" } },
        }),
        _ if resource.traits.status => json!({ "spec": any, "status": any }),
        _ => json!({}),
    };
    let description = format!("{}, with the fields that matter for garbage collection.", resource.kind);
    json!({ "type": "object", "description": description, "properties": properties })
}

fn object_meta() -> Value {
    let map = |description: &str| json!({ "type": "object", "description": description, "additionalProperties": { "type": "string" } });
    let list = |description: &str, items: Value| json!({ "type": "array", "description": description, "items": items });
    json!({ "type": "object", "description": "Data that all objects have.", "properties": {
        "name": text("The name. No other object of this kind in the namespace has it."),
        "generateName": text("Start of a name that the server completes, if name is empty."),
        "namespace": text("The namespace; empty for cluster-scoped objects."),
        "uid": text("Set by the server. A new object with the same name gets another UID."),
        "resourceVersion": text("Set by the server, and changed with each write."),
        "creationTimestamp": text("When the object was created."),
        "deletionTimestamp": text(
            "When the deletion was requested. The object is deleted when its finalizers are gone."
        ),
        "labels": map("Keys and values for label selectors."),
        "annotations": map("Keys and values for tools."),
        "finalizers": list(
            "Names of tasks that must be done before the object is deleted. Whoever has done a task removes its name.",
            json!({ "type": "string" })
        ),
        "ownerReferences": list(
            "The owners. The garbage collector deletes this object when none of its owners exists any more.",
            json!({ "$ref": "#/components/schemas/OwnerReference" })
        ),
    } })
}

fn owner_reference() -> Value {
    let flag = |description: &str| json!({ "type": "boolean", "description": description });
    json!({
        "type": "object",
        "description": "Identifies an owner: an object in the same namespace, or a cluster-scoped object.",
        "required": ["apiVersion", "kind", "name", "uid"],
        "properties": {
            "apiVersion": text("The group and version of the owner, such as apps/v1."),
            "kind": text("The kind of the owner."),
            "name": text("The name of the owner."),
            "uid": text("The UID of the owner. If another object has the name now, it is not the owner."),
            "controller": flag("Whether the owner manages this object. At most one owner does."),
            "blockOwnerDeletion": flag("Whether a foreground deletion of the owner waits until this object is gone."),
        },
    })
}

fn text(description: &str) -> Value {
    json!({ "type": "string", "description": description })
}
