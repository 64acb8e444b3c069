//! Decodes protobuf request bodies, which client-go's typed clients send, for example for `kubectl create configmap`.
//!
//! Only the fields in [`FIELDS`] are read.

use base64::Engine as _;
use base64::engine::general_purpose::STANDARD as BASE64;
use serde_json::{Value, json};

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
    let envelope = bytes.strip_prefix(MAGIC)?;
    let (type_meta, raw) = (bytes_field(envelope, 1)?, bytes_field(envelope, 2)?);
    let kind = text(bytes_field(type_meta, 2)?);
    let mut object = message(&kind, raw)?;
    if kind != "DeleteOptions" {
        // Metadata is field 1 in every kind.
        object["metadata"] = message("ObjectMeta", bytes_field(raw, 1)?)?;
    }
    object["apiVersion"] = text(bytes_field(type_meta, 1)?).into();
    object["kind"] = kind.into();
    Some(object)
}

/// Decodes the fields of a message that are in [`FIELDS`].
fn message(name: &str, bytes: &[u8]) -> Option<Value> {
    let mut object = json!({});
    for (tag, field) in fields(bytes)? {
        let known = FIELDS.iter().find(|(message, number, ..)| *message == name && *number == tag);
        let Some(&(_, _, key, kind)) = known else { continue };
        match (kind, field) {
            (Type::Number, Field::Number(number)) => object[key] = number.into(),
            (Type::Flag, Field::Number(flag)) => object[key] = (flag != 0).into(),
            (Type::Number | Type::Flag, _) | (_, Field::Number(_)) => return None,
            // An empty string means that the field is unset.
            (Type::Text, Field::Bytes([])) => {}
            (Type::Text, Field::Bytes(bytes)) => object[key] = text(bytes).into(),
            (Type::Message(name), Field::Bytes(bytes)) => object[key] = message(name, bytes)?,
            (Type::Texts, Field::Bytes(bytes)) => push(&mut object[key], text(bytes).into()),
            (Type::Messages(name), Field::Bytes(bytes)) => push(&mut object[key], message(name, bytes)?),
            (Type::TextMap, Field::Bytes(entry)) => {
                object[key][text(bytes_field(entry, 1)?)] = text(bytes_field(entry, 2)?).into();
            }
            (Type::BytesMap, Field::Bytes(entry)) => {
                object[key][text(bytes_field(entry, 1)?)] = BASE64.encode(bytes_field(entry, 2)?).into();
            }
        }
    }
    Some(object)
}

fn push(list: &mut Value, item: Value) {
    match list.as_array_mut() {
        Some(list) => list.push(item),
        None => *list = json!([item]),
    }
}

/// The content of a length-delimited field; empty if the field is missing. Returns `None` if the message is invalid.
fn bytes_field(message: &[u8], number: u64) -> Option<&[u8]> {
    match fields(message)?.into_iter().rfind(|(tag, _)| *tag == number) {
        Some((_, Field::Bytes(bytes))) => Some(bytes),
        _ => Some(&[]),
    }
}

/// Decodes a string field. Like kube-apiserver, accepts invalid UTF-8; each invalid sequence is stored as
/// [`INVALID_TEXT`].
fn text(bytes: &[u8]) -> String {
    let mut text = String::new();
    for chunk in bytes.utf8_chunks() {
        text.push_str(chunk.valid());
        text.extend((!chunk.invalid().is_empty()).then_some(INVALID_TEXT));
    }
    text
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
