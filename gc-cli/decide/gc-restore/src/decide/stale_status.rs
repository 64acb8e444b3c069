//! Finds custom resources whose saved copy may not fit their disks. A status that names an earlier primary makes the
//! operator erase the commits of the later one.

use gc_api::ObjectExt;
use gc_volumes::Volume;
use serde_json::Value;

use crate::decide::findings::StatusFinding;
use crate::decide::status::has_status;
use crate::key::{Key, NAMESPACE};
use crate::live::view::View;
use crate::saved::archive::Item;
use crate::saved::claims::{claim_of, volume_of};
use crate::saved::progress_mark::is_unfinished;

/// Why a custom resource, or one of its claims or dependents, is not created. It is valid only before the first write.
pub(crate) fn objection(view: &View<'_>, item: &Item, volumes: &[Value]) -> Option<StatusFinding> {
    if !view.options.choose_status || view.options.include_status || !is_missing(view, item) {
        return None;
    }
    let owners = item.owners.iter().flatten().filter_map(|owner| view.archive.item(owner));
    let mut holders = view.holders_of(&item.key).chain(owners).chain([item]);
    let holder = holders.find(|holder| is_stale(view, holder, volumes))?;
    // A namespace takes more along than the dependents of this object.
    let namespace = Key::new(NAMESPACE, "", &holder.key.namespace);
    let has_gone = view.archive.item(&namespace).is_some_and(|item| is_missing(view, item));
    let deleted = if has_gone { &namespace } else { &holder.key };
    Some(StatusFinding::Stale { holder: holder.key.clone(), deleted: deleted.clone() })
}

fn is_missing(view: &View<'_>, item: &Item) -> bool {
    view.restored(&item.key).is_some_and(|index| !view.is_settled(index))
}

/// One saved disk is enough, because others can have been added since.
fn is_stale(view: &View<'_>, holder: &Item, volumes: &[Value]) -> bool {
    if !has_status(holder) || !is_missing(view, holder) {
        return false;
    }
    if view.is_exported(holder) {
        return view.has_data(&holder.key) || names_claim_of(holder, volumes);
    }
    has_used_disk(view, holder)
}

/// Whether a later object can have changed one of the saved disks of `holder`.
pub(crate) fn has_used_disk(view: &View<'_>, holder: &Item) -> bool {
    let claims = view.order.disks.get(&holder.key).into_iter().flatten();
    claims.filter_map(|claim| view.archive.item(claim)).any(|claim| was_used_since(view, claim))
}

/// Whether a later claim has had the volume, as after an earlier restore from the same file.
fn was_used_since(view: &View<'_>, claim: &Item) -> bool {
    let volume = volume_of(claim).and_then(|key| view.live.object(&key));
    let last_claim = volume.and_then(|volume| Volume::new(volume).claim_uid());
    // An interrupted restore has made that claim, and has given it to nobody.
    let is_unused = view.live.object(&claim.key).is_some_and(is_unfinished);
    !is_unused && !view.is_lost(&claim.key) && last_claim.is_some_and(|last| last != claim.object.uid())
}

/// Whether the status names the claim of one of the `volumes`. An export often lacks the claims.
fn names_claim_of(holder: &Item, volumes: &[Value]) -> bool {
    let status = holder.object["status"].to_string();
    let mut claims =
        volumes.iter().filter_map(claim_of).filter(|claim| claim.namespace == holder.key.namespace);
    // The inventory of a deployer names claims too, and so does a mere echo of the object's own name.
    holder.object["status"]["resources"].is_null()
        && claims
            .any(|claim| claim.name != holder.key.name && status.contains(&format!("\"{}\"", claim.name)))
}
