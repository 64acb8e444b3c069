//! Chooses the version in which objects are saved.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::is_built_in;
use gc_client::ApiResource;
use gc_read::Read;

use super::{Cluster, map_in_parallel};

impl Cluster {
    /// Replaces each custom resource by the version in which it is stored, if that is served. The preferred version can
    /// lack fields. After an error, the resources of the other groups are still replaced.
    pub(crate) fn use_stored_versions(&self, resources: &mut [ApiResource]) -> Read<'_, ()> {
        let others = self.discovery.resources.iter().filter(|it| !it.preferred && !is_built_in(&it.group));
        let with_versions: BTreeSet<String> = others.map(ToString::to_string).collect();
        let mut groups: BTreeMap<String, Vec<&mut ApiResource>> = BTreeMap::new();
        for resource in resources.iter_mut().filter(|it| with_versions.contains(&it.to_string())) {
            groups.entry(resource.group.clone()).or_default().push(resource);
        }
        let reads = map_in_parallel(groups.into_iter().collect(), |(group, resources)| {
            let stored = self.requests.stored_versions(&group)?;
            for resource in resources {
                if let Some(version) = stored.get(&resource.resource) {
                    resource.version.clone_from(version);
                }
            }
            Ok(())
        });
        self.outcome(&"the stored versions of custom resources", reads.into_iter().collect())
    }
}
