//! Parses whole objects that serde_json may refuse.
//!
//! The API server stores up to 10,000 levels of nesting, and serde_json reads 127. A higher limit would let one object
//! overflow the stack. `managedFields` are stored as raw JSON, so they can also have invalid UTF-8 or huge numbers.

use std::collections::BTreeMap;

use serde_json::value::RawValue;
use serde_json::{Map, Value};

/// The key that marks a stub.
const STUB_KEY: &str = "gc-daemon/unreadable";

/// The fields of a mapping. serde_json skips over their values without recursion.
type RawFields<'a> = BTreeMap<String, &'a RawValue>;

/// Parses an object. If only its `managedFields` cannot be parsed, the result lacks them, like the output of kubectl.
///
/// # Errors
///
/// If the text is not JSON, or another field cannot be parsed.
pub fn parse_object(json: &[u8]) -> serde_json::Result<Value> {
    serde_json::from_slice(json).or_else(|error| without_managed_fields(json).ok_or(error))
}

/// Like [`parse_object`], but returns a *stub* for an object whose contents cannot be parsed. A stub has only
/// `apiVersion`, `kind` and `metadata`, so the caller must check [`is_stub`] before it saves or sends the result.
///
/// # Errors
///
/// If the text is not JSON, or has no readable metadata.
pub fn parse_object_or_stub(json: &[u8]) -> serde_json::Result<Value> {
    parse_object(json).or_else(|error| stub(json).ok_or(error))
}

/// Whether [`parse_object_or_stub`] has left out the contents of this object.
pub fn is_stub(object: &Value) -> bool {
    object.get(STUB_KEY).is_some()
}

fn without_managed_fields(json: &[u8]) -> Option<Value> {
    // Go's decoder replaces invalid UTF-8 in the same way.
    let text = String::from_utf8_lossy(json);
    let mut fields: RawFields<'_> = serde_json::from_str(&text).ok()?;
    let metadata = metadata_of(&fields)?;
    fields.insert("metadata".into(), &metadata);
    // The levels are counted from the top of the object, so that a saved copy can be parsed again.
    serde_json::from_str(&serde_json::to_string(&fields).ok()?).ok()
}

fn stub(json: &[u8]) -> Option<Value> {
    let text = String::from_utf8_lossy(json);
    let fields: RawFields<'_> = serde_json::from_str(&text).ok()?;
    let mut stub = Map::new();
    stub.insert(STUB_KEY.into(), true.into());
    stub.insert("metadata".into(), serde_json::from_str(metadata_of(&fields)?.get()).ok()?);
    // The items of a list can lack their type.
    for key in ["apiVersion", "kind"] {
        if let Some(field) = fields.get(key) {
            stub.insert(key.into(), serde_json::from_str(field.get()).ok()?);
        }
    }
    Some(stub.into())
}

/// The metadata without `managedFields`.
fn metadata_of(object: &RawFields<'_>) -> Option<Box<RawValue>> {
    let mut metadata: RawFields<'_> = serde_json::from_str(object.get("metadata")?.get()).ok()?;
    metadata.remove("managedFields");
    serde_json::value::to_raw_value(&metadata).ok()
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    fn unparsable_values() -> [Vec<u8>; 4] {
        let nested = |levels: usize| ("[".repeat(levels) + &"]".repeat(levels)).into_bytes();
        [nested(127), nested(10_000), b"1e999".into(), br#""\ud800""#.into()]
    }

    #[test]
    fn x10_unparsable_managed_fields_are_left_out() {
        for value in unparsable_values().into_iter().chain([b"\"\xff\"".into()]) {
            let json = [br#"{"spec":1,"metadata":{"name":"a","managedFields":"#, &*value, b"}}"].concat();
            assert_eq!(parse_object(&json).unwrap(), json!({"spec": 1, "metadata": {"name": "a"}}));
        }
    }

    #[test]
    fn x10_unparsable_contents_never_count_as_whole() {
        for value in unparsable_values() {
            let json = [br#"{"kind":"A","metadata":{"name":"a"},"spec":"#, &*value, b"}"].concat();
            assert!(parse_object(&json).is_err());
            let stub = parse_object_or_stub(&json).unwrap();
            assert!(is_stub(&stub));
            assert_eq!(stub["metadata"]["name"], "a");
        }
    }

    #[test]
    fn x10_truncated_object_is_no_stub() {
        assert!(parse_object_or_stub(br#"{"metadata":{"name":"a"},"spec":{"#).is_err());
    }
}
