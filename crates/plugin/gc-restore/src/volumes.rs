//! Decides which volume a restored claim gets, and when a volume that was kept for it gets its policy back.

use gc_loss::KeptVolume;
use serde_json::Value;

use crate::archive::Item;
use crate::key::{CLAIM, Key, VOLUME};
use crate::live::Seen;
use crate::object::{annotation, is_terminating, text, uid};
use crate::plan::Remark;

pub(crate) enum Binding<'a> {
    /// The claim keeps the name of its volume.
    Keep(Option<Remark>),
    /// This released volume must first be reserved for the claim.
    Reserve(&'a Value, Remark),
    /// The claim is created without the name of a volume.
    Drop(Remark),
}

/// The volume that a saved claim names.
pub(crate) fn volume_of(item: &Item) -> Option<Key> {
    let name = item.object["spec"]["volumeName"].as_str().filter(|it| !it.is_empty())?;
    (item.key.kind() == CLAIM).then(|| Key::new(VOLUME, "", name))
}

/// Whether the deletion of its claim destroys the data of this volume.
pub(crate) fn goes_with_claim(volume: &Value) -> bool {
    let spec = &volume["spec"];
    !text(&spec["claimRef"]["uid"]).is_empty()
        && matches!(text(&spec["persistentVolumeReclaimPolicy"]), "Delete" | "Recycle")
}

/// Decides for a claim that does not exist. `seen` is its volume, whose key is `key`.
pub(crate) fn binding<'a>(claim: &Item, key: &Key, seen: Seen<'a>) -> Binding<'a> {
    let lost = |cause: &str| {
        Binding::Drop(Remark::warning(
            "VolumeLost",
            format!("gets a new volume without the old data: {key} {cause}"),
        ))
    };
    let volume = match seen {
        Seen::Present(volume) => volume,
        Seen::Unknown(_) => {
            let message = format!(
                "you may not read {key}; the claim stays pending unless the volume still exists and an administrator \
                 removes its spec.claimRef.uid"
            );
            return Binding::Keep(Some(Remark::warning("VolumeUnknown", message)));
        }
        Seen::Absent | Seen::Unserved if was_bound(&claim.object) => return lost("is gone"),
        Seen::Absent | Seen::Unserved => return Binding::Keep(None),
    };
    let reference = &volume["spec"]["claimRef"];
    let (namespace, name) = (text(&reference["namespace"]), text(&reference["name"]));
    if !name.is_empty() && (namespace, name) != (&claim.key.namespace, &claim.key.name) {
        return lost(&format!("belongs to the claim {namespace}/{name}"));
    }
    if is_terminating(volume) || goes_with_claim(volume) {
        return lost("is being deleted");
    }
    let remark = rebinds(key);
    if text(&reference["uid"]).is_empty() {
        Binding::Keep(Some(remark))
    } else {
        Binding::Reserve(volume, remark)
    }
}

pub(crate) fn rebinds(volume: &Key) -> Remark {
    Remark::note("VolumeRebound", format!("bound to {volume} again"))
}

/// The reason of a claim whose kept volume has to be bound before it gets its policy back.
pub(crate) const UNBOUND: &str = "VolumeUnbound";

pub(crate) const POLICY_RESTORED: &str = "PolicyRestored";

/// Says that the volume gets its policy back, if `kubectl gc delete --keep-volumes` has retained it for this claim.
pub(crate) fn policy_returns(claim: &Item, key: &Key, volume: &Value) -> Option<Remark> {
    let policy = KeptVolume::earlier_policy(volume, uid(&claim.object))?;
    Some(Remark::note(POLICY_RESTORED, format!("{key} gets its reclaim policy {policy} back")))
}

/// What is left to do for the saved volume of a claim that exists.
pub(crate) enum LastStep {
    /// The volume is still released from the old claim, and the new one has no other.
    Reserve,
    /// This patch gives the volume its policy back.
    Revert(Value),
    /// The volume has to be bound first. The policy Delete destroys a volume that is still released.
    Wait(Remark),
    /// The claim has another volume.
    Detached(Remark),
}

/// `live` is the claim in the cluster, and `volume` the one that the saved claim names.
pub(crate) fn last_step(claim: &Item, live: &Value, key: &Key, volume: &Value) -> Option<LastStep> {
    let (reference, used) = (&volume["spec"]["claimRef"], text(&live["spec"]["volumeName"]));
    let is_for_claim =
        (text(&reference["namespace"]), text(&reference["name"])) == (&claim.key.namespace, &claim.key.name);
    let is_released = !["", uid(live)].contains(&text(&reference["uid"]));
    if !is_for_claim || is_terminating(volume) || (is_released && goes_with_claim(volume)) {
        return None;
    }
    if !["", &key.name].contains(&used) {
        let message = format!(
            "uses persistentvolume/{used}, but its saved data is in {key}; to use that, copy what you need from the \
             new volume, stop what creates the claim, delete the claim, and run this command again"
        );
        return Some(LastStep::Detached(Remark::warning("VolumeDetached", message)));
    }
    if is_released {
        return Some(LastStep::Reserve);
    }
    let policy = KeptVolume::earlier_policy(volume, uid(&claim.object))?;
    Some(if volume["status"]["phase"] == "Bound" && reference["uid"] == uid(live) {
        LastStep::Revert(KeptVolume::revert(volume, policy))
    } else {
        let message = format!("{key} keeps the policy Retain until it is bound; then run this command again");
        LastStep::Wait(Remark::warning(UNBOUND, message))
    })
}

fn was_bound(claim: &Value) -> bool {
    annotation(claim, "pv.kubernetes.io/bind-completed").is_some() || claim["status"]["phase"] == "Bound"
}
