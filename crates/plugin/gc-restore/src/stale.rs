//! Finds custom resources whose saved copy may not fit their disks. A status that names an earlier primary makes the
//! operator erase the commits of the later one.

use gc_loss::volume::{Phase, Volume};
use serde_json::Value;

use crate::archive::Item;
use crate::object::uid;
use crate::path;
use crate::plan::Remark;
use crate::status::has_status;
use crate::view::View;
use crate::volumes::{claim_of, volume_of};

/// Why a custom resource, or one of its claims, is not created. It is valid only before the first write.
pub(crate) fn objection(view: &View<'_>, item: &Item) -> Option<Remark> {
    if !view.options.choose_status || view.options.include_status || !is_missing(view, item) {
        return None;
    }
    let holder = view.holders_of(&item.key).chain([item]).find(|holder| is_stale(view, holder))?;
    let message = format!(
        "the saved status of {} may be older than its disks, and after a failover, its operator would erase the newer \
         data; if you know that there was none, add --include-status, or else run at once: {} undo {}",
        holder.key,
        view.options.program,
        view.options.arguments(&holder.key)
    );
    Some(Remark::warning("StatusStale", message))
}

fn is_missing(view: &View<'_>, item: &Item) -> bool {
    view.restored(&item.key).is_some_and(|index| !view.is_settled(index))
}

fn is_stale(view: &View<'_>, holder: &Item) -> bool {
    let claims = view.order.disks.get(&holder.key).into_iter().flatten();
    let claims: Vec<_> = claims.filter(|claim| !view.is_lost(claim)).collect();
    let mut saved = claims.iter().filter_map(|claim| view.archive.item(claim));
    // With one disk, the operator has no choice to get wrong.
    1 < claims.len()
        && has_status(holder)
        && is_missing(view, holder)
        && (view.is_exported(holder) || saved.any(|claim| was_used_since(view, claim)))
}

/// Whether a later claim has had the volume, as after an earlier restore from the same file.
fn was_used_since(view: &View<'_>, claim: &Item) -> bool {
    let volume = volume_of(claim).and_then(|key| view.live.object(&key));
    let last_claim = volume.and_then(|volume| Volume::new(volume).claim_uid());
    is_missing(view, claim) && last_claim.is_some_and(|last| last != uid(&claim.object))
}

/// The warning for an exported custom resource whose status names claims that only their released volumes remember.
pub(crate) fn unsaved_claims(view: &View<'_>, item: &Item, volumes: &[Value]) -> Option<Remark> {
    if !has_status(item) || !view.is_exported(item) || !is_missing(view, item) {
        return None;
    }
    let status = item.object["status"].to_string();
    let mut names = Vec::new();
    for volume in volumes.iter().map(Volume::new).filter(|volume| volume.phase != Phase::Bound) {
        let Some(claim) = claim_of(volume.object) else { continue };
        let is_named =
            claim.namespace == item.key.namespace && status.contains(&format!("\"{}\"", claim.name));
        if is_named && view.archive.find(&claim).is_none() {
            names.push(format!("{claim} (persistentvolume/{})", volume.name));
        }
    }
    let message = format!(
        "its status names claims that the files lack, so it may not start: {}; {} undo brings them back",
        path::list(&names),
        view.options.program
    );
    (!names.is_empty()).then(|| Remark::warning("ClaimsMissing", message))
}
