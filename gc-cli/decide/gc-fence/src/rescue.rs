//! The rule for reclaim policies: a disk that a rescue has touched stays retained until the user finishes the rescue.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_volumes::{Change, Reclaim, Volume, keys};
use serde_json::Value;

use crate::marks::{Mark, Marks};

/// What has become of the claim of a retained volume.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum ClaimState {
    /// It is bound to the volume, and nothing shows that it is being deleted.
    Stays,
    /// It may be about to go, or to be bound.
    Unsettled,
    /// It is gone, so the earlier policy destroys the disk at once.
    Gone,
}

/// Why a policy could return now.
#[derive(Clone, Copy, Debug)]
pub enum Occasion<'a> {
    /// The runs of `delete --keep-volumes` with these marks have ended, and have not deleted the claim.
    Planned(&'a Marks<'a>),
    /// The user finishes the rescue.
    Finish {
        /// Whether the user lets a last copy go.
        allows_data_loss: bool,
    },
}

/// The policy that a whole volume gets back now. `None` if it stays as it is.
pub fn returning_policy(volume: &Value, claim: ClaimState, occasion: Occasion<'_>) -> Option<Reclaim> {
    let earlier = Volume::new(volume).retained_from()?;
    let returns = match (occasion, claim) {
        (_, ClaimState::Unsettled) | (Occasion::Planned(_), ClaimState::Gone) => false,
        (Occasion::Planned(ended), ClaimState::Stays) => {
            ended.has_deletion() && Marks::of(volume).without(ended).is_empty()
        }
        (Occasion::Finish { .. }, _) if is_retained_by_others(volume) => false,
        (Occasion::Finish { .. }, ClaimState::Stays) => true,
        (Occasion::Finish { allows_data_loss }, ClaimState::Gone) => allows_data_loss,
    };
    returns.then_some(earlier)
}

/// Whether a run of `delete --keep-volumes` can still take the present claim of a whole volume along.
pub fn has_unended_deletion(volume: &Value) -> bool {
    Volume::new(volume).earlier_policy().is_some()
        && Marks::of(volume).0.values().any(|mark| *mark != Mark::Kept)
}

/// Whether somebody else has set or applied the policy of a whole volume since the plugin has retained it.
pub fn is_retained_by_others(volume: &Value) -> bool {
    volume.managers().iter().any(|entry| {
        // A volume that is created from a file gets the managers of the old object.
        let is_inherited = entry.time_s("time").is_some_and(|time_s| Some(time_s) < volume.created_s());
        entry["fieldsV1"]["f:spec"]["f:persistentVolumeReclaimPolicy"].is_object()
            && !entry.text("manager").starts_with("kubectl-gc")
            && !is_inherited
    })
}

/// Whether a whole volume needs [`retain`] before a rescue can rely on it.
pub fn needs_retain(volume: &Value) -> bool {
    let parsed = Volume::new(volume);
    parsed.needs_retain() || parsed.retained_from().is_some() && !Marks::of(volume).has_rescue()
}

/// The patch that retains this version of a whole volume until the rescue is finished.
pub fn retain(volume: &Value) -> Value {
    let parsed = Volume::new(volume);
    let mut patch = parsed.patch(Change::Retain);
    // Somebody else's Retain needs no end.
    if parsed.policy.destroys_data() || parsed.retained_from().is_some() {
        patch["metadata"]["annotations"][keys::COMMANDS] = Marks::of(volume).with_rescue().to_value();
    }
    patch
}

/// The patch that also reserves the volume for the next claim with the name of its earlier one.
pub fn reserve(volume: &Value) -> Value {
    let parsed = Volume::new(volume);
    let mut patch = parsed.patch(Change::ReserveForRestore);
    // A legacy volume is retained already, and keeps its annotations.
    if needs_retain(volume) && !parsed.is_legacy() {
        for (key, value) in retain(volume).annotations() {
            patch["metadata"]["annotations"][key] = value.clone();
        }
        patch["spec"]["persistentVolumeReclaimPolicy"] = Reclaim::Retain.as_str().into();
    }
    patch
}
