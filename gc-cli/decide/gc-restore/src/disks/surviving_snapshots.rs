//! Finds the snapshots of a saved disk that the user may want instead of the disk.

use gc_api::ObjectExt;
use gc_claims::{Copies, Snapshot, StoredCopy};
use serde_json::Value;

use crate::disks::findings::DiskFinding;
use crate::disks::last_copy::is_disk_of;
use crate::disks::snapshots::{GROUP, guarded_volume, is_cut, is_import, is_original};
use crate::key::{Key, SNAPSHOT_CONTENT, kind_of};
use crate::live::view::View;
use crate::object::is_same;
use crate::saved::archive::Item;
use crate::saved::claims::volume_of;

/// The finding for a claim of whose disk there is a snapshot among the `live` snapshots and contents.
pub(crate) fn of_claim(view: &View<'_>, claim: &Item, live: &[Value]) -> Option<DiskFinding> {
    let volume = volume_of(claim)?;
    if view.is_lost(&claim.key) || view.archive.item(&volume).is_some_and(|it| view.is_made_again(it)) {
        return survivor(view, claim, &volume, live);
    }
    let is_created = view.restored(&claim.key).is_some_and(|index| !view.is_settled(index));
    let has_copy = live.iter().any(|object| guarded_volume(object) == Some(&volume.name) && is_cut(object));
    (is_created && has_copy).then_some(DiskFinding::EarlierSnapshot)
}

fn survivor(view: &View<'_>, claim: &Item, volume: &Key, live: &[Value]) -> Option<DiskFinding> {
    let saved_volume = view.archive.item(volume).map(|saved| &saved.object);
    let saved_contents = contents_of(view.archive.items.iter().map(|item| &item.object), &claim.key);
    let live_contents = contents_of(live.iter(), &claim.key);
    let copies = Copies::new(live);
    let disk_of = |content: &Value| copies.copy_of(content.name())?.source_disk();
    let cut_of = |object: &Value| {
        let snapshot = Snapshot::new(object);
        let copy = copies.copy_of(snapshot.bound_content().unwrap_or(object.name()));
        // An imported snapshot can have the time of its import.
        copy.map_or(snapshot.cut_time().filter(|_| !is_import(object)), StoredCopy::cut_time)
    };
    let is_of_old_disk = |object: &Value| {
        kind_of(object) == SNAPSHOT_CONTENT
            && (saved_contents.contains(&object.name())
                || disk_of(object).is_some_and(|disk| is_disk_of(disk, &volume.name, saved_volume))
                || guarded_volume(object) == Some(&volume.name))
    };
    // The others only name the claim, and a later claim of that name has another disk.
    let successor = view.staying(&claim.key).filter(|live| !is_same(&claim.object, live));
    let may_be_of_old_disk = |object: &Value| {
        let is_its_content = kind_of(object) == SNAPSHOT_CONTENT && live_contents.contains(&object.name());
        (is_its_content || is_snapshot_of(object, &claim.key))
            && successor.is_none_or(|successor| object.created_s() < successor.created_s())
    };
    let survivors = live.iter().filter(|object| {
        (is_of_old_disk(object) || may_be_of_old_disk(object)) && is_cut(object) && !object.is_terminating()
    });
    let newest = survivors.max_by_key(|object| {
        (is_of_old_disk(object), cut_of(object), is_original(object), object.created_s())
    })?;
    let is_safe_point = guarded_volume(newest).is_some();
    Some(DiskFinding::SnapshotSurvives { snapshot: Key::of(newest), cut: cut_of(newest), is_safe_point })
}

/// The names of the contents of the snapshots of `claim` among `objects`.
fn contents_of<'a>(objects: impl Iterator<Item = &'a Value>, claim: &Key) -> Vec<&'a str> {
    let snapshots = objects.filter(|object| is_snapshot_of(object, claim));
    snapshots.filter_map(|snapshot| Snapshot::new(snapshot).bound_content()).collect()
}

fn is_snapshot_of(object: &Value, claim: &Key) -> bool {
    object.is(GROUP, "VolumeSnapshot")
        && object.namespace() == claim.namespace
        && Snapshot::new(object).source_claim() == Some(&claim.name)
}
