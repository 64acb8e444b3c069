//! The objects and patches with which a user's own snapshot returns, as [`Copies::fate`] decides. A new content has
//! `Retain` for as long as another content names the copy.

use gc_api::ObjectExt;
use gc_claims::{Copies, CopyFate, Snapshot, WantedSnapshot};
use gc_volumes::keys;
use serde_json::{Value, json};

use crate::disks::import::{content_for_copy, import_name};
use crate::disks::snapshots::{CLAIM_NAME, claim_name};
use crate::live::view::View;
use crate::object::{is_same, patch_for, set};
use crate::saved::archive::{Import, Item};
use crate::saved::claims::wanted_snapshot;

/// Without these, the driver cannot destroy the copy when the user deletes the snapshot later.
const SECRET_ANNOTATIONS: [&str; 2] = [
    "snapshot.storage.kubernetes.io/deletion-secret-name",
    "snapshot.storage.kubernetes.io/deletion-secret-namespace",
];
/// The snapshot controller sets it when the snapshot goes.
const BEING_DELETED: &str = "snapshot.storage.kubernetes.io/volumesnapshot-being-deleted";

/// A saved snapshot as it is created again.
pub(crate) struct Returning {
    pub(crate) snapshot: Value,
    pub(crate) import: Import,
}

/// `None` unless the item is a snapshot whose fate is an import. `copies` are those of the `live` snapshots and contents.
pub(crate) fn returning(
    view: &View<'_>,
    item: &Item,
    copies: &Copies<'_>,
    live: &[Value],
) -> Option<Returning> {
    let wanted = WantedSnapshot { present: view.staying(&item.key), ..wanted_snapshot(view.archive, item)? };
    let CopyFate::Import { origin, reused } = copies.fate(&wanted) else { return None };
    let name = reused.map_or_else(|| import_name(&wanted.import_prefix(), live), String::from);

    let earlier_policy = origin.earlier_policy().unwrap_or("Retain");
    let mut metadata = json!({"name": name, "annotations": {keys::EARLIER_DELETION_POLICY: earlier_policy}});
    for key in SECRET_ANNOTATIONS {
        if let Some(value) = origin.object.annotation(key) {
            set(&mut metadata, &["annotations", key], value);
        }
    }
    let content = content_for_copy(origin.object, metadata, &item.key);

    let mut snapshot = item.object.clone();
    if let Some(claim) = claim_name(&item.object) {
        set(&mut snapshot, &["metadata", "annotations", CLAIM_NAME], claim);
    }
    set(&mut snapshot, &["spec", "source"], json!({"volumeSnapshotContentName": name}));
    // The snapshot controller makes the status, and would take a saved one for a binding to the old content.
    set(&mut snapshot, &["status"], Value::Null);
    let was_taken = Snapshot::new(&item.object).source_claim().is_some();
    Some(Returning { snapshot, import: Import { content, origin: origin.object.clone(), was_taken } })
}

/// Whether another snapshot has the name of one that is to return, so that a claim would get other data from that name.
pub(crate) fn is_name_taken(view: &View<'_>, snapshot: &Item) -> bool {
    let Some(live) = view.staying(&snapshot.key).filter(|_| snapshot.import.is_some()) else {
        return false;
    };
    let source = Snapshot::new(live).source_content();
    let has_same_source = source.is_some() && source == Snapshot::new(&snapshot.object).source_content();
    !is_same(&snapshot.object, live) && !has_same_source
}

/// The merge patch that lets the next snapshot of its name have a retained `content`. `None` if that needs none.
pub(crate) fn unbinding(content: &Value) -> Option<Value> {
    content["spec"]["volumeSnapshotRef"]["uid"].as_str().filter(|uid| !uid.is_empty())?;
    let mut patch = patch_for(content);
    set(&mut patch, &["metadata", "annotations", BEING_DELETED], Value::Null);
    set(&mut patch, &["spec", "volumeSnapshotRef"], json!({"uid": null, "resourceVersion": null}));
    Some(patch)
}
