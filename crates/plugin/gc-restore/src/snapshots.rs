//! VolumeSnapshots: those that the plugin takes at a safe point, and those that have outlived a disk.

use gc_api::ObjectExt;
use gc_api::json::Json;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::archive::Item;
use crate::body::{GUARDED_VOLUME, UNCONFIRMED};
use crate::key::{CLAIM, Key, SNAPSHOT_CONTENT, kind_of};
use crate::object::set;
use crate::plan::Remark;
use crate::reason::Reason;
use crate::unfinished::{RECEIVER, receiver_of};
use crate::view::View;
use crate::volumes::volume_of;
use crate::write::patch_for;

/// The API group of snapshots.
pub const GROUP: &str = SNAPSHOT_CONTENT.0;
/// The only label of a new snapshot. With those of its claim, an operator or a sync could prune it.
pub(crate) const LABEL: &str = "kubectl-gc/safe-point";
/// On a snapshot and its content: the UID of its claim, and the saved UID of the application that was to get the disk.
pub(crate) const TAKEN_FOR: &str = "kubectl-gc/taken-for";
/// On the same two: the name of the claim.
pub(crate) const CLAIM_NAME: &str = "kubectl-gc/claim";
/// The API server cuts `generateName` to this length.
const NAME_PREFIX_MAX: usize = 58;

/// The classes of the driver of a whole volume.
pub fn classes_of<'a>(volume: &Value, classes: &'a [Value]) -> Vec<&'a Value> {
    let driver = &volume["spec"]["csi"]["driver"];
    classes.iter().filter(|class| driver.is_string() && class["driver"] == *driver).collect()
}

/// The class among `classes` for a whole volume: the default of its driver, or else its only one. `None` if the
/// candidates have different parameters, which can name different storage systems.
pub fn class_for<'a>(volume: &Value, classes: &'a [Value]) -> Option<&'a Value> {
    let mut candidates = classes_of(volume, classes);
    if candidates.iter().any(|class| is_default(class)) {
        candidates.retain(|class| is_default(class));
    }
    let chosen =
        *candidates.iter().min_by_key(|class| (class["deletionPolicy"] != "Delete", class.name()))?;
    candidates.iter().all(|class| class["parameters"] == chosen["parameters"]).then_some(chosen)
}

fn is_default(class: &Value) -> bool {
    class.annotation("snapshot.storage.kubernetes.io/is-default-class") == Some("true")
}

/// How the names of a claim's safe points begin.
pub(crate) fn name_prefix(claim: &str) -> String {
    let prefix: String = format!("{claim}-safe-").chars().take(NAME_PREFIX_MAX).collect();
    prefix.trim_end_matches('.').into()
}

/// The claim of a safe point's snapshot or content.
pub(crate) fn claim_name(object: &Value) -> Option<&str> {
    object.annotation(CLAIM_NAME).or(object.at("spec.source.persistentVolumeClaimName").as_str())
}

/// A new VolumeSnapshot of a claim.
pub fn manifest(claim: &Key, class: &Value) -> Value {
    json!({
        "apiVersion": class.api_version(), "kind": "VolumeSnapshot",
        "metadata": {"generateName": name_prefix(&claim.name), "labels": {LABEL: "true"}},
        "spec": {"volumeSnapshotClassName": class.name(), "source": {"persistentVolumeClaimName": claim.name}},
    })
}

/// Like [`manifest`], with what a later run needs to know. `claim` is whole and bound.
pub fn safe_point(claim: &Value, class: &Value, receiver_uid: &str) -> Value {
    let mut snapshot = manifest(&Key::of(claim), class);
    let annotations =
        json!({GUARDED_VOLUME: claim["spec"]["volumeName"], TAKEN_FOR: taken_for(claim, receiver_uid)});
    set(&mut snapshot, &["metadata", "annotations"], annotations);
    snapshot
}

pub(crate) fn taken_for(claim: &Value, receiver_uid: &str) -> String {
    format!("{},{receiver_uid}", claim.uid())
}

/// Whether an interrupted run has taken this snapshot, and has given the whole `claim` to nobody since.
pub fn can_continue(snapshot: &Value, claim: &Value, receiver_uid: &str) -> bool {
    !receiver_uid.is_empty()
        && snapshot.annotation(TAKEN_FOR) == Some(&taken_for(claim, receiver_uid))
        && receiver_of(claim).is_some()
        && !snapshot.is_terminating()
        && snapshot["status"]["error"].is_null()
}

/// The merge patch after which no snapshot of the whole `claim` [can continue](can_continue). It has both preconditions.
/// Send it before the application is created, because the run can be interrupted right afterwards.
pub fn handover_patch(claim: &Value) -> Option<Value> {
    receiver_of(claim)?;
    let mut patch = patch_for(claim);
    set(&mut patch, &["metadata", "annotations", RECEIVER], Value::Null);
    Some(patch)
}

/// The merge patch that lets the content of a safe point outlive its namespace. It has both preconditions. `None` if the
/// content has it already.
pub fn retain_patch(content: &Value, volume: &str) -> Option<Value> {
    if content["spec"]["deletionPolicy"] == "Retain" && guarded_volume(content) == Some(volume) {
        return None;
    }
    let mut patch = patch_for(content);
    set(&mut patch, &["metadata", "labels", LABEL], "true");
    set(&mut patch, &["metadata", "annotations", GUARDED_VOLUME], volume);
    set(&mut patch, &["spec", "deletionPolicy"], "Retain");
    Some(patch)
}

/// Like [`retain_patch`], and records for which deletion its whole `snapshot` was taken, and whether that is cut by now.
/// Send it only while no application has the disk.
pub fn content_patch(content: &Value, snapshot: &Value) -> Option<Value> {
    let retaining = retain_patch(content, snapshot.annotation(GUARDED_VOLUME).unwrap_or_default());
    let confirming = (is_cut(snapshot) && !is_confirmed(content)).then(|| patch_for(content));
    let mut patch = retaining.or(confirming)?;
    set(&mut patch, &["metadata", "annotations", TAKEN_FOR], snapshot.annotation(TAKEN_FOR));
    set(&mut patch, &["metadata", "annotations", CLAIM_NAME], claim_name(snapshot));
    set(&mut patch, &["metadata", "annotations", UNCONFIRMED], (!is_cut(snapshot)).then_some("true"));
    Some(patch)
}

/// Whether a command has seen the content ready before it let a program change the disk. A driver tries a failed
/// snapshot again for ever, so any other one can have been cut after the damage.
pub(crate) fn is_confirmed(content: &Value) -> bool {
    content.annotation(UNCONFIRMED).is_none()
}

/// When a snapshot or a content was cut, if it is ready and its driver says so. That can be long after the creation of
/// the object.
pub(crate) fn cut_time(object: &Value) -> Option<Timestamp> {
    match object.at("status.creationTime") {
        _ if !is_cut(object) => None,
        Value::String(time) => time.parse().ok(),
        nanoseconds => Timestamp::from_nanosecond(nanoseconds.as_i64()?.into()).ok(),
    }
}

/// The words that follow "a snapshot from".
pub(crate) fn describe_cut(object: &Value) -> String {
    cut_time(object).map_or_else(|| "an unknown time".into(), |time| format!("{time:.0}"))
}

/// Whether `--from-snapshots` has made this VolumeSnapshot.
pub(crate) fn is_import(snapshot: &Value) -> bool {
    snapshot.at("spec.source.volumeSnapshotContentName").is_string()
}

/// The snapshot or claim of its own namespace from which a claim is filled.
pub(crate) fn source_key(claim: &Item) -> Option<Key> {
    let kind = match claim.object.text("spec.dataSource.kind") {
        "VolumeSnapshot" => (GROUP, "VolumeSnapshot"),
        "PersistentVolumeClaim" => CLAIM,
        _ => return None,
    };
    (claim.key.kind() == CLAIM)
        .then(|| Key::new(kind, &claim.key.namespace, claim.object.text("spec.dataSource.name")))
}

/// Whether a content has a copy of its own. One that `--from-snapshots` has made only names that of another.
pub(crate) fn is_original(content: &Value) -> bool {
    kind_of(content) == SNAPSHOT_CONTENT && content["spec"]["source"]["snapshotHandle"].is_null()
}

fn is_safe_point(object: &Value) -> bool {
    object.label(LABEL).is_some()
}

/// The name of the volume, if this is the snapshot or the content of a safe point that has not been cleaned up.
pub fn guarded_volume(object: &Value) -> Option<&str> {
    if is_safe_point(object) && !object.is_terminating() { object.annotation(GUARDED_VOLUME) } else { None }
}

/// Whether later writes to the disk no longer change a snapshot or its content. `creationTime` does not show that,
/// because some drivers set it before the node acts.
pub fn is_cut(snapshot: &Value) -> bool {
    snapshot["status"]["readyToUse"] == true
}

/// Whether somebody has made the `live` claim from another source than the `saved` one.
pub(crate) fn has_other_source(saved: &Value, live: &Value) -> bool {
    let source = source_of(live);
    let volume = live.text("spec.volumeName");
    let has_saved_volume = !volume.is_empty() && volume == saved.text("spec.volumeName");
    // A template gives each claim the same source, but it never names a safe point.
    let is_chosen = source != source_of(saved) || source.starts_with(&name_prefix(live.name()));
    !source.is_empty() && is_chosen && !has_saved_volume && live.uid() != saved.uid()
}

/// The name of the snapshot or claim from which a claim is filled, or an empty text. Other sources are no choice of the
/// user: KubeVirt generates a new one for each claim.
pub(crate) fn source_of(claim: &Value) -> &str {
    let source = claim["spec"].get("dataSourceRef").unwrap_or(claim.at("spec.dataSource"));
    if matches!(source.text("kind"), "VolumeSnapshot" | "PersistentVolumeClaim") {
        source.text("name")
    } else {
        ""
    }
}

/// The remark for a claim of whose disk there is a snapshot among the `live` snapshots and contents.
pub(crate) fn remark(view: &View<'_>, claim: &Item, live: &[Value]) -> Option<Remark> {
    let volume = volume_of(claim)?;
    if view.is_lost(&claim.key) || view.archive.item(&volume).is_some_and(|it| view.is_made_again(it)) {
        return survivor(view, claim, &volume, live);
    }
    let is_created = view.restored(&claim.key).is_some_and(|index| !view.is_settled(index));
    let has_copy = live.iter().any(|object| guarded_volume(object) == Some(&volume.name) && is_cut(object));
    let message = "if the disk lacks data, --from-snapshots goes back to its earlier snapshot";
    (is_created && has_copy).then(|| Remark::note(Reason::EarlierSnapshot, message))
}

fn survivor(view: &View<'_>, claim: &Item, volume: &Key, live: &[Value]) -> Option<Remark> {
    let handle =
        view.archive.item(volume).and_then(|saved| saved.object["spec"]["csi"]["volumeHandle"].as_str());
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
                || source.ends_with(&volume.name)
                || guarded_volume(object) == Some(&volume.name));
        (is_its_content || is_snapshot_of(object, &claim.key)) && is_cut(object) && !object.is_terminating()
    });
    let newest = survivors.max_by_key(|object| (cut_time(object), object.created_s()))?;
    let advice = if guarded_volume(newest).is_some() {
        "restore --from-snapshots creates the claim from it"
    } else {
        "a claim that you create from it stays as it is"
    };
    // Some storage systems destroy the snapshots with their disk, and the objects stay as they were.
    let message = format!(
        "a snapshot of its disk may have survived in {}, from {}; {advice}",
        Key::of(newest),
        describe_cut(newest)
    );
    Some(Remark::warning(Reason::SnapshotSurvives, message))
}

fn is_snapshot_of(object: &Value, claim: &Key) -> bool {
    object.is(GROUP, "VolumeSnapshot")
        && object.namespace() == claim.namespace
        && object.text("spec.source.persistentVolumeClaimName") == claim.name
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::unfinished::{mark, name_receiver};

    #[test]
    fn x10_snapshot_is_outdated_from_the_handover_on() {
        let mut claim =
            json!({"kind": "PersistentVolumeClaim", "metadata": {"name": "data", "uid": "claim"}});
        mark(&mut claim);
        name_receiver(&mut claim, &Key::new(("apps", "StatefulSet"), "shop", "db"));
        let snapshot = safe_point(&claim, &json!({}), "db");
        assert!(can_continue(&snapshot, &claim, "db"));
        for (key, value) in handover_patch(&claim).unwrap().annotations() {
            claim["metadata"]["annotations"][key] = value.clone();
        }
        assert!(!can_continue(&snapshot, &claim, "db"));
    }
}
