//! The patches that add and remove a protection finalizer. Both apply only to the version that was read.

use gc_api::json_patch::{json_patch, remove_finalizer};
use gc_api::{ObjectMeta, PatchedField, Target};
use gc_graph::Uid;
use serde_json::json;

use crate::{Change, Step, Write};

/// The admission plugin StorageObjectInUseProtection adds the finalizer to new objects. This is for objects that were
/// created without the plugin, or have lost the finalizer.
pub(crate) fn add(target: &Target, object: &ObjectMeta, finalizer: &'static str) -> Step {
    let operation = if object.finalizers.is_empty() {
        json!({"op": "add", "path": "/metadata/finalizers", "value": [finalizer]})
    } else {
        json!({"op": "add", "path": "/metadata/finalizers/-", "value": finalizer})
    };
    let (uid, version) = (Uid::new(&object.uid), Some(object.resource_version.as_str()));
    Step::Write(Write {
        request: json_patch(target, uid, version, PatchedField::Finalizers, [operation.to_string()]),
        change: Change::AddFinalizer(finalizer),
        reason: "it was not protected".into(),
    })
}

pub(crate) fn remove(target: &Target, object: &ObjectMeta, finalizer: &'static str, reason: String) -> Step {
    let request = remove_finalizer(target, object, finalizer);
    Step::Write(Write { request, change: Change::RemoveFinalizer(finalizer), reason })
}

/// Whether the object has both preconditions of a write. An empty resourceVersion would match every version.
pub(crate) fn has_preconditions(object: &ObjectMeta) -> bool {
    !object.uid.is_empty() && !object.resource_version.is_empty()
}
