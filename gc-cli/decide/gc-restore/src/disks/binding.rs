//! Decides which volume a claim gets when it is created.

use gc_api::ObjectExt;
use gc_claims::VolumeClaim;
use gc_fence::rescue;
use gc_volumes::{Doubt, Reclaim, Volume, keys};
use serde_json::Value;

use crate::disks::findings::{DiskFinding, Loss, Reuse};
use crate::key::{Key, VOLUME};
use crate::live::claim_state::belongs_to_earlier_claim;
use crate::live::cluster::{Live, Seen};
use crate::live::kept_volumes::{bound_claim, is_precaution};
use crate::live::skip::has_uncertain_disk;
use crate::object::set;
use crate::saved::archive::{Archive, Item};
use crate::saved::claims::claim_of;

pub(crate) enum Binding<'a> {
    /// The claim keeps the name of its volume.
    Keep(Option<DiskFinding>),
    /// This released volume must first be reserved for the claim.
    Reserve(&'a Value, DiskFinding),
    /// The claim is created without the name of a volume.
    Drop(Loss),
    /// The claim is not created, because the user has to act first.
    Fail(DiskFinding),
}

/// Decides for a claim that does not exist. `seen` is its volume, whose key is `key`.
pub(crate) fn binding<'a>(claim: &Item, key: &Key, seen: Seen<'a>) -> Binding<'a> {
    let volume = match seen {
        Seen::Present(volume) => volume,
        Seen::Unknown(_) => return Binding::Keep(Some(DiskFinding::Forbidden(key.clone()))),
        Seen::Absent | Seen::Unserved if VolumeClaim::new(&claim.object).was_bound() => {
            return Binding::Drop(Loss::VolumeGone(key.clone()));
        }
        Seen::Absent | Seen::Unserved => return Binding::Keep(None),
    };
    let parsed = Volume::new(volume);
    if let Some(other) = claim_of(volume).filter(|other| *other != claim.key) {
        return Binding::Drop(Loss::VolumeTaken { volume: key.clone(), claim: other });
    }
    if parsed.goes_with_claim() {
        return Binding::Drop(Loss::NotRetained(key.clone()));
    }
    if parsed.is_terminating() {
        let is_retained = !parsed.policy.destroys_data();
        return Binding::Fail(DiskFinding::Terminating { volume: key.clone(), is_retained });
    }
    let finding = rebinds(key, volume);
    if belongs_to_earlier_claim(&parsed, "") {
        Binding::Reserve(volume, finding)
    } else {
        Binding::Keep(Some(finding))
    }
}

/// The finding for a claim that gets its old volume.
pub(crate) fn rebinds(key: &Key, object: &Value) -> DiskFinding {
    let volume = Volume::new(object);
    let reuse = if !volume.is_exposed_despite_retain() {
        Reuse::RuledOut
    } else if volume.doubt() == Some(Doubt::Location) {
        Reuse::Likely
    } else {
        Reuse::Unknown
    };
    DiskFinding::Rebound(key.clone(), reuse)
}

/// The finding for a claim that has the volume `used`, while its data is in the volume `object`.
pub(crate) fn detached(used: &str, key: &Key, object: &Value, now_s: i64) -> DiskFinding {
    let volume = Volume::new(object);
    DiskFinding::Detached {
        used: used.into(),
        saved: key.clone(),
        fate: volume.fate(now_s),
        may_share_storage: volume.is_exposed_despite_retain(),
    }
}

/// The finding for a claim whose volume has only the old name. A provisioner of local disks wipes a released disk, and
/// offers it under the same name. `saved` is the volume in the files.
pub(crate) fn wiped(claim: &Item, saved: Option<&Item>, live: &Value) -> Option<DiskFinding> {
    let volume = Volume::new(live);
    if !VolumeClaim::new(&claim.object).was_bound() || volume.claim_uid() == Some(claim.object.uid()) {
        return None;
    }
    let saved = saved.map(|item| Volume::new(&item.object));
    // A restore may have created it for a disk that has stayed behind.
    let may_be_restored = saved.is_some_and(|saved| saved.may_leave_disk()) && !volume.policy.destroys_data();
    let is_new = saved.is_some_and(|saved| saved.uid != volume.uid && saved.policy.destroys_data())
        && !may_be_restored;
    let is_offered_again = volume.claim.is_none() && volume.policy.destroys_data();
    (is_new || is_offered_again).then(|| DiskFinding::Wiped(Key::new(VOLUME, "", volume.name)))
}

/// The finding for a volume that was saved as a precaution, and is created again. Somebody may have freed its disk.
pub(crate) fn unverified_disk(archive: &Archive, item: &Item) -> Option<DiskFinding> {
    let is_claim_saved = claim_of(&item.object).is_some_and(|claim| archive.find(&claim).is_some());
    (item.key.kind() == VOLUME && is_precaution(item))
        .then_some(DiskFinding::GoneSinceSaved { is_claim_saved })
}

/// The user names a volume with an uncertain disk to try that disk. It is created like one that was kept as a precaution.
pub(crate) fn retain_named_volumes(archive: &mut Archive) {
    let named = archive.items.iter_mut().filter(|item| archive.named.contains(&item.key));
    for item in named.filter(|item| has_uncertain_disk(item)) {
        retain_saved(&mut item.object);
        set(&mut item.object, &["metadata", "annotations", keys::PRECAUTION], "true");
        // This one stays on the volume, so that later runs have the doubt too.
        set(&mut item.object, &["metadata", "annotations", keys::RETAINED_LATE], keys::CREATED_AGAIN);
    }
}

/// A volume whose claim has outlived it was never released, so nothing has destroyed its disk. It returns for a rescue.
pub(crate) fn retain_volumes_of_lost_claims(archive: &mut Archive, live: &Live) {
    for item in archive.items.iter_mut().filter(|item| item.key.kind() == VOLUME) {
        let is_outlived =
            matches!(live.get(&item.key), Seen::Absent) && bound_claim(live, &item.object).is_some();
        if is_outlived && Volume::new(&item.object).policy.destroys_data() {
            retain_saved(&mut item.object);
        }
    }
}

/// Gives a saved volume the policy and the marks of a rescue.
fn retain_saved(volume: &mut Value) {
    for (key, value) in rescue::retain(volume).annotations().filter(|(_, value)| value.is_string()) {
        set(volume, &["metadata", "annotations", key], value.clone());
    }
    set(volume, &["spec", "persistentVolumeReclaimPolicy"], Reclaim::Retain.as_str());
}
