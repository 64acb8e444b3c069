//! Decodes the Kubernetes protobuf encoding (apimachinery `pkg/runtime/generated.proto`,
//! `pkg/apis/meta/v1/generated.proto`).
//!
//! The decoder is not recursive, so no input can overflow the stack. In the comments, `TypeMeta{apiVersion 1, kind 2}`
//! describes a protobuf message with its field names and field numbers.

use std::io::Read;
use std::time::Duration;

use super::meta_buffer::{METADATA_BYTES_MAX, MetaBuffer, OwnerSpans, Span};
use super::source::Source;
use super::{ItemSink, WireError};
use crate::wire::status::fit_to_show;
use crate::{Field, Fields, Malformed, Status};

/// The prefix of each envelope (the `runtime.Unknown` message that wraps an object): `k8s` and the encoding style 0.
/// See apimachinery `pkg/runtime/serializer/protobuf`.
const MAGIC: [u8; 4] = *b"k8s\0";

/// The sentinel end offset for a message without a length prefix. Such a message ends where the stream ends.
const OPEN_END: u64 = u64::MAX;

/// Lengths above 1 TiB are treated as corruption. The limit also keeps offsets from overflowing.
const LENGTH_LIMIT: u64 = 1 << 40;

/// Reads an enveloped object, or a Status, up to the end of the stream.
pub(super) fn read_object<R: Read>(
    source: &mut Source<R>,
    buffer: &mut MetaBuffer,
    labels: Option<&Fields>,
) -> Result<(), WireError> {
    Decoder { source, buffer, labels }.enveloped_object(OPEN_END)
}

/// Reads an enveloped list, or a Status, up to the end of the stream.
pub(super) fn read_list<R: Read>(
    source: &mut Source<R>,
    list: &mut MetaBuffer,
    labels: Option<&Fields>,
    sink: ItemSink<'_>,
) -> Result<(), WireError> {
    Decoder { source, buffer: list, labels }
        .envelope(OPEN_END, &mut |decoder, value| decoder.list(value, sink))
}

/// Reads one frame: a 4-byte length, then `WatchEvent{type 1, object 2}`. Returns false at the end of the stream.
pub(super) fn read_event<R: Read>(
    source: &mut Source<R>,
    buffer: &mut MetaBuffer,
    labels: Option<&Fields>,
) -> Result<bool, WireError> {
    if source.at_end()? {
        return Ok(false);
    }
    let mut length = 0;
    for _ in 0..4 {
        length = length << 8 | u64::from(source.byte()?);
    }
    let end = source.offset() + length;
    let mut decoder = Decoder { source, buffer, labels };
    let mut has_object = false;
    while let Some((field, value)) = decoder.field(end)? {
        match field {
            1 => decoder.buffer.event_type = decoder.text(value)?,
            2 => has_object |= decoder.raw_extension(value)?,
            _ => decoder.skip(value)?,
        }
    }
    if has_object { Ok(true) } else { Err(decoder.source.malformed("a watch event without an object")) }
}

/// The value of a field.
#[derive(Clone, Copy)]
enum Value {
    Varint(u64),
    /// The length of a string or message, which has not been read yet.
    Bytes(u64),
    /// The length of an unread fixed32 or fixed64 value. Such fields are always skipped.
    Fixed(u64),
}

/// Reads metadata from the source into the buffer.
struct Decoder<'d, R> {
    source: &'d mut Source<R>,
    buffer: &'d mut MetaBuffer,
    /// See [`Fields::labels`].
    labels: Option<&'d Fields>,
}

impl<R: Read> Decoder<'_, R> {
    /// Reads `RawExtension{raw 1}`, where `raw` is an enveloped object. Returns false if `raw` is missing.
    fn raw_extension(&mut self, message: Value) -> Result<bool, WireError> {
        let (end, mut has_object) = (self.end(message)?, false);
        while let Some((field, value)) = self.field(end)? {
            if field == 1 {
                has_object = true;
                let end = self.end(value)?;
                self.enveloped_object(end)?;
            } else {
                self.skip(value)?;
            }
        }
        Ok(has_object)
    }

    /// Reads an envelope that contains an object or a Status.
    fn enveloped_object(&mut self, end: u64) -> Result<(), WireError> {
        self.envelope(end, &mut |decoder, value| decoder.object(value, false))
    }

    /// Reads the magic bytes and `Unknown{typeMeta 1, raw 2, contentEncoding 3, contentType 4}`. The closure `raw`
    /// decodes the content, unless `typeMeta` says that the content is a Status. So `typeMeta` must come before the
    /// content, as it does in the responses of API servers.
    fn envelope(
        &mut self,
        end: u64,
        raw: &mut dyn FnMut(&mut Self, Value) -> Result<(), WireError>,
    ) -> Result<(), WireError> {
        for expected in MAGIC {
            if self.source.offset() >= end || self.source.byte()? != expected {
                return Err(self.source.malformed("expected protobuf, which starts with \"k8s\\0\""));
            }
        }
        let (mut has_type, mut has_raw) = (false, false);
        while let Some((field, value)) = self.field(end)? {
            match field {
                1 => {
                    has_type = true;
                    self.type_meta(value)?;
                }
                2 if has_raw || !has_type => {
                    return Err(self.source.malformed("an envelope whose content does not follow its type"));
                }
                2 => {
                    has_raw = true;
                    if self.buffer.is_status() { self.status(value)? } else { raw(self, value)? }
                }
                3 => {
                    let encoding = self.text(value)?;
                    if !self.buffer.text(encoding, self.source.offset())?.is_empty() {
                        return Err(self.source.malformed("an envelope with a content encoding"));
                    }
                }
                _ => self.skip(value)?,
            }
        }
        if has_raw { Ok(()) } else { Err(self.source.malformed("an envelope without content")) }
    }

    /// `TypeMeta{apiVersion 1, kind 2}`.
    fn type_meta(&mut self, message: Value) -> Result<(), WireError> {
        let end = self.end(message)?;
        while let Some((field, value)) = self.field(end)? {
            match field {
                1 => self.buffer.api_version = self.text(value)?,
                2 => self.buffer.kind = self.text(value)?,
                _ => self.skip(value)?,
            }
        }
        Ok(())
    }

    /// Reads an object of any kind; its metadata is field 1. In a metadata-only list (`is_partial`), any other field is
    /// an error. Such a field could be the next list item, if a corrupted length makes this item look longer than it
    /// is.
    fn object(&mut self, message: Value, is_partial: bool) -> Result<(), WireError> {
        let end = self.end(message)?;
        while let Some((field, value)) = self.field(end)? {
            match field {
                1 if !std::mem::replace(&mut self.buffer.has_metadata, true) => self.object_meta(value)?,
                1 => return Err(self.source.malformed("an object with its metadata twice")),
                other if is_partial => {
                    let what = format!("an object with a field {other} in a list of metadata");
                    return Err(self.source.malformed(what));
                }
                _ => self.skip(value)?,
            }
        }
        Ok(())
    }

    /// `List{metadata 1, items 2}`. Passes each item to `sink`.
    fn list(&mut self, message: Value, sink: ItemSink<'_>) -> Result<(), WireError> {
        let end = self.end(message)?;
        let kind = self.buffer.text(self.buffer.kind, self.source.offset())?;
        let is_partial = kind == "PartialObjectMetadataList";
        let mut item = MetaBuffer::default();
        while let Some((field, value)) = self.field(end)? {
            match field {
                1 if !std::mem::replace(&mut self.buffer.has_metadata, true) => self.list_meta(value)?,
                1 => return Err(self.source.malformed("a list with its metadata twice")),
                2 => {
                    item.clear();
                    Decoder { source: self.source, buffer: &mut item, labels: self.labels }
                        .object(value, is_partial)?;
                    item.send_item(self.source.offset(), sink)?;
                }
                other => return Err(self.source.malformed(format!("a list with a field {other}"))),
            }
        }
        Ok(())
    }

    /// `ListMeta{selfLink 1, resourceVersion 2, continue 3, remainingItemCount 4}`.
    fn list_meta(&mut self, message: Value) -> Result<(), WireError> {
        let end = self.end(message)?;
        while let Some((field, value)) = self.field(end)? {
            match field {
                2 => self.buffer.resource_version = self.text(value)?,
                3 => self.buffer.continue_token = self.text(value)?,
                _ => self.skip(value)?,
            }
        }
        Ok(())
    }

    /// `ObjectMeta{name 1, namespace 3, uid 5, resourceVersion 6, deletionTimestamp 9, labels 11, ownerReferences 13,
    /// finalizers 14}`.
    fn object_meta(&mut self, message: Value) -> Result<(), WireError> {
        if let Some(labels) = self.labels {
            self.buffer.fields.resize(labels.paths().len(), Field::Absent);
        }
        let end = self.end(message)?;
        while let Some((field, value)) = self.field(end)? {
            match field {
                1 => self.buffer.name = self.text(value)?,
                3 => self.buffer.namespace = self.text(value)?,
                // Servers write this field even for an empty UID. Without the field, the UID stays unknown and the
                // object counts as corrupted.
                5 => {
                    let uid = self.text(value)?;
                    self.buffer.set_uid(uid);
                }
                6 => self.buffer.resource_version = self.text(value)?,
                9 => {
                    self.buffer.being_deleted = true;
                    let end = self.end(value)?;
                    self.source.skip(end - self.source.offset())?;
                }
                11 if self.labels.is_some() => self.label(value)?,
                13 => self.owner_reference(value)?,
                14 => {
                    let start = self.buffer.text_len();
                    let finalizer = self.text(value)?;
                    self.buffer.push_finalizer(finalizer, start);
                }
                _ => self.skip(value)?,
            }
        }
        Ok(())
    }

    /// An entry of a map: `{key 1, value 2}`.
    fn label(&mut self, message: Value) -> Result<(), WireError> {
        let end = self.end(message)?;
        let (start, mut key, mut text) = (self.buffer.text_len(), Span::default(), Span::default());
        while let Some((field, value)) = self.field(end)? {
            match field {
                1 => key = self.text(value)?,
                2 => text = self.text(value)?,
                _ => self.skip(value)?,
            }
        }
        self.buffer.take_label(self.labels.map_or(&[], Fields::paths), key, text, start);
        Ok(())
    }

    /// `OwnerReference{kind 1, name 3, uid 4, apiVersion 5, controller 6, blockOwnerDeletion 7}`.
    fn owner_reference(&mut self, message: Value) -> Result<(), WireError> {
        let end = self.end(message)?;
        let (start, mut owner) = (self.buffer.text_len(), OwnerSpans::default());
        while let Some((field, value)) = self.field(end)? {
            match field {
                1 => owner.kind = self.text(value)?,
                3 => owner.name = self.text(value)?,
                4 => owner.uid = self.text(value)?,
                5 => owner.api_version = self.text(value)?,
                6 => owner.controller = Some(self.number(value)? != 0),
                7 => owner.block_owner_deletion = Some(self.number(value)? != 0),
                _ => self.skip(value)?,
            }
        }
        self.buffer.push_owner(owner, start);
        Ok(())
    }

    /// `Status{message 3, reason 4, details 5, code 6}`, `StatusDetails{name 1, group 2, kind 3, retryAfterSeconds 5,
    /// uid 6}`.
    fn status(&mut self, message: Value) -> Result<(), WireError> {
        let end = self.end(message)?;
        let mut status = Status { is_status: true, ..Status::default() };
        while let Some((field, value)) = self.field(end)? {
            match field {
                3 => status.message = self.string(value)?,
                4 => status.reason = self.string(value)?,
                5 => {
                    let end = self.end(value)?;
                    while let Some((field, value)) = self.field(end)? {
                        match field {
                            1 => status.name = self.string(value)?,
                            2 => status.group = self.string(value)?,
                            3 => status.kind = self.string(value)?,
                            5 => {
                                let seconds = u32::try_from(self.number(value)?).unwrap_or(0);
                                status.retry_after =
                                    (seconds > 0).then(|| Duration::from_secs(u64::from(seconds)));
                            }
                            6 => status.uid = self.string(value)?,
                            _ => self.skip(value)?,
                        }
                    }
                }
                6 => status.code = u16::try_from(self.number(value)?).unwrap_or(0),
                _ => self.skip(value)?,
            }
        }
        self.buffer.status = Some(fit_to_show(status));
        Ok(())
    }

    /// Returns the next field of the message that ends at offset `end`, or `None` if no field is left.
    #[inline]
    fn field(&mut self, end: u64) -> Result<Option<(u64, Value)>, WireError> {
        const SHORT: u8 = 0x80;
        // Fast path for a one-byte tag and a one-byte length that are already buffered. This covers nearly every field.
        if let [tag, length, ..] = *self.source.buffered()
            && tag & 7 == 2
            && tag < SHORT
            && length < SHORT
            && 2 + u64::from(length) <= end - self.source.offset()
        {
            self.source.consume(2);
            return Ok(Some((u64::from(tag >> 3), Value::Bytes(u64::from(length)))));
        }
        self.any_field(end)
    }

    fn any_field(&mut self, end: u64) -> Result<Option<(u64, Value)>, WireError> {
        if self.source.offset() == end || (end == OPEN_END && self.source.at_end()?) {
            return Ok(None);
        }
        let tag = self.varint(end)?;
        let value = match tag & 7 {
            0 => Value::Varint(self.varint(end)?),
            1 => Value::Fixed(8),
            2 => Value::Bytes(self.varint(end)?),
            5 => Value::Fixed(4),
            other => {
                let what = format!("wire type {other}, which Kubernetes does not write");
                return Err(self.source.malformed(what));
            }
        };
        if let Value::Bytes(length) | Value::Fixed(length) = value
            && length > LENGTH_LIMIT.min(end - self.source.offset())
        {
            return Err(self.source.malformed("a field that is longer than the message around it"));
        }
        Ok(Some((tag >> 3, value)))
    }

    #[inline]
    fn varint(&mut self, end: u64) -> Result<u64, WireError> {
        // Fast path for a varint of one or two bytes that is already buffered. This covers nearly every number.
        let left = end - self.source.offset();
        match *self.source.buffered() {
            [byte, ..] if byte < 0x80 && 1 <= left => {
                self.source.consume(1);
                Ok(u64::from(byte))
            }
            [low, high, ..] if 0x80 <= low && high < 0x80 && 2 <= left => {
                self.source.consume(2);
                Ok(u64::from(low & 0x7f) | u64::from(high) << 7)
            }
            _ => self.long_varint(end),
        }
    }

    fn long_varint(&mut self, end: u64) -> Result<u64, WireError> {
        let mut value = 0;
        for shift in (0..64).step_by(7) {
            if self.source.offset() == end {
                return Err(self.source.malformed("a number that ends behind the message around it"));
            }
            let byte = self.source.byte()?;
            value |= u64::from(byte & 0x7f) << shift;
            if byte < 0x80 {
                return Ok(value);
            }
        }
        Err(self.source.malformed("a number of more than ten bytes"))
    }

    /// Reads a string into the buffer. If the value does not fit or is not a string, skips it and marks the object as
    /// malformed. A string of [`METADATA_BYTES_MAX`] or more is an error.
    fn text(&mut self, value: Value) -> Result<Span, WireError> {
        let Value::Bytes(length) = value else {
            self.skip_wrong_type(value)?;
            return Ok(Span::default());
        };
        if !self.buffer.fits(length) {
            self.skip_too_long(length)?;
            return Ok(Span::default());
        }
        self.buffer.read_text(self.source, length as usize)
    }

    /// Reads a string that must be valid UTF-8.
    fn string(&mut self, value: Value) -> Result<String, WireError> {
        let text = self.text(value)?;
        self.buffer.text(text, self.source.offset()).map(String::from)
    }

    /// Returns the offset at which an embedded message ends. A value of another type is skipped and counts as an empty
    /// message.
    fn end(&mut self, value: Value) -> Result<u64, WireError> {
        if let Value::Bytes(length) = value {
            return Ok(self.source.offset() + length);
        }
        self.skip_wrong_type(value)?;
        Ok(self.source.offset())
    }

    /// Reads a varint. A value of another type counts as 1, so that a malformed `blockOwnerDeletion` is treated as
    /// `true`.
    fn number(&mut self, value: Value) -> Result<u64, WireError> {
        if let Value::Varint(number) = value {
            return Ok(number);
        }
        self.skip_wrong_type(value)?;
        Ok(1)
    }

    #[cold]
    fn skip_wrong_type(&mut self, value: Value) -> Result<(), WireError> {
        self.buffer.malformed = Some(Malformed::WrongType);
        self.skip(value)
    }

    #[cold]
    fn skip_too_long(&mut self, length: u64) -> Result<(), WireError> {
        if METADATA_BYTES_MAX as u64 <= length {
            return Err(self.source.malformed(super::OVER_LIMIT));
        }
        self.buffer.malformed = Some(Malformed::TooLarge);
        self.source.skip(length)
    }

    fn skip(&mut self, value: Value) -> Result<(), WireError> {
        match value {
            Value::Varint(_) => Ok(()),
            Value::Bytes(length) | Value::Fixed(length) => self.source.skip(length),
        }
    }
}
