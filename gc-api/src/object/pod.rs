//! The claims that a pod names.

use serde_json::Value;

use super::view::ObjectExt;
use crate::json::{Json, items};
use crate::meta::{MetaRef, ObjectMeta};

/// A volume of a pod that refers to a claim.
#[non_exhaustive]
#[derive(Debug)]
pub struct ClaimUse {
    /// The name of the claim. Empty if the volume is malformed.
    pub claim: String,
    /// Whether the volume is ephemeral. Only then does [`ClaimUse::applies`] depend on the claim.
    pub is_ephemeral: bool,
}

impl ClaimUse {
    /// The claim of an ephemeral volume must have the pod as its controller. Otherwise it only has the same name, and
    /// the kubelet does not mount it.
    pub fn applies(&self, pod: &MetaRef<'_>, claim: &ObjectMeta) -> bool {
        let mut owners = claim.owner_references.iter();
        !self.is_ephemeral || owners.any(|owner| owner.controller == Some(true) && owner.uid == pod.uid)
    }
}

/// The claims in the volumes of a whole pod.
pub fn claims_of(pod: &Value) -> Vec<ClaimUse> {
    claims_in(pod.name(), pod.at("spec.volumes"))
}

/// The claims in the `spec.volumes` of the pod called `pod`.
pub fn claims_in(pod: &str, volumes: &Value) -> Vec<ClaimUse> {
    let mut uses = Vec::new();
    for volume in items(volumes) {
        let source = &volume["persistentVolumeClaim"];
        if !source.is_null() {
            uses.push(ClaimUse { claim: source.text("claimName").into(), is_ephemeral: false });
        }
        if !volume["ephemeral"].is_null() {
            let claim = volume["name"].as_str().map(|name| format!("{pod}-{name}"));
            uses.push(ClaimUse { claim: claim.unwrap_or_default(), is_ephemeral: true });
        }
    }
    uses
}
