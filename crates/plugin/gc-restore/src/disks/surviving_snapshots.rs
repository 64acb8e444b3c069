//! Finds the snapshots of a saved disk that the user may want instead of the disk.

use gc_api::ObjectExt;
use gc_loss::volume::Snapshot;
use serde_json::Value;

use crate::disks::findings::DiskFinding;
use crate::disks::snapshots::{GROUP, cut_time, guarded_volume, is_cut};
use crate::key::{Key, SNAPSHOT_CONTENT, kind_of};
use crate::live::view::View;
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
    let handle =
        view.archive.item(volume).and_then(|saved| saved.object["spec"]["csi"]["volumeHandle"].as_str());
    let saved = view.archive.items.iter().map(|item| &item.object);
    let contents: Vec<&str> = saved
        .chain(live)
        .filter(|object| is_snapshot_of(object, &claim.key))
        .filter_map(|snapshot| Snapshot::new(snapshot).bound_content())
        .collect();
    let survivors = live.iter().filter(|object| {
        let source = Snapshot::new(object).source_disk().unwrap_or_default();
        let is_its_content = kind_of(object) == SNAPSHOT_CONTENT
            && (contents.contains(&object.name())
                || Some(source) == handle
                || source.ends_with(&volume.name)
                || guarded_volume(object) == Some(&volume.name));
        (is_its_content || is_snapshot_of(object, &claim.key)) && is_cut(object) && !object.is_terminating()
    });
    let newest = survivors.max_by_key(|object| (cut_time(object), object.created_s()))?;
    let is_safe_point = guarded_volume(newest).is_some();
    Some(DiskFinding::SnapshotSurvives { snapshot: Key::of(newest), cut: cut_time(newest), is_safe_point })
}

fn is_snapshot_of(object: &Value, claim: &Key) -> bool {
    object.is(GROUP, "VolumeSnapshot")
        && object.namespace() == claim.namespace
        && Snapshot::new(object).source_claim() == Some(&claim.name)
}
