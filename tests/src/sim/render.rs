//! Chooses the representation that a client accepts, and encodes objects, lists and watch events in it.

use std::sync::Arc;

use gc_client::{Malformed, MetaRef, ObjectMeta, OwnerReferenceRef, Status};
use jiff::Timestamp;
use serde_json::{Map, Value, json};

use super::object;
use super::registry::Scope;
use super::request::Response;
use super::resources::Resource;
use super::status::ApiError;
use crate::encode::{self, EncodeMeta};

/// The representation of a response.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) struct Form {
    pub protobuf: bool,
    pub shape: Shape,
}

/// What a response contains: complete objects, the metadata of one object, the metadata of a list's items, or a table.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum Shape {
    Full,
    Partial,
    PartialList,
    Table,
}

const JSON: &str = "application/json";
const PROTOBUF: &str = "application/vnd.kubernetes.protobuf";

/// Chooses the most preferred clause of `Accept` that the server supports.
pub(crate) fn negotiate(accept: &str, protobuf_allowed: bool) -> Result<Form, ApiError> {
    let mut known_type = false;
    for clause in clauses(accept) {
        let protobuf = match clause.media_type.as_str() {
            JSON | "application/*" | "*/*" => false,
            PROTOBUF if protobuf_allowed => true,
            _ => continue,
        };
        known_type = true;
        let is_meta = clause.group == "meta.k8s.io" && ["v1", "v1beta1"].contains(&clause.version.as_str());
        if clause.convert.is_some() && !is_meta {
            continue;
        }
        let shape = match (clause.convert.as_deref(), protobuf) {
            (None, false) => Shape::Full,
            (Some("PartialObjectMetadata"), _) => Shape::Partial,
            (Some("PartialObjectMetadataList"), _) => Shape::PartialList,
            (Some("Table"), false) => Shape::Table,
            // Skip unsupported forms, such as full objects in protobuf, which would need the schema of each kind.
            _ => continue,
        };
        return Ok(Form { protobuf, shape });
    }
    let details = if known_type { Value::Null } else { json!({}) };
    let message = format!("available representations: {JSON}, {PROTOBUF}");
    Err(ApiError::status(406, "NotAcceptable", &message, details))
}

/// One of the comma-separated entries in the header `Accept`.
pub(crate) struct Clause {
    pub media_type: String,
    /// The parameter `as`: the kind to convert the response to, such as `PartialObjectMetadata` or `Table`.
    pub convert: Option<String>,
    pub group: String,
    pub version: String,
    quality: f32,
}

/// Parses the header `Accept`. The most preferred clause comes first. An empty header accepts JSON.
pub(crate) fn clauses(accept: &str) -> Vec<Clause> {
    let accept = if accept.trim().is_empty() { JSON } else { accept };
    let mut clauses: Vec<Clause> = accept.split(',').map(clause).collect();
    clauses.sort_by(|a, b| b.quality.total_cmp(&a.quality));
    clauses
}

fn clause(text: &str) -> Clause {
    let mut parts = text.split(';').map(str::trim);
    let media_type = parts.next().unwrap_or_default().to_ascii_lowercase();
    let mut clause =
        Clause { media_type, convert: None, group: String::new(), version: String::new(), quality: 1.0 };
    for part in parts {
        match part.split_once('=') {
            Some(("as", v)) => clause.convert = Some(v.into()),
            Some(("g", v)) => clause.group = v.into(),
            Some(("v", v)) => clause.version = v.into(),
            Some(("q", v)) => clause.quality = v.parse().unwrap_or(1.0),
            _ => {}
        }
    }
    clause
}

impl Form {
    pub fn watch_content_type(self) -> &'static str {
        if self.protobuf { "application/vnd.kubernetes.protobuf;stream=watch" } else { JSON }
    }

    /// The response to a GET, POST, PUT, PATCH or DELETE of one object.
    pub fn object(
        self,
        code: u16,
        scope: &Scope,
        object: &Value,
        now: Timestamp,
    ) -> Result<Response, ApiError> {
        if self.shape == Shape::PartialList {
            return Err(ApiError::not_acceptable("the requested object is not a list"));
        }
        if self.protobuf {
            return Ok(Response::bytes(code, PROTOBUF, protobuf_object(object)));
        }
        Ok(Response::json(code, &self.json_object(scope, object, now, true)))
    }

    /// A successful response with a `Status`.
    pub fn status(self, code: u16, status: &Value) -> Response {
        if self.protobuf {
            return Response::bytes(code, PROTOBUF, encode::status(&to_status(code, status)));
        }
        Response::json(code, status)
    }

    /// Renders `object` as JSON. A Table includes its column definitions only if `columns` is true, because a watch
    /// sends the definitions only in its first event.
    fn json_object(self, scope: &Scope, object: &Value, now: Timestamp, columns: bool) -> Value {
        match self.shape {
            Shape::Full => full(scope, object),
            Shape::Partial | Shape::PartialList => partial(object),
            Shape::Table => {
                let metadata = json!({"resourceVersion": object::resource_version(object)});
                table(&[object], &metadata, now, columns)
            }
        }
    }

    /// The response to a list request.
    pub fn list(self, list: &List<'_>, now: Timestamp) -> Result<Response, ApiError> {
        let resource = &list.scope.resource;
        if self.shape == Shape::Partial {
            return Err(ApiError::not_acceptable("the requested object is a list"));
        }
        if self.protobuf {
            return Ok(Response::bytes(200, PROTOBUF, protobuf_list(list)));
        }
        let mut metadata = json!({"resourceVersion": list.resource_version.to_string()});
        if !list.continue_token.is_empty() || resource.custom && self.shape == Shape::Full {
            metadata["continue"] = list.continue_token.as_str().into();
        }
        object::set_top(&mut metadata, "remainingItemCount", list.remaining.into());
        if self.shape == Shape::Table {
            return Ok(Response::json(200, &table(&list.items, &metadata, now, true)));
        }
        let (api_version, kind) = match self.shape {
            Shape::PartialList => ("meta.k8s.io/v1".into(), "PartialObjectMetadataList"),
            _ => (resource.api_version(&list.scope.version), resource.list_kind.as_str()),
        };
        let items: Vec<Value> = list.items.iter().map(|o| self.list_item(list, o)).collect();
        let mut value = json!({"kind": kind, "apiVersion": api_version, "metadata": metadata});
        // `json!` would copy the items.
        value["items"] = items.into();
        Ok(Response::json(200, &value))
    }

    fn list_item(self, list: &List<'_>, object: &Value) -> Value {
        if self.shape == Shape::PartialList {
            return partial(object);
        }
        let mut item = full(list.scope, object);
        if !list.scope.resource.custom {
            // In a list of a built-in resource, the items have no `kind` or `apiVersion`.
            object::set_top(&mut item, "kind", Value::Null);
            object::set_top(&mut item, "apiVersion", Value::Null);
        }
        item
    }

    pub fn watch_event(self, event: &WatchEvent, scope: &Scope, now: Timestamp, columns: bool) -> Vec<u8> {
        if self.protobuf {
            return protobuf_event(event);
        }
        let object = match event.kind {
            "ERROR" => Value::clone(&event.object),
            _ => self.json_object(scope, &event.object, now, columns),
        };
        format!("{}\n", json!({"type": event.kind, "object": object})).into_bytes()
    }
}

/// A page of a list.
pub(crate) struct List<'a> {
    pub scope: &'a Scope,
    pub items: Vec<&'a Value>,
    pub resource_version: u64,
    pub continue_token: String,
    pub remaining: Option<usize>,
}

/// Converts a stored object to the requested version. Only `apiVersion` changes, as with the conversion strategy
/// `None`, except that Events in `events.k8s.io` also have two renamed fields.
pub(crate) fn full(scope: &Scope, object: &Value) -> Value {
    let Scope { resource, version, .. } = scope;
    let mut out = object.clone();
    object::set_top(&mut out, "apiVersion", resource.api_version(version).into());
    if resource.group == "events.k8s.io" {
        rename(&mut out, "involvedObject", "regarding");
        rename(&mut out, "message", "note");
    }
    out
}

/// Converts an object from the requested version to the stored form.
pub(crate) fn to_stored(resource: &Resource, mut object: Value) -> Value {
    if resource.group == "events.k8s.io" {
        rename(&mut object, "regarding", "involvedObject");
        rename(&mut object, "note", "message");
    }
    object
}

fn rename(object: &mut Value, from: &str, to: &str) {
    if let Some(map) = object.as_object_mut()
        && let Some(value) = map.remove(from)
    {
        map.insert(to.into(), value);
    }
}

fn partial(object: &Value) -> Value {
    let metadata = object.get("metadata").cloned().unwrap_or_else(|| json!({}));
    json!({"kind": "PartialObjectMetadata", "apiVersion": "meta.k8s.io/v1", "metadata": metadata})
}

/// A table as `kubectl get` prints it: Name, Age and, for a few kinds, one kind-specific column.
fn table(objects: &[&Value], metadata: &Value, now: Timestamp, columns: bool) -> Value {
    let column = |name: &str, format: &str| json!({"name": name, "type": "string", "format": format, "description": name, "priority": 0});
    let mut definitions = vec![column("Name", "name"), column("Age", "")];
    if let Some((name, _)) = objects.first().and_then(|object| kind_specific_column(object)) {
        definitions.insert(1, column(name, ""));
    }
    let row = |object: &&Value| {
        let mut cells = vec![object::name(object).into(), age(object, now)];
        if let Some((_, cell)) = kind_specific_column(object) {
            cells.insert(1, cell);
        }
        json!({"cells": cells, "object": partial(object)})
    };
    let rows: Vec<Value> = objects.iter().map(row).collect();
    json!({
        "kind": "Table", "apiVersion": "meta.k8s.io/v1", "metadata": metadata,
        "columnDefinitions": if columns { definitions.into() } else { Value::Null }, "rows": rows,
    })
}

/// The extra table column that some kinds have, such as `Data` for ConfigMaps. Returns the column's header and the
/// object's value.
fn kind_specific_column(object: &Value) -> Option<(&'static str, String)> {
    let text = |pointer: &str| object.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
    match (text("/apiVersion"), text("/kind")) {
        ("v1", "ConfigMap" | "Secret") => {
            let entries = object.get("data").and_then(Value::as_object).map_or(0, Map::len);
            Some(("Data", entries.to_string()))
        }
        ("v1", "Namespace" | "Pod") => {
            let phase = if object::being_deleted(object) { "Terminating" } else { text("/status/phase") };
            Some(("Status", phase.into()))
        }
        _ => None,
    }
}

fn age(object: &Value, now: Timestamp) -> String {
    let Ok(created) = object::meta_text(object, "creationTimestamp").parse::<Timestamp>() else {
        return "<unknown>".into();
    };
    match now.duration_since(created).as_secs().max(0) {
        s @ 0..120 => format!("{s}s"),
        s @ 120..7_200 => format!("{}m", s / 60),
        s @ 7_200..172_800 => format!("{}h", s / 3_600),
        s => format!("{}d", s / 86_400),
    }
}

/// A placeholder for invalid UTF-8, which the simulator's JSON storage cannot hold. Protobuf responses replace it with
/// invalid bytes. JSON responses keep the placeholder, whereas kube-apiserver would write U+FFFD.
pub const INVALID_TEXT: char = '\u{10FFFF}';

fn with_invalid_text(mut protobuf: Vec<u8>) -> Vec<u8> {
    let mut utf8 = [0; 4];
    INVALID_TEXT.encode_utf8(&mut utf8);
    if protobuf.contains(&utf8[0]) {
        let places: Vec<usize> =
            (0..protobuf.len()).filter(|at| protobuf[*at..].starts_with(&utf8)).collect();
        places.into_iter().for_each(|at| protobuf[at..at + utf8.len()].fill(0xFF));
    }
    protobuf
}

fn protobuf_object(object: &Value) -> Vec<u8> {
    with_invalid_text(encode::partial_object_metadata(&Parts::of(object).meta()))
}

/// Encodes an event of a watch in protobuf.
pub(crate) fn protobuf_event(event: &WatchEvent) -> Vec<u8> {
    let object = match event.object["code"].as_u64().and_then(|code| u16::try_from(code).ok()) {
        Some(code) if event.kind == "ERROR" => encode::status(&to_status(code, &event.object)),
        _ => protobuf_object(&event.object),
    };
    encode::watch_frame(event.kind, &object)
}

fn protobuf_list(list: &List<'_>) -> Vec<u8> {
    let parts: Vec<Parts<'_>> = list.items.iter().map(|o| Parts::of(o)).collect();
    let items: Vec<EncodeMeta<'_>> = parts.iter().map(Parts::meta).collect();
    let remaining = list.remaining.and_then(|n| i64::try_from(n).ok());
    let version = list.resource_version.to_string();
    with_invalid_text(encode::partial_object_metadata_list(&items, &version, &list.continue_token, remaining))
}

/// Owns the vectors that an [`EncodeMeta`] borrows.
struct Parts<'a> {
    object: &'a Value,
    labels: Vec<(&'a str, &'a str)>,
    annotations: Vec<(&'a str, &'a str)>,
    owner_references: Vec<OwnerReferenceRef<'a>>,
    finalizers: Vec<&'a str>,
}

impl<'a> Parts<'a> {
    fn of(object: &'a Value) -> Parts<'a> {
        let list = |key| object::meta_list(object, key).iter();
        Parts {
            object,
            labels: pairs(object, "labels"),
            annotations: pairs(object, "annotations"),
            owner_references: list("ownerReferences").map(owner_reference).collect(),
            finalizers: list("finalizers").filter_map(Value::as_str).collect(),
        }
    }

    fn meta(&self) -> EncodeMeta<'_> {
        let object = self.object;
        EncodeMeta {
            name: object::name(object),
            namespace: object::meta_text(object, "namespace"),
            uid: object::uid(object),
            resource_version: object::resource_version(object),
            generation: object::meta_number(object, "generation").unwrap_or(0),
            creation_unix_s: unix_s(object, "creationTimestamp").unwrap_or(0),
            deletion_unix_s: unix_s(object, "deletionTimestamp"),
            deletion_grace_period_s: object::meta_number(object, "deletionGracePeriodSeconds"),
            labels: &self.labels,
            annotations: &self.annotations,
            owner_references: &self.owner_references,
            finalizers: &self.finalizers,
            ..EncodeMeta::default()
        }
    }
}

/// The metadata that gc-client would decode from this object.
///
/// ```
/// use gc_tests::sim::object_meta;
/// use serde_json::json;
///
/// let owner = json!({"apiVersion": "v1", "kind": "Pod", "name": "p", "uid": "u", "controller": false});
/// let meta = object_meta(&json!({"metadata": {"name": "a", "finalizers": ["x.y/z"], "ownerReferences": [owner]}}));
/// assert_eq!(meta.finalizers, ["x.y/z"]);
/// assert_eq!(meta.owner_references[0].controller, Some(false));
/// assert_eq!(meta.owner_references[0].block_owner_deletion, None);
/// ```
pub fn object_meta(object: &Value) -> ObjectMeta {
    lend_meta(object, |meta| meta.to_owned())
}

/// Like [`object_meta`], but passes borrowed metadata to `call`.
pub(crate) fn lend_meta<T>(object: &Value, call: impl FnOnce(MetaRef<'_>) -> T) -> T {
    let list = |key| object::meta_list(object, key).iter();
    let finalizers: Vec<&str> = list("finalizers").filter_map(Value::as_str).collect();
    let mut owner_references: Vec<OwnerReferenceRef<'_>> =
        list("ownerReferences").map(owner_reference).collect();
    let mut malformed = None;
    for text in
        owner_references.iter_mut().flat_map(|r| [&mut r.api_version, &mut r.kind, &mut r.name, &mut r.uid])
    {
        if text.contains(INVALID_TEXT) {
            (*text, malformed) = ("", Some(Malformed::InvalidUtf8));
        }
    }
    call(MetaRef {
        name: object::name(object),
        namespace: object::meta_text(object, "namespace"),
        uid: object::uid(object),
        resource_version: object::resource_version(object),
        being_deleted: object::being_deleted(object),
        finalizers: &finalizers,
        owner_references: &owner_references,
        malformed,
        fields: &[],
    })
}

fn pairs<'a>(object: &'a Value, key: &str) -> Vec<(&'a str, &'a str)> {
    let map = object::meta(object, key).and_then(Value::as_object);
    map.into_iter().flatten().filter_map(|(k, v)| Some((k.as_str(), v.as_str()?))).collect()
}

fn owner_reference(reference: &Value) -> OwnerReferenceRef<'_> {
    let text = |key: &str| reference.get(key).and_then(Value::as_str).unwrap_or_default();
    let flag = |key: &str| reference.get(key).and_then(Value::as_bool);
    OwnerReferenceRef {
        api_version: text("apiVersion"),
        kind: text("kind"),
        name: text("name"),
        uid: text("uid"),
        controller: flag("controller"),
        block_owner_deletion: flag("blockOwnerDeletion"),
    }
}

fn unix_s(object: &Value, key: &str) -> Option<i64> {
    object::meta_text(object, key).parse::<Timestamp>().ok().map(Timestamp::as_second)
}

fn to_status(code: u16, status: &Value) -> Status {
    let text =
        |pointer: &str| status.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_string();
    Status {
        code,
        reason: text("/reason"),
        message: text("/message"),
        name: text("/details/name"),
        kind: text("/details/kind"),
        group: text("/details/group"),
        uid: text("/details/uid"),
        is_status: true,
        retry_after: None,
    }
}

/// An event of a watch.
#[derive(Clone, Debug, PartialEq)]
pub struct WatchEvent {
    /// `ADDED`, `MODIFIED`, `DELETED`, `BOOKMARK` or `ERROR`.
    pub kind: &'static str,
    /// The full object, in its storage version. For `ERROR`, the `Status`.
    pub object: Arc<Value>,
}
