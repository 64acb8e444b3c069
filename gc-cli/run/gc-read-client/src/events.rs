//! Decodes the events of a watch.

use std::collections::BTreeMap;
use std::io::{self, BufRead, BufReader, Read};

use gc_api::{ApiResource, Error, parse_object_or_stub};
use gc_client::watch_error;
use gc_read::{Event, Events};
use serde_json::Value;
use serde_json::value::RawValue;

/// `request` names the watch in errors.
pub(crate) fn decode<'a>(stream: impl Read + 'a, resource: &ApiResource, request: String) -> Events<'a> {
    let resource = resource.clone();
    Box::new(BufReader::new(stream).split(b'\n').map(move |line| {
        let event = line.and_then(|line| parse(&line).map_err(io::Error::other));
        let mut event =
            event.map_err(|cause| Error::Decode { request: request.clone(), cause: cause.to_string() })?;
        if event.kind == "ERROR" {
            return Err(watch_error(&event.object.to_string()));
        }
        if event.object["kind"] == "PartialObjectMetadata" {
            event.object["apiVersion"] = resource.api_version().into();
            event.object["kind"] = resource.kind.as_str().into();
            // These are most of the metadata, and say nothing about a deletion.
            event.object.pointer_mut("/metadata/managedFields").map(Value::take);
        }
        Ok(event)
    }))
}

/// An unreadable object becomes a stub, so that it hides no later event.
fn parse(line: &[u8]) -> serde_json::Result<Event> {
    let text = String::from_utf8_lossy(line);
    let fields: BTreeMap<String, &RawValue> = serde_json::from_str(&text)?;
    let field = |key: &str| fields.get(key).map_or("null", |value| value.get());
    let kind = serde_json::from_str(field("type"))?;
    let object = parse_object_or_stub(field("object").as_bytes())?;
    Ok(Event { kind, object })
}
