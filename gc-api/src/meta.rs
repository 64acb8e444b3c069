//! An object's metadata.

use std::fmt;

use gc_graph::{Observation, OwnerReference, OwnerReferenceRef, SourceId};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use crate::{FOREGROUND_FINALIZER, ORPHAN_FINALIZER};

/// Why an object is malformed: some of its metadata could not be read.
///
/// The rest of the metadata is available, including every owner reference with a plausible UID. Never change such an
/// object or delete it as garbage, because the missing metadata may forbid that.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub enum Malformed {
    /// The metadata exceeds a size limit.
    TooLarge,
    /// A string is not valid UTF-8.
    InvalidUtf8,
    /// A field does not have the type that Kubernetes defines.
    WrongType,
}

impl fmt::Display for Malformed {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            Malformed::TooLarge => "its name, its finalizers or its owner references are too large",
            Malformed::InvalidUtf8 => "its metadata has text that is not valid UTF-8",
            Malformed::WrongType => "its metadata has a field of the wrong type",
        })
    }
}

/// A field that the caller requested in addition to an object's metadata.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub enum Field {
    /// The field is missing or null, or its path leads through a value that is not an object.
    #[default]
    Absent,
    /// The value, which is never null.
    Value(Value),
    /// The field was skipped: it is too large or nested too deeply, or contains invalid UTF-8 or a number that is out
    /// of range.
    TooLarge,
}

impl Field {
    /// The value, if it could be read.
    pub fn value(&self) -> Option<&Value> {
        match self {
            Field::Value(value) => Some(value),
            Field::Absent | Field::TooLarge => None,
        }
    }
}

/// An owned copy of the metadata that garbage collection needs. gc-client returns it after a read or a patch.
///
/// It can be deserialized from the `metadata` of a Kubernetes object. It is serialized for recordings, with
/// `beingDeleted` in place of `deletionTimestamp`, so do not send it to an API server.
///
/// ```
/// use gc_api::ObjectMeta;
///
/// let metadata = r#"{"name": "web", "uid": "u-1", "deletionTimestamp": "2026-01-02T03:04:05Z"}"#;
/// assert!(serde_json::from_str::<ObjectMeta>(metadata)?.being_deleted);
/// # Ok::<(), serde_json::Error>(())
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
#[serde(try_from = "SerializedMeta", rename_all = "camelCase")]
pub struct ObjectMeta {
    /// The object's name.
    pub name: String,
    /// Empty for cluster-scoped objects.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub namespace: String,
    /// The object's UID.
    pub uid: String,
    /// Opaque according to the API conventions, although in practice it is an increasing number.
    pub resource_version: String,
    /// Whether `metadata.deletionTimestamp` is set.
    #[serde(skip_serializing_if = "std::ops::Not::not")]
    pub being_deleted: bool,
    /// The finalizers, in their original order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub finalizers: Vec<String>,
    /// The owner references, in their original order.
    #[serde(skip_serializing_if = "Vec::is_empty")]
    pub owner_references: Vec<OwnerReference>,
    /// Why some of the metadata is missing; `None` if it is complete.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub malformed: Option<Malformed>,
}

/// Metadata as an API server sends it, or as [`ObjectMeta`] is serialized. `null` means the same as an absent field, as
/// in Go.
#[derive(Deserialize)]
#[serde(rename = "ObjectMeta", rename_all = "camelCase", expecting = "the metadata of an object")]
struct SerializedMeta {
    name: Option<String>,
    namespace: Option<String>,
    uid: Option<String>,
    resource_version: Option<String>,
    being_deleted: Option<bool>,
    deletion_timestamp: Option<IgnoredAny>,
    finalizers: Option<Vec<String>>,
    owner_references: Option<Vec<OwnerReference>>,
    malformed: Option<Malformed>,
    /// Only a whole object has this field. It would otherwise be read as empty metadata.
    metadata: Option<IgnoredAny>,
}

impl TryFrom<SerializedMeta> for ObjectMeta {
    type Error = &'static str;

    fn try_from(meta: SerializedMeta) -> Result<ObjectMeta, Self::Error> {
        if meta.metadata.is_some() {
            return Err("this is a whole object; deserialize ObjectMeta from its field `metadata`");
        }
        Ok(ObjectMeta {
            name: meta.name.unwrap_or_default(),
            namespace: meta.namespace.unwrap_or_default(),
            uid: meta.uid.unwrap_or_default(),
            resource_version: meta.resource_version.unwrap_or_default(),
            being_deleted: meta.being_deleted == Some(true) || meta.deletion_timestamp.is_some(),
            finalizers: meta.finalizers.unwrap_or_default(),
            owner_references: meta.owner_references.unwrap_or_default(),
            malformed: meta.malformed,
        })
    }
}

impl ObjectMeta {
    /// Whether the object has this finalizer.
    pub fn has_finalizer(&self, finalizer: &str) -> bool {
        self.finalizers.iter().any(|held| held == finalizer)
    }

    /// Whether the object is being deleted with the finalizer `foregroundDeletion` and without `orphan`.
    pub fn is_in_foreground_deletion(&self) -> bool {
        self.being_deleted
            && self.has_finalizer(FOREGROUND_FINALIZER)
            && !self.has_finalizer(ORPHAN_FINALIZER)
    }

    /// Passes a borrowed view of the metadata and of `fields` to `call`.
    pub fn lend<T>(&self, fields: &[Field], call: impl FnOnce(&MetaRef<'_>) -> T) -> T {
        let finalizers: Vec<&str> = self.finalizers.iter().map(String::as_str).collect();
        let owner_references: Vec<OwnerReferenceRef<'_>> =
            self.owner_references.iter().map(OwnerReference::as_ref).collect();
        call(&MetaRef {
            name: &self.name,
            namespace: &self.namespace,
            uid: &self.uid,
            resource_version: &self.resource_version,
            being_deleted: self.being_deleted,
            finalizers: &finalizers,
            owner_references: &owner_references,
            malformed: self.malformed,
            fields,
        })
    }
}

/// An object's metadata, and the fields that were requested with it.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct ObjectFields {
    /// The object's metadata.
    pub meta: ObjectMeta,
    /// The fields, in the order of the request.
    pub values: Vec<Field>,
    /// The server's time when it responded, in Unix milliseconds, with a resolution of one second. `None` if the
    /// response does not contain the time.
    pub server_time_ms: Option<i64>,
}

/// Metadata that is borrowed from a decoder's buffer or from a [`MetaBatch`](crate::MetaBatch). It is valid only during
/// the callback that receives it.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub struct MetaRef<'a> {
    /// The object's name.
    pub name: &'a str,
    /// Empty for cluster-scoped objects.
    pub namespace: &'a str,
    /// The object's UID.
    pub uid: &'a str,
    /// Opaque according to the API conventions, although in practice it is an increasing number.
    pub resource_version: &'a str,
    /// Whether `metadata.deletionTimestamp` is set.
    pub being_deleted: bool,
    /// The finalizers, in their original order.
    pub finalizers: &'a [&'a str],
    /// The owner references, in their original order.
    pub owner_references: &'a [OwnerReferenceRef<'a>],
    /// Why some of the metadata is missing; `None` if it is complete.
    pub malformed: Option<Malformed>,
    /// The fields that were requested besides the metadata, in the order of the request.
    pub fields: &'a [Field],
}

impl<'a> MetaRef<'a> {
    /// Converts the metadata to an observation for the graph. `source` identifies the watch that delivered it.
    pub fn observation(&self, source: SourceId, api_version: &'a str, kind: &'a str) -> Observation<'a> {
        Observation {
            resource_version: self.resource_version,
            being_deleted: self.being_deleted,
            has_foreground_finalizer: self.finalizers.contains(&FOREGROUND_FINALIZER),
            has_orphan_finalizer: self.finalizers.contains(&ORPHAN_FINALIZER),
            owner_references: self.owner_references,
            is_malformed: self.malformed.is_some(),
            ..Observation::new(source, api_version, kind, self.namespace, self.name, self.uid)
        }
    }

    /// Copies the borrowed metadata, except `fields`.
    pub fn to_owned(&self) -> ObjectMeta {
        ObjectMeta {
            name: self.name.into(),
            namespace: self.namespace.into(),
            uid: self.uid.into(),
            resource_version: self.resource_version.into(),
            being_deleted: self.being_deleted,
            finalizers: self.finalizers.iter().map(|f| (*f).into()).collect(),
            owner_references: self.owner_references.iter().map(OwnerReferenceRef::to_owned).collect(),
            malformed: self.malformed,
        }
    }
}
