//! Reads what gc-restore needs to know about the disks of applications, and plans their snapshots.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_restore::{Handover, Restore};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::commands::shared::safe_point::{Disk, choose_classes, list_snapshots};

pub(super) fn match_claims(cluster: &Cluster, restore: &mut Restore, volumes: &[Value]) {
    let Some(resource) = cluster.built_in("", "persistentvolumeclaims") else { return };
    let mut claims = Vec::new();
    for namespace in restore.namespaces_of_applications() {
        let listed = cluster.client.list_objects(resource, &namespace, &mut |claim| claims.push(claim));
        if cluster.noting(resource, listed).is_none() {
            return;
        }
    }
    restore.match_claims(claims, volumes);
}

/// `volumes` has the name of each volume whose policy the restore could put back.
pub(super) fn match_snapshots(
    cluster: &Cluster,
    restore: &mut Restore,
    namespaces: &BTreeSet<String>,
    volumes: &BTreeSet<String>,
) {
    if volumes.is_empty() {
        return;
    }
    let listed = list_snapshots(cluster, namespaces.iter().map(String::as_str));
    restore.match_snapshots(&listed.objects);
    if listed.has_failed {
        for volume in volumes {
            restore.guard_volume(volume);
        }
    }
}

/// One disk for each handover, in the same order.
pub(super) fn plan(
    cluster: &Cluster,
    restore: &mut Restore,
    handovers: &[Handover],
    takes_snapshots: bool,
) -> Vec<Disk> {
    let mut disks = Vec::new();
    for Handover { claim, volume, receiver_uid, .. } in handovers {
        let mut disk = Disk::new(&claim.namespace, &claim.name, volume.clone());
        disk.receiver_uid.clone_from(receiver_uid);
        disks.push(disk);
    }
    if takes_snapshots {
        choose_classes(cluster, &mut disks);
    }
    for disk in disks.iter().filter(|disk| disk.class.is_some()) {
        restore.guard_volume(disk.volume.name());
    }
    disks
}

/// The names of the volumes among `objects`, and of those that their claims name.
pub(super) fn volume_names<'a>(objects: impl Iterator<Item = &'a Value>) -> BTreeSet<String> {
    let names = objects.filter_map(|object| match object.kind() {
        "PersistentVolume" => Some(object.name()),
        "PersistentVolumeClaim" => object["spec"]["volumeName"].as_str(),
        _ => None,
    });
    names.map(String::from).collect()
}
