//! The snapshots that a restore takes, or goes back to.

use gc_restore::{Handover, from_snapshots};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::commands::shared::safe_point::{Disk, list};
use crate::output::failure::Failure;

pub(super) fn plan(Handover { claim, volume, receiver_uid, .. }: &Handover, classes: &[Value]) -> Disk {
    let mut disk = Disk::new(&claim.namespace, &claim.name, volume.clone());
    disk.receiver_uid.clone_from(receiver_uid);
    disk.choose_class(classes);
    disk
}

/// For `--from-snapshots`.
pub(super) fn go_back(cluster: &Cluster, objects: &mut Vec<Value>) -> Result<(), Failure> {
    let mut live = cluster.list_volumes(|_| true)?;
    for resource in ["volumesnapshotcontents", "volumesnapshots"] {
        live.extend(list(cluster, resource, "")?);
    }
    from_snapshots(objects, &live).map_err(|cause| Failure::new(format!("--from-snapshots: {cause}")))
}
