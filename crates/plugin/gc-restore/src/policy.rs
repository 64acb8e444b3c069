//! What a restore does with the reclaim policy of a volume that the plugin has retained. [`returning_policy`] decides.

use gc_api::ObjectExt;
use gc_fence::Marks;
use gc_fence::rescue::{self, ClaimState, Occasion, has_unended_deletion, returning_policy};
use gc_loss::volume::{Change, Phase, Volume, keys};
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

/// The marks of the planned deletions that the files undo.
fn saved_marks<'a>(view: &View<'a>, key: &Key) -> Marks<'a> {
    view.archive.item(key).map(|saved| Marks::of(&saved.object)).unwrap_or_default()
}

/// The patch that reserves a volume for its claim. Unless the deletion was planned, this begins a rescue.
pub(crate) fn reservation(view: &View<'_>, key: &Key, volume: &Value) -> Value {
    // After `--replace`, the rescue stays open for later runs too.
    let is_planned = saved_marks(view, key).has_deletion() && !view.options.replaces;
    if is_planned && !Volume::new(volume).policy.destroys_data() {
        Volume::new(volume).patch(Change::ReserveForRestore)
    } else {
        rescue::reserve(volume)
    }
}

/// `ending` continues "keeps the policy Retain".
fn still_retained(make: fn(Reason, String) -> Remark, key: &Key, ending: &str) -> Remark {
    make(Reason::StillRetained, format!("{key} keeps the policy Retain{ending}"))
        .in_short(format!("the volume keeps the policy Retain{ending}"))
}

fn until_finished(view: &View<'_>, key: &Key, ending: &str) -> Remark {
    let command = Command::plugin("undo --finish").mergeable(&format!("pv/{}", key.name));
    still_retained(Remark::warning, key, &format!("{ending}, run")).with_command(view.options.pin(command))
}

/// Why the rescue of this disk goes on, whatever the occasion. `claim` is the saved one.
fn objection(view: &View<'_>, claim: Option<&Item>, key: &Key, volume: &Value) -> Option<Remark> {
    if let Some(threat) = claim.and_then(|claim| threat::to_claim(view, claim, volume)) {
        let ending =
            format!(", because {threat}; when the cause is repaired, and a later sync has kept the claim");
        return Some(until_finished(view, key, &ending));
    }
    if view.live.guarded_volumes.contains(&key.name) || view.options.replaces {
        return Some(open_rescue(view, claim, key));
    }
    view.postponed_receiver_of(&claim_of(volume)?)?;
    Some(still_retained(Remark::note, key, " at least until its application is restored"))
}

fn open_rescue(view: &View<'_>, claim: Option<&Item>, key: &Key) -> Remark {
    match claim {
        Some(_) => still_retained(Remark::routine, key, " until the rescue is finished"),
        // Whoever restores a volume without its claim has asked for nothing but its policy.
        None => until_finished(view, key, "; to finish its rescue"),
    }
}

/// The step for a volume once it is bound to a claim that stays.
fn once_bound(view: &View<'_>, claim: Option<&Item>, key: &Key, volume: &Value) -> Return {
    let ended = saved_marks(view, key);
    let others = Marks::of(volume).without(&ended);
    if let Some(objection) = objection(view, claim, key, volume) {
        // The restore of its file ends a deletion that was given up, or the rescue could never be finished.
        return match others.patch(volume).filter(|_| has_unended_deletion(volume)) {
            Some(patch) => Return::Patch(patch, objection),
            None => Return::Leave(Some(objection)),
        };
    }
    // Earlier builds have printed `kubectl get pv NAME -o yaml | kubectl gc restore -f -` to end a rescue.
    let is_piped = claim.is_none() && view.archive.item(key).is_some_and(|saved| view.is_exported(saved));
    let occasion = if is_piped && !others.has_deletion() {
        Occasion::Finish { allows_data_loss: false }
    } else {
        Occasion::Planned(&ended)
    };
    if let Some(policy) = returning_policy(volume, ClaimState::Stays, occasion) {
        let effect = format!("gets its reclaim policy {} back", policy.as_str());
        let remark = Remark::routine(Reason::PolicyRestored, format!("{key} {effect}"));
        return Return::Patch(
            Volume::new(volume).patch(Change::PutBack(policy)),
            remark.in_short(format!("the volume {effect}")),
        );
    }
    let remark = if others.has_deletion() {
        until_finished(view, key, " for another deletion; when that and its operator have finished")
    } else {
        open_rescue(view, claim, key)
    };
    match others.patch(volume) {
        Some(patch) => Return::Patch(patch, remark),
        None => Return::Leave(Some(remark)),
    }
}

/// Says what becomes of the policy, if the volume was retained for this saved claim.
pub(crate) fn announce(view: &View<'_>, claim: &Item, key: &Key, volume: &Value) -> Option<Remark> {
    Volume::new(volume).policy_before_retain(claim.object.uid())?;
    match once_bound(view, Some(claim), key, volume) {
        Return::Patch(_, remark) | Return::Wait(remark) => Some(remark),
        Return::Leave(remark) => remark,
    }
}

/// Decides for a volume that is bound to a claim that is not being deleted. `claim` is the saved one.
pub(crate) fn of_bound(view: &View<'_>, claim: Option<&Item>, key: &Key, volume: &Value) -> Return {
    // The restore waits for this volume to go, which it does only after its claim.
    let is_awaited = view.is_going(key) && view.restored(key).is_some();
    match (once_bound(view, claim, key, volume), view.unfinished) {
        _ if is_awaited => Return::Wait(still_retained(Remark::note, key, " until the rescue is finished")),
        (Return::Patch(..), Some(going)) => {
            Return::Wait(still_retained(Remark::note, key, &format!(" until {going} is gone")))
        }
        (step, _) => step,
    }
}

/// Decides for a kept volume that is still there, and is restored without its claim. `None` for any other item.
pub(crate) fn of_lone_volume(view: &View<'_>, item: &Item) -> Option<Return> {
    item.object.annotation(keys::EARLIER_POLICY).filter(|_| item.key.kind() == VOLUME)?;
    let volume = view.live.object(&item.key).filter(|live| is_same(&item.object, live))?;
    let key = claim_of(volume).filter(|claim| view.archive.find(claim).is_none())?;
    if Volume::new(volume).retained_from().is_none() {
        return Some(Return::Leave(None));
    }
    let stays = |claim: &Value| {
        let owners = claim.owners().iter().filter_map(|reference| view.archive.owner_key(&key, reference));
        let mut needed = owners.chain([key.clone(), Key::new(NAMESPACE, "", &key.namespace)]);
        Volume::new(&item.object).claim_uid() == Some(claim.uid())
            && needed.all(|key| view.live.object(&key).is_some() && !view.is_at_risk(&key))
    };
    if Volume::new(volume).phase == Phase::Bound && bound_claim(view.live, volume).is_some_and(stays) {
        return Some(of_bound(view, None, &item.key, volume));
    }
    let message = format!("keeps the policy Retain, because {key} is gone, or is not known to stay");
    Some(Return::Leave(Some(Remark::warning(Reason::StillRetained, message))))
}
