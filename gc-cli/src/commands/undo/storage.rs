//! Looks at the volumes before anything else.

use gc_client::ListQuery;
use gc_print::Command;
use gc_restore::snapshots::GROUP;
use gc_restore::storage::list_snapshot_api;
use gc_undo::disks::LeftOut;
use gc_undo::{LiveStorage, Record, Selection, Undo};
use gc_volumes::{Advice, Volume};
use serde_json::Value;

use crate::cluster::{Cluster, both, map_in_parallel};
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::output::style::Style;
use crate::volumes::name_claims_of;

/// Names the disks that may belong to the same accident, and that the `needed` objects lack: those that this command
/// has `retained`, and the `kept` ones of that time. No printed command destroys them.
pub(super) fn name_left_out(
    undo: &Undo,
    needed: &[&Record],
    retained: &[&Value],
    kept: &[Value],
    out: &mut Report<'_>,
) {
    let LeftOut { retained, kept } =
        LeftOut::find(needed, retained, kept, |time_s| undo.is_time_of_deletion(time_s));
    if let Some(until) = kept.iter().filter_map(|volume| volume.fate(undo.history().now_s).until()).min() {
        let text = format!(
            "Deleted at about the same time, and not restored: {}. The trash destroys that data from {until} on. To \
             choose what else comes back:",
            name_claims_of(&kept, out.style)
        );
        out.todo(&text, undo_command(&kept));
    }
    if !retained.is_empty() {
        let text = format!(
            "Retained, but not restored: {}. That costs money until undo --finish. To choose what else comes back:",
            name_claims_of(&retained, out.style)
        );
        out.todo(&text, undo_command(&retained));
    }
}

fn undo_command(volumes: &[Volume<'_>]) -> Command {
    let mut namespaces = volumes.iter().filter_map(|volume| Some(volume.claim?.namespace));
    let only = namespaces.next().filter(|first| namespaces.all(|other| other == *first));
    Command::plugin("undo").namespace(only.unwrap_or_default())
}

/// What cannot be listed is a gap. The steps after the search read the volumes again.
pub(super) fn read(cluster: &Cluster, volumes: Vec<Value>, selection: &Selection) -> LiveStorage {
    let mut storage = LiveStorage { volumes, ..LiveStorage::default() };
    if !storage.volumes.is_empty() {
        storage.claims = list_metadata(cluster, "", "persistentvolumeclaims", namespace_of(selection));
        storage.namespaces = list_metadata(cluster, "", "namespaces", "");
    }
    storage
}

/// Like [`read`], with the snapshots and their contents. They are listed meanwhile, so that the volumes do not wait for them.
/// Also returns the volumes in the trash.
pub(super) fn read_first(cluster: &Cluster, selection: &Selection) -> (LiveStorage, Vec<Value>) {
    let list_snapshots = || {
        let contents =
            list_snapshot_api(cluster, "volumesnapshotcontents", "").optional().unwrap_or_default();
        let snapshots = if contents.is_empty() {
            Vec::new()
        } else {
            list_metadata(cluster, GROUP, "volumesnapshots", namespace_of(selection))
        };
        [contents, snapshots]
    };
    let ([contents, snapshots], (mut storage, kept)) = both(list_snapshots, || {
        let mut volumes =
            cluster.list_volumes(|it| Volume::new(it).can_expire()).optional().unwrap_or_default();
        let kept = volumes.extract_if(.., |it| !Volume::new(it).goes_with_claim()).collect();
        (read(cluster, volumes, selection), kept)
    });
    storage.contents = contents;
    storage.snapshots = snapshots;
    if storage.volumes.is_empty() && !storage.contents.is_empty() {
        storage.namespaces = list_metadata(cluster, "", "namespaces", "");
    }
    (storage, kept)
}

/// Names the claims of any namespace that have begun to go at the time of the deletion. A program that the plugin does
/// not know may have deleted them for it.
pub(super) fn name_unlinked(cluster: &Cluster, undo: &Undo, out: &mut Report<'_>) {
    let listed = cluster.list_volumes(|volume| Volume::new(volume).goes_with_claim());
    let listed = listed.optional().unwrap_or_default();
    let unlinked = undo.unlinked_volumes(read(cluster, listed, &Selection::default()));
    let volumes = Vec::from_iter(unlinked.iter().map(Volume::new));
    if out.style.shown_max() < volumes.len() {
        let text = format!(
            "{} other claims began to go at that time. To see them, and retain their disks:",
            volumes.len()
        );
        out.todo(&text, Command::plugin("undo pvc -A"));
    } else if !volumes.is_empty() {
        let names = Vec::from_iter(volumes.iter().map(|volume| volume.name));
        let text = format!(
            "Also being deleted since that time: {}. If you need that data, run at once:",
            name_claims_of(&volumes, out.style)
        );
        out.todo(&text, Command::patch_volumes(&names, &Advice::Retain));
    }
}

fn namespace_of(selection: &Selection) -> &str {
    if selection.is_namespaced() { &selection.namespace } else { "" }
}

fn list_metadata(cluster: &Cluster, group: &str, resource: &str, namespace: &str) -> Vec<Value> {
    let query = ListQuery { namespace, is_metadata_enough: true, ..ListQuery::default() };
    let resource = cluster.built_in(group, resource);
    resource.and_then(|resource| cluster.list_whole(resource, query).optional()).unwrap_or_default()
}

/// Says what has become of the `volumes` that were in danger when they were read.
pub(super) fn conclude(cluster: &Cluster, volumes: &[Value], out: &mut Report<'_>) {
    let Some(resource) = cluster.built_in("", "persistentvolumes") else { return };
    let mut left = Vec::new();
    let mut lost = Vec::new();
    let reads = map_in_parallel(volumes.iter().collect(), |volume| {
        cluster.find(resource, "", Volume::new(volume).name).for_advice()
    });
    for (volume, read) in volumes.iter().zip(reads) {
        match read {
            Some(Some(live)) if !Volume::new(&live).goes_with_claim() => {}
            Some(None) => lost.push(Volume::new(volume)),
            _ => left.push(volume.clone()),
        }
    }
    if let Some(finding) = endangered(&left, out.style) {
        out.conclude(finding);
    }
    if !lost.is_empty() {
        let text = format!(
            "the volume of {} was not retained, and has gone meanwhile.",
            name_claims_of(&lost, out.style)
        );
        out.conclude(Finding::new(Topic::Lost, text));
    }
}

pub(super) fn endangered(volumes: &[Value], style: &Style) -> Option<Finding> {
    let volumes: Vec<Volume<'_>> = volumes.iter().map(Volume::new).collect();
    if volumes.is_empty() {
        return None;
    }
    let names: Vec<&str> = volumes.iter().map(|volume| volume.name).collect();
    let text = format!(
        "These claims are being deleted, and their volumes are not retained: {}. To keep the data, run at \
         once:",
        name_claims_of(&volumes, style)
    );
    Some(Finding::new(Topic::Todo, text).with([Command::patch_volumes(&names, &Advice::Retain)]))
}
