//! VolumeSnapshots: the manifests, patches and marks of those that the plugin takes at a safe point.

use gc_api::ObjectExt;
use gc_claims::{ClaimSource, Snapshot, VolumeClaim};
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::key::{CLAIM, Key, SNAPSHOT, SNAPSHOT_CONTENT, kind_of};
use crate::object::{patch_for, set};
use crate::saved::archive::Item;
use crate::saved::body::{GUARDED_VOLUME, UNCONFIRMED};
use crate::saved::claims::source_of;
use crate::saved::progress_mark::{RECEIVER, receiver_of};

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
    object.annotation(CLAIM_NAME).or(Snapshot::new(object).source_claim())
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
        json!({GUARDED_VOLUME: VolumeClaim::new(claim).volume, TAKEN_FOR: taken_for(claim, receiver_uid)});
    set(&mut snapshot, &["metadata", "annotations"], annotations);
    snapshot
}

pub(crate) fn taken_for(claim: &Value, receiver_uid: &str) -> String {
    format!("{},{receiver_uid}", claim.uid())
}

/// Whether an interrupted run has taken this snapshot, and has given the whole `claim` to nobody since.
pub(crate) fn can_continue(snapshot: &Value, claim: &Value, receiver_uid: &str) -> bool {
    !receiver_uid.is_empty()
        && snapshot.annotation(TAKEN_FOR) == Some(&taken_for(claim, receiver_uid))
        && receiver_of(claim).is_some()
        && !snapshot.is_terminating()
        && !Snapshot::new(snapshot).has_error()
}

/// The merge patch after which no snapshot of the whole `claim` can continue. It has both preconditions.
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
    if Snapshot::new(content).is_retained() && guarded_volume(content) == Some(volume) {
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
pub(crate) fn content_patch(content: &Value, snapshot: &Value) -> Option<Value> {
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

/// Whether this is a retained content that was seen ready in time.
pub(crate) fn is_lasting_copy(object: &Value) -> bool {
    is_original(object) && is_cut(object) && is_confirmed(object) && Snapshot::new(object).is_retained()
}

/// The name of a content's copy in the storage system.
pub(crate) fn copy_of(content: &Value) -> Option<&str> {
    Snapshot::new(content).copy().or(Snapshot::new(content).source_copy())
}

/// Whether two contents name one copy.
pub(crate) fn is_same_copy(first: &Value, second: &Value) -> bool {
    copy_of(first).is_some()
        && copy_of(first) == copy_of(second)
        && first["spec"]["driver"] == second["spec"]["driver"]
}

pub(crate) fn cut_time(object: &Value) -> Option<Timestamp> {
    Snapshot::new(object).cut_time()
}

/// Whether `--from-snapshots` has made this VolumeSnapshot.
pub(crate) fn is_import(snapshot: &Value) -> bool {
    Snapshot::new(snapshot).source_content().is_some()
}

/// The snapshot or claim of its own namespace from which a claim is filled.
pub(crate) fn source_key(claim: &Item) -> Option<Key> {
    let source = VolumeClaim::new(&claim.object).data_source().filter(|_| claim.key.kind() == CLAIM)?;
    let kind = match source {
        ClaimSource::Snapshot(_) => SNAPSHOT,
        ClaimSource::Claim(_) => CLAIM,
    };
    Some(Key::new(kind, &claim.key.namespace, source.name()))
}

/// Whether a content has a copy of its own. One that `--from-snapshots` has made only names that of another.
pub(crate) fn is_original(content: &Value) -> bool {
    kind_of(content) == SNAPSHOT_CONTENT && Snapshot::new(content).source_copy().is_none()
}

fn is_safe_point(object: &Value) -> bool {
    object.label(LABEL).is_some()
}

/// The name of the volume, if this is the snapshot or the content of a safe point that has not been cleaned up.
pub(crate) fn guarded_volume(object: &Value) -> Option<&str> {
    if is_safe_point(object) && !object.is_terminating() { object.annotation(GUARDED_VOLUME) } else { None }
}

/// Whether later writes to the disk no longer change a snapshot or its content.
pub(crate) fn is_cut(snapshot: &Value) -> bool {
    Snapshot::new(snapshot).is_ready()
}

/// Whether somebody has made the `live` claim from another source than the `saved` one.
pub(crate) fn has_other_source(saved: &Value, live: &Value) -> bool {
    let source = source_of(live);
    let has_saved_volume =
        VolumeClaim::new(live).volume.is_some_and(|name| VolumeClaim::new(saved).names(name));
    // A template gives each claim the same source, but it never names a safe point.
    let is_chosen = source != source_of(saved) || source.starts_with(&name_prefix(live.name()));
    !source.is_empty() && is_chosen && !has_saved_volume && live.uid() != saved.uid()
}

/// Whether a whole claim is to be filled from a snapshot or another claim, and has no volume yet.
pub fn waits_for_source(claim: &Value) -> bool {
    let claim = VolumeClaim::new(claim);
    claim.source().is_some() && claim.volume.is_none()
}

/// Why the provisioner has last failed to make a disk for a claim that has none. If a driver lacks `ListSnapshots`,
/// nothing else shows that the data of a snapshot is gone.
pub fn provisioning_error<'a>(claim: &Value, events: &'a [Value]) -> Option<&'a str> {
    let is_about_claim = |event: &&Value| event["involvedObject"]["uid"] == claim.uid();
    let failures =
        events.iter().filter(is_about_claim).filter(|event| event["reason"] == "ProvisioningFailed");
    let last = failures.max_by_key(|event| event["lastTimestamp"].as_str())?;
    last["message"].as_str().filter(|_| waits_for_source(claim))
}

#[cfg(test)]
mod tests {
    use super::*;
    use crate::saved::progress_mark::{mark, name_receiver};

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
