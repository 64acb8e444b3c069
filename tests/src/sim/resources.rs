//! The served resources: built-in resources from a table, and custom resources from their CRDs.

use std::cmp::Ordering;
use std::sync::Arc;

use serde_json::Value;

/// What a DELETE without a propagation policy does to the dependents (see `pkg/registry` in Kubernetes).
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum DefaultPolicy {
    Delete,
    Orphan,
    /// The resource ignores all propagation policies: a DELETE never adds the `orphan` or `foregroundDeletion`
    /// finalizer. Used for Events.
    Unsupported,
}

/// A resource with all its served versions.
#[derive(Clone, Debug)]
pub(crate) struct Resource {
    pub group: String,
    pub plural: String,
    pub singular: String,
    pub kind: String,
    pub list_kind: String,
    pub short_names: Vec<String>,
    pub categories: Vec<String>,
    pub namespaced: bool,
    /// The served versions, with the preferred one first.
    pub versions: Vec<String>,
    /// The version in which objects are stored.
    pub storage_version: String,
    /// The key of this resource's objects in `State::stores`. Events in the core group and in `events.k8s.io` share one
    /// store.
    pub store: String,
    pub custom: bool,
    pub default_policy: DefaultPolicy,
    pub traits: Traits,
}

/// The API behaviour that varies from resource to resource.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
pub(crate) struct Traits {
    /// Has `metadata.generation`, which starts at 1 and counts changes of the desired state.
    pub generation: bool,
    /// Has the subresource `status`.
    pub status: bool,
    /// A DELETE that removes the object returns the object, not a `Status`.
    pub returns_deleted: bool,
    /// A PUT of an object that does not exist creates it.
    pub create_on_update: bool,
    /// A PUT without a resourceVersion is rejected.
    pub needs_resource_version: bool,
    /// Supports only reads and lists.
    pub read_only: bool,
}

impl Resource {
    /// The plural name with the group, such as `things.example.com`. In the core group: `configmaps`.
    pub fn qualified(&self) -> String {
        qualify(&self.plural, &self.group)
    }

    /// The kind with the group, such as `Thing.example.com`. In the core group: `ConfigMap`.
    pub fn qualified_kind(&self) -> String {
        qualify(&self.kind, &self.group)
    }

    pub fn api_version(&self, version: &str) -> String {
        if self.group.is_empty() { version.into() } else { format!("{}/{version}", self.group) }
    }

    pub fn stored_api_version(&self) -> String {
        self.api_version(&self.storage_version)
    }

    /// Whether this is the built-in resource with the name `plural`.
    pub fn is_built_in(&self, plural: &str) -> bool {
        !self.custom && self.plural == plural
    }

    pub fn serves(&self, version: &str) -> bool {
        self.versions.iter().any(|v| v == version)
    }

    /// The supported verbs, in the order in which discovery lists them.
    pub fn verbs(&self) -> &'static [&'static str] {
        match (self.custom, self.plural.as_str()) {
            _ if self.traits.read_only => &["get", "list"],
            (true, _) => &["delete", "deletecollection", "get", "list", "patch", "create", "update", "watch"],
            (false, "namespaces") => &["create", "delete", "get", "list", "patch", "update", "watch"],
            (false, _) => {
                &["create", "delete", "deletecollection", "get", "list", "patch", "update", "watch"]
            }
        }
    }
}

/// Appends the API group to the name of a resource or kind, unless it is the core group.
pub(crate) fn qualify(name: &str, group: &str) -> String {
    if group.is_empty() { name.into() } else { format!("{name}.{group}") }
}

/// The built-in resources. The columns are group, version, plural, kind, short names, whether the resource is
/// namespaced, and these flags:
///
/// - `g`, `s`, `r`, `c`, `v`, `l`: the [`Traits`] `generation`, `status`, `returns_deleted`, `create_on_update`,
///   `needs_resource_version` and `read_only`
/// - `o`, `e`: [`DefaultPolicy::Orphan`] and [`DefaultPolicy::Unsupported`]
/// - `a`: belongs to the category `all`
const BUILT_IN: &[(&str, &str, &str, &str, &str, bool, &str)] = &[
    ("", "v1", "componentstatuses", "ComponentStatus", "cs", false, "l"),
    ("", "v1", "configmaps", "ConfigMap", "cm", true, ""),
    ("", "v1", "events", "Event", "ev", true, "ce"),
    ("", "v1", "namespaces", "Namespace", "ns", false, "sr"),
    ("", "v1", "nodes", "Node", "no", false, "s"),
    ("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim", "pvc", true, "sr"),
    ("", "v1", "persistentvolumes", "PersistentVolume", "pv", false, "sr"),
    ("", "v1", "pods", "Pod", "po", true, "gsra"),
    ("", "v1", "secrets", "Secret", "", true, ""),
    ("", "v1", "serviceaccounts", "ServiceAccount", "sa", true, "r"),
    ("", "v1", "services", "Service", "svc", true, "srca"),
    (
        "apiextensions.k8s.io",
        "v1",
        "customresourcedefinitions",
        "CustomResourceDefinition",
        "crd,crds",
        false,
        "gsv",
    ),
    ("apiregistration.k8s.io", "v1", "apiservices", "APIService", "", false, "sv"),
    ("apps", "v1", "controllerrevisions", "ControllerRevision", "", true, ""),
    ("apps", "v1", "daemonsets", "DaemonSet", "ds", true, "gsa"),
    ("apps", "v1", "deployments", "Deployment", "deploy", true, "gsa"),
    ("apps", "v1", "replicasets", "ReplicaSet", "rs", true, "gsa"),
    ("apps", "v1", "statefulsets", "StatefulSet", "sts", true, "gsa"),
    ("batch", "v1", "cronjobs", "CronJob", "cj", true, "gsa"),
    ("batch", "v1", "jobs", "Job", "", true, "gsoa"),
    ("coordination.k8s.io", "v1", "leases", "Lease", "", true, "cv"),
    ("events.k8s.io", "v1", "events", "Event", "ev", true, "ce"),
    ("rbac.authorization.k8s.io", "v1", "clusterrolebindings", "ClusterRoleBinding", "", false, "c"),
    ("rbac.authorization.k8s.io", "v1", "clusterroles", "ClusterRole", "", false, "c"),
];

pub(crate) fn built_in() -> Vec<Arc<Resource>> {
    BUILT_IN
        .iter()
        .map(|&(group, version, plural, kind, short_names, namespaced, flags)| {
            let default_policy = match flags {
                f if f.contains('o') => DefaultPolicy::Orphan,
                f if f.contains('e') => DefaultPolicy::Unsupported,
                _ => DefaultPolicy::Delete,
            };
            Arc::new(Resource {
                group: group.into(),
                plural: plural.into(),
                singular: kind.to_lowercase(),
                kind: kind.into(),
                list_kind: format!("{kind}List"),
                short_names: short_names.split(',').filter(|s| !s.is_empty()).map(Into::into).collect(),
                categories: if flags.contains('a') { vec!["all".into()] } else { Vec::new() },
                namespaced,
                versions: vec![version.into()],
                storage_version: version.into(),
                store: if plural == "events" { "events".into() } else { qualify(plural, group) },
                custom: false,
                default_policy,
                traits: Traits {
                    generation: flags.contains('g'),
                    status: flags.contains('s'),
                    returns_deleted: flags.contains('r'),
                    create_on_update: flags.contains('c'),
                    needs_resource_version: flags.contains('v'),
                    read_only: flags.contains('l'),
                },
            })
        })
        .collect()
}

/// The resource that a CustomResourceDefinition defines. `None` if the definition is incomplete.
pub(crate) fn from_definition(definition: &Value) -> Option<Resource> {
    let spec = definition.get("spec")?;
    let names = spec.get("names")?;
    let text = |value: &Value, key: &str| value.get(key).and_then(Value::as_str).map(str::to_string);
    let list = |key: &str| -> Vec<String> {
        let items = names.get(key).and_then(Value::as_array);
        items.into_iter().flatten().filter_map(|v| v.as_str().map(Into::into)).collect()
    };
    let group = text(spec, "group")?;
    let plural = text(names, "plural")?;
    let kind = text(names, "kind")?;
    let versions = spec.get("versions").and_then(Value::as_array)?;
    let flag = |version: &Value, key: &str| version.get(key).and_then(Value::as_bool).unwrap_or(false);
    let storage_version = versions.iter().find(|v| flag(v, "storage")).and_then(|v| text(v, "name"))?;
    let has_status = versions.iter().any(|v| v.pointer("/subresources/status").is_some());
    let mut served: Vec<String> =
        versions.iter().filter(|v| flag(v, "served")).filter_map(|v| text(v, "name")).collect();
    served.sort_by(|a, b| compare_versions(a, b));
    Some(Resource {
        store: qualify(&plural, &group),
        singular: text(names, "singular").unwrap_or_else(|| kind.to_lowercase()),
        list_kind: text(names, "listKind").unwrap_or_else(|| format!("{kind}List")),
        short_names: list("shortNames"),
        categories: list("categories"),
        namespaced: text(spec, "scope")? == "Namespaced",
        versions: served,
        storage_version,
        group,
        plural,
        kind,
        custom: true,
        default_policy: DefaultPolicy::Delete,
        traits: Traits {
            generation: true,
            status: has_status,
            needs_resource_version: true,
            ..Traits::default()
        },
    })
}

/// Orders API versions like Kubernetes: stable before beta before alpha, and higher numbers first. Names that do not
/// look like `v1` or `v2beta1` come last, in alphabetical order.
pub fn compare_versions(a: &str, b: &str) -> Ordering {
    match (rank(a), rank(b)) {
        (Some(a), Some(b)) => b.cmp(&a),
        (Some(_), None) => Ordering::Less,
        (None, Some(_)) => Ordering::Greater,
        (None, None) => a.cmp(b),
    }
}

/// Parses a version such as `v2beta1` as (stability, major, minor). Stability is 0 for alpha, 1 for beta and 2 for
/// stable.
fn rank(version: &str) -> Option<(u8, u32, u32)> {
    let rest = version.strip_prefix('v')?;
    let end = rest.find(|c: char| !c.is_ascii_digit()).unwrap_or(rest.len());
    let (major, tail) = rest.split_at(end);
    let major = major.parse().ok()?;
    let (stability, minor) = match tail {
        "" => return Some((2, major, 0)),
        t if t.starts_with("beta") => (1, &t[4..]),
        t if t.starts_with("alpha") => (0, &t[5..]),
        _ => return None,
    };
    Some((stability, major, minor.parse().ok()?))
}
