//! Decides when an operator gets the disks of a custom resource. Without the status, CloudNativePG takes claims that
//! have an owner for replicas, and can erase the commits of the primary. From claims without an owner, it recovers.

use serde_json::Value;

use crate::decide::findings::Objection;
use crate::decide::status::{self, Status};
use crate::key::{CLAIM, Key, SERVICE};
use crate::live::cluster::StatusWrite;
use crate::live::findings::OwnerFinding;
use crate::live::view::{Owner, View};
use crate::saved::archive::Item;
use crate::saved::claims::own_claims;

/// Like [`View::owner`], but a dependent waits until its owner has the saved status.
pub(crate) fn owner(view: &View<'_>, dependent: &Item, reference: &Value, key: Option<&Key>) -> Owner {
    let owner = view.owner(reference, key);
    let Some(index) = key.and_then(|key| view.restored(key)) else { return owner };
    let saved = &view.archive.items[index];
    let is_withheld = match status::of(view, saved) {
        // An operator that finds a Service without an owner may replace it, and its address with it.
        Status::Due if dependent.key.kind() != SERVICE => return Owner::Saved(index),
        Status::Settling if !own_claims(view.archive, dependent).is_empty() => return Owner::Saved(index),
        Status::Intact | Status::Due | Status::Settling => false,
        // An object that is not created yet gives its claims to nobody, and a later run has to complete them.
        Status::Refused(_) if lacks_permission(view, saved).is_some() => false,
        Status::Unwanted(_) | Status::Refused(_) => true,
        Status::Superseded => !view.options.include_status,
    };
    if !is_withheld || !is_old_disk(view, dependent) {
        return owner;
    }
    Owner::Dropped(OwnerFinding::Withheld(saved.key.clone()))
}

fn is_old_disk(view: &View<'_>, item: &Item) -> bool {
    item.key.kind() == CLAIM && !view.is_lost(&item.key)
}

/// Why an item is not created: that would give old disks to an operator that lacks the status.
pub(crate) fn objection(view: &View<'_>, item: &Item) -> Option<Objection> {
    lacks_permission(view, item).or_else(|| has_new_owner(view, item).filter(|_| is_old_disk(view, item)))
}

fn lacks_permission(view: &View<'_>, item: &Item) -> Option<Objection> {
    let StatusWrite::Forbidden { has_live_claims } = view.live.status_writes.get(&item.key)? else {
        return None;
    };
    (*has_live_claims || view.has_data(&item.key)).then_some(Objection::StatusForbidden)
}

/// Whether a custom resource with old disks exists again without its status, and the user has not accepted that.
pub(crate) fn is_recreated(view: &View<'_>, holder: &Item) -> bool {
    let is_default = view.options.choose_status && !view.options.include_status;
    is_default && view.has_data(&holder.key) && status::of(view, holder) == Status::Superseded
}

/// Why a claim is not created, or a dependent is not replaced.
pub(crate) fn has_new_owner(view: &View<'_>, item: &Item) -> Option<Objection> {
    let owners = item.owners.iter().flatten().filter_map(|owner| view.archive.item(owner));
    let holder = view.holders_of(&item.key).chain(owners).find(|holder| is_recreated(view, holder))?;
    Some(Objection::OwnerLacksStatus(holder.key.clone()))
}
