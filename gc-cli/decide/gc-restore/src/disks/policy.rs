//! What a restore does with a volume that the plugin has retained: it begins a rescue, and puts no policy back. A person
//! may have come to rely on that Retain, and a patch that changes nothing leaves no trace.

use gc_api::ObjectExt;
use gc_fence::Marks;
use gc_volumes::{Phase, Volume, keys};
use serde_json::Value;

use crate::disks::findings::{PolicyFinding, Retention};
use crate::key::{Key, NAMESPACE, VOLUME};
use crate::live::kept_volumes::bound_claim;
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

/// The step for a volume once it is bound to a claim that stays. `claim` is the saved one.
fn once_bound(view: &View<'_>, claim: Option<&Item>, key: &Key, volume: &Value) -> Return {
    let cause = match claim {
        _ if claim_of(volume).is_some_and(|it| view.postponed_receiver_of(&it).is_some()) => {
            Retention::ApplicationMissing
        }
        Some(_) => Retention::RescueOpen,
        // Whoever restores a volume without its claim has asked for nothing but its policy.
        None => Retention::RescueOpenForLoneVolume,
    };
    let finding = PolicyFinding::Retained(key.clone(), cause);
    // The rescue takes the place of the deletions that the files undo. One that was given up would keep it open.
    let undone = view.archive.item(key).map(|saved| Marks::of(&saved.object)).unwrap_or_default();
    match Marks::of(volume).without(&undone).with_rescue().patch(volume) {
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
