//! Who defines an API group, and who serves it.

use serde_json::Value;

/// The groups of kube-apiserver that end with `.k8s.io`. Definitions and aggregated APIs use that domain too.
#[rustfmt::skip]
const GROUPS_WITH_DOMAIN: [&str; 19] = [
    "admissionregistration", "apiextensions", "apiregistration", "authentication", "authorization", "certificates",
    "coordination", "discovery", "events", "flowcontrol.apiserver", "internal.apiserver", "lifecycle", "networking",
    "node", "rbac.authorization", "resource", "scheduling", "storage", "storagemigration",
];

/// Whether an API group is known to be part of kube-apiserver. A group that Kubernetes adds later counts as an
/// operator's, which only makes the callers more careful. Before a write depends on this, ask for [`ServedBy`].
pub fn is_built_in(group: &str) -> bool {
    !group.contains('.')
        || group.strip_suffix(".k8s.io").is_some_and(|name| GROUPS_WITH_DOMAIN.contains(&name))
}

/// Whether the Kubernetes project reserves the name of an API group, as it does for the Gateway API. `x-k8s.io` is not
/// reserved.
pub fn is_reserved(group: &str) -> bool {
    !group.contains('.') || group.ends_with(".k8s.io") || group.ends_with(".kubernetes.io")
}

/// The program that answers the requests for a version of an API group.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
#[non_exhaustive]
pub enum ServedBy {
    /// kube-apiserver, for a built-in kind or a definition.
    ApiServer,
    /// Another program, which can ignore options such as `dryRun`.
    Aggregated,
}

impl ServedBy {
    /// Reads a whole APIService. Each served version has one, called `VERSION.GROUP`.
    pub fn of(api_service: &Value) -> ServedBy {
        if api_service["spec"]["service"].is_null() { ServedBy::ApiServer } else { ServedBy::Aggregated }
    }
}
