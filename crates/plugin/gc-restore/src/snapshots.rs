//! VolumeSnapshots: those that a restore takes at its safe point, and those that have outlived a disk.

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::{Value, json};

use crate::archive::Item;
use crate::key::{Key, SNAPSHOT_CONTENT, kind_of};
use crate::plan::Remark;
use crate::view::View;
use crate::volumes::volume_of;

/// The API group of snapshots.
pub const GROUP: &str = SNAPSHOT_CONTENT.0;
/// The only label of a new snapshot. With those of its claim, an operator or a sync could prune it.
const LABEL: &str = "kubectl-gc/safe-point";

/// The class among `classes` for a whole volume: the default of its driver, or else one that leaves nothing behind.
pub fn class_for<'a>(volume: &Value, classes: &'a [Value]) -> Option<&'a Value> {
    let driver = volume["spec"]["csi"]["driver"].as_str()?;
    classes.iter().filter(|class| class["driver"] == driver).min_by_key(|class| {
        let is_default = class.annotation("snapshot.storage.kubernetes.io/is-default-class") == Some("true");
        (!is_default, class["deletionPolicy"] != "Delete", class.name())
    })
}

/// A new VolumeSnapshot of a claim.
pub fn manifest(claim: &Key, class: &Value) -> Value {
    json!({
        "apiVersion": class.api_version(), "kind": "VolumeSnapshot",
        "metadata": {"generateName": format!("{}-safe-", claim.name), "labels": {LABEL: "true"}},
        "spec": {"volumeSnapshotClassName": class.name(), "source": {"persistentVolumeClaimName": claim.name}},
    })
}

/// Whether later writes to the disk no longer change a snapshot or its content. An upload can take hours longer.
pub fn is_cut(snapshot: &Value) -> bool {
    let status = &snapshot["status"];
    status["readyToUse"] == true || !status["creationTime"].is_null() && status["error"].is_null()
}

/// The warning for a claim whose disk is lost, if a snapshot of it is among the `live` snapshots and contents.
pub(crate) fn survivor(view: &View<'_>, claim: &Item, live: &[Value]) -> Option<Remark> {
    let volume = volume_of(claim).filter(|_| view.is_lost(&claim.key))?;
    let handle =
        view.archive.item(&volume).and_then(|saved| saved.object["spec"]["csi"]["volumeHandle"].as_str());
    let saved = view.archive.items.iter().map(|item| &item.object);
    let contents: Vec<&str> = saved
        .chain(live)
        .filter(|object| is_snapshot_of(object, &claim.key))
        .map(|snapshot| snapshot.text("status.boundVolumeSnapshotContentName"))
        .collect();
    let survivors = live.iter().filter(|object| {
        let source = object.text("spec.source.volumeHandle");
        let is_its_content = kind_of(object) == SNAPSHOT_CONTENT
            && (contents.contains(&object.name())
                || Some(source) == handle
                || source.ends_with(&volume.name));
        (is_its_content || is_snapshot_of(object, &claim.key)) && is_cut(object) && !object.is_terminating()
    });
    let newest = survivors.max_by_key(|object| object.created_s())?;
    let message = format!(
        "a snapshot of its lost disk survives in {}, from {}; docs/volumes.md says how to create the claim from it",
        Key::of(newest),
        newest.text("metadata.creationTimestamp")
    );
    Some(Remark::warning("SnapshotSurvives", message))
}

fn is_snapshot_of(object: &Value, claim: &Key) -> bool {
    object.is(GROUP, "VolumeSnapshot")
        && object.namespace() == claim.namespace
        && object.text("spec.source.persistentVolumeClaimName") == claim.name
}
