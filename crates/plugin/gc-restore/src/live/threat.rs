//! Finds out whether the cause of a deletion may still be at work. A rescued volume then keeps the policy Retain.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_fence::Marks;
use gc_loss::{Deployer, pruning_finalizer};
use serde_json::Value;

use crate::key::{Key, is_custom};
use crate::live::cluster::Seen;
use crate::live::deployers::{mark, pruner_of};
use crate::live::findings::{DeployerFinding, Suspect, Threats};
use crate::live::view::View;
use crate::object::is_same;
use crate::saved::archive::Item;

/// Who may delete a claim again, or an object that takes the claim along. Empty if nobody may.
pub(crate) fn to_claim(view: &View<'_>, claim: &Item, volume: &Value) -> Threats {
    let marks = Marks::of(volume);
    let mut open: Vec<&Item> = view.holders_of(&claim.key).chain([claim]).collect();
    let is_there = view.live.object(&claim.key).is_some() && !view.is_going(&claim.key);
    let mut threats = Threats::new();
    if let Some(leader) = claim.labelled_for().and_then(|key| view.archive.item(&key))
        && was_deleted(view, leader)
        && !was_deleted(view, claim)
    {
        threats.insert(Suspect::OperatorOf(leader.key.clone()), claim.key.clone());
    }
    let mut seen = BTreeSet::new();
    while let Some(item) = open.pop() {
        if !seen.insert(&item.key) {
            continue;
        }
        // A deleted claim returns only after a terminating deployer is gone.
        let pruner =
            pruner_of(view.archive, view.live, item).filter(|_| is_there).cloned().map(Suspect::Object);
        if let Some(suspect) = pruner.or_else(|| suspect(view, item, &marks)) {
            threats.entry(suspect).or_insert_with(|| item.key.clone());
        }
        let leaders = item.owners.iter().flatten().chain(&item.deployer);
        open.extend(leaders.filter_map(|key| view.archive.item(key)));
        open.extend(view.archive.containers(&item.key).map(|index| &view.archive.items[index]));
    }
    threats
}

/// Whether a restored object may be deleted again.
pub(crate) fn to_object(view: &View<'_>, item: &Item) -> Option<DeployerFinding> {
    if !was_deleted(view, item) || pruner_of(view.archive, view.live, item).is_some() {
        return None;
    }
    // Most controllers merely make a deleted dependent again. A deployer takes a whole application with it.
    if let Some(controller) =
        surviving_controller(view, item).filter(|_| pruning_finalizer(&item.object).is_some())
    {
        return Some(DeployerFinding::Generated { controller });
    }
    let mark = mark(item)?;
    match item.deployer.as_ref().map(|key| view.live.get(key)) {
        Some(Seen::Present(deployer)) => {
            let verdict = mark.verdict(&item.object, std::slice::from_ref(deployer));
            if mark.may_prune(&item.object, deployer) {
                return Some(DeployerFinding::MayPrune { verdict });
            }
            // A restored deployer may not have made its list yet.
            let saved = view.archive.item(item.deployer.as_ref()?);
            saved.is_none().then_some(DeployerFinding::Deployed { verdict })
        }
        Some(Seen::Absent | Seen::Unserved) => None,
        Some(Seen::Unknown(_)) | None => {
            let verdict = Deployer::of(&item.object)?.verdict(&item.object, &[]);
            Some(DeployerFinding::Unknown { verdict })
        }
    }
}

/// A manifest does not show that.
fn was_deleted(view: &View<'_>, item: &Item) -> bool {
    let stays = view.live.object(&item.key).is_some_and(|live| is_same(&item.object, live))
        && !view.is_going(&item.key);
    !stays && !item.object.uid().is_empty()
}

/// The program that may delete this very object. The API server does not record who has deleted it.
fn suspect(view: &View<'_>, item: &Item, marks: &Marks<'_>) -> Option<Suspect> {
    if let Some(key) = item.deployer.as_ref().filter(|_| item.controller().is_none()) {
        // The volume of an accident stays retained anyway, so only a deployer that can have caused it is named.
        let is_innocent = marks.has_rescue() && is_still_wanted(view, item, key);
        return (may_prune(view, item, key) && !is_innocent).then(|| Suspect::Object(key.clone()));
    }
    // `delete --keep-volumes` leaves a mark, and then the cause is known.
    if marks.has_deletion() || !was_deleted(view, item) {
        return None;
    }
    if item.controller().is_some() {
        surviving_controller(view, item).map(Suspect::Object)
    } else {
        unknown_deployer(item)
    }
}

/// Whether the deployer has outlived the item, and still has it from Git.
fn is_still_wanted(view: &View<'_>, item: &Item, deployer: &Key) -> bool {
    let Some(live) = view.staying(deployer) else { return false };
    live.created_s() <= item.object.created_s()
        && mark(item).is_some_and(|it| it.still_wants(&item.object, live))
}

/// Git can be ahead of a deployer's list, so that list proves nothing. An item is safe only if neither it nor its deployer
/// was deleted.
fn may_prune(view: &View<'_>, item: &Item, deployer: &Key) -> bool {
    let is_replaced = match view.live.get(deployer) {
        Seen::Present(live) => item.object.created_s() < live.created_s(),
        Seen::Absent | Seen::Unserved => true,
        Seen::Unknown(_) => false,
    };
    is_replaced || was_deleted(view, item)
}

/// The custom resource that controls the item, and has not gone with it.
fn surviving_controller(view: &View<'_>, item: &Item) -> Option<Key> {
    let key = item.controller().filter(|key| is_custom(key))?;
    let has_survived = match view.live.get(key) {
        Seen::Present(_) => view.archive.item(key).is_none_or(|saved| !was_deleted(view, saved)),
        Seen::Unknown(_) => true,
        Seen::Absent | Seen::Unserved => false,
    };
    has_survived.then(|| key.clone())
}

/// A deployer that was not found can be in another cluster, or of a vendor that no table has.
fn unknown_deployer(item: &Item) -> Option<Suspect> {
    if let Some(named) = Deployer::of(&item.object).map(|mark| mark.reference()) {
        return Some(Suspect::Named { kind: named.kind, name: named.name });
    }
    if let Some(name) = item.object.label("helm.toolkit.fluxcd.io/name") {
        return Some(Suspect::Named { kind: "HelmRelease".into(), name: name.into() });
    }
    let entries = item.object.managers().iter();
    let applied = entries.filter(|entry| entry["operation"] == "Apply" && entry["subresource"].is_null());
    let mut managers = applied.map(|entry| text(&entry["manager"]));
    let program = managers.find(|name| !name.starts_with("kubectl") && *name != "helm")?;
    Some(Suspect::Program(program.into()))
}
