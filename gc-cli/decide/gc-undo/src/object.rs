//! The marks that a deletion leaves on an object.

use gc_api::ObjectExt;
use serde_json::Value;

/// The UID of an object, or an empty string.
pub fn uid_of(object: &Value) -> &str {
    object.uid()
}

/// The resourceVersion of an object, or 0 if that is not a number.
pub fn version_of(object: &Value) -> u64 {
    object.resource_version().parse().unwrap_or(0)
}

/// Whether the object is terminating, or is the record of a release that Helm has begun to uninstall.
pub fn is_being_deleted(object: &Value) -> bool {
    object.is_terminating() || is_uninstalled(object)
}

/// Helm marks its record before it deletes anything, and deletes the record last.
pub(crate) fn is_uninstalled(object: &Value) -> bool {
    matches!(object.helm_status(), Some("uninstalling" | "uninstalled"))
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

/// Whether no container of a whole pod has run, so that it has not touched its disks.
pub fn has_never_started(pod: &Value) -> bool {
    let has_run =
        |container: &Value| container["state"]["waiting"].is_null() || container["restartCount"] != 0;
    let init_containers = pod["status"]["initContainerStatuses"].as_array();
    pod["status"]["phase"] == "Pending" && !init_containers.into_iter().flatten().any(has_run)
}
