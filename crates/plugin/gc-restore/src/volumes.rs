//! Decides which volume a restored claim gets, and when a volume that was kept for it gets its policy back.

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_loss::volume::{Advice, Doubt, Fate, Phase, Volume};
use gc_print::Command;
use serde_json::Value;

use crate::archive::Item;
use crate::key::{CLAIM, Key, VOLUME};
use crate::live::Seen;
use crate::plan::{Options, Remark};
use crate::reason::Reason;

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

/// The volume that a saved claim names, unless the user has chosen other data.
pub(crate) fn volume_of(item: &Item) -> Option<Key> {
    let name = item.object["spec"]["volumeName"].as_str().filter(|it| !it.is_empty())?;
    (item.key.kind() == CLAIM && !item.has_other_source).then(|| Key::new(VOLUME, "", name))
}

/// The claim that a volume names. It may be gone.
pub(crate) fn claim_of(volume: &Value) -> Option<Key> {
    let claim = Volume::new(volume).claim.filter(|claim| !claim.name.is_empty())?;
    Some(Key::new(CLAIM, claim.namespace, claim.name))
}

fn retain_command(volume: &str) -> Command {
    Command::kubectl("patch pv").mergeable(volume).volume_patch(&Advice::Retain)
}

/// The warning for a claim that does not get its volume, whose key is `key`.
pub(crate) fn lost(key: &Key, cause: &str) -> Remark {
    let effect = "gets a new volume without the old data";
    Remark::warning(Reason::VolumeLost, format!("{effect}: {key} {cause}"))
        .in_short(format!("{effect}: the old volume {cause}"))
}

/// The warning for a claim that has the volume `used`. `earlier` is a clause that says where its old data is.
pub(crate) fn detached(used: &str, earlier: &str) -> Remark {
    Remark::warning(Reason::VolumeDetached, format!("uses persistentvolume/{used}, but {earlier}"))
}

/// A clause to append to the name of a volume whose data expires. Empty for other volumes.
pub(crate) fn expiry(volume: &Volume<'_>, options: &Options) -> String {
    match volume.fate(options.now_s) {
        fate @ Fate::KeptUntil(_) => format!(", which is {}", fate.describe(options.now_s)),
        Fate::DestroyedWithClaim | Fate::KeptForRestore | Fate::KeptForGood => String::new(),
    }
}

/// Whether the volume has to be reserved before a new claim of its claim's name can get it.
fn belongs_to_earlier_claim(volume: &Volume<'_>, new_claim_uid: &str) -> bool {
    volume.is_in_trash || volume.claim_uid().is_some_and(|uid| uid != new_claim_uid)
}

/// Decides for a claim that does not exist. `seen` is its volume, whose key is `key`.
pub(crate) fn binding<'a>(claim: &Item, key: &Key, seen: Seen<'a>, options: &Options) -> Binding<'a> {
    let volume = match seen {
        Seen::Present(volume) => volume,
        Seen::Unknown(_) => {
            let effect = "the new claim stays pending without an administrator";
            let remark = Remark::warning(Reason::VolumeUnknown, format!("you may not read {key}; {effect}"))
                .in_short(format!("you may not read the volume; {effect}"));
            return Binding::Keep(Some(remark));
        }
        Seen::Absent | Seen::Unserved if was_bound(&claim.object) => {
            return Binding::Drop(lost(key, "is gone"));
        }
        Seen::Absent | Seen::Unserved => return Binding::Keep(None),
    };
    let parsed = Volume::new(volume);
    if let Some(other) = claim_of(volume).filter(|other| *other != claim.key) {
        return Binding::Drop(lost(key, &format!("belongs to the claim {}/{}", other.namespace, other.name)));
    }
    if parsed.goes_with_claim() {
        let cause =
            "still exists, but its policy destroys it; to keep it, run this at once, before the restore";
        return Binding::Drop(lost(key, cause).with_command(options.pin(retain_command(&key.name))));
    }
    if parsed.is_terminating() && parsed.policy.destroys_data() {
        let message = format!(
            "{key} is terminating, and cannot be bound; retain it, which lets the object go without its disk, and add \
             the output to the files of this command"
        );
        let command = options.pin(retain_command(&key.name).select_cluster().words(["-o", "yaml"]));
        return Binding::Fail(Remark::warning(Reason::VolumeTerminating, message).with_command(command));
    }
    if parsed.is_terminating() {
        let message = format!(
            "{key} is terminating, and only this object names the disk; save it at once, and add that file to this \
             command"
        );
        let command = options.pin(Command::kubectl("get").object(&key.reference()).words(["-o", "yaml"]));
        return Binding::Fail(Remark::warning(Reason::VolumeTerminating, message).with_command(command));
    }
    let remark = rebinds(key, volume);
    if belongs_to_earlier_claim(&parsed, "") {
        Binding::Reserve(volume, remark)
    } else {
        Binding::Keep(Some(remark))
    }
}

pub(crate) fn rebinds(key: &Key, object: &Value) -> Remark {
    let volume = Volume::new(object);
    if !volume.is_exposed_despite_retain() {
        return Remark::routine(Reason::VolumeRebound, format!("bound to {key} again"));
    }
    let advice = "check its files, because a claim that was created meanwhile may have had the same storage, and changed \
                  or destroyed them";
    let remark =
        Remark::note(Reason::VolumeRebound, format!("bound to {key} again; {advice}")).in_short(advice);
    // With a driver that is merely unknown, each restore would count as incomplete.
    Remark { is_warning: volume.doubt() == Some(Doubt::Location), ..remark }
}

/// What is left to do for the saved volume of a claim that exists.
pub(crate) enum LastStep {
    /// The volume is still released from the old claim, and the new one has no other.
    Reserve,
    /// The volume is bound, and was retained for this claim.
    Bound,
    /// The volume has to be bound first. The policy Delete destroys a volume that is still released.
    Wait(Remark),
    /// The claim has another volume.
    Detached(Remark),
}

/// `live` is the claim in the cluster, and `volume` the one that the saved claim names.
pub(crate) fn last_step(
    claim: &Item,
    live: &Value,
    key: &Key,
    object: &Value,
    options: &Options,
) -> Option<LastStep> {
    let volume = Volume::new(object);
    let used = text(&live["spec"]["volumeName"]);
    let is_released = belongs_to_earlier_claim(&volume, live.uid());
    let is_lost = is_released && (volume.is_terminating() || volume.goes_with_claim());
    if claim_of(object).as_ref() != Some(&claim.key) || is_lost {
        return None;
    }
    if !["", &key.name].contains(&used) {
        let caveat = if volume.is_exposed_despite_retain() {
            "; both may name the same storage, so deleting this claim can destroy the saved data too"
        } else {
            ""
        };
        let earlier = format!("its saved data is in {key}{}{caveat}", expiry(&volume, options));
        return Some(LastStep::Detached(detached(used, &earlier)));
    }
    if is_released {
        return Some(LastStep::Reserve);
    }
    volume.policy_before_retain(claim.object.uid())?;
    Some(if volume.phase == Phase::Bound && volume.claim_uid() == Some(live.uid()) {
        LastStep::Bound
    } else {
        let effect = "keeps the policy Retain until it is bound; then run this command again";
        LastStep::Wait(
            Remark::note(Reason::VolumeUnbound, format!("{key} {effect}"))
                .in_short(format!("the volume {effect}")),
        )
    })
}

/// Whether the volume of a saved claim is gone, and so cannot be bound again.
pub(crate) fn is_volume_gone(claim: &Item, seen: Seen<'_>) -> bool {
    match seen {
        Seen::Absent | Seen::Unserved => was_bound(&claim.object),
        Seen::Present(volume) => claim_of(volume).is_some_and(|other| other != claim.key),
        Seen::Unknown(_) => false,
    }
}

/// The warning for a claim whose volume has only the old name. A provisioner of local disks wipes a released disk, and
/// offers it under the same name. `saved` is the volume in the files.
pub(crate) fn wiped(claim: &Item, saved: Option<&Item>, live: &Value) -> Option<Remark> {
    let volume = Volume::new(live);
    if !was_bound(&claim.object) || volume.claim_uid() == Some(claim.object.uid()) {
        return None;
    }
    let saved = saved.map(|item| Volume::new(&item.object));
    let is_new = saved.is_some_and(|saved| saved.uid != volume.uid && saved.policy.destroys_data());
    let is_offered_again = volume.claim.is_none() && volume.policy.destroys_data();
    let message = format!(
        "probably lacks the old data: persistentvolume/{} has the old name, but was reclaimed and offered again",
        volume.name
    );
    (is_new || is_offered_again).then(|| Remark::warning(Reason::VolumeWiped, message))
}

pub(crate) fn was_bound(claim: &Value) -> bool {
    claim.annotation("pv.kubernetes.io/bind-completed").is_some() || claim["status"]["phase"] == "Bound"
}
