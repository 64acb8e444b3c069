//! Recognizes the volumes that the earlier trash has set to Retain.
//!
//! They are never freed. A person who sets Retain on such a volume writes nothing, so nobody can know who relies on it.

use gc_api::ObjectExt;
use serde_json::Value;

use super::{Volume, keys};
use crate::appliers::{has_manifest, policy_managers};

/// The field manager of gc-daemon's patches.
const MANAGER: &str = "gc-daemon";

impl Volume<'_> {
    /// Whether it has the policy Retain only because the earlier trash has set that, as far as the object shows.
    pub fn is_legacy(&self) -> bool {
        legacy_period_s(self.object).is_some()
    }

    /// Whether the earlier trash has recorded that a person does not want this volume kept.
    pub(super) fn has_legacy_exemption(&self) -> bool {
        self.annotation(keys::LEGACY_PERIOD) == Some("never")
    }
}

/// The period in the annotation, if that was written for this very volume and nobody else has set its policy.
pub(crate) fn legacy_period_s(volume: &Value) -> Option<i64> {
    let (period, uid) = volume.annotation(keys::LEGACY_PERIOD)?.split_once(',')?;
    let is_ours = volume.uid() == uid
        && volume["spec"]["persistentVolumeReclaimPolicy"] == "Retain"
        && policy_managers(volume).all(|entry| entry["manager"] == MANAGER)
        && !has_manifest(volume);
    period.parse().ok().filter(|period_s| is_ours && 0 < *period_s)
}
