//! Encodes objects, lists and watch events in protobuf, for test servers and for requests to a real API server.
//!
//! Like kube-apiserver 1.36, the encoder writes fields in the order of their numbers and does not omit empty strings.
//!
//! gc-client's tests compile this file with `#[path]`, because a dependency on gc-tests would be circular.
//!
//! # Example
//!
//! ```
//! use gc_tests::encode::{EncodeMeta, partial_object_metadata, watch_frame};
//!
//! let pod = EncodeMeta { name: "web-0", namespace: "shop", uid: "u", resource_version: "7", ..EncodeMeta::default() };
//! let object = partial_object_metadata(&pod);
//! assert_eq!(&object[..4], b"k8s\0");
//! let frame = watch_frame("ADDED", &object);
//! assert_eq!(frame.len(), 4 + u32::from_be_bytes(frame[..4].try_into().unwrap()) as usize);
//! ```

use gc_client::{OwnerReferenceRef, Status};

/// The prefix of every protobuf-encoded object: `k8s`, and a zero byte for the encoding style (apimachinery
/// `pkg/runtime/serializer/protobuf`).
const MAGIC: [u8; 4] = *b"k8s\0";

/// The metadata of an object.
#[derive(Clone, Copy, Debug, Default)]
pub struct EncodeMeta<'a> {
    /// For example `apps/v1`; only used by [`full_object`].
    pub api_version: &'a str,
    /// For example `ReplicaSet`; only used by [`full_object`].
    pub kind: &'a str,
    /// The object's name.
    pub name: &'a str,
    /// Empty for cluster-scoped objects.
    pub namespace: &'a str,
    /// The object's UID.
    pub uid: &'a str,
    /// The object's resourceVersion.
    pub resource_version: &'a str,
    /// `generation`, which counts the changes of `spec`. It is 0 for kinds that do not track it.
    pub generation: i64,
    /// `creationTimestamp` in Unix seconds. 0 encodes an empty timestamp, as in a bookmark.
    pub creation_unix_s: i64,
    /// `deletionTimestamp` in Unix seconds.
    pub deletion_unix_s: Option<i64>,
    /// `deletionGracePeriodSeconds`.
    pub deletion_grace_period_s: Option<i64>,
    /// Keys and values. A server sorts them by key.
    pub labels: &'a [(&'a str, &'a str)],
    /// Keys and values. A server sorts them by key.
    pub annotations: &'a [(&'a str, &'a str)],
    /// `ownerReferences`.
    pub owner_references: &'a [OwnerReferenceRef<'a>],
    /// `finalizers`.
    pub finalizers: &'a [&'a str],
    /// `managedFields`, which are about half of the metadata of a real object.
    pub managed_fields: &'a [EncodeManagedFields<'a>],
}

/// One entry of `managedFields`.
#[derive(Clone, Copy, Debug, Default)]
pub struct EncodeManagedFields<'a> {
    /// For example `kubectl-client-side-apply`.
    pub manager: &'a str,
    /// `Apply` or `Update`.
    pub operation: &'a str,
    /// The API version that the field names in `fields_v1` belong to.
    pub api_version: &'a str,
    /// The time of the operation, in Unix seconds.
    pub time_unix_s: i64,
    /// The set of fields, in JSON.
    pub fields_v1: &'a [u8],
    /// For example `status`; usually empty.
    pub subresource: &'a str,
}

/// Encodes a `PartialObjectMetadata` as the body of a response.
pub fn partial_object_metadata(meta: &EncodeMeta<'_>) -> Vec<u8> {
    envelope("meta.k8s.io/v1", "PartialObjectMetadata", |w| w.message(1, |w| w.object_meta(meta)))
}

/// Encodes a full object as the body of a request or response. `rest` holds the encoded fields after the metadata.
pub fn full_object(meta: &EncodeMeta<'_>, rest: &[u8]) -> Vec<u8> {
    envelope(meta.api_version, meta.kind, |w| {
        w.message(1, |w| w.object_meta(meta));
        w.0.extend_from_slice(rest);
    })
}

/// Wraps `bytes` in nested protobuf fields, one for each field number in `numbers`, the outermost first. For example,
/// `[2, 1]` puts `bytes` in field 1 of a message, and that message in field 2.
pub fn nested(numbers: &[u8], bytes: &[u8]) -> Vec<u8> {
    numbers.iter().rfold(bytes.to_vec(), |inner, number| {
        let mut outer = Writer(Vec::new());
        outer.message((*number).into(), |w| w.0.extend_from_slice(&inner));
        outer.0
    })
}

/// Encodes a `PartialObjectMetadataList` as the body of a response. The last page has an empty `continue_token`.
pub fn partial_object_metadata_list(
    items: &[EncodeMeta<'_>],
    resource_version: &str,
    continue_token: &str,
    remaining_item_count: Option<i64>,
) -> Vec<u8> {
    envelope("meta.k8s.io/v1", "PartialObjectMetadataList", |w| {
        w.message(1, |w| {
            w.string(1, "");
            w.string(2, resource_version);
            w.string(3, continue_token);
            if let Some(count) = remaining_item_count {
                w.int(4, count);
            }
        });
        for item in items {
            w.message(2, |w| w.message(1, |w| w.object_meta(item)));
        }
    })
}

/// Encodes a `v1` Status, for example as the object of an `ERROR` event.
pub fn status(status: &Status) -> Vec<u8> {
    let retry_after_s = status.retry_after.map_or(0, |d| i64::try_from(d.as_secs()).unwrap_or(i64::MAX));
    let has_details = retry_after_s != 0
        || [&status.name, &status.kind, &status.group, &status.uid].iter().any(|field| !field.is_empty());
    envelope("v1", "Status", |w| {
        w.message(1, |w| {
            for field in 1..=3 {
                w.string(field, "");
            }
        });
        w.string(2, if status.code < 400 { "Success" } else { "Failure" });
        w.string(3, &status.message);
        w.string(4, &status.reason);
        if has_details {
            w.message(5, |w| {
                w.string(1, &status.name);
                w.string(2, &status.group);
                w.string(3, &status.kind);
                w.int(5, retry_after_s);
                w.string(6, &status.uid);
            });
        }
        w.int(6, i64::from(status.code));
    })
}

/// Encodes one event of a watch: a 4-byte big-endian length and a `WatchEvent`.
///
/// `event_type` is `ADDED`, `MODIFIED`, `DELETED`, `BOOKMARK` or `ERROR`. `object` is an encoded object, for example
/// from [`partial_object_metadata`] or [`status`], and must be shorter than 4 GiB.
pub fn watch_frame(event_type: &str, object: &[u8]) -> Vec<u8> {
    let mut w = Writer(vec![0; 4]);
    w.string(1, event_type);
    w.message(2, |w| w.bytes(1, object));
    let length = u32::try_from(w.0.len() - 4).unwrap_or(u32::MAX);
    w.0[..4].copy_from_slice(&length.to_be_bytes());
    w.0
}

/// Encodes the Kubernetes protobuf envelope: `MAGIC`, followed by a `runtime.Unknown` message. The fields of that
/// message are `typeMeta`, `raw` (the object), `contentEncoding` and `contentType`.
fn envelope(api_version: &str, kind: &str, raw: impl FnOnce(&mut Writer)) -> Vec<u8> {
    let mut w = Writer(MAGIC.to_vec());
    w.message(1, |w| {
        w.string(1, api_version);
        w.string(2, kind);
    });
    w.message(2, raw);
    w.string(3, "");
    w.string(4, "");
    w.0
}

/// Appends protobuf fields to a buffer.
struct Writer(Vec<u8>);

impl Writer {
    fn object_meta(&mut self, meta: &EncodeMeta<'_>) {
        self.string(1, meta.name);
        self.string(2, "");
        self.string(3, meta.namespace);
        self.string(4, "");
        self.string(5, meta.uid);
        self.string(6, meta.resource_version);
        self.int(7, meta.generation);
        self.message(8, |w| w.time(meta.creation_unix_s));
        if let Some(unix_s) = meta.deletion_unix_s {
            self.message(9, |w| w.time(unix_s));
        }
        if let Some(period_s) = meta.deletion_grace_period_s {
            self.int(10, period_s);
        }
        for (field, pairs) in [(11, meta.labels), (12, meta.annotations)] {
            for (key, value) in pairs {
                self.message(field, |w| {
                    w.string(1, key);
                    w.string(2, value);
                });
            }
        }
        for reference in meta.owner_references {
            self.message(13, |w| w.owner_reference(reference));
        }
        for finalizer in meta.finalizers {
            self.string(14, finalizer);
        }
        for entry in meta.managed_fields {
            self.message(17, |w| w.managed_fields(entry));
        }
    }

    fn owner_reference(&mut self, reference: &OwnerReferenceRef<'_>) {
        self.string(1, reference.kind);
        self.string(3, reference.name);
        self.string(4, reference.uid);
        self.string(5, reference.api_version);
        if let Some(controller) = reference.controller {
            self.int(6, i64::from(controller));
        }
        if let Some(block) = reference.block_owner_deletion {
            self.int(7, i64::from(block));
        }
    }

    fn managed_fields(&mut self, entry: &EncodeManagedFields<'_>) {
        self.string(1, entry.manager);
        self.string(2, entry.operation);
        self.string(3, entry.api_version);
        self.message(4, |w| w.time(entry.time_unix_s));
        self.string(6, "FieldsV1");
        self.message(7, |w| w.bytes(1, entry.fields_v1));
        self.string(8, entry.subresource);
    }

    fn time(&mut self, unix_s: i64) {
        if unix_s != 0 {
            self.int(1, unix_s);
            self.int(2, 0);
        }
    }

    fn string(&mut self, field: u64, value: &str) {
        self.bytes(field, value.as_bytes());
    }

    fn bytes(&mut self, field: u64, value: &[u8]) {
        self.varint(field << 3 | 2);
        self.varint(value.len() as u64);
        self.0.extend_from_slice(value);
    }

    /// Writes an `int64`, which takes ten bytes if it is negative.
    fn int(&mut self, field: u64, value: i64) {
        self.varint(field << 3);
        self.varint(value.cast_unsigned());
    }

    /// Writes a nested message. The length prefix is inserted after `content` has run, when the length is known.
    fn message(&mut self, field: u64, content: impl FnOnce(&mut Writer)) {
        self.varint(field << 3 | 2);
        let start = self.0.len();
        content(self);
        let mut length = Writer(Vec::with_capacity(10));
        length.varint((self.0.len() - start) as u64);
        self.0.splice(start..start, length.0);
    }

    fn varint(&mut self, mut value: u64) {
        while value >= 0x80 {
            self.0.push((value & 0x7f) as u8 | 0x80);
            value >>= 7;
        }
        self.0.push(value as u8);
    }
}
