//! The claims and volumes that `kubectl gc delete --keep-volumes` has retained and saved, although they were to stay.

use gc_api::ObjectExt;
use gc_loss::volume::{Reclaim, Volume, keys};
use serde_json::Value;

use crate::archive::{Archive, Item};
use crate::key::{Key, NAMESPACE, VOLUME};
use crate::live::Live;
use crate::object::{is_same, remove};
use crate::plan::Remark;
use crate::reason::Reason;
use crate::volumes::claim_of;

pub(crate) fn is_precaution(item: &Item) -> bool {
    item.object.annotation(keys::PRECAUTION).is_some()
}

/// The claim to which a live volume is bound, if it exists.
pub(crate) fn bound_claim<'a>(live: &'a Live, volume: &Value) -> Option<&'a Value> {
    live.object(&claim_of(volume)?).filter(|claim| Volume::new(volume).claim_uid() == Some(claim.uid()))
}

/// A reason to skip an object that was terminating before the deletion and is still in use. It may stay for months.
pub(crate) fn still_terminating(live: &Live, item: &Item) -> Option<Remark> {
    let object = live.object(&item.key).filter(|object| is_same(&item.object, object))?;
    let is_used = item.key.kind() != VOLUME || bound_claim(live, object).is_some();
    let message =
        "was terminating before the deletion, and still exists; run this command again when it is gone";
    (is_precaution(item) && item.object.is_terminating() && is_used)
        .then(|| Remark::warning(Reason::StillTerminating, message))
}

/// The warning for a volume that is created again. Somebody may have freed its disk. If its claim is saved, that gets
/// the warning, and this one is left for scripts.
pub(crate) fn unverified_disk(archive: &Archive, item: &Item) -> Option<Remark> {
    let message = "has gone since it was saved; if its policy was no longer Retain then, its disk is gone too, and it \
                   has no data";
    let has_claim = claim_of(&item.object).is_some_and(|claim| archive.find(&claim).is_some());
    let remark = if has_claim { Remark::routine } else { Remark::warning };
    (item.key.kind() == VOLUME && is_precaution(item)).then(|| remark(Reason::DiskUnknown, message))
}

/// Removes from a `copy` of a volume what the plugin, or its advice, changes when it sets the policy to Retain and back.
pub(crate) fn remove_own_changes(item: &Item, live: &Value, copy: &mut Value) {
    let is_kept =
        item.object.annotation(keys::EARLIER_POLICY).is_some() || Volume::new(live).policy == Reclaim::Retain;
    if item.key.kind() == VOLUME && is_kept {
        remove(copy, "/spec", &["persistentVolumeReclaimPolicy"]);
        remove(
            copy,
            "/metadata/annotations",
            &[keys::EARLIER_POLICY, keys::COMMANDS, keys::LEGACY_PERIOD, keys::LEGACY_COUNTDOWN],
        );
        // Provisioners add and remove their finalizers with the policy.
        remove(copy, "/metadata", &["finalizers"]);
    }
}

/// The objects that say whether a kept volume may get its policy back.
pub(crate) fn to_read(item: &Item) -> impl Iterator<Item = Key> + use<> {
    let is_kept = item.key.kind() == VOLUME && item.object.annotation(keys::EARLIER_POLICY).is_some();
    let claim = claim_of(&item.object).filter(|_| is_kept);
    claim.into_iter().flat_map(|claim| [Key::new(NAMESPACE, "", &claim.namespace), claim])
}
