//! Finds out whether the cause of a deletion may still be at work. A rescued volume then keeps the policy Retain.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_fence::Marks;
use gc_loss::{Deployer, pruning_finalizer};
use serde_json::Value;

use crate::archive::Item;
use crate::deployers::{mark, pruner_of};
use crate::key::{Key, is_custom};
use crate::live::Seen;
use crate::object::is_same;
use crate::plan::Remark;
use crate::reason::Reason;
use crate::view::View;

/// Says who may delete a claim again, or an object that takes the claim along.
pub(crate) fn to_claim(view: &View<'_>, claim: &Item, volume: &Value) -> Option<String> {
    // `delete --keep-volumes` leaves a mark.
    let is_cause_known = Marks::of(volume).has_deletion();
    let mut open: Vec<&Item> = view.holders_of(&claim.key).chain([claim]).collect();
    let is_there = view.live.object(&claim.key).is_some() && !view.is_going(&claim.key);
    let mut threats = BTreeMap::new();
    if let Some(leader) = claim.labelled_for().and_then(|key| view.archive.item(&key))
        && was_deleted(view, leader)
        && !was_deleted(view, claim)
    {
        threats.insert(format!("the operator of {}", leader.key), &claim.key);
    }
    let mut seen = BTreeSet::new();
    while let Some(item) = open.pop() {
        if !seen.insert(&item.key) {
            continue;
        }
        // A deleted claim returns only after a terminating deployer is gone.
        let pruner = pruner_of(view.archive, view.live, item).filter(|_| is_there).map(Key::with_namespace);
        if let Some(suspect) = pruner.or_else(|| suspect(view, item, is_cause_known)) {
            threats.entry(suspect).or_insert(&item.key);
        }
        let leaders = item.owners.iter().flatten().chain(&item.deployer);
        open.extend(leaders.filter_map(|key| view.archive.item(key)));
        open.extend(view.archive.containers(&item.key).map(|index| &view.archive.items[index]));
    }
    let clauses: Vec<String> =
        threats.iter().map(|(suspect, key)| format!("{suspect} may delete {key}")).collect();
    (!clauses.is_empty()).then(|| clauses.join(", and "))
}

/// Says whether a restored object is deleted again. It is a warning only if the cluster shows a reason.
pub(crate) fn remark(view: &View<'_>, item: &Item) -> Option<Remark> {
    if !was_deleted(view, item) || pruner_of(view.archive, view.live, item).is_some() {
        return None;
    }
    // Most controllers merely make a deleted dependent again. A deployer takes a whole application with it.
    if let Some(controller) =
        surviving_controller(view, item).filter(|_| pruning_finalizer(&item.object).is_some())
    {
        let message = format!(
            "its controller {controller} deletes it again, with all that it deploys, unless it still generates it; \
             pausing the sync does not prevent that"
        );
        return Some(Remark::warning(Reason::MayBeDeletedAgain, message));
    }
    let mark = mark(item)?;
    match item.deployer.as_ref().map(|key| view.live.get(key)) {
        Some(Seen::Present(deployer)) => {
            let verdict = mark.verdict(&item.object, std::slice::from_ref(deployer));
            if mark.may_prune(&item.object, deployer) {
                return Some(Remark::warning(Reason::MayBeDeletedAgain, verdict));
            }
            // A restored deployer may not have made its list yet.
            let saved = view.archive.item(item.deployer.as_ref()?);
            saved.is_none().then(|| Remark::note(Reason::Deployed, verdict))
        }
        Some(Seen::Absent | Seen::Unserved) => None,
        Some(Seen::Unknown(_)) | None => Some(Remark::note(
            Reason::MayBeDeletedAgain,
            Deployer::of(&item.object)?.verdict(&item.object, &[]),
        )),
    }
}

/// A manifest does not show that.
fn was_deleted(view: &View<'_>, item: &Item) -> bool {
    let stays = view.live.object(&item.key).is_some_and(|live| is_same(&item.object, live))
        && !view.is_going(&item.key);
    !stays && !item.object.uid().is_empty()
}

/// The program that may delete this very object. The API server does not record who has deleted it.
fn suspect(view: &View<'_>, item: &Item, is_cause_known: bool) -> Option<String> {
    if let Some(key) = item.deployer.as_ref().filter(|_| item.controller().is_none()) {
        return may_prune(view, item, key).then(|| key.with_namespace());
    }
    if is_cause_known || !was_deleted(view, item) {
        return None;
    }
    if item.controller().is_some() { surviving_controller(view, item) } else { unknown_deployer(item) }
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
fn surviving_controller(view: &View<'_>, item: &Item) -> Option<String> {
    let key = item.controller().filter(|key| is_custom(key))?;
    let has_survived = match view.live.get(key) {
        Seen::Present(_) => view.archive.item(key).is_none_or(|saved| !was_deleted(view, saved)),
        Seen::Unknown(_) => true,
        Seen::Absent | Seen::Unserved => false,
    };
    has_survived.then(|| key.with_namespace())
}

/// A deployer that was not found can be in another cluster, or of a vendor that no table has.
fn unknown_deployer(item: &Item) -> Option<String> {
    if let Some(named) = Deployer::of(&item.object).map(|mark| mark.reference()) {
        return Some(format!("the {} {}", named.kind, named.name));
    }
    if let Some(name) = item.object.label("helm.toolkit.fluxcd.io/name") {
        return Some(format!("the HelmRelease {name}"));
    }
    let entries = item.object.managers().iter();
    let applied = entries.filter(|entry| entry["operation"] == "Apply" && entry["subresource"].is_null());
    let mut managers = applied.map(|entry| text(&entry["manager"]));
    let program = managers.find(|name| !name.starts_with("kubectl") && *name != "helm")?;
    Some(format!("the program {program}"))
}
