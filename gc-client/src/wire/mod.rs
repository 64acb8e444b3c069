//! Reads objects, lists and watches from a stream, in protobuf and in JSON.
//!
//! The decoders keep only the metadata and any requested fields, even if the server sends full objects. Protobuf is
//! read field by field, and skipped fields take no memory. JSON is buffered one object at a time, up to 64 MiB each.
//!
//! No input causes a panic or unbounded memory use. A body is rejected if it ends early, continues after its end, or is
//! not a list although a list was requested. If half of a list went missing unnoticed, the missing objects would look
//! deleted.
//!
//! # Malformed objects
//!
//! Any tenant can store an object that cannot be read in full, for example one with half a million finalizers or with
//! an owner name that is not valid UTF-8. Such an object must not fail the list of its kind. As long as the
//! decoder can tell where each field ends, invalid metadata affects only its own object: that object is passed on with
//! [`MetaRef::malformed`](crate::MetaRef::malformed) set, and decoding continues.
//!
//! Other corruption, which no tenant can cause, makes the whole response fail. It comes from a broken server or a
//! damaged connection and may hide an object, which would then look deleted. So these rules are strict:
//!
//! - A list in protobuf may contain only metadata and items. If a newer server adds a field to its lists, the decoder
//!   rejects them with an error that gives the field's number.
//! - Each item must have metadata. In a metadata-only protobuf list, it must have nothing else. Unknown fields inside
//!   the metadata are skipped, since newer servers add some.
//! - In lists and watches, the UID of each object must be readable. Aggregated API servers return some objects without
//!   a UID, so an empty UID is accepted unless corruption could be the cause.
//!
//! # Fields
//!
//! A caller can request a few fields besides the metadata ([`Fields`]). Except for [`Fields::labels`], this needs full
//! objects in JSON. A value over 64 KiB is returned as [`Field::TooLarge`].
//!
//! # Example
//!
//! ```
//! use std::ops::ControlFlow;
//! use gc_client::wire::{self, Format};
//!
//! let body = br#"{"kind":"PodList","metadata":{"resourceVersion":"7"},"items":[{"metadata":{"name":"web-0"}}]}"#;
//! let mut names = Vec::new();
//! let end = wire::read_list(Format::Json, &body[..], None, &mut |meta| {
//!     names.push(meta.name.to_string());
//!     ControlFlow::Continue(())
//! })?;
//! assert_eq!((names, end.resource_version), (vec!["web-0".to_string()], "7".to_string()));
//! # Ok::<(), wire::WireError>(())
//! ```

pub(crate) mod fields;
mod json;
mod meta_buffer;
mod protobuf;
mod source;
pub(crate) mod status;

#[cfg(test)]
mod tests;

use std::io::{self, Read};
use std::ops::ControlFlow;

use crate::wire::status::shorten;
use crate::{Field, Fields, MetaRef, ObjectMeta, Status};
use fields::need_full_objects;
use meta_buffer::MetaBuffer;
use source::Source;

/// The error for a protobuf string of `METADATA_BYTES_MAX` or more, and for a list whose own metadata is too large or
/// malformed.
const OVER_LIMIT: &str = "more metadata than any server stores";

/// The error if the server sends metadata only, although fields were requested.
const NO_FIELDS: &str = "metadata only, but fields were requested";
/// The error if fields were requested and the server sends protobuf. Protobuf has no field names to match a path with.
const NOT_JSON: &str = "protobuf, but fields were requested, which need JSON";

/// Receives the objects of a list. `Break` stops the list.
pub type ItemSink<'s> = &'s mut dyn FnMut(MetaRef<'_>) -> ControlFlow<()>;

/// The encoding of a body.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Format {
    /// `application/json`.
    Json,
    /// `application/vnd.kubernetes.protobuf`.
    Protobuf,
}

impl Format {
    /// Returns the format for a `Content-Type` header, ignoring its parameters. Returns `None` unless it is JSON or
    /// protobuf.
    pub fn from_content_type(content_type: &str) -> Option<Format> {
        let media_type = content_type.split(';').next().unwrap_or_default().trim();
        if media_type.eq_ignore_ascii_case("application/json") {
            Some(Format::Json)
        } else if media_type.eq_ignore_ascii_case("application/vnd.kubernetes.protobuf") {
            Some(Format::Protobuf)
        } else {
            None
        }
    }
}

/// Why a body could not be read.
#[derive(Debug, thiserror::Error)]
pub enum WireError {
    /// The connection failed, or timed out.
    #[error("{0}")]
    Io(io::Error),
    /// The body is invalid.
    #[error("{what} (after {offset} bytes)")]
    Malformed {
        /// How many bytes of the body had been read.
        offset: u64,
        /// What is wrong with the body.
        what: String,
    },
    /// The server answered with a Status instead of an object or a list.
    #[error("{0}")]
    Status(Box<Status>),
    /// The sink asked to stop.
    #[error("stopped")]
    Stopped,
}

/// The metadata of a list, or of one page of it.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct ListEnd {
    /// The resourceVersion of the list; never empty.
    pub resource_version: String,
    /// The token for the next page; empty on the last page.
    pub continue_token: String,
}

/// One event of a watch.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum WireEvent<'a> {
    /// The object was created, or it already existed and the watch began without a resourceVersion.
    Added(MetaRef<'a>),
    /// The object has changed.
    Modified(MetaRef<'a>),
    /// The object was deleted. This is its last metadata, with the resourceVersion of the deletion.
    Deleted(MetaRef<'a>),
    /// All events up to this resourceVersion have been sent.
    Bookmark(&'a str),
    /// The watch has failed. No further event follows.
    Error(Status),
}

/// Reads the body of a GET for one object.
///
/// # Errors
///
/// [`WireError::Status`] if the body is a Status, [`WireError::Malformed`] if it is invalid, and [`WireError::Io`] if
/// reading fails.
pub fn read_object<R: Read>(format: Format, reader: R) -> Result<ObjectMeta, WireError> {
    Ok(read_object_fields(format, reader, None)?.0)
}

/// Reads the body of a GET for one object, with the requested fields.
///
/// # Errors
///
/// As [`read_object`]. If fields are requested, protobuf and metadata-only objects are [`WireError::Malformed`].
///
/// # Example
///
/// ```
/// use gc_client::wire::{self, Format};
/// use gc_client::{Field, Fields};
///
/// let body = br#"{"metadata":{"name":"backup"},"spec":{"ttlSecondsAfterFinished":60,"template":{}}}"#;
/// let fields = Fields::new([["spec", "ttlSecondsAfterFinished"], ["status", "conditions"]])?;
/// let (meta, values) = wire::read_object_fields(Format::Json, &body[..], Some(&fields))?;
/// assert_eq!((meta.name.as_str(), values), ("backup", vec![Field::Value(60.into()), Field::Absent]));
/// # Ok::<(), Box<dyn std::error::Error>>(())
/// ```
pub fn read_object_fields<R: Read>(
    format: Format,
    reader: R,
    fields: Option<&Fields>,
) -> Result<(ObjectMeta, Vec<Field>), WireError> {
    read_object_parts(format, reader, fields.map_or(Parts::Metadata, Parts::Fields))
}

/// The parts of an object that a read returns.
#[derive(Clone, Copy, Debug)]
pub enum Parts<'f> {
    /// The metadata.
    Metadata,
    /// The metadata without the owner references. In a large object, they can take 20 MB of memory.
    WithoutOwners,
    /// The metadata and these fields.
    Fields(&'f Fields),
}

pub(crate) fn read_object_parts<R: Read>(
    format: Format,
    reader: R,
    parts: Parts<'_>,
) -> Result<(ObjectMeta, Vec<Field>), WireError> {
    let mut source = Source::of_object(reader);
    let mut buffer = MetaBuffer::for_object(parts);
    let fields = if let Parts::Fields(fields) = parts { Some(fields) } else { None };
    match format {
        Format::Json => json::read_object(&mut source, &mut buffer, fields)?,
        Format::Protobuf if need_full_objects(fields) => return Err(source.malformed(NOT_JSON)),
        Format::Protobuf => protobuf::read_object(&mut source, &mut buffer, fields)?,
    }
    let offset = source.offset();
    if let Some(status) = buffer.status {
        return Err(WireError::Status(Box::new(status)));
    }
    if need_full_objects(fields) && buffer.is_metadata_only() {
        return Err(WireError::malformed(offset, NO_FIELDS));
    }
    Ok(buffer.with_meta(|meta| (meta.to_owned(), meta.fields.to_vec())))
}

/// Reads a list, or one page of it, and passes each object to the sink as soon as it is complete.
///
/// If this fails, the sink may have received some of the objects. Their metadata is valid, but the list is incomplete.
///
/// # Errors
///
/// As [`read_object`]. The body is [`WireError::Malformed`] if it is not a list, has no `resourceVersion`, or is JSON
/// without `items`. If `fields` are requested, protobuf and metadata-only lists are malformed too. Returns
/// [`WireError::Stopped`] if the sink returns `Break`.
pub fn read_list<R: Read>(
    format: Format,
    reader: R,
    fields: Option<&Fields>,
    sink: ItemSink<'_>,
) -> Result<ListEnd, WireError> {
    let mut source = Source::of_list(reader);
    let mut list = MetaBuffer::default();
    match format {
        Format::Json => json::read_list(&mut source, &mut list, fields, sink)?,
        Format::Protobuf if need_full_objects(fields) => return Err(source.malformed(NOT_JSON)),
        Format::Protobuf => protobuf::read_list(&mut source, &mut list, fields, sink)?,
    }
    let offset = source.offset();
    if let Some(status) = list.status {
        return Err(WireError::Status(Box::new(status)));
    }
    if list.malformed.is_some() {
        return Err(WireError::malformed(offset, OVER_LIMIT));
    }
    let end = ListEnd {
        resource_version: list.text(list.resource_version, offset)?.into(),
        continue_token: list.text(list.continue_token, offset)?.into(),
    };
    let kind = list.text(list.kind, offset)?;
    if !kind.is_empty() && !kind.ends_with("List") {
        return Err(WireError::malformed(offset, format!("expected a list, found a {kind:.100}")));
    }
    if need_full_objects(fields) && list.is_metadata_only() {
        return Err(WireError::malformed(offset, NO_FIELDS));
    }
    if end.resource_version.is_empty() {
        return Err(WireError::malformed(offset, "a list without metadata.resourceVersion"));
    }
    Ok(end)
}

/// Reads the events of a watch.
#[derive(Debug)]
pub struct WatchReader<R> {
    format: Format,
    source: Source<R>,
    buffer: MetaBuffer,
    fields: Option<Fields>,
}

impl<R: Read> WatchReader<R> {
    /// Creates a reader for the body of a watch. The values of `fields` are returned in [`MetaRef::fields`].
    pub fn new(format: Format, reader: R, fields: Option<Fields>) -> WatchReader<R> {
        WatchReader { format, source: Source::of_watch(reader), buffer: MetaBuffer::default(), fields }
    }

    /// Waits for the next event and passes it to the sink. Returns `None` if the stream ends after a complete event.
    ///
    /// # Errors
    ///
    /// After any [`WireError`], no further event can be read. An event of an unknown type is malformed, since skipping
    /// it could lose a change. If fields were requested, protobuf and objects with metadata only are malformed, too.
    pub fn next<T>(&mut self, sink: impl FnOnce(WireEvent<'_>) -> T) -> Result<Option<T>, WireError> {
        self.buffer.clear();
        let found = match self.format {
            Format::Json => json::read_event(&mut self.source, &mut self.buffer, self.fields.as_ref())?,
            Format::Protobuf if need_full_objects(self.fields.as_ref()) => {
                return Err(self.source.malformed(NOT_JSON));
            }
            Format::Protobuf => {
                protobuf::read_event(&mut self.source, &mut self.buffer, self.fields.as_ref())?
            }
        };
        if !found {
            return Ok(None);
        }
        let (buffer, offset) = (&self.buffer, self.source.offset());
        let event_type = buffer.text(buffer.event_type, offset)?;
        if matches!(event_type, "ADDED" | "MODIFIED" | "DELETED") && buffer.status.is_none() {
            buffer.check_identity(offset)?;
            if need_full_objects(self.fields.as_ref()) && buffer.is_metadata_only() {
                return Err(WireError::malformed(offset, NO_FIELDS));
            }
        }
        let event = match event_type {
            "ERROR" => sink(WireEvent::Error(buffer.status.clone().unwrap_or_default())),
            "BOOKMARK" => sink(WireEvent::Bookmark(buffer.text(buffer.resource_version, offset)?)),
            _ if buffer.status.is_some() => {
                return Err(WireError::malformed(offset, "a Status in an event that is no ERROR"));
            }
            "ADDED" => buffer.with_meta(|meta| sink(WireEvent::Added(meta))),
            "MODIFIED" => buffer.with_meta(|meta| sink(WireEvent::Modified(meta))),
            "DELETED" => buffer.with_meta(|meta| sink(WireEvent::Deleted(meta))),
            other => return Err(WireError::malformed(offset, format!("unknown event type {other:.100?}"))),
        };
        Ok(Some(event))
    }
}

impl WireError {
    fn malformed(offset: u64, what: impl Into<String>) -> WireError {
        // Truncate the message, which may quote a long response.
        WireError::Malformed { offset, what: shorten(&what.into()) }
    }
}

impl From<io::Error> for WireError {
    fn from(error: io::Error) -> WireError {
        WireError::Io(error)
    }
}
