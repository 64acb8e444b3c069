//! Reads JSON with serde_json, one object at a time.
//!
//! Keys may come in any order, and `null` means the same as an absent field, as in Go.

mod stream;

use std::borrow::Cow;
use std::collections::BTreeMap;
use std::fmt;
use std::io::Read;

use serde::Deserialize;
use serde::de::{Deserializer, IgnoredAny, MapAccess, SeqAccess, Visitor};
use serde_json::value::RawValue;

use super::meta_buffer::{METADATA_BYTES_MAX, MetaBuffer, OwnerSpans, Span};
use super::source::Source;
use super::{ItemSink, OVER_LIMIT, WireError};
use crate::wire::fields::{FIELD_BYTES_MAX, FIELDS_MAX};
use crate::wire::status::parse_status;
use crate::{Field, Fields, Malformed};
use stream::{expect, has_next, next_byte, next_object, next_value, skip_space};

/// An unparsed value, or `None` if it is null or absent. Parsing is deferred so that a value of the wrong type marks
/// one object as malformed instead of failing the whole list.
type Raw<'a> = Option<&'a RawValue>;

/// The keys that Kubernetes defines in the metadata of objects and lists.
const METADATA_KEYS: &str = "annotations clusterName continue creationTimestamp deletionGracePeriodSeconds \
    deletionTimestamp finalizers generateName generation initializers labels managedFields name namespace ownerReferences \
    remainingItemCount resourceVersion selfLink uid";

/// Reads an object or a Status, after which the stream must end.
pub(super) fn read_object<R: Read>(
    source: &mut Source<R>,
    buffer: &mut MetaBuffer,
    fields: Option<&Fields>,
) -> Result<(), WireError> {
    let result = parse_object(&valid_text(next_object(source, "an object")?), buffer, fields);
    result.map_err(|error| invalid(source, &error))?;
    expect_end(source)
}

/// Reads a list or a Status, after which the stream must end.
pub(super) fn read_list<R: Read>(
    source: &mut Source<R>,
    list: &mut MetaBuffer,
    fields: Option<&Fields>,
    sink: ItemSink<'_>,
) -> Result<(), WireError> {
    // The items are decoded as they arrive. The list's other members, such as `kind` and `metadata`, are collected in
    // `rest` and parsed together at the end.
    let mut rest = b"{".to_vec();
    let (mut has_items, mut is_first) = (false, true);
    expect(source, b'{', "a list")?;
    while has_next(source, &mut is_first, b'}')? {
        let key = next_value(source)?.to_vec();
        expect(source, b':', "a colon")?;
        if key == b"\"items\"" {
            has_items = true;
            read_items(source, fields, sink)?;
            continue;
        }
        let separator: &[u8] = if rest == b"{" { b"" } else { b"," };
        for part in [separator, &key, b":", next_value(source)?] {
            rest.extend_from_slice(part);
        }
        if METADATA_BYTES_MAX < rest.len() {
            return Err(source.malformed(OVER_LIMIT));
        }
    }
    rest.push(b'}');
    parse_object(&valid_text(&rest), list, None).map_err(|error| invalid(source, &error))?;
    if !has_items && list.status.is_none() {
        return Err(source.malformed("a list without items"));
    }
    expect_end(source)
}

fn read_items<R: Read>(
    source: &mut Source<R>,
    fields: Option<&Fields>,
    sink: ItemSink<'_>,
) -> Result<(), WireError> {
    if next_byte(source)? == b'n' {
        let null = serde_json::from_slice::<()>(next_value(source)?);
        return null.map_err(|error| invalid(source, &error));
    }
    let (mut item, mut is_first) = (MetaBuffer::default(), true);
    expect(source, b'[', "a list of objects")?;
    while has_next(source, &mut is_first, b']')? {
        item.clear();
        let result = parse_object(&valid_text(next_object(source, "an object")?), &mut item, fields);
        result.map_err(|error| invalid(source, &error))?;
        item.send_item(source.offset(), sink)?;
    }
    Ok(())
}

/// Reads `{"type": …, "object": …}`. Returns false at the end of the stream.
pub(super) fn read_event<R: Read>(
    source: &mut Source<R>,
    buffer: &mut MetaBuffer,
    fields: Option<&Fields>,
) -> Result<bool, WireError> {
    if skip_space(source)?.is_none() {
        return Ok(false);
    }
    let result = parse_event(&valid_text(next_object(source, "a watch event")?), buffer, fields);
    let has_object = result.map_err(|error| invalid(source, &error))?;
    if has_object { Ok(true) } else { Err(source.malformed("a watch event without an object")) }
}

fn expect_end<R: Read>(source: &mut Source<R>) -> Result<(), WireError> {
    match skip_space(source)? {
        Some(_) => Err(source.malformed("something follows the end of the document")),
        None => Ok(()),
    }
}

fn invalid<R: Read>(source: &Source<R>, error: &serde_json::Error) -> WireError {
    source.malformed(format!("JSON: {error}"))
}

/// Replaces each invalid UTF-8 sequence with the JSON escape `\ud800`, so that serde_json can parse the document. The
/// escape is an unpaired surrogate, which decodes to invalid UTF-8 again, so the damaged string is still detected.
fn valid_text(json: &[u8]) -> Cow<'_, str> {
    if let Ok(text) = std::str::from_utf8(json) {
        return Cow::Borrowed(text);
    }
    let escape = |invalid: &[u8]| if invalid.is_empty() { "" } else { "\\ud800" };
    json.utf8_chunks().flat_map(|chunk| [chunk.valid(), escape(chunk.invalid())]).collect()
}

/// Parses a watch event into `buffer`. Returns false if the event has no object.
fn parse_event(json: &str, buffer: &mut MetaBuffer, fields: Option<&Fields>) -> serde_json::Result<bool> {
    let [event_type, object] = members(json, ["type", "object"])?;
    let Some(object) = object else { return Ok(false) };
    buffer.event_type = read_string(event_type, buffer);
    parse_object(object.get(), buffer, fields)?;
    Ok(true)
}

/// Parses an object, a Status, or a list without its items.
fn parse_object(json: &str, buffer: &mut MetaBuffer, fields: Option<&Fields>) -> serde_json::Result<()> {
    let [api_version, kind, metadata] = members(json, ["apiVersion", "kind", "metadata"])?;
    buffer.api_version = read_string(api_version, buffer);
    buffer.kind = read_string(kind, buffer);
    if buffer.is_status() {
        buffer.status = Some(parse_status(0, None, json.as_bytes()));
        return Ok(());
    }
    if let Some(metadata) = metadata {
        parse_metadata(metadata.get(), buffer)?;
    }
    if let Some(fields) = fields {
        buffer.fields = read_fields(json, fields.paths())?;
    }
    Ok(())
}

/// Reads the values at `paths`. The object can be large, so it is scanned only once to find the top-level key of every
/// path.
fn read_fields(object: &str, paths: &[Vec<String>]) -> serde_json::Result<Vec<Field>> {
    let first_key = |index: usize| paths.get(index).and_then(|path| path.first()).map_or("", String::as_str);
    let keys: [&str; FIELDS_MAX] = std::array::from_fn(first_key);
    let found = members(object, keys)?;
    // `path[1..]` cannot panic, because `Fields::new` rejects empty paths.
    Ok(paths.iter().zip(found).map(|(path, value)| read_field(value, &path[1..])).collect())
}

fn read_field(value: Raw<'_>, path: &[String]) -> Field {
    let Some(json) = value.map(RawValue::get) else { return Field::Absent };
    match path {
        [] if FIELD_BYTES_MAX < json.len() => Field::TooLarge,
        [] => serde_json::from_str(json).map_or(Field::TooLarge, Field::Value),
        [key, rest @ ..] if json.starts_with('{') => {
            members(json, [key.as_str()]).map_or(Field::TooLarge, |[value]| read_field(value, rest))
        }
        _ => Field::Absent,
    }
}

/// Parses the `metadata` member of an object or of a list. It looks for the keys of both, so the caller need not say
/// which one it is.
fn parse_metadata(json: &str, buffer: &mut MetaBuffer) -> serde_json::Result<()> {
    let keys = [
        "name",
        "namespace",
        "uid",
        "resourceVersion",
        "continue",
        "deletionTimestamp",
        "finalizers",
        "ownerReferences",
    ];
    let [name, namespace, uid, version, continue_token, deletion_timestamp, finalizers, owners] =
        members(json, keys)?;
    buffer.has_metadata = true;
    buffer.name = read_string(name, buffer);
    buffer.namespace = read_string(namespace, buffer);
    let uid_text = read_string(uid, buffer);
    buffer.set_uid(uid_text);
    buffer.resource_version = read_string(version, buffer);
    buffer.continue_token = read_string(continue_token, buffer);
    buffer.being_deleted = deletion_timestamp.is_some();
    for_each(finalizers, buffer, |finalizer, buffer| {
        let start = buffer.text_len();
        let finalizer = read_string(Some(finalizer), buffer);
        buffer.push_finalizer(finalizer, start);
    });
    for_each(owners, buffer, parse_owner_reference);
    if uid.is_none() {
        // A missing `uid` normally means that the UID is empty. But if there is an unknown key, it may be a corrupted
        // `uid`, so the UID counts as unknown.
        buffer.is_uid_known = buffer.malformed.is_none() && !has_unknown_key(json)?;
    }
    Ok(())
}

fn has_unknown_key(metadata: &str) -> serde_json::Result<bool> {
    let members: BTreeMap<Text<'_>, IgnoredAny> = serde_json::from_str(metadata)?;
    let is_known = |Text(key): &Text<'_>| METADATA_KEYS.split(' ').any(|known| known.as_bytes() == &**key);
    Ok(!members.keys().all(is_known))
}

fn parse_owner_reference(json: &RawValue, buffer: &mut MetaBuffer) {
    let keys = ["apiVersion", "kind", "name", "uid", "controller", "blockOwnerDeletion"];
    let Ok([api_version, kind, name, uid, controller, block_owner_deletion]) = members(json.get(), keys)
    else {
        if json.get() != "null" {
            buffer.malformed = Some(Malformed::WrongType);
        }
        return;
    };
    let start = buffer.text_len();
    let owner = OwnerSpans {
        api_version: read_string(api_version, buffer),
        kind: read_string(kind, buffer),
        name: read_string(name, buffer),
        uid: read_string(uid, buffer),
        controller: read_bool(controller, buffer),
        block_owner_deletion: read_bool(block_owner_deletion, buffer),
    };
    buffer.push_owner(owner, start);
}

/// Reads `controller` or `blockOwnerDeletion`. A non-boolean value counts as true, because blocking the owner's
/// deletion is the safer choice.
fn read_bool(json: Raw<'_>, buffer: &mut MetaBuffer) -> Option<bool> {
    let json = json?.get();
    if !matches!(json, "true" | "false") {
        buffer.malformed = Some(Malformed::WrongType);
    }
    Some(json != "false")
}

/// Reads a string into the buffer; null counts as an empty string. If the value is too large or not a string, skips it
/// and marks the object as malformed.
fn read_string(json: Raw<'_>, buffer: &mut MetaBuffer) -> Span {
    let Some(json) = json.filter(|json| json.get() != "null") else { return Span::default() };
    let span = serde_json::from_str(json.get()).map(|Text(text)| buffer.add_text(&text));
    match span {
        Ok(Some(span)) => return span,
        Ok(None) => buffer.malformed = Some(Malformed::TooLarge),
        Err(_) => buffer.malformed = Some(Malformed::WrongType),
    }
    Span::default()
}

/// Returns the values of `keys` in the JSON `object`. If a key is repeated, the last value wins.
fn members<'a, const N: usize>(object: &'a str, keys: [&str; N]) -> serde_json::Result<[Raw<'a>; N]> {
    serde_json::Deserializer::from_str(object).deserialize_map(MembersVisitor(keys))
}

struct MembersVisitor<'k, const N: usize>([&'k str; N]);

impl<'de, const N: usize> Visitor<'de> for MembersVisitor<'_, N> {
    type Value = [Raw<'de>; N];

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an object")
    }

    fn visit_map<A: MapAccess<'de>>(self, mut members: A) -> Result<[Raw<'de>; N], A::Error> {
        let mut values = [None; N];
        while let Some(Text(key)) = members.next_key()? {
            let is_wanted = |(wanted, _): &(&&str, &mut Raw<'_>)| wanted.as_bytes() == &*key;
            let mut wanted = self.0.iter().zip(&mut values).filter(is_wanted).peekable();
            if wanted.peek().is_none() {
                members.next_value::<IgnoredAny>()?;
                continue;
            }
            let found = members.next_value()?;
            wanted.for_each(|(_, value)| *value = found);
        }
        Ok(values)
    }
}

/// A string or key, unescaped. It is read as bytes, since serde_json refuses text with unpaired surrogates.
#[derive(PartialEq, Eq, PartialOrd, Ord, Deserialize)]
#[serde(transparent)]
struct Text<'a>(#[serde(borrow)] Cow<'a, [u8]>);

/// Calls `read` with each element of an array. A value of another type makes the object malformed.
fn for_each(array: Raw<'_>, buffer: &mut MetaBuffer, read: impl FnMut(&RawValue, &mut MetaBuffer)) {
    let Some(array) = array else { return };
    let elements = ElementsVisitor { buffer: &mut *buffer, read };
    if serde_json::Deserializer::from_str(array.get()).deserialize_seq(elements).is_err() {
        buffer.malformed = Some(Malformed::WrongType);
    }
}

/// Visits the elements of an array without collecting them, since a tenant can store an object with half a million
/// finalizers.
struct ElementsVisitor<'b, F> {
    buffer: &'b mut MetaBuffer,
    read: F,
}

impl<'de, F: FnMut(&RawValue, &mut MetaBuffer)> Visitor<'de> for ElementsVisitor<'_, F> {
    type Value = ();

    fn expecting(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str("an array")
    }

    fn visit_seq<A: SeqAccess<'de>>(mut self, mut elements: A) -> Result<(), A::Error> {
        while let Some(element) = elements.next_element::<&RawValue>()? {
            (self.read)(element, self.buffer);
        }
        Ok(())
    }
}
