//! The claims and volumes that `kubectl gc delete --keep-volumes` has retained and saved, although they were to stay.

use gc_api::ObjectExt;
use gc_claims::Snapshot;
use gc_volumes::{Reclaim, Volume, keys};
use serde_json::Value;

use crate::key::{Key, NAMESPACE, SNAPSHOT_CONTENT, VOLUME};
use crate::live::cluster::Live;
use crate::live::findings::Skip;
use crate::object::{is_same, remove};
use crate::saved::archive::Item;
use crate::saved::claims::claim_of;

pub(crate) fn is_precaution(item: &Item) -> bool {
    item.object.annotation(keys::PRECAUTION).is_some()
}

/// The claim to which a live volume is bound, if it exists.
pub(crate) fn bound_claim<'a>(live: &'a Live, volume: &Value) -> Option<&'a Value> {
    live.object(&claim_of(volume)?).filter(|claim| Volume::new(volume).claim_uid() == Some(claim.uid()))
}

/// A reason to skip an object that was terminating before the deletion and is still in use. It may stay for months.
pub(crate) fn still_terminating(live: &Live, item: &Item) -> Option<Skip> {
    let object = live.object(&item.key).filter(|object| is_same(&item.object, object))?;
    let is_used = item.key.kind() != VOLUME || bound_claim(live, object).is_some();
    (is_precaution(item) && item.object.is_terminating() && is_used).then_some(Skip::StillTerminating)
}

/// Removes from a `copy` of a volume or a content what the plugin, or its advice, changes when it sets the policy to Retain and back.
pub(crate) fn remove_own_changes(item: &Item, live: &Value, copy: &mut Value) {
    let is_kept =
        item.object.annotation(keys::EARLIER_POLICY).is_some() || Volume::new(live).policy == Reclaim::Retain;
    if item.key.kind() == SNAPSHOT_CONTENT && Snapshot::new(live).is_retained() {
        remove(copy, "/spec", &["deletionPolicy"]);
    }
    if item.key.kind() == VOLUME && is_kept {
        remove(copy, "/spec", &["persistentVolumeReclaimPolicy"]);
        remove(
            copy,
            "/metadata/annotations",
            &[
                keys::EARLIER_POLICY,
                keys::PATCHED_POLICY,
                keys::COMMANDS,
                keys::RETAINED_LATE,
                keys::LEGACY_PERIOD,
                keys::LEGACY_COUNTDOWN,
            ],
        );
        // Provisioners add and remove their finalizers with the policy.
        remove(copy, "/metadata", &["finalizers"]);
    }
}

/// The claim of a saved volume, which may have outlived it. For a kept volume, also the namespace: both say whether it may
/// get its policy back.
pub(crate) fn to_read(item: &Item) -> impl Iterator<Item = Key> + use<> {
    let claim = claim_of(&item.object).filter(|_| item.key.kind() == VOLUME);
    let is_kept = item.object.annotation(keys::EARLIER_POLICY).is_some();
    let namespace = claim.as_ref().filter(|_| is_kept).map(|claim| Key::new(NAMESPACE, "", &claim.namespace));
    namespace.into_iter().chain(claim)
}
