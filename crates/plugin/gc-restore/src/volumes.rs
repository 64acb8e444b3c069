//! Decides which volume a restored claim gets, and when a volume that was kept for it gets its policy back.

use gc_loss::{KeptVolume, RETAIN_PATCH};
use serde_json::Value;

use crate::archive::Item;
use crate::key::{CLAIM, Key, VOLUME};
use crate::live::Seen;
use crate::object::{annotation, is_terminating, text, uid};
use crate::plan::{Options, Remark};

pub(crate) enum Binding<'a> {
    /// The claim keeps the name of its volume.
    Keep(Option<Remark>),
    /// This released volume must first be reserved for the claim.
    Reserve(&'a Value, Remark),
    /// The claim is created without the name of a volume.
    Drop(Remark),
    /// The claim is not created, because the user has to act first.
    Fail(Remark),
}

/// The volume that a saved claim names.
pub(crate) fn volume_of(item: &Item) -> Option<Key> {
    let name = item.object["spec"]["volumeName"].as_str().filter(|it| !it.is_empty())?;
    (item.key.kind() == CLAIM).then(|| Key::new(VOLUME, "", name))
}

/// The claim that a volume names. It may be gone.
pub(crate) fn claim_of(volume: &Value) -> Option<Key> {
    let reference = &volume["spec"]["claimRef"];
    Some(Key::new(CLAIM, reference["namespace"].as_str()?, reference["name"].as_str()?))
}

fn retain_command(volume: &str, options: &Options) -> String {
    format!("kubectl patch {} -p '{RETAIN_PATCH}'{}", Key::new(VOLUME, "", volume), options.cluster_flags)
}

/// The warning for a claim that has the volume `used`. `earlier` is a clause that says where its old data is.
pub(crate) fn detached(used: &str, earlier: &str) -> Remark {
    Remark::warning("VolumeDetached", format!("uses persistentvolume/{used}, but {earlier}"))
}

/// Whether the deletion of its claim destroys the data of this volume.
pub(crate) fn goes_with_claim(volume: &Value) -> bool {
    let spec = &volume["spec"];
    !text(&spec["claimRef"]["uid"]).is_empty()
        && matches!(text(&spec["persistentVolumeReclaimPolicy"]), "Delete" | "Recycle")
}

/// Decides for a claim that does not exist. `seen` is its volume, whose key is `key`.
pub(crate) fn binding<'a>(claim: &Item, key: &Key, seen: Seen<'a>, options: &Options) -> Binding<'a> {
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
    if goes_with_claim(volume) {
        let command = retain_command(&key.name, options);
        return lost(&format!(
            "still exists, but its policy destroys it; to keep it, run this at once, before the restore: {command}"
        ));
    }
    if is_terminating(volume) {
        let message = format!(
            "{key} is terminating, and only this object names the disk; save it at once, and add that file to this \
             command: kubectl get {key} -o yaml{}",
            options.cluster_flags
        );
        return Binding::Fail(Remark::warning("VolumeTerminating", message));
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

/// What is left to do for the saved volume of a claim that exists.
pub(crate) enum LastStep<'a> {
    /// The volume is still released from the old claim, and the new one has no other.
    Reserve,
    /// The volume is bound, and had this policy.
    Revert(&'a str),
    /// The volume has to be bound first. The policy Delete destroys a volume that is still released.
    Wait(Remark),
    /// The claim has another volume.
    Detached(Remark),
}

/// `live` is the claim in the cluster, and `volume` the one that the saved claim names.
pub(crate) fn last_step<'a>(
    claim: &Item,
    live: &Value,
    key: &Key,
    volume: &'a Value,
) -> Option<LastStep<'a>> {
    let (reference, used) = (&volume["spec"]["claimRef"], text(&live["spec"]["volumeName"]));
    let is_for_claim =
        (text(&reference["namespace"]), text(&reference["name"])) == (&claim.key.namespace, &claim.key.name);
    let is_released = !["", uid(live)].contains(&text(&reference["uid"]));
    if !is_for_claim || (is_released && (is_terminating(volume) || goes_with_claim(volume))) {
        return None;
    }
    if !["", &key.name].contains(&used) {
        return Some(LastStep::Detached(detached(used, &format!("its saved data is in {key}"))));
    }
    if is_released {
        return Some(LastStep::Reserve);
    }
    let policy = KeptVolume::earlier_policy(volume, uid(&claim.object))?;
    Some(if volume["status"]["phase"] == "Bound" && reference["uid"] == uid(live) {
        LastStep::Revert(policy)
    } else {
        let message = format!("{key} keeps the policy Retain until it is bound; then run this command again");
        LastStep::Wait(Remark::warning(UNBOUND, message))
    })
}

fn was_bound(claim: &Value) -> bool {
    annotation(claim, "pv.kubernetes.io/bind-completed").is_some() || claim["status"]["phase"] == "Bound"
}
