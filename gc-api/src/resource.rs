//! The resources of an API server.

use std::fmt;

use percent_encoding::{AsciiSet, NON_ALPHANUMERIC, utf8_percent_encode};
use serde::{Deserialize, Serialize};

/// The maximum length of a URL-escaped object name in a request. gc-client and common proxies limit the request line to
/// 8 KiB. A longer request fails in a way that looks like a broken resource.
pub const NAME_BYTES_MAX: usize = 7_000;

/// A resource, as described by discovery.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct ApiResource {
    /// Empty for the core group.
    pub group: String,
    /// For example `v1`.
    pub version: String,
    /// The plural name in the path, for example `replicasets`.
    pub resource: String,
    /// For example `ReplicaSet`.
    pub kind: String,
    /// Whether its objects are namespaced.
    pub namespaced: bool,
    /// Whether this is the version that the server prefers for this resource.
    pub preferred: bool,
    /// Whether the resource has the verb `delete`.
    pub can_delete: bool,
    /// Whether the resource has the verb `list`.
    pub can_list: bool,
    /// Whether the resource has the verb `watch`.
    pub can_watch: bool,
}

impl ApiResource {
    /// Describes a resource by hand, without discovery. `namespaced`, `preferred` and the `can_…` flags are all false.
    pub fn new(group: &str, version: &str, resource: &str, kind: &str) -> ApiResource {
        let [group, version, resource, kind] = [group, version, resource, kind].map(str::to_owned);
        ApiResource { group, version, resource, kind, ..ApiResource::default() }
    }

    /// `v1` for the core group, `group/version` for the others.
    pub fn api_version(&self) -> String {
        if self.group.is_empty() { self.version.clone() } else { format!("{}/{}", self.group, self.version) }
    }

    /// Whether a search for objects that can be deleted lists this resource. Other versions have the same objects.
    pub fn is_deletable(&self) -> bool {
        self.preferred && self.can_list && self.can_delete
    }

    /// Whether a search for owners, dependents and finalizers lists this resource. The Events of Kubernetes are left
    /// out: they are numerous, have no finalizers, and own nothing. That does not hold for a custom resource `events`.
    pub fn is_searched(&self) -> bool {
        let is_event = self.resource == "events" && ["", "events.k8s.io"].contains(&self.group.as_str());
        self.is_deletable() && !is_event
    }

    /// The path of an object, or of all objects in a namespace if `name` is empty, or of all objects if both are empty.
    ///
    /// Namespace and name are escaped, to prevent path injection through user-supplied owner references.
    pub fn path(&self, namespace: &str, name: &str) -> String {
        // Most paths fit into this capacity, so the string is allocated only once.
        let mut path = String::with_capacity(128);
        if self.group.is_empty() {
            path.extend(["/api/", &self.version]);
        } else {
            path.extend(["/apis/", &self.group, "/", &self.version]);
        }
        if self.namespaced && !namespace.is_empty() {
            path.push_str("/namespaces/");
            escape_into(&mut path, namespace);
        }
        path.push('/');
        path.push_str(&self.resource);
        if !name.is_empty() {
            path.push('/');
            escape_into(&mut path, name);
        }
        path
    }
}

/// The name that Kubernetes uses for resources: `replicasets.apps`, or `pods` in the core group.
impl fmt::Display for ApiResource {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let ApiResource { group, resource, .. } = self;
        if group.is_empty() { f.write_str(resource) } else { write!(f, "{resource}.{group}") }
    }
}

/// The result of discovery.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct Discovery {
    /// Every resource in every version, in the server's order, without subresources.
    pub resources: Vec<ApiResource>,
    /// The singular and short names of resources, such as `po` for `pods`, each with its resource's index in
    /// `resources`.
    pub names: Vec<(String, usize)>,
    /// The API versions for which discovery failed, each with the reason, for example that an aggregated API is down. A
    /// version has the form `group/version`, or `v1` for the core group. Earlier discovery results for these versions
    /// remain valid.
    ///
    /// A resource of a failed version can still be in [`resources`](Discovery::resources) with another version, which
    /// is then marked as preferred.
    pub failed: Vec<(String, String)>,
    /// Versions that are served but have no resources.
    pub without_resources: Vec<String>,
}

/// Appends `segment` to `path`, percent-encoding all bytes that are not unreserved (RFC 3986). A segment that consists
/// only of dots is encoded too, because servers and proxies would treat `.` and `..` as relative paths.
pub fn escape_into(path: &mut String, segment: &str) {
    const ALL_BUT_UNRESERVED: &AsciiSet =
        &NON_ALPHANUMERIC.remove(b'-').remove(b'.').remove(b'_').remove(b'~');
    let only_dots = segment.bytes().all(|b| b == b'.');
    path.extend(utf8_percent_encode(segment, if only_dots { NON_ALPHANUMERIC } else { ALL_BUT_UNRESERVED }));
}

#[cfg(test)]
mod tests {
    use super::*;

    fn resource(group: &str, namespaced: bool) -> ApiResource {
        ApiResource { namespaced, ..ApiResource::new(group, "v1", "things", "Thing") }
    }

    #[test]
    fn paths_of_core_and_named_groups() {
        assert_eq!(resource("", true).path("ns", "a"), "/api/v1/namespaces/ns/things/a");
        assert_eq!(resource("", true).path("", ""), "/api/v1/things");
        assert_eq!(resource("g.io", false).path("ignored", "a.b"), "/apis/g.io/v1/things/a.b");
    }

    #[test]
    fn special_characters_in_names_are_escaped() {
        assert_eq!(
            resource("", true).path("ns", "../secrets/x"),
            "/api/v1/namespaces/ns/things/..%2Fsecrets%2Fx"
        );
        assert_eq!(resource("", true).path("ns", ".."), "/api/v1/namespaces/ns/things/%2E%2E");
        assert_eq!(resource("", true).path("ns", "a?b#c"), "/api/v1/namespaces/ns/things/a%3Fb%23c");
    }

    #[test]
    fn only_events_of_kubernetes_are_not_searched() {
        for (group, is_searched) in [("", false), ("events.k8s.io", false), ("example.com", true)] {
            let named = ApiResource::new(group, "v1", "events", "Event");
            let resource = ApiResource { preferred: true, can_list: true, can_delete: true, ..named };
            assert!(resource.is_deletable());
            assert_eq!(resource.is_searched(), is_searched, "{group}");
        }
    }
}
