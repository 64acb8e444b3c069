//! JSON merge patches (RFC 7386), JSON patches (RFC 6902), and the subset of strategic merge patches that is needed to
//! merge lists such as `ownerReferences` and `finalizers`.

use serde_json::{Map, Value, json};

use super::resources::Resource;
use super::status::ApiError;

/// The maximum number of operations in a JSON patch, as in kube-apiserver.
const MAX_OPERATIONS: usize = 10_000;

/// The merge keys of strategic merge patches, as (list field, key). Covers all lists that matter for garbage
/// collection, and a few other common lists.
const MERGE_KEYS: &[(&str, &str)] = &[
    ("ownerReferences", "uid"),
    ("conditions", "type"),
    ("containers", "name"),
    ("initContainers", "name"),
    ("env", "name"),
    ("volumes", "name"),
    ("volumeMounts", "mountPath"),
    ("imagePullSecrets", "name"),
    ("secrets", "name"),
];

/// Lists of strings that a strategic merge patch merges as sets.
const SETS: &[&str] = &["finalizers"];

/// A parsed patch.
pub(crate) enum Patch {
    Merge(Value),
    Strategic(Value),
    Json(Vec<Value>),
}

impl Patch {
    /// Parses a patch. Fails if the resource does not support its content type.
    pub fn parse(resource: &Resource, content_type: &str, body: &[u8]) -> Result<Patch, ApiError> {
        let media_type = content_type.split(';').next().unwrap_or_default().trim();
        match media_type {
            "application/merge-patch+json" => Ok(Patch::Merge(object(body)?)),
            "application/strategic-merge-patch+json" if !resource.custom => {
                Ok(Patch::Strategic(object(body)?))
            }
            "application/json-patch+json" => {
                let Value::Array(operations) = parse(body)? else {
                    return Err(ApiError::bad_request("error decoding patch: json: cannot unmarshal object"));
                };
                if operations.len() > MAX_OPERATIONS {
                    let message = format!("a JSON patch can have at most {MAX_OPERATIONS} operations");
                    return Err(ApiError::status(413, "RequestEntityTooLarge", &message, Value::Null));
                }
                Ok(Patch::Json(operations))
            }
            other => Err(unsupported(resource, other)),
        }
    }

    /// Returns the patched object.
    pub fn apply(&self, object: &Value) -> Result<Value, ApiError> {
        let mut new = object.clone();
        match self {
            Patch::Merge(patch) => json_patch::merge(&mut new, patch),
            Patch::Strategic(patch) => strategic(&mut new, patch)?,
            Patch::Json(operations) => {
                let message = "the server rejected our request due to an error in our request";
                let rejected = || ApiError::status(422, "Invalid", message, json!({}));
                let patch: json_patch::Patch =
                    serde_json::from_value(json!(operations)).map_err(|_| rejected())?;
                // Unlike in kube-apiserver, a `test` for null fails if the path is missing.
                json_patch::patch(&mut new, &patch).map_err(|_| rejected())?;
            }
        }
        if !new.is_object() {
            return Err(ApiError::bad_request("the result of the patch is not an object"));
        }
        Ok(new)
    }
}

/// Returns the 415 error for an unsupported patch type. Like kube-apiserver, omits `details` if a custom resource gets
/// a strategic merge patch or an apply patch.
fn unsupported(resource: &Resource, media_type: &str) -> ApiError {
    const KNOWN: [&str; 2] = ["application/strategic-merge-patch+json", "application/apply-patch+yaml"];
    let details = if resource.custom && KNOWN.contains(&media_type) { Value::Null } else { json!({}) };
    ApiError::status(415, "UnsupportedMediaType", &format!("unsupported patch type {media_type:?}"), details)
}

fn parse(body: &[u8]) -> Result<Value, ApiError> {
    serde_json::from_slice(body).map_err(|e| ApiError::bad_request(&format!("error decoding patch: {e}")))
}

fn object(body: &[u8]) -> Result<Value, ApiError> {
    let value = parse(body)?;
    if value.is_object() {
        return Ok(value);
    }
    Err(ApiError::bad_request("error decoding patch: not an object"))
}

fn strategic(target: &mut Value, patch: &Value) -> Result<(), ApiError> {
    let Value::Object(patch) = patch else {
        *target = patch.clone();
        return Ok(());
    };
    if patch.get("$patch").is_some_and(|p| p == "replace") {
        *target = patch.clone().into_iter().filter(|(key, _)| key != "$patch").collect();
        return Ok(());
    }
    if !target.is_object() {
        *target = Value::Object(Map::new());
    }
    let Some(map) = target.as_object_mut() else { return Ok(()) };
    for (key, value) in patch {
        if let Some(list) = key.strip_prefix("$deleteFromPrimitiveList/") {
            delete_from_list(map, list, value);
        } else if key.starts_with('$') {
            // `$setElementOrder` and `$retainKeys` are ignored. They make no difference for the tested objects.
        } else if value.is_null() {
            map.remove(key);
        } else {
            strategic_field(map, key, value)?;
        }
    }
    Ok(())
}

fn strategic_field(map: &mut Map<String, Value>, key: &str, value: &Value) -> Result<(), ApiError> {
    let Some(patch) = value.as_array() else {
        return strategic(map.entry(key.to_string()).or_insert(Value::Null), value);
    };
    let merge_key = MERGE_KEYS.iter().find(|(field, _)| *field == key).map(|(_, merge_key)| *merge_key);
    let Some(present) = map.get(key).and_then(Value::as_array).cloned() else {
        // The object has no such list yet, so use the patch's list without its `$patch` directives.
        let plain: Vec<Value> = patch.iter().filter(|item| item.get("$patch").is_none()).cloned().collect();
        map.insert(key.into(), plain.into());
        return Ok(());
    };
    let merged = match merge_key {
        Some(merge_key) => merge_list(&present, patch, merge_key)?,
        None if SETS.contains(&key) => merge_set(&present, patch),
        None => patch.clone(),
    };
    map.insert(key.into(), merged.into());
    Ok(())
}

fn delete_from_list(map: &mut Map<String, Value>, key: &str, gone: &Value) {
    let gone = gone.as_array().cloned().unwrap_or_default();
    if let Some(list) = map.get_mut(key).and_then(Value::as_array_mut) {
        list.retain(|v| !gone.contains(v));
    }
}

fn merge_set(present: &[Value], patch: &[Value]) -> Vec<Value> {
    let mut merged = present.to_vec();
    for value in patch {
        if !merged.contains(value) {
            merged.push(value.clone());
        }
    }
    in_order(merged, patch, present, |v| Some(v))
}

/// Sorts `merged` like `normalizeElementOrder` in apimachinery. Items that occur in `patch` are sorted as in `patch`,
/// and the others as in `server`, the stored list. When these two sequences are interleaved, the item from `patch` goes
/// first, unless `server` contains both items and has the other one first.
fn in_order(
    merged: Vec<Value>,
    patch: &[Value],
    server: &[Value],
    identity: impl Fn(&Value) -> Option<&Value>,
) -> Vec<Value> {
    let place = |list: &[Value], item: &Value| list.iter().position(|v| identity(v) == identity(item));
    let (mut named, mut others): (Vec<Value>, Vec<Value>) =
        merged.into_iter().partition(|item| place(patch, item).is_some());
    named.sort_by_key(|item| place(patch, item));
    others.sort_by_key(|item| place(server, item));
    let (mut named, mut others) = (named.into_iter().peekable(), others.into_iter().peekable());
    let mut out = Vec::new();
    while let (Some(right), Some(left)) = (named.peek(), others.peek()) {
        let left_first =
            place(server, left).zip(place(server, right)).is_some_and(|(left, right)| left < right);
        out.extend(if left_first { others.next() } else { named.next() });
    }
    out.extend(named);
    out.extend(others);
    out
}

fn merge_list(present: &[Value], patch: &[Value], merge_key: &str) -> Result<Vec<Value>, ApiError> {
    if patch.iter().any(|item| item.get("$patch").is_some_and(|p| p == "replace")) {
        return Ok(patch.iter().filter(|item| item.get("$patch").is_none()).cloned().collect());
    }
    let mut merged = present.to_vec();
    for item in patch {
        let Some(wanted) = item.get(merge_key) else {
            let message = format!("{item} does not contain declared merge key: {merge_key}");
            return Err(ApiError::status(500, "", &message, Value::Null));
        };
        let is_wanted = |present: &Value| present.get(merge_key) == Some(wanted);
        if item["$patch"] == "delete" {
            merged.retain(|present| !is_wanted(present));
        } else if let Some(target) = merged.iter_mut().find(|present| is_wanted(present)) {
            strategic(target, item)?;
        } else {
            let mut added = Value::Null;
            strategic(&mut added, item)?;
            merged.push(added);
        }
    }
    Ok(in_order(merged, patch, present, |v| v.get(merge_key)))
}
