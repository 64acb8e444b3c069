//! Chooses the version in which objects are saved.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use gc_api::is_built_in;
use gc_client::{ApiResource, Error};
use gc_threads::lock;

use super::{Cluster, send_in_parallel};

impl Cluster {
    /// Replaces each custom resource by the version in which it is stored, if that is served. The preferred version can
    /// lack fields. After an error, the resources of the other groups are still replaced.
    pub(crate) fn use_stored_versions(&self, resources: &mut [ApiResource]) -> Result<(), Error> {
        let others = self.discovery.resources.iter().filter(|it| !it.preferred && !is_built_in(&it.group));
        let with_versions: BTreeSet<String> = others.map(ToString::to_string).collect();
        let mut groups: BTreeMap<String, Vec<&mut ApiResource>> = BTreeMap::new();
        for resource in resources.iter_mut().filter(|it| with_versions.contains(&it.to_string())) {
            groups.entry(resource.group.clone()).or_default().push(resource);
        }
        let failure = Mutex::new(None);
        send_in_parallel(groups.into_iter().collect(), |(group, resources)| {
            let stored = match self.client.stored_versions(&group) {
                Ok(stored) => stored,
                Err(error) => return *lock(&failure) = Some(error),
            };
            for resource in resources {
                if let Some(version) = stored.get(&resource.resource) {
                    resource.version.clone_from(version);
                }
            }
        });
        lock(&failure).take().map_or(Ok(()), Err)
    }
}
