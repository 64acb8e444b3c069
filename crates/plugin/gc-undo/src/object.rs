//! Reads the metadata of objects as JSON.

use jiff::Timestamp;
use serde_json::Value;

pub(crate) fn text(value: &Value) -> &str {
    value.as_str().unwrap_or_default()
}

pub(crate) fn elements(value: &Value) -> &[Value] {
    value.as_array().map_or(&[], Vec::as_slice)
}

pub(crate) fn seconds(value: &Value) -> Option<i64> {
    text(value).parse().ok().map(Timestamp::as_second)
}

/// The UID of an object, or an empty string.
pub fn uid_of(object: &Value) -> &str {
    text(&object["metadata"]["uid"])
}

/// The resourceVersion of an object, or 0 if that is not a number.
pub fn version_of(object: &Value) -> u64 {
    text(&object["metadata"]["resourceVersion"]).parse().unwrap_or(0)
}

/// Whether the object is terminating, or is the record of a release that Helm has begun to uninstall.
pub fn is_being_deleted(object: &Value) -> bool {
    !object["metadata"]["deletionTimestamp"].is_null() || is_uninstalled(object)
}

/// Helm marks its record before it deletes anything, and deletes the record last.
pub(crate) fn is_uninstalled(object: &Value) -> bool {
    matches!(release_status(object), Some("uninstalling" | "uninstalled"))
}

/// `None` unless the object is a record of Helm.
pub(crate) fn release_status(object: &Value) -> Option<&str> {
    let labels = &object["metadata"]["labels"];
    labels["status"].as_str().filter(|_| labels["owner"] == "helm")
}

/// When a terminating object was deleted. Its timestamp is the end of the grace period.
pub(crate) fn deletion_time_s(object: &Value) -> Option<i64> {
    let metadata = &object["metadata"];
    let grace_s = metadata["deletionGracePeriodSeconds"].as_i64().unwrap_or(0);
    Some(seconds(&metadata["deletionTimestamp"])?.saturating_sub(grace_s))
}

/// Removes what a DELETE request has added to the object.
pub(crate) fn revive(object: &mut Value) {
    let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut) else { return };
    metadata.remove("deletionGracePeriodSeconds");
    if metadata.remove("deletionTimestamp").is_some()
        && let Some(Value::Array(finalizers)) = metadata.get_mut("finalizers")
    {
        finalizers.retain(|name| name != "orphan" && name != "foregroundDeletion");
    }
}
