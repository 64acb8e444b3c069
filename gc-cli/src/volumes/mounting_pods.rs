//! Finds the pods that mount claims, with one list for each namespace.

use std::collections::BTreeSet;

use gc_restore::storage::{PodsByClaim, pods_by_claim};
use serde_json::Value;

use crate::cluster::{Cluster, SharedReads, map_in_parallel};

/// The pods that mount claims, and are not terminating. It lists no namespace twice, so each decision needs a new one.
pub(crate) struct MountingPods<'a> {
    cluster: &'a Cluster,
    namespaces: SharedReads<Option<PodsByClaim>>,
}

impl<'a> MountingPods<'a> {
    /// Lists each namespace when it is first needed.
    pub(crate) fn new(cluster: &'a Cluster) -> MountingPods<'a> {
        MountingPods { cluster, namespaces: SharedReads::default() }
    }

    /// Lists these namespaces now, in parallel.
    pub(crate) fn in_namespaces<'n>(
        cluster: &'a Cluster,
        names: impl Iterator<Item = &'n str>,
    ) -> MountingPods<'a> {
        let mounting_pods = MountingPods::new(cluster);
        map_in_parallel(Vec::from_iter(BTreeSet::from_iter(names)), |name| {
            mounting_pods.namespaces.get(name, || pods_by_claim(cluster, name));
        });
        mounting_pods
    }

    /// `None` if the pods cannot be listed.
    pub(crate) fn of(&self, namespace: &str, claim: &str) -> Option<Vec<Value>> {
        let listed = self.namespaces.get(namespace, || pods_by_claim(self.cluster, namespace));
        Some(Option::as_ref(&listed)?.get(claim).cloned().unwrap_or_default())
    }
}
