//! Decides whether the volumes that a user has chosen by name may get their claims back.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_volumes::{ClaimRef, Phase, Volume};
use serde_json::Value;

use crate::disks::earlier_volumes::waiting_siblings;
use crate::saved::claims::claim_of;

/// Why the chosen volumes must not be restored.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum ChoiceError<'a> {
    /// Kubernetes would let two claims write to one disk, even if each is meant to have it alone.
    DiskInUse {
        /// The name of the chosen volume.
        volume: &'a str,
        /// The claim that has its disk through another volume.
        claim: ClaimRef<'a>,
    },
    /// Two of them name the same claim.
    SameClaim,
    /// The volumes with these names may belong to other replicas. A replica that starts on an empty disk could
    /// overwrite the restored ones.
    MissingReplicas(BTreeSet<&'a str>),
}

/// Checks whole volumes. `all` has every volume of the cluster.
pub fn check_chosen_volumes<'a>(chosen: &[&'a Value], all: &'a [Value]) -> Result<(), ChoiceError<'a>> {
    for volume in chosen.iter().map(|volume| Volume::new(volume)) {
        if let Some(claim) = other_user_of_disk(&volume, all) {
            return Err(ChoiceError::DiskInUse { volume: volume.name, claim });
        }
    }
    let claims = BTreeSet::from_iter(chosen.iter().map(|volume| claim_of(volume)));
    if claims.len() < chosen.len() {
        return Err(ChoiceError::SameClaim);
    }
    let siblings = chosen.iter().flat_map(|volume| waiting_siblings(volume, all));
    let missing = siblings.filter(|sibling| !claims.contains(&claim_of(sibling)));
    let missing = BTreeSet::from_iter(missing.map(ObjectExt::name));
    if missing.is_empty() { Ok(()) } else { Err(ChoiceError::MissingReplicas(missing)) }
}

/// The claim of a bound volume with the same disk. `None` if `volume` is bound itself, or is meant to be shared.
fn other_user_of_disk<'a>(volume: &Volume<'_>, all: &'a [Value]) -> Option<ClaimRef<'a>> {
    if volume.phase == Phase::Bound || volume.object.has("spec.accessModes", "ReadWriteMany") {
        return None;
    }
    let mut bound = all.iter().map(Volume::new).filter(|other| other.phase == Phase::Bound);
    bound.find(|other| other.has_storage_of(volume))?.claim
}
