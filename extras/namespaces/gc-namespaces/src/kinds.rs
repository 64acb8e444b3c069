//! The kinds that can have objects in a namespace.

use std::sync::Arc;

use gc_api::expected::{Defines, ExpectedKinds, may_have_stored_objects};
use gc_api::{ApiResource, Discovery};
use hashbrown::HashSet;
use serde::{Deserialize, Serialize};

/// The kinds that can have objects in a namespace, according to discovery, CRDs and APIServices. All three sources must
/// be read after the deletion of the namespace began.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct NamespacedKinds {
    /// Resources whose objects can be listed and deleted. kube-controller-manager ignores all others, too.
    pub(crate) resources: Vec<Arc<ApiResource>>,
    /// The CustomResourceDefinitions whose resource is missing from discovery, as `resource.group`.
    missing_definitions: Vec<String>,
    /// Group versions that discovery does not return, each with the reason.
    pub(crate) missing_versions: Vec<(String, String)>,
}

impl NamespacedKinds {
    /// Combines the kinds from discovery, CRDs and APIServices. `definitions` has the names of all
    /// CustomResourceDefinitions. `api_services` has the name of each APIService, and whether an aggregated API server
    /// serves it.
    pub fn new(
        discovery: &Discovery,
        definitions: &[String],
        api_services: &[(String, bool)],
    ) -> NamespacedKinds {
        let mut expected = ExpectedKinds::default();
        for name in definitions {
            expected.observe(Defines::Resources, name, "");
        }
        for (name, is_aggregated) in api_services {
            expected.observe(Defines::GroupVersions, name, "");
            expected.record_aggregated(name, *is_aggregated);
        }
        // Events have to go with their namespace too.
        let is_deletable = |it: &&ApiResource| it.namespaced && it.is_deletable();
        let resources = discovery.resources.iter().filter(is_deletable).cloned().map(Arc::new).collect();
        let served: HashSet<(&str, &str)> =
            discovery.resources.iter().map(|it| (it.resource.as_str(), it.group.as_str())).collect();
        let missing = expected.defined().filter(|definition| !served.contains(definition));
        let missing_definitions = missing.map(|(resource, group)| format!("{resource}.{group}")).collect();
        let missing_versions = missing_versions(discovery, &expected);
        NamespacedKinds { resources, missing_definitions, missing_versions }
    }

    /// The CustomResourceDefinitions whose resource is missing from discovery. Each blocks the deletion of the
    /// namespace until it is discovered, or until [`NamespacedKinds::exclude`] is called.
    pub fn missing_definitions(&self) -> &[String] {
        &self.missing_definitions
    }

    /// Stops waiting for a CRD that is missing from discovery but cannot have namespaced objects, because its scope is
    /// `Cluster` or the server has not accepted it.
    pub fn exclude(&mut self, definition: &str) {
        self.missing_definitions.retain(|missing| missing != definition);
    }

    /// Whether the core group is missing from discovery. If so, the namespace controller cannot check that all pods are
    /// gone (N2).
    pub(crate) fn is_core_missing(&self) -> bool {
        self.missing_versions.iter().any(|(version, _)| version == "v1")
    }
}

/// The group versions that are missing from discovery, each with the reason. The metrics APIs are left out: they store
/// no objects, so they must not block the deletion of a namespace.
fn missing_versions(discovery: &Discovery, expected: &ExpectedKinds) -> Vec<(String, String)> {
    let mut missing = discovery.failed.clone();
    let mut known: HashSet<String> = missing.iter().map(|(version, _)| version.clone()).collect();
    known.extend(discovery.without_resources.iter().cloned());
    known.extend(discovery.resources.iter().map(ApiResource::api_version));
    // Always expect the core group: it must exist, because it serves the namespaces themselves.
    let core = std::iter::once("v1".to_owned());
    for version in expected.aggregated().chain(expected.absent_groups(discovery)).chain(core) {
        if known.insert(version.clone()) {
            missing.push((version, "an APIService exists, but discovery does not return it".into()));
        }
    }
    missing.retain(|(version, _)| may_have_stored_objects(version));
    missing.sort_unstable();
    missing
}
