//! An object of a plan, apart from the inventory, which is discarded after each stage.

use gc_api::Target;
use gc_graph::Uid;
use gc_uninstall::Delete;

use crate::cluster::{Cluster, ClusterView};
use crate::driver::DeleteOptions;
use crate::output::text;
pub(super) use crate::output::text::objects as count;

#[derive(Clone)]
pub(super) struct Object {
    pub(super) uid: Uid,
    pub(super) target: Target,
}

impl Object {
    /// Returns `None` if the object is not in the inventory.
    pub(super) fn find(cluster: &ClusterView, uid: &Uid) -> Option<Object> {
        Some(Object { uid: uid.clone(), target: cluster.target_of(uid)? })
    }

    pub(super) fn find_all(cluster: &ClusterView, uids: &[Uid]) -> Vec<Object> {
        uids.iter().filter_map(|uid| Object::find(cluster, uid)).collect()
    }

    pub(super) fn name(&self, cluster: &Cluster) -> String {
        let Target { resource, namespace, name } = &self.target;
        text::name(&resource.kind, &resource.api_version(), namespace, name, &cluster.namespace)
    }
}

/// The objects of a batch, each with the options of its request. The grace period is for the selected objects.
pub(super) fn requests(
    cluster: &ClusterView,
    batch: &[Delete],
    grace_period_s: Option<i64>,
) -> Vec<(Object, DeleteOptions<'static>)> {
    let options = |it: &Delete| DeleteOptions {
        version: None,
        policy: it.policy,
        grace_period_s: grace_period_s.filter(|_| it.is_target),
    };
    batch.iter().filter_map(|it| Some((Object::find(cluster, &it.uid)?, options(it)))).collect()
}
