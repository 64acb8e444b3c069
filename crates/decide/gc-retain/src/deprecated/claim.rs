//! What the claim that a volume names means for the volume.

use gc_api::ObjectExt;
use gc_api::json::text;
use serde_json::Value;

use crate::claim::{ALWAYS_ANNOTATION, Surroundings};

/// The state of the claim with the name in a volume's `claimRef`.
#[deprecated(note = "use `ClaimState`")]
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Claim {
    /// It was not read, or the read has failed.
    Unknown,
    /// No claim has the name, or the one that has it uses another volume.
    Absent,
    /// It may be going, or it is a new one that may be waiting for the volume.
    Unsettled,
    /// It is bound to the volume, and is not being deleted.
    Live,
    /// The same, and it asks to be kept.
    Precious,
    /// It is ephemeral, or has scratch data.
    Scratch,
}

impl Claim {
    /// Judges a whole claim that has the name in the whole `volume`.
    pub fn of(claim: &Value, volume: &Value, around: &Surroundings<'_>) -> Claim {
        let (metadata, used) = (&claim["metadata"], text(&claim["spec"]["volumeName"]));
        let stays = |object: &Value| object.is_object() && !object.is_terminating();
        if metadata["uid"] != volume["spec"]["claimRef"]["uid"] {
            return if used.is_empty() || volume.name() == used { Claim::Unsettled } else { Claim::Absent };
        }
        let is_precious = metadata["annotations"][ALWAYS_ANNOTATION] == "true";
        match stays(claim) && stays(around.namespace) {
            _ if !is_precious && around.exemptions.cover_claim(claim, around.namespace, around.owner) => {
                Claim::Scratch
            }
            false => Claim::Unsettled,
            true if is_precious => Claim::Precious,
            true => Claim::Live,
        }
    }
}
