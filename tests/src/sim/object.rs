//! Functions that read, change and validate the metadata of objects stored as JSON.

use jiff::Timestamp;
use serde_json::{Map, Value, json};

pub(crate) const FOREGROUND: &str = "foregroundDeletion";
pub(crate) const ORPHAN: &str = "orphan";

/// A string in `metadata`; empty if it is missing.
pub(crate) fn meta_text<'a>(object: &'a Value, key: &str) -> &'a str {
    meta(object, key).and_then(Value::as_str).unwrap_or_default()
}

pub(crate) fn meta<'a>(object: &'a Value, key: &str) -> Option<&'a Value> {
    object.get("metadata")?.get(key)
}

pub(crate) fn meta_number(object: &Value, key: &str) -> Option<i64> {
    meta(object, key).and_then(Value::as_i64)
}

/// The items of a list in `metadata`; none if it is missing.
pub(crate) fn meta_list<'a>(object: &'a Value, key: &str) -> &'a [Value] {
    meta(object, key).and_then(Value::as_array).map_or(&[], Vec::as_slice)
}

pub(crate) fn name(object: &Value) -> &str {
    meta_text(object, "name")
}

pub(crate) fn uid(object: &Value) -> &str {
    meta_text(object, "uid")
}

pub(crate) fn resource_version(object: &Value) -> &str {
    meta_text(object, "resourceVersion")
}

pub(crate) fn being_deleted(object: &Value) -> bool {
    meta(object, "deletionTimestamp").is_some_and(|v| !v.is_null())
}

pub(crate) fn finalizers(object: &Value) -> Vec<String> {
    meta_list(object, "finalizers").iter().filter_map(|v| v.as_str().map(Into::into)).collect()
}

/// Sets a field of `metadata`. Null and empty values remove the field, like `omitempty` in Go.
pub(crate) fn set_meta(object: &mut Value, key: &str, value: Value) {
    let Some(map) = object.as_object_mut() else { return };
    let metadata = map.entry("metadata").or_insert_with(|| Value::Object(Map::new()));
    let Some(metadata) = metadata.as_object_mut() else { return };
    if is_empty(&value) {
        metadata.remove(key);
    } else {
        metadata.insert(key.into(), value);
    }
}

fn is_empty(value: &Value) -> bool {
    match value {
        Value::Null => true,
        Value::String(s) => s.is_empty(),
        Value::Array(a) => a.is_empty(),
        Value::Object(o) => o.is_empty(),
        Value::Bool(_) | Value::Number(_) => false,
    }
}

/// Copies a field of `metadata` from another object, or removes it if the other object does not have it.
pub(crate) fn copy_meta(object: &mut Value, from: &Value, key: &str) {
    set_meta(object, key, meta(from, key).cloned().unwrap_or_default());
}

pub(crate) fn set_top(object: &mut Value, key: &str, value: Value) {
    if let Some(map) = object.as_object_mut() {
        if value.is_null() {
            map.remove(key);
        } else {
            map.insert(key.into(), value);
        }
    }
}

/// Removes nulls, empty values and `selfLink` from `metadata`, because kube-apiserver omits them.
pub(crate) fn tidy(object: &mut Value) {
    if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) {
        metadata.retain(|key, value| key != "selfLink" && !is_empty(value));
    }
}

/// Removes duplicate owner references, like `dedupOwnerReferences` in kube-apiserver.
pub(crate) fn drop_repeated_references(object: &mut Value) {
    let mut unique: Vec<Value> = Vec::new();
    let mut uids = std::collections::BTreeSet::new();
    for reference in meta_list(object, "ownerReferences") {
        // Comparing every pair of references would take seconds for the largest objects of the tests.
        let is_new_uid = uids.insert(reference["uid"].as_str());
        if is_new_uid || !unique.contains(reference) {
            unique.push(reference.clone());
        }
    }
    set_meta(object, "ownerReferences", unique.into());
}

/// Formats a time like Kubernetes: RFC 3339, in UTC and whole seconds.
pub(crate) fn rfc3339(time: Timestamp) -> String {
    time.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}

/// Whether two objects are equal apart from their resourceVersion. Used to skip no-op updates.
pub(crate) fn same_content(a: &Value, b: &Value) -> bool {
    let (mut a, mut b) = (a.clone(), b.clone());
    for object in [&mut a, &mut b] {
        set_meta(object, "resourceVersion", Value::Null);
    }
    a == b
}

/// Whether two objects are equal apart from `metadata`, `apiVersion` and `kind`. Used to decide whether an update
/// increments `generation`. Set `ignore_status` if the resource has a `status` subresource.
pub(crate) fn same_desired_state(a: &Value, b: &Value, ignore_status: bool) -> bool {
    let strip = |object: &Value| {
        let mut map = object.as_object().cloned().unwrap_or_default();
        for key in ["metadata", "apiVersion", "kind"] {
            map.remove(key);
        }
        if ignore_status {
            map.remove("status");
        }
        map
    };
    strip(a) == strip(b)
}

/// Returns the name of the first field with the wrong JSON type, if any. Checks `metadata`, and also `spec` and
/// `status` unless the object is a custom resource.
pub(crate) fn field_of_wrong_type(object: &Value, custom: bool) -> Option<&str> {
    if !custom {
        for key in ["spec", "status"] {
            if object.get(key).is_some_and(|v| !v.is_object() && !v.is_null()) {
                return Some(key);
            }
        }
    }
    let metadata = object.get("metadata").filter(|m| !m.is_null())?;
    let Some(metadata) = metadata.as_object() else { return Some("metadata") };
    let fits = |key: &str, value: &Value| match key {
        "labels" | "annotations" => value.as_object().is_some_and(|m| m.values().all(Value::is_string)),
        "finalizers" => value.as_array().is_some_and(|l| l.iter().all(Value::is_string)),
        "ownerReferences" => value.as_array().is_some_and(|l| l.iter().all(is_reference)),
        "generation" | "deletionGracePeriodSeconds" => value.is_i64(),
        "name" | "generateName" | "namespace" | "uid" | "resourceVersion" => value.is_string(),
        "creationTimestamp" | "deletionTimestamp" => value.is_string(),
        _ => true,
    };
    metadata.iter().find(|(key, value)| !value.is_null() && !fits(key, value)).map(|(key, _)| key.as_str())
}

fn is_reference(value: &Value) -> bool {
    let fits = |(key, value): (&String, &Value)| match key.as_str() {
        "controller" | "blockOwnerDeletion" => value.is_boolean() || value.is_null(),
        "apiVersion" | "kind" | "name" | "uid" => value.is_string() || value.is_null(),
        _ => true,
    };
    value.as_object().is_some_and(|m| m.iter().all(fits))
}

/// The format that the object names of a resource must have.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum NameRule {
    Subdomain,
    Label,
    PathSegment,
}

/// Validates the metadata, like `pkg/api/validation` in apimachinery. The error describes the invalid field.
pub(crate) fn validate(object: &Value, rule: NameRule, is_custom: bool) -> Result<(), String> {
    let name = name(object);
    let is_plain = |c: char| c.is_ascii_lowercase() || c.is_ascii_digit();
    let is_label = |text: &str| {
        text.starts_with(is_plain)
            && text.ends_with(is_plain)
            && text.chars().all(|c| is_plain(c) || c == '-')
    };
    let is_valid = match rule {
        NameRule::PathSegment => !["", ".", ".."].contains(&name) && !name.contains(['/', '%']),
        NameRule::Label => name.len() <= 63 && is_label(name),
        NameRule::Subdomain => name.len() <= 253 && name.split('.').all(is_label),
    };
    if !is_valid {
        return Err(format!("metadata.name: Invalid value: {name:?}"));
    }
    let mut controllers = 0;
    for reference in meta_list(object, "ownerReferences") {
        let text = |key: &str| reference.get(key).and_then(Value::as_str).unwrap_or_default();
        let version = text("apiVersion");
        let is_version = !version.is_empty() && !version.ends_with('/') && version.matches('/').count() <= 1;
        let is_event = text("kind") == "Event" && ["v1", "events.k8s.io/v1"].contains(&version);
        if !is_version || is_event || ["kind", "name", "uid"].iter().any(|key| text(key).is_empty()) {
            return Err(format!("metadata.ownerReferences: Invalid value: {reference}"));
        }
        controllers += usize::from(reference.get("controller") == Some(&Value::Bool(true)));
    }
    if controllers > 1 {
        return Err("metadata.ownerReferences: Only one reference can have Controller set to true".into());
    }
    let finalizers = finalizers(object);
    let is_valid =
        |f: &String| f.contains(['/', '.']) || ["kubernetes", ORPHAN, FOREGROUND].contains(&f.as_str());
    let has_both = [ORPHAN, FOREGROUND].iter().all(|name| finalizers.iter().any(|f| f == name));
    // For a custom resource, a finalizer without a domain only causes a warning.
    if has_both || !(is_custom || finalizers.iter().all(is_valid)) {
        return Err(format!("metadata.finalizers: Invalid value: {finalizers:?}"));
    }
    Ok(())
}

/// Checks that an update changes no immutable metadata, and adds no finalizer to an object that is being deleted.
pub(crate) fn validate_update(new: &Value, old: &Value) -> Result<(), String> {
    let before = finalizers(old);
    if being_deleted(old) && finalizers(new).iter().any(|finalizer| !before.contains(finalizer)) {
        return Err(
            "metadata.finalizers: no new finalizers can be added if the object is being deleted".into()
        );
    }
    let immutable =
        ["name", "namespace", "uid", "creationTimestamp", "deletionTimestamp", "deletionGracePeriodSeconds"];
    match immutable.into_iter().find(|key| meta(new, key) != meta(old, key)) {
        None => Ok(()),
        Some(key) => Err(format!("metadata.{key}: field is immutable")),
    }
}

/// Sets a condition of `status.conditions` to `True`.
pub(crate) fn set_condition(object: &mut Value, kind: &str, reason: &str, message: &str, now: Timestamp) {
    let condition = json!({
        "type": kind, "status": "True", "reason": reason, "message": message,
        "lastTransitionTime": rfc3339(now),
    });
    let mut conditions = object["status"]["conditions"].as_array().cloned().unwrap_or_default();
    conditions.retain(|c| c["type"] != kind);
    conditions.push(condition);
    object["status"]["conditions"] = conditions.into();
}
