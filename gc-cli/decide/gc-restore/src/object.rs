//! Reads and changes objects as JSON, whatever shape a file gives them.

use gc_api::ObjectExt;
use gc_api::json::items;
use serde_json::{Map, Value, json};

/// Whether an object cannot have both owner references: they name the same owner, or two controllers.
pub(crate) fn conflict(first: &Value, second: &Value) -> bool {
    first["uid"] == second["uid"] || first["controller"] == true && second["controller"] == true
}

/// Adds a reference, unless the object has this owner or another controller already.
pub(crate) fn add_reference(references: &mut Vec<Value>, new: Value) {
    if !references.iter().any(|it| conflict(it, &new)) {
        references.push(new);
    }
}

/// Whether both are the same object, and not only objects with the same name.
pub(crate) fn is_same(saved: &Value, live: &Value) -> bool {
    !saved.uid().is_empty() && saved.uid() == live.uid()
}

/// Whether `value` is null, or a collection without elements.
pub(crate) fn is_empty(value: &Value) -> bool {
    value.is_null()
        || value.as_array().is_some_and(Vec::is_empty)
        || value.as_object().is_some_and(Map::is_empty)
}

/// Removes `keys` from the mapping at the JSON pointer `parent`.
pub(crate) fn remove(object: &mut Value, parent: &str, keys: &[&str]) {
    if let Some(fields) = object.pointer_mut(parent).and_then(Value::as_object_mut) {
        fields.retain(|key, _| !keys.contains(&key.as_str()));
    }
}

/// Sets the field at `path`, and creates the mappings that lead to it.
pub(crate) fn set(object: &mut Value, path: &[&str], value: impl Into<Value>) {
    let mut place = object;
    for key in path {
        if !place.is_object() {
            *place = Map::new().into();
        }
        place = &mut place[*key];
    }
    *place = value.into();
}

/// Whether `whole` has everything that `part` has. It may have more fields, such as default values.
pub(crate) fn contains(whole: &Value, part: &Value) -> bool {
    match (whole, part) {
        (_, Value::Null) => true,
        (_, Value::Object(fields)) => fields.iter().all(|(key, part)| contains(&whole[key], part)),
        (_, Value::Array(parts)) => {
            let wholes = items(whole);
            wholes.len() == parts.len() && wholes.iter().zip(parts).all(|(whole, part)| contains(whole, part))
        }
        _ => whole == part,
    }
}

/// The JSON merge patch that turns `from` into `to`.
pub(crate) fn merge_patch(from: &Value, to: &Value) -> Value {
    let (Some(old), Some(new)) = (from.as_object(), to.as_object()) else { return to.clone() };
    let changed = old.keys().chain(new.keys()).filter(|key| from[key] != to[key]);
    changed.map(|key| (key.clone(), merge_patch(&from[key], &to[key]))).collect::<Map<_, _>>().into()
}

/// A patch that changes nothing yet, and applies only to this version of `live`.
pub(crate) fn patch_for(live: &Value) -> Value {
    json!({"metadata": {"uid": live["metadata"]["uid"], "resourceVersion": live["metadata"]["resourceVersion"]}})
}
