//! `--from-snapshots`: changes saved claims so that they are created from the snapshots of their safe point.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_claims::{Content, VolumeClaim};
use gc_volumes::Volume;
use serde_json::{Value, json};

use crate::disks::findings::{GoBackRefusal, SnapshotSource};
use crate::disks::import::{content_for_copy, import_name};
use crate::disks::last_copy::Storage;
use crate::disks::snapshots::{
    CLAIM_NAME, GROUP, LABEL, TAKEN_FOR, cut_time, guarded_volume, is_confirmed, is_cut, is_original,
    name_prefix,
};
use crate::key::{CLAIM, Key, SNAPSHOT, VOLUME, kind_of};
use crate::object::{remove, set};
use crate::saved::archive::FROM_SNAPSHOT;
use crate::saved::body::{FROM_LATER_DISK, GUARDED_VOLUME, UNCONFIRMED};

/// Gives each claim among `objects` that has a safe point its snapshot as the source, and appends what that needs. A claim
/// whose disk is gone can also get a snapshot of the user. `live` has the cluster's VolumeSnapshots, VolumeSnapshotContents and PersistentVolumes.
///
/// # Errors
///
/// A sentence, if no claim has a snapshot, or one would not get its data.
pub fn from_snapshots(objects: &mut Vec<Value>, live: &[Value]) -> Result<(), String> {
    let saved_uids: BTreeSet<String> = objects.iter().map(|object| object.uid().to_owned()).collect();
    let saved =
        Vec::from_iter(objects.iter().filter(|it| it.group() == GROUP || kind_of(it) == VOLUME).cloned());
    let storage = Storage::new(Vec::from_iter(&saved), live);
    let mut imports = Vec::new();
    let mut old_volumes = BTreeSet::new();
    for claim in objects.iter_mut().filter(|object| kind_of(object) == CLAIM) {
        let of_saved_disk = choose(claim, live, &saved_uids);
        if of_saved_disk.is_none()
            && let Some(copy) = storage.last_copies(claim).first()
        {
            old_volumes.insert(VolumeClaim::new(claim).volume.unwrap_or_default().to_owned());
            let source = copy.source(claim.namespace(), live);
            let may_be_of_later_disk = !copy.is_of_old_disk;
            let note = SnapshotSource { cut: copy.cut, is_confirmed: true, may_be_of_later_disk };
            set_source(claim, &note, &source.snapshot);
            imports.extend(source.imports);
            continue;
        }
        let Some(content) = of_saved_disk.or_else(|| of_substitute(claim, live, &saved_uids)) else {
            continue;
        };
        if let Some(volume) = live.iter().find(|object| is_reserved_for(object, claim)) {
            let refusal = GoBackRefusal::VolumeReserved { claim: Key::of(claim), volume: Key::of(volume) };
            return Err(refusal.to_string());
        }
        old_volumes.insert(VolumeClaim::new(claim).volume.unwrap_or_default().to_owned());
        let id = content.uid().get(..8).unwrap_or_default();
        let name = import_name(&format!("{}{id}-", name_prefix(claim.name())), live);
        imports.extend(import(content, claim, &name));
        let note = SnapshotSource { may_be_of_later_disk: of_saved_disk.is_none(), ..describe(content) };
        set_source(claim, &note, &name);
    }
    if old_volumes.is_empty() {
        return Err(GoBackRefusal::NoSnapshot.to_string());
    }
    // Created again, an old volume would be bound to the claim in place of a new one.
    for volume in objects.iter_mut().filter(|it| kind_of(it) == VOLUME && old_volumes.contains(it.name())) {
        set(volume, &["metadata", "annotations", FROM_SNAPSHOT], "");
    }
    objects.append(&mut imports);
    Ok(())
}

fn is_reserved_for(volume: &Value, claim: &Value) -> bool {
    let parsed = Volume::new(volume);
    let reference = parsed.claim.filter(|it| it.uid.is_none() && !parsed.is_in_trash);
    reference.is_some_and(|it| it.namespace == claim.namespace() && it.name == claim.name())
}

/// The first snapshot since the deletion in the files. Later ones can have the damage, and earlier ones lack data. If no
/// snapshot names that deletion, it is the newest.
fn choose<'a>(claim: &Value, live: &'a [Value], saved_uids: &BTreeSet<String>) -> Option<&'a Value> {
    let volume = VolumeClaim::new(claim).volume?;
    let contents =
        live.iter().filter(|it| is_original(it) && is_cut(it) && guarded_volume(it) == Some(volume));
    let mut before_finalizer = Vec::new();
    let mut of_deletion = Vec::new();
    for content in contents.clone() {
        // `delete` takes its snapshot before a finalizer, and for no application.
        match content.annotation(TAKEN_FOR).and_then(|uids| uids.split_once(',')) {
            Some((claim_uid, "")) if claim_uid == claim.uid() => before_finalizer.push(content),
            Some((_, application_uid))
                if !application_uid.is_empty() && saved_uids.contains(application_uid) =>
            {
                of_deletion.push(content);
            }
            _ => {}
        }
    }
    // An interrupted `delete` leaves the application running, so the snapshot of its last run counts.
    let confirmed = before_finalizer.iter().copied().filter(|content| is_confirmed(content));
    let last_before_finalizer = confirmed.max_by_key(|content| (content.created_s(), cut_time(content)));
    let first = of_deletion
        .into_iter()
        .chain(before_finalizer)
        .min_by_key(|content| (cut_time(content), content.created_s()));
    let newest =
        contents.max_by_key(|content| (is_confirmed(content), cut_time(content), content.created_s()));
    last_before_finalizer.or(first).or(newest)
}

/// The first safe point of the disk that the claim has got in place of its own, which is gone.
fn of_substitute<'a>(claim: &Value, live: &'a [Value], saved_uids: &BTreeSet<String>) -> Option<&'a Value> {
    let volume = VolumeClaim::new(claim).volume?;
    if live.iter().any(|object| kind_of(object) == VOLUME && object.name() == volume) {
        return None;
    }
    let is_for_claim = |content: &&Value| {
        let application = content.annotation(TAKEN_FOR).and_then(|uids| uids.split_once(','));
        content.annotation(CLAIM_NAME) == Some(claim.name())
            && Content::new(content).namespace == claim.namespace()
            && application.is_some_and(|(_, uid)| !uid.is_empty() && saved_uids.contains(uid))
    };
    let safe_points = live.iter().filter(|it| is_original(it) && is_cut(it) && guarded_volume(it).is_some());
    safe_points.filter(is_for_claim).min_by_key(|content| (cut_time(content), content.created_s()))
}

/// A content and a snapshot for the copy of `original`, whose own snapshot can go with its namespace. With `Retain`,
/// deleting them destroys nothing.
fn import(original: &Value, claim: &Value, name: &str) -> [Value; 2] {
    let namespace = claim.namespace();
    let annotations =
        json!({GUARDED_VOLUME: guarded_volume(original), CLAIM_NAME: claim.name(), FROM_SNAPSHOT: ""});
    let metadata = json!({"name": name, "labels": {LABEL: "true"}, "annotations": annotations});
    let content = content_for_copy(original, metadata.clone(), &Key::new(SNAPSHOT, namespace, name));
    let mut snapshot = json!({
        "apiVersion": original.api_version(), "kind": "VolumeSnapshot", "metadata": metadata,
        "spec": {"source": {"volumeSnapshotContentName": name}},
    });
    set(&mut snapshot, &["metadata", "namespace"], namespace);
    [content, snapshot]
}

fn describe(content: &Value) -> SnapshotSource {
    SnapshotSource {
        cut: cut_time(content),
        is_confirmed: is_confirmed(content),
        may_be_of_later_disk: false,
    }
}

fn set_source(claim: &mut Value, source: &SnapshotSource, snapshot: &str) {
    remove(claim, "/spec", &["volumeName", "selector"]);
    // The server would fill in the second field, and a later run would report that as a difference.
    for field in ["dataSource", "dataSourceRef"] {
        set(claim, &["spec", field], json!({"apiGroup": GROUP, "kind": "VolumeSnapshot", "name": snapshot}));
    }
    // A provisioner refuses a claim that is smaller than the disk was.
    if let Some(capacity) = claim["status"]["capacity"].get("storage").cloned() {
        set(claim, &["spec", "resources", "requests", "storage"], capacity);
    }
    if !source.is_confirmed || source.may_be_of_later_disk {
        set(claim, &["metadata", "annotations", UNCONFIRMED], "true");
    }
    if source.may_be_of_later_disk {
        set(claim, &["metadata", "annotations", FROM_LATER_DISK], "true");
    }
    set(claim, &["metadata", "annotations", FROM_SNAPSHOT], source.to_string());
}

#[cfg(test)]
mod tests {
    use super::*;

    /// The object is created at the first second, and cut at the other one.
    fn content(name: &str, taken_for: &str, [created_s, cut_s]: [i64; 2]) -> Value {
        let unconfirmed = name.starts_with("late").then_some("true");
        json!({
            "apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshotContent",
            "metadata": {
                "name": name, "labels": {LABEL: "true"}, "creationTimestamp": format!("1970-01-01T00:00:{created_s:02}Z"),
                "annotations": {GUARDED_VOLUME: "disk", TAKEN_FOR: taken_for, UNCONFIRMED: unconfirmed},
            },
            "status": {"readyToUse": true, "creationTime": cut_s * 1_000_000_000},
        })
    }

    #[test]
    fn x10_snapshot_from_before_the_damage_is_chosen() {
        let claim = json!({"metadata": {"uid": "old"}, "spec": {"volumeName": "disk"}});
        for live in [
            [content("retried", "new,db", [1, 50]), content("good", "new,db", [5, 5])],
            [content("good", "new,db", [1, 1]), content("second rescue", "newer,db", [5, 5])],
            [content("interrupted", "old,", [1, 1]), content("good", "old,", [5, 5])],
            [content("good", "old,", [1, 1]), content("late", "old,", [5, 50])],
            [content("good", "old,", [1, 1]), content("after the finalizer", "new,db", [5, 5])],
            [content("good", "other,other", [1, 1]), content("late", "other,other", [5, 50])],
        ] {
            assert_eq!(choose(&claim, &live, &["db".into()].into()).unwrap().name(), "good", "{live:?}");
        }
        let source = describe(&content("good", "", [1, 50]));
        assert!(source.to_string().ends_with("1970-01-01T00:00:50Z"));
    }
}
