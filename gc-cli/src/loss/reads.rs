//! Remembers what assessments have read. `why` assesses a deletion for each object, and most need the same answers.

use std::cell::{Cell, OnceCell, RefCell};
use std::collections::BTreeMap;

use gc_api::Target;
use gc_client::{ApiResource, Error};
use gc_read::read_objects;
use gc_volumes::Volume;
use serde_json::Value;

use crate::cluster::Cluster;

/// The whole object, or `None` if it does not exist.
type Read = Result<Option<Value>, Error>;

/// Reads nothing twice, so a plan that has to see the present needs a new one. It records no failure in the cluster.
#[derive(Default)]
pub(crate) struct Reads {
    /// By the path of the object.
    objects: RefCell<BTreeMap<String, Read>>,
    /// All volumes, between two assessments. They are in the inventory already. A copy for each would take too long.
    pub(super) volumes: Cell<Option<Vec<Value>>>,
    volume_error: OnceCell<Error>,
    pub(super) has_trash_policy: OnceCell<bool>,
    pub(super) is_release_stopped: OnceCell<bool>,
}

impl Reads {
    /// The results have the order of `targets`.
    pub(crate) fn objects(&self, cluster: &Cluster, targets: &[Target]) -> Vec<Read> {
        let mut known = self.objects.borrow_mut();
        let unread = targets.iter().filter(|target| !known.contains_key(&path(target)));
        let unread = BTreeMap::from_iter(unread.map(|target| (path(target), target.clone())));
        let unread = Vec::from_iter(unread.into_values());
        let reads = read_objects(cluster, &unread, |_, object| Some(object));
        known.extend(unread.iter().map(path).zip(reads));
        targets.iter().filter_map(|target| known.get(&path(target)).cloned()).collect()
    }

    /// A list that has failed is not sent again.
    pub(super) fn list_volumes(
        &self,
        cluster: &Cluster,
        resource: &ApiResource,
    ) -> Result<Vec<Value>, Error> {
        if let Some(error) = self.volume_error.get() {
            return Err(error.clone());
        }
        list_volumes(cluster, resource).inspect_err(|error| _ = self.volume_error.set(error.clone()))
    }
}

fn path(Target { resource, namespace, name }: &Target) -> String {
    resource.path(namespace, name)
}

fn list_volumes(cluster: &Cluster, resource: &ApiResource) -> Result<Vec<Value>, Error> {
    let mut volumes = Vec::new();
    cluster
        .list_each(resource, "", |mut volume| {
            // These fields are most of a volume, and say nothing about its data. The managers show the time of a rescue.
            volume.pointer_mut("/status").map(Value::take);
            if Volume::new(&volume).retained_from().is_none() {
                volume.pointer_mut("/metadata/managedFields").map(Value::take);
            }
            volumes.push(volume);
        })
        .needed()?;
    Ok(volumes)
}
