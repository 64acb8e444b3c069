//! How a StatefulSet names its pods and claims.

use serde_json::Value;

use super::view::ObjectExt;
use crate::json::Json;

/// An annotation without a meaning. Changing it makes a controller look at an object again, and restarts no pod.
pub const WAKE_ANNOTATION: &str = "kubectl-gc/wake";

/// The name of the StatefulSet, if a claim and a pod are named as its controller names them: `TEMPLATE-SET-N` and `SET-N`.
pub fn stateful_set_of<'a>(claim: &str, pod: &'a str) -> Option<&'a str> {
    let (set, ordinal) = pod.rsplit_once('-')?;
    (ordinal.parse::<u32>().is_ok() && claim.strip_suffix(pod)?.ends_with('-')).then_some(set)
}

/// Whether a whole StatefulSet deletes the claims of the pods that a scale-down removes.
pub fn deletes_scaled_claims(set: &Value) -> bool {
    set.text("spec.persistentVolumeClaimRetentionPolicy.whenScaled") == "Delete" && !set.is_terminating()
}

/// The names of the pods that a whole StatefulSet should have, in the order in which it creates them.
pub fn desired_pods(set: &Value) -> impl Iterator<Item = String> {
    let start = set.number("spec.ordinals.start");
    (start..start.saturating_add(set.number("spec.replicas")))
        .map(|ordinal| format!("{}-{ordinal}", set.name()))
}
