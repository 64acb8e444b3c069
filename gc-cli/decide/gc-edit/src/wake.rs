//! Makes a StatefulSet create its pods after their claims were kept. Its controller does not watch claims, and would
//! notice the change only at its resync after 12 to 24 hours.

use std::collections::BTreeSet;

use gc_api::stateful_set::{WAKE_ANNOTATION, desired_pods, stateful_set_of};
use gc_api::{OwnerReference, Target};
use serde_json::{Value, json};

/// The name of the StatefulSet, if `object` looks like one of its claims, and `owner` like the pod of that claim.
pub fn stateful_set<'a>(object: &Target, owner: &'a OwnerReference) -> Option<&'a str> {
    let is_claim = object.resource.group.is_empty() && object.resource.kind == "PersistentVolumeClaim";
    stateful_set_of(&object.name, &owner.name)
        .filter(|_| is_claim && owner.api_version == "v1" && owner.kind == "Pod")
}

/// Those of `pods` that a whole StatefulSet should have, and that are not among the `existing` ones. The StatefulSet is
/// annotated only if there is one.
pub fn missing_pods(set: &Value, pods: &BTreeSet<String>, existing: &BTreeSet<String>) -> BTreeSet<String> {
    pods.difference(existing)
        .filter(|pod| desired_pods(set).any(|desired| desired == **pod))
        .cloned()
        .collect()
}

/// The `metadata` of the patch that sets or removes the annotation in this version of a whole StatefulSet.
pub fn patch(set: &Value, is_set: bool) -> Value {
    let version = &set["metadata"]["resourceVersion"];
    let annotations = json!({ WAKE_ANNOTATION: is_set.then_some(version) });
    json!({"uid": set["metadata"]["uid"], "resourceVersion": version, "annotations": annotations})
}
