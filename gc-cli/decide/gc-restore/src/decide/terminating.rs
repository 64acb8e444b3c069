//! What a terminating object waits for.

use gc_api::json::items;
use gc_api::{
    CLAIM_FINALIZER, DEFINITION_FINALIZER, FOREGROUND_FINALIZER, ORPHAN_FINALIZER, ObjectExt,
    VOLUME_FINALIZER,
};
use serde_json::Value;

/// The finalizers that the control plane removes, and no workload.
const BUILT_IN: [&str; 6] = [
    FOREGROUND_FINALIZER,
    ORPHAN_FINALIZER,
    DEFINITION_FINALIZER,
    CLAIM_FINALIZER,
    VOLUME_FINALIZER,
    "batch.kubernetes.io/job-tracking",
];

/// Whether only a workload removes this finalizer.
pub fn waits_for_controller(finalizer: &str) -> bool {
    !BUILT_IN.contains(&finalizer)
}

/// Whether the operator of a terminating object reports that it waits for something to be deleted first.
pub fn is_deletion_refused(object: &Value) -> bool {
    let mut conditions = items(&object["status"]["conditions"]).iter();
    object.is_terminating()
        && conditions.any(|it| it["type"] == "DeletionIsBlocked" && it["status"] == "True")
}
