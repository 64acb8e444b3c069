//! The kinds that the server must serve, according to the objects that define them.
//!
//! Discovery cannot distinguish a deleted kind from one that is not served yet. An API server that has just started
//! returns no custom resources for several seconds. Behind a load balancer, one server may know kinds that another one
//! does not know yet. CustomResourceDefinitions and APIServices are stored objects, and a list shows all of them. The
//! kinds that they name are *expected* as long as these objects exist.

use std::collections::BTreeMap;

use gc_graph::group_of;
use hashbrown::HashSet;
use serde::{Deserialize, Serialize};

use crate::{ApiResource, Discovery};

/// Aggregated APIs that compute their objects for each request. They store no objects that could have owners.
const WITHOUT_STORED_OBJECTS: [&str; 3] =
    ["metrics.k8s.io", "custom.metrics.k8s.io", "external.metrics.k8s.io"];

/// Whether this group version may store objects, which could have owners. It is false only for the metrics APIs.
pub fn may_have_stored_objects(group_version: &str) -> bool {
    !WITHOUT_STORED_OBJECTS.contains(&group_of(group_version))
}

/// The types of objects that define other kinds.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Defines {
    /// CustomResourceDefinitions. They are named `PLURAL.GROUP`.
    Resources,
    /// APIServices. They are named `VERSION.GROUP`, or `VERSION.` for the core group.
    GroupVersions,
}

impl Defines {
    /// What the objects of `resource` define. `None` for all other resources.
    pub fn of(resource: &ApiResource) -> Option<Defines> {
        match (resource.group.as_str(), resource.resource.as_str()) {
            ("apiextensions.k8s.io", "customresourcedefinitions") => Some(Defines::Resources),
            ("apiregistration.k8s.io", "apiservices") => Some(Defines::GroupVersions),
            _ => None,
        }
    }
}

/// The CRDs and APIServices that exist, by name.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct ExpectedKinds {
    definitions: BTreeMap<String, Definition>,
    api_services: BTreeMap<String, Definition>,
}

/// A CRD or an APIService.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
struct Definition {
    resource_version: String,
    /// Whether the object has been observed since the current list began.
    is_listed: bool,
    /// A flag, and the resourceVersion for which it is valid. The flag needs a separate read, because the watch returns
    /// only metadata. `None` before the first read.
    ///
    /// For a CustomResourceDefinition, the flag says whether its resource is served. It is false after a name conflict,
    /// or if no version is marked as served. For an APIService, the flag says whether the API is aggregated.
    status: Option<(bool, String)>,
}

impl Definition {
    fn is_status_known(&self) -> bool {
        self.status.as_ref().is_some_and(|(_, version)| *version == self.resource_version)
    }

    fn may_have_objects(&self) -> bool {
        !(self.is_status_known() && matches!(self.status, Some((false, _))))
    }

    fn is_aggregated(&self) -> bool {
        matches!(self.status, Some((true, _)))
    }
}

impl ExpectedKinds {
    fn objects(&mut self, defines: Defines) -> &mut BTreeMap<String, Definition> {
        match defines {
            Defines::Resources => &mut self.definitions,
            Defines::GroupVersions => &mut self.api_services,
        }
    }

    /// Begins a list of CRDs or APIServices. The known objects are kept until the list is complete.
    pub fn begin_list(&mut self, defines: Defines) {
        self.objects(defines).values_mut().for_each(|object| object.is_listed = false);
    }

    /// Ends a complete list, and forgets the objects that it did not contain.
    pub fn end_list(&mut self, defines: Defines) {
        self.objects(defines).retain(|_, object| object.is_listed);
    }

    /// Adds or updates a CRD or APIService. Returns whether it is new or has changed.
    pub fn observe(&mut self, defines: Defines, name: &str, resource_version: &str) -> bool {
        let object = self.objects(defines).entry(name.into()).or_default();
        object.is_listed = true;
        std::mem::replace(&mut object.resource_version, resource_version.into()) != resource_version
    }

    /// Forgets a CRD or APIService that was deleted.
    pub fn delete(&mut self, defines: Defines, name: &str) {
        self.objects(defines).remove(name);
    }

    /// Forgets all CRDs or all APIServices, because that resource is no longer served.
    pub fn clear(&mut self, defines: Defines) {
        self.objects(defines).clear();
    }

    /// Records whether the resource of the CRD `name` is served, as of `resource_version`.
    pub fn record_served(&mut self, name: &str, resource_version: &str, is_served: bool) {
        if let Some(definition) = self.definitions.get_mut(name) {
            definition.status = Some((is_served, resource_version.into()));
        }
    }

    /// Whether the CRD `name` must be read, because its status is unknown for its current resourceVersion.
    pub fn needs_read(&self, name: &str) -> bool {
        self.definitions.get(name).is_some_and(|definition| !definition.is_status_known())
    }

    /// Records whether an APIService is served by an aggregated API server.
    pub fn record_aggregated(&mut self, api_service: &str, is_aggregated: bool) {
        if let Some(api_service) = self.api_services.get_mut(api_service) {
            // The APIService may have changed since it was read, so the flag may be stale. In that case the server soon
            // updates the APIService's status, and that event triggers another read.
            api_service.status = Some((is_aggregated, api_service.resource_version.clone()));
        }
    }

    /// Whether the APIServices must be read, because one of them is new or has changed.
    pub fn needs_api_services(&self) -> bool {
        !self.api_services.values().all(Definition::is_status_known)
    }

    /// Whether any APIService has not yet been classified as local or aggregated. APIServices of groups with a CRD are
    /// skipped, because kube-apiserver usually serves them.
    pub fn needs_aggregated(&self) -> bool {
        let names = self.definitions.keys().filter_map(|name| name.split_once('.'));
        let defined: HashSet<&str> = names.map(|(_, group)| group).collect();
        let is_defined = |name: &str| name.split_once('.').is_some_and(|(_, group)| defined.contains(group));
        !self.api_services.iter().all(|(name, api_service)| api_service.status.is_some() || is_defined(name))
    }

    /// Whether a CRD exists for `resource` in `group`, and the resource may have objects.
    pub fn has_definition(&self, group: &str, resource: &str) -> bool {
        self.definitions.get(&format!("{resource}.{group}")).is_some_and(Definition::may_have_objects)
    }

    /// Whether an APIService exists for this group and version.
    pub fn has_api_service(&self, group: &str, version: &str) -> bool {
        self.api_services.contains_key(&format!("{version}.{group}"))
    }

    /// Whether `group`/`version` is served by an aggregated API server, which has its own storage.
    pub fn is_aggregated(&self, group: &str, version: &str) -> bool {
        self.api_services.get(&format!("{version}.{group}")).is_some_and(Definition::is_aggregated)
    }

    /// The resource and group of each CRD that may have objects.
    pub fn defined(&self) -> impl Iterator<Item = (&str, &str)> {
        let definitions = self.definitions.iter().filter(|(_, definition)| definition.may_have_objects());
        definitions.filter_map(|(name, _)| name.split_once('.'))
    }

    /// The aggregated group versions that may have stored objects.
    pub fn aggregated(&self) -> impl Iterator<Item = String> {
        let api_services = self.api_services.iter().filter(|(_, api_service)| api_service.is_aggregated());
        let names = api_services.filter_map(|(name, _)| name.split_once('.'));
        let group_versions = names.map(|(version, group)| format!("{group}/{version}"));
        group_versions.filter(|group_version| may_have_stored_objects(group_version))
    }

    /// The group versions that have an APIService, but whose whole group is missing from the discovery response. Their
    /// absence does not prove that they were removed.
    pub fn absent_groups(&self, answer: &Discovery) -> Vec<String> {
        let failed = answer.failed.iter().map(|(group_version, _)| group_version);
        let versions = failed.chain(&answer.without_resources);
        let groups = versions.map(|group_version| group_of(group_version));
        let mentioned: HashSet<&str> =
            groups.chain(answer.resources.iter().map(|resource| resource.group.as_str())).collect();
        let names = self.api_services.keys().filter_map(|name| name.split_once('.'));
        let absent = names.filter(|(_, group)| !group.is_empty() && !mentioned.contains(group));
        absent.map(|(version, group)| format!("{group}/{version}")).collect()
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn s8_new_list_replaces_earlier_definitions() {
        let mut expected = ExpectedKinds::default();
        expected.begin_list(Defines::Resources);
        for name in ["widgets.example.com", "gadgets.example.com"] {
            assert!(expected.observe(Defines::Resources, name, "1"));
        }
        expected.end_list(Defines::Resources);
        expected.begin_list(Defines::Resources);
        assert!(!expected.observe(Defines::Resources, "widgets.example.com", "1"));
        assert!(expected.has_definition("example.com", "gadgets"), "the list may still show it");
        expected.end_list(Defines::Resources);
        assert_eq!(expected.defined().collect::<Vec<_>>(), [("widgets", "example.com")]);
    }

    #[test]
    fn s8_unserved_definition_expects_no_objects() {
        let mut expected = ExpectedKinds::default();
        expected.observe(Defines::Resources, "widgets.example.com", "5");
        assert!(expected.needs_read("widgets.example.com"));
        expected.record_served("widgets.example.com", "5", false);
        assert!(!expected.has_definition("example.com", "widgets"));
        assert!(!expected.needs_read("widgets.example.com"));
        expected.observe(Defines::Resources, "widgets.example.com", "6");
        assert!(expected.has_definition("example.com", "widgets"), "it may be served now");
        assert!(expected.needs_read("widgets.example.com"));
    }

    #[test]
    fn s8_only_aggregated_apis_with_stored_objects_are_expected() {
        let mut expected = ExpectedKinds::default();
        expected.observe(Defines::Resources, "widgets.example.com", "1");
        expected.observe(Defines::GroupVersions, "v1.example.com", "2");
        assert!(!expected.needs_aggregated(), "kube-apiserver makes these");
        for (name, is_aggregated) in
            [("v1.apps", false), ("v1beta1.metrics.k8s.io", true), ("v1.a.org", true)]
        {
            expected.observe(Defines::GroupVersions, name, "3");
            assert!(expected.needs_aggregated());
            expected.record_aggregated(name, is_aggregated);
        }
        assert!(!expected.needs_aggregated());
        assert_eq!(expected.aggregated().collect::<Vec<_>>(), ["a.org/v1"]);
        assert!(expected.is_aggregated("metrics.k8s.io", "v1beta1") && !expected.is_aggregated("apps", "v1"));
    }
}
