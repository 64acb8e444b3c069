//! A fuzz target for the extraction of selected fields from streamed JSON.

use std::io::Read;
use std::ops::ControlFlow;

use gc_client::wire::{self, Format, WireError, WireEvent};
use gc_client::{Field, Fields, ObjectMeta};
use serde_json::Value;

use super::wire::{WORDS, places, recorded, same_in_pieces};
use super::{Memory, Target, ensure, outline};
use crate::conversation::read_watch;

const PATHS: &[&[&str]] = &[
    &["status", "conditions"],
    &["status", "state", "phase"],
    &["spec", "ttlSecondsAfterFinished"],
    &["spec"],
    &["a"],
    &["a", "a", "a"],
    &["data", "a"],
    &["metadata", "annotations", "a"],
    &["metadata", "labels"],
];

const JOBS: &[&str] = &[
    r#"{"metadata":{"name":"a","uid":"u","labels":{"a":"b"}},"spec":{"ttlSecondsAfterFinished":5,"template":{}},"status":{"conditions":[{"type":"Complete","status":"True"}]}}"#,
    r#"{"status":{"state":{"phase":"Completed"}},"a":{"a":{"a":[1,-2,3.5,null,true]}},"metadata":{"annotations":{"a":"\u00e9"}}}"#,
    r#"{"metadata":{"resourceVersion":"7"},"items":[{"metadata":{"uid":"u"},"status":{"state":{"phase":"x"}}},{"metadata":{"uid":"v"},"spec":1}]}"#,
    r#"{"type":"MODIFIED","object":{"metadata":{"uid":"u"},"status":{"state":{"phase":"x"}}}}{"type":"DELETED","object":{"metadata":{"uid":"u"},"a":{"a":1}}}"#,
];

/// Fuzzes the extraction of selected fields from objects, lists and watches.
pub(super) const FIELDS: Target = Target {
    name: "fields",
    promise: "the requested fields have the values of the document, however its bytes are split, and change nothing else",
    corpus: || {
        let answers = recorded(|value| value.get("items").is_some() || value.get("metadata").is_some());
        answers.iter().map(String::as_str).chain(JOBS.iter().copied()).map(Vec::from).collect()
    },
    words: WORDS,
    memory: Memory { fixed_bytes: 512 << 10, per_input_byte: 2_000 },
    check,
};

/// The result of decoding one response. The error is converted to text, so that results can be compared.
type Outcome<T> = Result<T, String>;

/// Objects with their selected fields, and how the list or watch ended.
type Sequence = (Vec<(ObjectMeta, Vec<Field>)>, Outcome<()>);

fn object(fields: &Fields, reader: impl Read) -> Outcome<(ObjectMeta, Vec<Field>)> {
    wire::read_object_fields(Format::Json, reader, Some(fields)).map_err(|error| match error {
        WireError::Status(status) => format!("{status:?}"),
        other => other.to_string(),
    })
}

fn list(fields: &Fields, reader: impl Read) -> Sequence {
    let mut objects = Vec::new();
    let end = wire::read_list(Format::Json, reader, Some(fields), &mut |meta| {
        objects.push((meta.to_owned(), meta.fields.to_vec()));
        ControlFlow::Continue(())
    });
    (objects, end.map(|_| ()).map_err(|error| error.to_string()))
}

fn watch(fields: &Fields, reader: impl Read) -> Sequence {
    let (objects, end) = read_watch(Format::Json, reader, Some(fields.clone()), |event| match event {
        WireEvent::Added(meta) | WireEvent::Modified(meta) | WireEvent::Deleted(meta) => {
            Some((meta.to_owned(), meta.fields.to_vec()))
        }
        WireEvent::Bookmark(_) | WireEvent::Error(_) => None,
    });
    (objects.into_iter().flatten().collect(), end)
}

fn check(input: &[u8]) -> Result<String, String> {
    let fields = Fields::new(PATHS.iter().map(|path| path.iter().copied()))?;
    let object = &same_in_pieces(input, |reader| object(&fields, reader))?;
    let list = same_in_pieces(input, |reader| list(&fields, reader))?;
    let watch = same_in_pieces(input, |reader| watch(&fields, reader))?;
    for at in places(input) {
        let cut = self::list(&fields, &input[..at]);
        // A truncated list must fail to decode, or yield the same objects (if the cut is after the list's end).
        let is_expected = cut.1.is_err() || cut.0 == list.0;
        ensure(is_expected, || format!("cut after {at} bytes: {cut:?} and not {list:?}"))?;
    }
    if let Ok((meta, values)) = object {
        let plain = wire::read_object(Format::Json, input).map_err(|error| error.to_string());
        ensure(plain.as_ref() == Ok(meta), || format!("without fields {plain:?}, with them {meta:?}"))?;
        as_in_the_document(input, values)?;
    }
    let plain = super::wire::list(Format::Json, input);
    let metas: Vec<&ObjectMeta> = list.0.iter().map(|(meta, _)| meta).collect();
    // The decoded metadata must be the same with and without selected fields. Compare only the objects that were
    // decoded both times: one pass may stop at an invalid value (such as a bad number) that the other pass skips.
    let shorter = metas.len().min(plain.0.len());
    ensure(plain.0.iter().take(shorter).eq(metas.into_iter().take(shorter)), || {
        format!("without fields {plain:?}, with them {list:?}")
    })?;
    let found =
        object.as_ref().map_or(0, |(_, values)| values.iter().filter(|f| **f != Field::Absent).count());
    let error_text = |end: &Outcome<()>| end.as_ref().err().map(|error| outline(error)).unwrap_or_default();
    Ok(format!("{found} {} {} {} {}", list.0.len(), error_text(&list.1), watch.0.len(), error_text(&watch.1)))
}

/// Checks that the extracted `values` equal those that serde_json finds in `input`. Skips paths in `metadata`, where
/// the decoder reads every occurrence of a duplicate key but serde_json keeps only the last.
fn as_in_the_document(input: &[u8], values: &[Field]) -> Result<(), String> {
    let Ok(document) = serde_json::from_slice::<Value>(input) else { return Ok(()) };
    for (path, found) in PATHS.iter().zip(values) {
        if path.first() == Some(&"metadata") || *found == Field::TooLarge {
            continue;
        }
        let there = path.iter().try_fold(&document, |value, key| value.as_object()?.get(*key));
        let there = there.filter(|value| !value.is_null());
        ensure(found.value() == there, || format!("{path:?} is {there:?}, and {found:?} was read"))?;
    }
    Ok(())
}
