//! Finds the pods that mount claims, with one list for each namespace.

use std::collections::{BTreeMap, BTreeSet};

use gc_restore::unmount::held_claims;
use serde_json::Value;

use crate::cluster::{Cluster, SharedReads, map_in_parallel};

/// The pods of one namespace, by the names of their claims.
type PodsByClaim = BTreeMap<String, Vec<Value>>;

/// The pods that mount claims, and are not terminating. It lists no namespace twice, so each decision needs a new one.
pub(crate) struct MountingPods<'a> {
    cluster: &'a Cluster,
    namespaces: SharedReads<Option<PodsByClaim>>,
}

impl<'a> MountingPods<'a> {
    /// Lists each namespace when it is first needed.
    pub(crate) fn new(cluster: &'a Cluster) -> MountingPods<'a> {
        MountingPods { cluster, namespaces: SharedReads::new() }
    }

    /// Lists these namespaces now, in parallel.
    pub(crate) fn in_namespaces<'n>(
        cluster: &'a Cluster,
        names: impl Iterator<Item = &'n str>,
    ) -> MountingPods<'a> {
        let mounting_pods = MountingPods::new(cluster);
        map_in_parallel(Vec::from_iter(BTreeSet::from_iter(names)), |name| {
            mounting_pods.namespaces.get(name, || mounting_pods.list(name));
        });
        mounting_pods
    }

    /// `None` if the pods cannot be listed.
    pub(crate) fn of(&self, namespace: &str, claim: &str) -> Option<Vec<Value>> {
        let listed = self.namespaces.get(namespace, || self.list(namespace));
        Some(Option::as_ref(&listed)?.get(claim).cloned().unwrap_or_default())
    }

    fn list(&self, namespace: &str) -> Option<PodsByClaim> {
        let resource = self.cluster.built_in("", "pods")?;
        let mut pods = PodsByClaim::new();
        let listed = self.cluster.list_each(resource, namespace, |pod| {
            for claim in held_claims(&pod) {
                pods.entry(claim).or_default().push(pod.clone());
            }
        });
        listed.optional().map(|()| pods)
    }
}
