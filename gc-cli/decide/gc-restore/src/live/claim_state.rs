//! Compares a saved claim with its volume in the cluster, and with the claim that has its name now.

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;
use gc_volumes::{Phase, Volume};
use serde_json::Value;

use crate::key::Key;
use crate::live::cluster::Seen;
use crate::saved::archive::Item;
use crate::saved::claims::claim_of;

/// What is left to do for the saved volume of a claim that exists.
pub(crate) enum LastStep<'a> {
    /// The volume is still released from the old claim, and the new one has no other.
    Reserve,
    /// The volume is bound, and was retained for this claim.
    Bound,
    /// The volume has to be bound first. The policy Delete destroys a volume that is still released.
    Wait,
    /// The claim has the volume of this name instead.
    Detached(&'a str),
}

/// `live` is the claim in the cluster, and `object` the volume that the saved claim names, whose key is `key`.
pub(crate) fn last_step<'a>(
    claim: &Item,
    live: &'a Value,
    key: &Key,
    object: &Value,
) -> Option<LastStep<'a>> {
    let volume = Volume::new(object);
    let is_released = belongs_to_earlier_claim(&volume, live.uid());
    let is_lost = is_released && (volume.is_terminating() || volume.goes_with_claim());
    if claim_of(object).as_ref() != Some(&claim.key) || is_lost {
        return None;
    }
    if let Some(used) = VolumeClaim::new(live).volume.filter(|used| *used != key.name) {
        return Some(LastStep::Detached(used));
    }
    if is_released {
        return Some(LastStep::Reserve);
    }
    volume.policy_before_retain(claim.object.uid())?;
    let is_bound = volume.phase == Phase::Bound && volume.claim_uid() == Some(live.uid());
    Some(if is_bound { LastStep::Bound } else { LastStep::Wait })
}

/// Whether the volume has to be reserved before a new claim of its claim's name can get it.
pub(crate) fn belongs_to_earlier_claim(volume: &Volume<'_>, new_claim_uid: &str) -> bool {
    volume.is_in_trash || volume.claim_uid().is_some_and(|uid| uid != new_claim_uid)
}

/// Whether the volume of a saved claim is gone, and so cannot be bound again.
pub(crate) fn is_volume_gone(claim: &Item, seen: Seen<'_>) -> bool {
    match seen {
        Seen::Absent | Seen::Unserved => VolumeClaim::new(&claim.object).was_bound(),
        Seen::Present(volume) => claim_of(volume).is_some_and(|other| other != claim.key),
        Seen::Unknown(_) => false,
    }
}
