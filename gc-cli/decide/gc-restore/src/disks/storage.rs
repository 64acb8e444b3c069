//! Reads of the objects around a disk, which a restore and other commands share.

use std::collections::BTreeMap;

use gc_api::{Error, ListQuery};
use gc_graph::group_of;
use gc_read::{Api, Read};
use gc_volumes::{DiskLoss, Volume};
use serde_json::Value;

use crate::disks::snapshots::GROUP;
use crate::disks::unmount::held_claims;

/// The pods of one namespace that keep PVCs from being deleted, by the names of those PVCs.
pub type PodsByClaim = BTreeMap<String, Vec<Value>>;

/// Whether the driver has destroyed the disk by itself. Most drivers cannot, and then no request is sent.
pub fn disk_loss(api: &Api, volume: &Volume<'_>) -> Option<DiskLoss> {
    let wanted = volume.driver_object()?;
    let query = ListQuery { name: &wanted.name, is_metadata_enough: true, ..ListQuery::default() };
    let resource = api.kinds.resolve_in_group(&wanted.group, &wanted.kind);
    let objects = resource.and_then(|resource| api.list_whole(resource, query).optional());
    wanted.loss(objects.as_deref())
}

/// Lists a resource of the snapshot API, such as `volumesnapshots`. It has no objects if that API is not installed, and
/// the list fails if the API is down.
pub fn list_snapshot_api<'a>(api: &'a Api, resource: &str, namespace: &str) -> Read<'a, Vec<Value>> {
    if let Some(resource) = api.built_in(GROUP, resource) {
        let listed = match api.list_whole(resource, namespace).needed() {
            Err(error) if api.proves_undefined(resource, &error) => Ok(Vec::new()),
            listed => listed,
        };
        return api.outcome(resource, listed);
    }
    let listed = match api.discovery.failed.iter().find(|(version, _)| group_of(version) == GROUP) {
        Some((version, cause)) => {
            Err(Error::Decode { request: format!("the discovery of {version}"), cause: cause.clone() })
        }
        None => Ok(Vec::new()),
    };
    api.outcome(&resource, listed)
}

/// The VolumeSnapshotClasses. There are none if the user may not list them.
///
/// # Errors
///
/// If the list fails for another reason. Otherwise a disk would lack the snapshot that it can have.
pub fn snapshot_classes(api: &Api) -> Result<Vec<Value>, Error> {
    match list_snapshot_api(api, "volumesnapshotclasses", "").needed() {
        Err(Error::Status(status)) if status.code == 403 => Ok(Vec::new()),
        listed => listed,
    }
}

/// `None` if the pods cannot be listed.
pub fn pods_by_claim(api: &Api, namespace: &str) -> Option<PodsByClaim> {
    let resource = api.built_in("", "pods")?;
    let mut pods = PodsByClaim::new();
    let listed = api.list_each(resource, namespace, |pod| {
        for claim in held_claims(&pod) {
            pods.entry(claim).or_default().push(pod.clone());
        }
    });
    listed.optional().map(|()| pods)
}
