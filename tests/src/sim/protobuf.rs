//! Decodes protobuf request bodies, which client-go's typed clients send, for example for `kubectl create configmap`.
//!
//! Only the fields in [`FIELDS`] are read.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Map, Value, json};

use super::render::INVALID_TEXT;

/// The magic prefix of the Kubernetes protobuf envelope.
const MAGIC: &[u8] = b"k8s\0";

/// How a protobuf field is written in JSON.
#[derive(Clone, Copy)]
enum Type {
    Text,
    Texts,
    /// A number that is written to JSON even if it is 0. Do not use this type for fields in which 0 means unset.
    Number,
    Flag,
    TextMap,
    /// A map of byte strings, which JSON represents in base64.
    BytesMap,
    Message(&'static str),
    Messages(&'static str),
}

/// The decoded fields, as (message, field number, JSON name, type). Covers metadata, delete options, and the fields
/// that `kubectl create` sets for common kinds.
const FIELDS: &[(&str, u64, &str, Type)] = &[
    ("ObjectMeta", 1, "name", Type::Text),
    ("ObjectMeta", 2, "generateName", Type::Text),
    ("ObjectMeta", 3, "namespace", Type::Text),
    ("ObjectMeta", 5, "uid", Type::Text),
    ("ObjectMeta", 6, "resourceVersion", Type::Text),
    ("ObjectMeta", 11, "labels", Type::TextMap),
    ("ObjectMeta", 12, "annotations", Type::TextMap),
    ("ObjectMeta", 13, "ownerReferences", Type::Messages("OwnerReference")),
    ("ObjectMeta", 14, "finalizers", Type::Texts),
    ("OwnerReference", 1, "kind", Type::Text),
    ("OwnerReference", 3, "name", Type::Text),
    ("OwnerReference", 4, "uid", Type::Text),
    ("OwnerReference", 5, "apiVersion", Type::Text),
    ("OwnerReference", 6, "controller", Type::Flag),
    ("OwnerReference", 7, "blockOwnerDeletion", Type::Flag),
    ("DeleteOptions", 1, "gracePeriodSeconds", Type::Number),
    ("DeleteOptions", 2, "preconditions", Type::Message("Preconditions")),
    ("DeleteOptions", 3, "orphanDependents", Type::Flag),
    ("DeleteOptions", 4, "propagationPolicy", Type::Text),
    ("DeleteOptions", 5, "dryRun", Type::Texts),
    ("Preconditions", 1, "uid", Type::Text),
    ("Preconditions", 2, "resourceVersion", Type::Text),
    ("ConfigMap", 2, "data", Type::TextMap),
    ("Secret", 2, "data", Type::BytesMap),
    ("Secret", 3, "type", Type::Text),
    ("Pod", 2, "spec", Type::Message("PodSpec")),
    ("Deployment", 2, "spec", Type::Message("DeploymentSpec")),
    ("DeploymentSpec", 1, "replicas", Type::Number),
    ("DeploymentSpec", 2, "selector", Type::Message("LabelSelector")),
    ("DeploymentSpec", 3, "template", Type::Message("PodTemplateSpec")),
    ("LabelSelector", 1, "matchLabels", Type::TextMap),
    ("PodTemplateSpec", 1, "metadata", Type::Message("ObjectMeta")),
    ("PodTemplateSpec", 2, "spec", Type::Message("PodSpec")),
    ("PodSpec", 2, "containers", Type::Messages("Container")),
    ("PodSpec", 3, "restartPolicy", Type::Text),
    ("Container", 1, "name", Type::Text),
    ("Container", 2, "image", Type::Text),
    ("Container", 3, "command", Type::Texts),
    ("Container", 4, "args", Type::Texts),
    ("Job", 2, "spec", Type::Message("JobSpec")),
    ("JobSpec", 1, "parallelism", Type::Number),
    ("JobSpec", 2, "completions", Type::Number),
    ("JobSpec", 6, "template", Type::Message("PodTemplateSpec")),
    ("JobSpec", 7, "backoffLimit", Type::Number),
    ("JobSpec", 8, "ttlSecondsAfterFinished", Type::Number),
    ("CronJob", 2, "spec", Type::Message("CronJobSpec")),
    ("CronJobSpec", 1, "schedule", Type::Text),
    ("CronJobSpec", 4, "suspend", Type::Flag),
    ("CronJobSpec", 5, "jobTemplate", Type::Message("JobTemplateSpec")),
    ("JobTemplateSpec", 1, "metadata", Type::Message("ObjectMeta")),
    ("JobTemplateSpec", 2, "spec", Type::Message("JobSpec")),
    ("Service", 2, "spec", Type::Message("ServiceSpec")),
    ("ServiceSpec", 1, "ports", Type::Messages("ServicePort")),
    ("ServiceSpec", 2, "selector", Type::TextMap),
    ("ServiceSpec", 4, "type", Type::Text),
    ("ServicePort", 1, "name", Type::Text),
    ("ServicePort", 2, "protocol", Type::Text),
    ("ServicePort", 3, "port", Type::Number),
];

/// The value of a protobuf field.
enum Field<'a> {
    Number(u64),
    Bytes(&'a [u8]),
}

/// Decodes an object, or `DeleteOptions`, in its envelope. Returns `None` if the bytes are invalid.
pub(crate) fn decode(bytes: &[u8]) -> Option<Value> {
    let (type_meta, raw) = envelope(bytes)?;
    let (api_version, kind) = texts(type_meta, 1, 2)?;
    let mut object = message(&kind, raw)?;
    if kind != "DeleteOptions" {
        // Metadata is field 1 in every kind.
        let metadata = fields(raw)?.into_iter().find_map(|(tag, field)| match field {
            Field::Bytes(bytes) if tag == 1 => Some(bytes),
            Field::Bytes(_) | Field::Number(_) => None,
        });
        object.insert("metadata".into(), message("ObjectMeta", metadata.unwrap_or_default())?.into());
    }
    object.insert("apiVersion".into(), api_version.into());
    object.insert("kind".into(), kind.into());
    Some(object.into())
}

/// Decodes the fields of a message that are in [`FIELDS`].
fn message(name: &str, bytes: &[u8]) -> Option<Map<String, Value>> {
    let mut map = Map::new();
    for (tag, field) in fields(bytes)? {
        let known = FIELDS.iter().find(|(message, number, ..)| *message == name && *number == tag);
        let Some((_, _, key, kind)) = known else { continue };
        match (kind, field) {
            (Type::Number, Field::Number(number)) => {
                map.insert((*key).into(), number.into());
            }
            (Type::Flag, Field::Number(flag)) => {
                map.insert((*key).into(), (flag != 0).into());
            }
            (_, Field::Bytes(bytes)) => add(&mut map, key, *kind, bytes)?,
            (_, Field::Number(_)) => return None,
        }
    }
    Some(map)
}

fn add(map: &mut Map<String, Value>, key: &str, kind: Type, bytes: &[u8]) -> Option<()> {
    match kind {
        Type::Number | Type::Flag => return None,
        // An empty string means that the field is unset.
        Type::Text if bytes.is_empty() => {}
        Type::Text => {
            map.insert(key.into(), text(bytes)?.into());
        }
        Type::Message(name) => {
            map.insert(key.into(), message(name, bytes)?.into());
        }
        Type::Texts => push(map, key, text(bytes)?.into()),
        Type::Messages(name) => push(map, key, message(name, bytes)?.into()),
        Type::TextMap => {
            let (name, value) = texts(bytes, 1, 2)?;
            insert(map, key, name, value.into());
        }
        Type::BytesMap => {
            let (name, _) = texts(bytes, 1, 2)?;
            let value = fields(bytes)?.into_iter().find_map(|(tag, field)| match field {
                Field::Bytes(bytes) if tag == 2 => Some(BASE64.encode(bytes)),
                Field::Bytes(_) | Field::Number(_) => None,
            });
            insert(map, key, name, value.unwrap_or_default().into());
        }
    }
    Some(())
}

fn push(map: &mut Map<String, Value>, key: &str, item: Value) {
    if let Some(list) = map.entry(key).or_insert_with(|| json!([])).as_array_mut() {
        list.push(item);
    }
}

fn insert(map: &mut Map<String, Value>, key: &str, name: String, value: Value) {
    if let Some(inner) = map.entry(key).or_insert_with(|| json!({})).as_object_mut() {
        inner.insert(name, value);
    }
}

fn envelope(bytes: &[u8]) -> Option<(&[u8], &[u8])> {
    let mut type_meta: &[u8] = &[];
    let mut raw: &[u8] = &[];
    for (tag, field) in fields(bytes.strip_prefix(MAGIC)?)? {
        match (tag, field) {
            (1, Field::Bytes(bytes)) => type_meta = bytes,
            (2, Field::Bytes(bytes)) => raw = bytes,
            _ => {}
        }
    }
    Some((type_meta, raw))
}

/// Decodes the string fields numbered `first` and `second`. A missing field yields an empty string.
fn texts(bytes: &[u8], first: u64, second: u64) -> Option<(String, String)> {
    let mut out = (String::new(), String::new());
    for (tag, field) in fields(bytes)? {
        match field {
            Field::Bytes(bytes) if tag == first => out.0 = text(bytes)?,
            Field::Bytes(bytes) if tag == second => out.1 = text(bytes)?,
            _ => {}
        }
    }
    Some(out)
}

/// Decodes a string field. Like kube-apiserver, accepts invalid UTF-8; each invalid sequence is stored as
/// [`INVALID_TEXT`].
fn text(bytes: &[u8]) -> Option<String> {
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend((!chunk.invalid().is_empty()).then_some(INVALID_TEXT));
    }
    Some(text)
}

fn fields(mut bytes: &[u8]) -> Option<Vec<(u64, Field<'_>)>> {
    let mut out = Vec::new();
    while !bytes.is_empty() {
        let key = varint(&mut bytes)?;
        let field = match key & 7 {
            0 => Field::Number(varint(&mut bytes)?),
            1 => Field::Bytes(take(&mut bytes, 8)?),
            2 => {
                let length = varint(&mut bytes)?;
                Field::Bytes(take(&mut bytes, length)?)
            }
            5 => Field::Bytes(take(&mut bytes, 4)?),
            _ => return None,
        };
        out.push((key >> 3, field));
    }
    Some(out)
}

fn varint(bytes: &mut &[u8]) -> Option<u64> {
    let mut value = 0;
    for shift in (0..64).step_by(7) {
        let (first, rest) = bytes.split_first()?;
        *bytes = rest;
        value |= u64::from(first & 0x7f) << shift;
        if first & 0x80 == 0 {
            return Some(value);
        }
    }
    None
}

fn take<'a>(bytes: &mut &'a [u8], length: u64) -> Option<&'a [u8]> {
    let (taken, rest) = bytes.split_at_checked(usize::try_from(length).ok()?)?;
    *bytes = rest;
    Some(taken)
}
