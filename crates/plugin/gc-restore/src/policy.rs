//! Decides when a volume that `kubectl gc delete --keep-volumes` has retained gets its reclaim policy back. From then on,
//! its data goes with its claim.

use gc_api::ObjectExt;
use gc_fence::Marks;
use gc_loss::volume::{Phase, Reclaim, Volume, keys};
use gc_print::Command;
use serde_json::Value;

use crate::archive::Item;
use crate::kept::bound_claim;
use crate::key::{Key, NAMESPACE, VOLUME};
use crate::object::is_same;
use crate::plan::Remark;
use crate::reason::Reason;
use crate::threat;
use crate::view::View;
use crate::volumes::claim_of;

/// The next step for a kept volume.
pub(crate) enum Return {
    Patch(Value, Remark),
    Wait(Remark),
    Leave(Option<Remark>),
}

/// The marks of the deletions that the files do not undo.
fn other_marks<'a>(view: &View<'_>, key: &Key, volume: &'a Value) -> Marks<'a> {
    let saved = view.archive.find(key).map(|index| Marks::of(&view.archive.items[index].object));
    Marks::of(volume).without(&saved.unwrap_or_default())
}

fn is_postponed(view: &View<'_>, volume: &Value) -> bool {
    claim_of(volume).is_some_and(|claim| view.postponed_receiver_of(&claim).is_some())
}

/// `threat` says who may delete the claim again.
fn remark(view: &View<'_>, key: &Key, volume: &Value, policy: Reclaim, threat: Option<&str>) -> Remark {
    let cause = match threat {
        Some(threat) => {
            format!(", because {threat}; when the cause is repaired, and a later sync has kept the claim")
        }
        None if view.live.guarded_volumes.contains(&key.name) => {
            let effect = "keeps the policy Retain until the snapshots of its safe point are cleaned up";
            // Whoever restores a volume without its claim has asked for nothing but its policy.
            let has_claim = claim_of(volume).is_some_and(|claim| view.archive.find(&claim).is_some());
            let remark = if has_claim { Remark::routine } else { Remark::warning };
            return remark(Reason::StillRetained, format!("{key} {effect}"))
                .in_short(format!("the volume {effect}"));
        }
        None if is_postponed(view, volume) => {
            let effect = "keeps the policy Retain until its application is restored";
            return Remark::note(Reason::StillRetained, format!("{key} {effect}"))
                .in_short(format!("the volume {effect}"));
        }
        None if other_marks(view, key, volume).is_empty() => {
            let effect = format!("gets its reclaim policy {} back", policy.as_str());
            return Remark::routine(Reason::PolicyRestored, format!("{key} {effect}"))
                .in_short(format!("the volume {effect}"));
        }
        None => " for another deletion; when that and its operator have finished".into(),
    };
    let command = Command::kubectl("get").mergeable(&key.reference().type_and_name()).piped_to_restore();
    Remark::warning(Reason::StillRetained, format!("{key} keeps the policy Retain{cause}, run"))
        .in_short(format!("the volume keeps the policy Retain{cause}, run"))
        .with_command(view.options.pin(command))
}

/// Says what becomes of the policy, if the volume was retained for this saved claim.
pub(crate) fn announce(view: &View<'_>, claim: &Item, key: &Key, volume: &Value) -> Option<Remark> {
    let policy = Volume::new(volume).policy_before_retain(claim.object.uid())?;
    Some(remark(view, key, volume, policy, threat::to_claim(view, claim, volume).as_deref()))
}

/// Decides for a volume that had `policy`, and is bound to a claim that is not being deleted. `claim` is the saved one.
pub(crate) fn of_bound(
    view: &View<'_>,
    claim: Option<&Item>,
    key: &Key,
    volume: &Value,
    policy: Reclaim,
) -> Return {
    let threat = claim.and_then(|claim| threat::to_claim(view, claim, volume));
    let remark = remark(view, key, volume, policy, threat.as_deref());
    if threat.is_some() || is_postponed(view, volume) || view.live.guarded_volumes.contains(&key.name) {
        return Return::Leave(Some(remark));
    }
    // The restore waits for this volume to go, which it does only after its claim.
    let awaited = (view.is_going(key) && view.restored(key).is_some()).then_some(key);
    match (other_marks(view, key, volume).leave_on(volume, policy), view.unfinished.or(awaited)) {
        (None, _) => Return::Leave(Some(remark)),
        (Some(_), Some(going)) => {
            let end = if going.kind() == VOLUME {
                "the restore has ended".into()
            } else {
                format!("{going} is gone")
            };
            let remark =
                Remark::note(Reason::StillRetained, format!("{key} keeps the policy Retain until {end}"));
            Return::Wait(remark.in_short(format!("the volume keeps the policy Retain until {end}")))
        }
        (Some(patch), None) => Return::Patch(patch, remark),
    }
}

/// Decides for a kept volume that is still there, and is restored without its claim. `None` for any other item.
pub(crate) fn of_lone_volume(view: &View<'_>, item: &Item) -> Option<Return> {
    item.object.annotation(keys::EARLIER_POLICY).filter(|_| item.key.kind() == VOLUME)?;
    let volume = view.live.object(&item.key).filter(|live| is_same(&item.object, live))?;
    let key = claim_of(volume).filter(|claim| view.archive.find(claim).is_none())?;
    // The record names an earlier claim if that was restored from a manifest.
    let record = volume.annotation(keys::EARLIER_POLICY).and_then(|record| record.split_once(','));
    let Some(policy) = record.and_then(|(_, claim)| Volume::new(volume).policy_before_retain(claim)) else {
        return Some(Return::Leave(None));
    };
    let stays = |claim: &Value| {
        let owners = claim.owners().iter().filter_map(|reference| view.archive.owner_key(&key, reference));
        let mut needed = owners.chain([key.clone(), Key::new(NAMESPACE, "", &key.namespace)]);
        Volume::new(&item.object).claim_uid() == Some(claim.uid())
            && needed.all(|key| view.live.object(&key).is_some() && !view.is_at_risk(&key))
    };
    if Volume::new(volume).phase == Phase::Bound && bound_claim(view.live, volume).is_some_and(stays) {
        return Some(of_bound(view, None, &item.key, volume, policy));
    }
    let message = format!("keeps the policy Retain, because {key} is gone, or is not known to stay");
    Some(Return::Leave(Some(Remark::warning(Reason::StillRetained, message))))
}
