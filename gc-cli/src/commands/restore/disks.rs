//! Reads what gc-restore needs to know about the disks of applications, and plans their snapshots.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_client::Error;
use gc_restore::{Handover, Restore, from_snapshots};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::commands::shared::safe_point::{Disk, choose_classes, list, list_snapshots};
use crate::output::failure::Failure;

/// Fails if a list fails for a passing cause: the safeguards for disks depend on these lists.
pub(super) fn match_applications(
    cluster: &Cluster,
    restore: &mut Restore,
    volumes: &[Value],
) -> Result<(), Failure> {
    let namespaces = restore.namespaces_of_applications();
    if let Some(claims) = list_if_allowed(cluster, "", "persistentvolumeclaims", &namespaces)? {
        restore.match_claims(claims, volumes);
    }
    let mut workloads = Vec::new();
    for (group, resource) in [("apps", "statefulsets"), ("apps", "deployments"), ("", "pods")] {
        workloads.extend(list_if_allowed(cluster, group, resource, &namespaces)?.unwrap_or_default());
    }
    restore.match_workloads(workloads);
    Ok(())
}

fn list_if_allowed(
    cluster: &Cluster,
    group: &str,
    resource: &str,
    namespaces: &BTreeSet<String>,
) -> Result<Option<Vec<Value>>, Failure> {
    match cluster.list_in(group, resource, namespaces) {
        Err(error) if !matches!(&error, Error::Status(status) if status.code == 403) => {
            Err(Failure::new(format!("cannot list {resource}")).because(error).hint("run the restore again"))
        }
        listed => Ok(cluster.noting(&resource, listed)),
    }
}

/// For `--from-snapshots`.
pub(super) fn go_back(cluster: &Cluster, objects: &mut Vec<Value>) -> Result<(), Failure> {
    let mut live = cluster.list_volumes(|_| true)?;
    for resource in ["volumesnapshotcontents", "volumesnapshots"] {
        live.extend(list(cluster, resource, "")?);
    }
    from_snapshots(objects, &live).map_err(|cause| Failure::new(format!("--from-snapshots: {cause}")))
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
