//! JSON patches (RFC 6902) of an object's metadata. Each has the object's UID as a precondition, so that it cannot
//! change a recreated object with the same name.

use gc_graph::Uid;
use serde::Serialize;
use serde_json::json;

use crate::{ObjectMeta, PatchType, PatchedField, Request, Target};

/// The maximum number of owner references or finalizers that a JSON patch edits one by one. For more edits, the whole
/// list is replaced. API servers accept at most 10,000 operations, and copy the list for each operation.
pub const EDITS_MAX: usize = 1_000;

/// Removes one finalizer at the version that was read, and keeps the order of the others.
pub fn remove_finalizer(target: &Target, live: &ObjectMeta, finalizer: &str) -> Request {
    let places = live.finalizers.iter().enumerate().filter(|(_, held)| *held == finalizer);
    let removals = places.map(|(i, _)| remove(&format!("/metadata/finalizers/{i}")));
    let mut operations: Vec<String> = removals.rev().take(EDITS_MAX + 1).collect();
    if EDITS_MAX < operations.len() {
        // Replace the whole list. A tenant can add the same finalizer so many times that removing each copy would
        // exceed the server's limit on patch operations.
        let others: Vec<&String> = live.finalizers.iter().filter(|held| *held != finalizer).collect();
        operations = vec![replace("/metadata/finalizers", others)];
    }
    let (uid, version) = (Uid::new(&live.uid), Some(live.resource_version.as_str()));
    json_patch(target, uid, version, PatchedField::Finalizers, operations)
}

/// Creates a JSON patch. `version` is an optional resourceVersion precondition: if it is stale, the server answers 409,
/// or 422 if the patch no longer applies.
pub fn json_patch(
    target: &Target,
    uid: Uid,
    version: Option<&str>,
    change: PatchedField,
    operations: impl IntoIterator<Item = String>,
) -> Request {
    let mut preconditions = vec![test("/metadata/uid", &uid.to_string())];
    preconditions.extend(version.map(|version| replace("/metadata/resourceVersion", version)));
    let body = json_array(preconditions.into_iter().chain(operations));
    Request::Patch { target: target.clone(), uid, change, kind: PatchType::Json, body }
}

/// Joins serialized JSON values into an array.
pub fn json_array(elements: impl Iterator<Item = String>) -> String {
    format!("[{}]", elements.collect::<Vec<_>>().join(","))
}

/// The operation that replaces the value at `path`.
pub fn replace(path: &str, value: impl Serialize) -> String {
    json!({"op": "replace", "path": path, "value": value}).to_string()
}

/// The operation that removes the value at `path`.
pub fn remove(path: &str) -> String {
    json!({"op": "remove", "path": path}).to_string()
}

/// The operation that makes the patch fail unless `path` has this value.
pub fn test(path: &str, value: &str) -> String {
    json!({"op": "test", "path": path, "value": value}).to_string()
}
