//! What the claim that a volume names means for the volume.

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_loss::scratch::Exemptions;
use gc_volumes::Volume;
use serde_json::Value;

/// With `true`, the volume of this claim is kept although the flags exempt it or omit its class. It is no
/// evidence about the storage, which a tenant cannot know.
pub(crate) const ALWAYS_ANNOTATION: &str = "gc-daemon/keep-volume";

/// The state of the claim that has the name of a volume's claim.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClaimState {
    /// No claim has the name, or the one that has it does not use the volume.
    Absent,
    /// It names the volume, but cannot get it, because the volume belongs to an earlier claim.
    Waiting,
    /// It is being bound to the volume.
    Binding,
    /// It is bound to the volume.
    Bound {
        /// Whether its data is kept.
        worth: Worth,
        /// Whether it is known that neither the claim nor its namespace is being deleted.
        stays: bool,
    },
}

/// Whether the data of a claim is worth keeping.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Worth {
    /// No: the claim is ephemeral, or has scratch data.
    Scratch,
    /// Yes, if the flags select its storage class.
    Normal,
    /// Yes, because the claim asks for it.
    Always,
}

/// What is needed to judge a claim, besides itself.
pub struct Surroundings<'a> {
    /// The settings of the `--scratch` flags.
    pub exemptions: &'a Exemptions,
    /// The claim's whole namespace, or null if it cannot be read.
    pub namespace: &'a Value,
    /// Reads the object that an owner reference names.
    pub owner: &'a dyn Fn(&Value) -> Option<Value>,
}

impl ClaimState {
    /// Judges a whole claim that has the name of the volume's claim.
    pub fn of(claim: &Value, volume: &Volume<'_>, around: &Surroundings<'_>) -> ClaimState {
        let is_referenced = !volume.is_in_trash && volume.claim_uid() == Some(claim.uid());
        match claim["spec"]["volumeName"].as_str().filter(|name| !name.is_empty()) {
            Some(used) if used == volume.name && is_referenced => ClaimState::Bound {
                worth: worth(claim, around),
                stays: stays(claim) && stays(around.namespace),
            },
            Some(used) if used == volume.name => ClaimState::Waiting,
            None if is_referenced => ClaimState::Binding,
            Some(_) | None => ClaimState::Absent,
        }
    }
}

fn worth(claim: &Value, around: &Surroundings<'_>) -> Worth {
    if claim.annotation(ALWAYS_ANNOTATION) == Some("true") {
        Worth::Always
    } else if is_temporary_copy(claim) || around.exemptions.cover_claim(claim, around.namespace, around.owner)
    {
        Worth::Scratch
    } else {
        Worth::Normal
    }
}

/// Whether a backup program has made the claim for its own work. Velero 1.18 waits a minute for each such volume to go.
fn is_temporary_copy(claim: &Value) -> bool {
    let [owner] = claim.owners() else { return false };
    let Some((group, _)) = text(&owner["apiVersion"]).split_once('/') else { return false };
    // VolSync also owns claims with real data: a destination, and the identity of Syncthing.
    let is_cache = claim.name().ends_with("-cache");
    let is_cleaned_up = claim.label("volsync.backube/cleanup").is_some();
    match (group, text(&owner["kind"])) {
        ("velero.io", "DataUpload" | "DataDownload" | "PodVolumeRestore") => true,
        ("volsync.backube", "ReplicationSource") => is_cache || is_cleaned_up,
        ("volsync.backube", "ReplicationDestination") => is_cache,
        _ => false,
    }
}

fn stays(object: &Value) -> bool {
    object.is_object() && !object.is_terminating()
}
