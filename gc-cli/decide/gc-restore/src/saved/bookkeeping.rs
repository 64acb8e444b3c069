//! The fields in which an operator records that it has handled an object.

use gc_api::json::text;
use serde_json::Value;

use crate::object::{is_empty, remove};

pub(crate) const OBSERVED_GENERATION: &str = "observedGeneration";

/// A new object begins at generation 1. With the saved `observedGeneration`, its operator would take it for handled, or
/// ignore the next changes. Some schemas require the field, and others forbid 0, so it is removed if `is_zero_refused`.
pub(crate) fn reset_generations(status: &mut Value, is_zero_refused: bool) {
    if let Some(fields) = status.as_object_mut() {
        if is_zero_refused {
            fields.remove(OBSERVED_GENERATION);
        }
        match fields.get_mut(OBSERVED_GENERATION) {
            Some(Value::Number(number)) => *number = 0.into(),
            Some(Value::String(text)) => *text = "0".into(),
            _ => {}
        }
        for field in fields.values_mut() {
            reset_generations(field, is_zero_refused);
        }
    }
    for element in status.as_array_mut().into_iter().flatten() {
        reset_generations(element, is_zero_refused);
    }
}

pub(crate) fn has_bookkeeping(object: &Value) -> bool {
    !bookkeeping(object).is_empty() || !is_empty(&object["status"]["kopf"])
}

/// Removes what makes an operator take the object for one that it has handled.
pub(crate) fn remove_bookkeeping(object: &mut Value) {
    let keys = bookkeeping(object);
    remove(object, "/metadata/annotations", &keys.iter().map(String::as_str).collect::<Vec<_>>());
    remove(object, "/status", &["kopf"]);
}

/// The annotations of the operator framework Kopf. An operator can choose their prefix, and users can have annotations
/// with the same one.
fn bookkeeping(object: &Value) -> Vec<String> {
    let annotations = &object["metadata"]["annotations"];
    let is_record = |(key, value): &(&String, &Value)| {
        let Some((prefix, name)) = key.split_once('/') else { return false };
        let is_kopf = prefix.split('.').any(|it| it == "kopf")
            || !annotations[format!("{prefix}/kopf-managed")].is_null();
        let is_progress =
            || serde_json::from_str::<Value>(text(value)).is_ok_and(|it| it["started"].is_string());
        name.starts_with("last-handled-configuration") || is_kopf && (name == "touch-dummy" || is_progress())
    };
    annotations.as_object().into_iter().flatten().filter(is_record).map(|(key, _)| key.clone()).collect()
}
