//! Finds the resource that serves a kind, like client-go's RESTMapper.

use std::sync::Arc;

use gc_graph::{Coordinate, group_of};
use hashbrown::{HashMap, HashSet};
use serde::{Deserialize, Serialize};

use crate::{ApiResource, NAME_BYTES_MAX};

/// The kinds in the latest discovery response.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub struct Kinds {
    /// The resources by apiVersion, then by kind. Nested maps allow lookups with borrowed strings.
    by_api_version: HashMap<String, HashMap<String, Arc<ApiResource>>>,
    /// The resources by group, then by kind. Each is in its preferred version, if that version serves the kind.
    by_group: HashMap<String, HashMap<String, Arc<ApiResource>>>,
    /// The group and kind of each resource that is temporarily unserved.
    unserved: HashSet<(String, String)>,
}

impl Kinds {
    /// Creates the mapping. `resources` has every served version of every resource, without subresources. If two
    /// resources have the same version and kind, like OpenShift's `templates` and `processedtemplates`, the mapping
    /// uses the one that can be listed, watched and deleted.
    pub fn new(resources: impl IntoIterator<Item = ApiResource>) -> Kinds {
        let mut kinds = Kinds::default();
        let is_complete = |r: &ApiResource| r.can_list && r.can_watch && r.can_delete;
        let (complete, partial): (Vec<_>, Vec<_>) = resources.into_iter().partition(is_complete);
        for resource in complete.into_iter().chain(partial) {
            let (group, kind) = (resource.group.clone(), resource.kind.clone());
            let of_version = kinds.by_api_version.entry(resource.api_version()).or_default();
            let resource = of_version.entry(kind.clone()).or_insert_with(|| Arc::new(resource));
            let of_group = kinds.by_group.entry(group).or_default();
            let best = of_group.entry(kind).or_insert_with(|| Arc::clone(resource));
            if (best.preferred, &best.version) < (resource.preferred, &resource.version) {
                *best = Arc::clone(resource);
            }
        }
        kinds
    }

    /// Sets the resources that are temporarily unserved: they are missing from discovery, but may return.
    #[must_use]
    pub fn with_unserved(mut self, resources: impl IntoIterator<Item = ApiResource>) -> Kinds {
        self.unserved = resources.into_iter().map(|resource| (resource.group, resource.kind)).collect();
        self
    }

    /// Whether a kind is temporarily unserved: it is missing from discovery, but may return. An object of such a kind
    /// may exist, even if it was proved absent earlier.
    pub fn is_unserved(&self, api_version: &str, kind: &str) -> bool {
        !self.unserved.is_empty()
            && self.unserved.contains(&(group_of(api_version).to_owned(), kind.to_owned()))
    }

    /// The resource that serves a kind, or `None` if nothing serves it (yet).
    pub fn resolve(&self, api_version: &str, kind: &str) -> Option<&Arc<ApiResource>> {
        self.by_api_version.get(api_version)?.get(kind)
    }

    /// The resource that serves a kind, in its preferred version if possible. All versions serve the same objects.
    pub fn resolve_any_version(&self, api_version: &str, kind: &str) -> Option<&Arc<ApiResource>> {
        self.resolve_in_group(group_of(api_version), kind)
    }

    /// Like [`Kinds::resolve_any_version`], for a group.
    pub fn resolve_in_group(&self, group: &str, kind: &str) -> Option<&Arc<ApiResource>> {
        self.by_group.get(group)?.get(kind)
    }

    /// The resource that a kind which is not served may have meant: the same kind in another case, version or group,
    /// or the plural. The same group is preferred.
    pub fn similar(&self, api_version: &str, kind: &str) -> Option<&Arc<ApiResource>> {
        let resources = self.by_group.values().flat_map(HashMap::values);
        let similar = resources
            .filter(|it| it.kind.eq_ignore_ascii_case(kind) || it.resource.eq_ignore_ascii_case(kind));
        let group = group_of(api_version);
        // Many projects have a kind Cluster or Job, so another group is suggested only instead of a built-in one.
        let plausible = similar.filter(|it| it.group == group || !group.contains('.'));
        plausible.min_by_key(|it| (it.group != group, it.group.len(), &it.group, &it.resource))
    }

    /// The resource that could have an object at this coordinate. `None` if the kind is not served, if it is
    /// namespaced and the coordinate has no namespace, or if the name is invalid.
    pub fn resource_at(&self, coordinate: &Coordinate) -> Option<&Arc<ApiResource>> {
        let resource = self.resolve(&coordinate.api_version, &coordinate.kind)?;
        let is_in_place = !resource.namespaced || !coordinate.namespace.is_empty();
        (is_in_place && is_possible_name(&coordinate.name)).then_some(resource)
    }

    /// Whether a kind is namespaced, or `None` if nothing serves it.
    pub fn is_namespaced(&self, api_version: &str, kind: &str) -> Option<bool> {
        Some(self.resolve(api_version, kind)?.namespaced)
    }
}

/// Whether `name` is short enough for a request and is a valid path segment (`IsValidPathSegmentName` in apimachinery).
/// Names from owner references need this check, because they can contain any text.
pub fn is_possible_name(name: &str) -> bool {
    let escaped_len =
        || name.bytes().map(|byte| if byte.is_ascii_alphanumeric() { 1 } else { 3 }).sum::<usize>();
    name.len() <= NAME_BYTES_MAX
        && escaped_len() <= NAME_BYTES_MAX
        && !matches!(name, "" | "." | "..")
        && !name.contains(['/', '%'])
}
