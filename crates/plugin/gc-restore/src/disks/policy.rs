//! What a restore does with the reclaim policy of a volume that the plugin has retained. [`returning_policy`] decides.

use gc_api::ObjectExt;
use gc_fence::Marks;
use gc_fence::rescue::{self, ClaimState, Occasion, has_unended_deletion, returning_policy};
use gc_loss::volume::{Change, Phase, Volume, keys};
use serde_json::Value;

use crate::disks::findings::{PolicyFinding, Retention};
use crate::key::{Key, NAMESPACE, VOLUME};
use crate::live::kept_volumes::bound_claim;
use crate::live::threat;
use crate::live::view::View;
use crate::object::is_same;
use crate::saved::archive::Item;
use crate::saved::claims::claim_of;

/// The next step for a kept volume.
pub(crate) enum Return {
    Patch(Value, PolicyFinding),
    Wait(PolicyFinding),
    Leave(Option<PolicyFinding>),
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

/// Why the rescue of this disk goes on, whatever the occasion. `claim` is the saved one.
fn objection(view: &View<'_>, claim: Option<&Item>, key: &Key, volume: &Value) -> Option<Retention> {
    let threats = claim.map(|claim| threat::to_claim(view, claim, volume)).unwrap_or_default();
    if !threats.is_empty() {
        return Some(Retention::Threatened(threats));
    }
    if view.live.guarded_volumes.contains(&key.name) || view.options.replaces {
        return Some(open_rescue(claim));
    }
    view.postponed_receiver_of(&claim_of(volume)?)?;
    Some(Retention::ApplicationMissing)
}

fn open_rescue(claim: Option<&Item>) -> Retention {
    match claim {
        Some(_) => Retention::RescueOpen,
        // Whoever restores a volume without its claim has asked for nothing but its policy.
        None => Retention::RescueOpenForLoneVolume,
    }
}

/// The step for a volume once it is bound to a claim that stays.
fn once_bound(view: &View<'_>, claim: Option<&Item>, key: &Key, volume: &Value) -> Return {
    let ended = saved_marks(view, key);
    let others = Marks::of(volume).without(&ended);
    if let Some(cause) = objection(view, claim, key, volume) {
        let objection = PolicyFinding::Retained(key.clone(), cause);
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
        let patch = Volume::new(volume).patch(Change::PutBack(policy));
        return Return::Patch(patch, PolicyFinding::Returns(key.clone(), policy));
    }
    let cause = if others.has_deletion() { Retention::OtherDeletion } else { open_rescue(claim) };
    let finding = PolicyFinding::Retained(key.clone(), cause);
    match others.patch(volume) {
        Some(patch) => Return::Patch(patch, finding),
        None => Return::Leave(Some(finding)),
    }
}

/// Says what becomes of the policy, if the volume was retained for this saved claim.
pub(crate) fn announce(view: &View<'_>, claim: &Item, key: &Key, volume: &Value) -> Option<PolicyFinding> {
    Volume::new(volume).policy_before_retain(claim.object.uid())?;
    match once_bound(view, Some(claim), key, volume) {
        Return::Patch(_, finding) | Return::Wait(finding) => Some(finding),
        Return::Leave(finding) => finding,
    }
}

/// Decides for a volume that is bound to a claim that is not being deleted. `claim` is the saved one.
pub(crate) fn of_bound(view: &View<'_>, claim: Option<&Item>, key: &Key, volume: &Value) -> Return {
    // The restore waits for this volume to go, which it does only after its claim.
    let is_awaited = view.is_going(key) && view.restored(key).is_some();
    match (once_bound(view, claim, key, volume), view.still_deleting) {
        _ if is_awaited => Return::Wait(PolicyFinding::Retained(key.clone(), Retention::VolumeGoing)),
        (Return::Patch(..), Some(going)) => {
            Return::Wait(PolicyFinding::Retained(key.clone(), Retention::StillDeleting(going.clone())))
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
    Some(Return::Leave(Some(PolicyFinding::ClaimMayGo(key))))
}
