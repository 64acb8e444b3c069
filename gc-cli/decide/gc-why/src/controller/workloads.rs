//! The Deployments, StatefulSets and DaemonSets of a cluster.

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::Value;

use crate::facts::{Facts, Missing};

pub(crate) struct Workloads<'a> {
    pub(crate) all: Vec<&'a Value>,
    /// Why there may be more.
    pub(crate) missing: Option<Missing>,
}

/// Lists the workloads of all namespaces, or else those of `namespace`. With an empty `scope`, all namespaces are tried.
pub(crate) fn list<'a>(facts: &'a Facts, scope: &str, namespace: &str) -> Workloads<'a> {
    let mut workloads = Workloads { all: Vec::new(), missing: None };
    for resource in ["deployments.apps", "statefulsets.apps", "daemonsets.apps"] {
        let listed = facts.list(resource, scope).or_else(|missing| {
            workloads.missing = Some(missing);
            let may_retry = missing == Missing::Forbidden && !namespace.is_empty();
            if may_retry { facts.list(resource, namespace) } else { Err(missing) }
        });
        workloads.all.extend(listed.unwrap_or_default());
    }
    workloads
}

/// The containers of a workload or a pod.
pub(crate) fn containers(object: &Value) -> &[Value] {
    object.items(if object["kind"] == "Pod" { "spec.containers" } else { "spec.template.spec.containers" })
}

pub(crate) fn service_account(workload: &Value) -> &str {
    match workload.text("spec.template.spec.serviceAccountName") {
        "" => "default",
        name => name,
    }
}

/// The last part of a container's image, without its tag.
pub(crate) fn image_name(container: &Value) -> &str {
    let image = container.text("image").split('@').next().unwrap_or_default();
    image.rsplit('/').next().and_then(|it| it.split(':').next()).unwrap_or_default()
}

/// The name of the program that a container starts, if its manifest says so.
pub(crate) fn program(container: &Value) -> &str {
    container.items("command").first().and_then(|it| it.text("").rsplit('/').next()).unwrap_or_default()
}

/// Whether the holder of a Lease is a pod of `workload`. An identity is the name of the pod, and often a suffix.
pub(crate) fn is_holder(workload: &Value, holder: &str) -> bool {
    let Some(rest) = holder.strip_prefix(workload.name()).and_then(|it| it.strip_prefix('-')) else {
        return false;
    };
    // Kubernetes generates the suffixes of names without vowels, so a word is part of another workload's name.
    let suffix = rest.split(['-', '_', '.']).next().unwrap_or_default();
    !suffix.is_empty()
        && (!suffix.contains(['a', 'e', 'i', 'o', 'u']) || suffix.contains(|it: char| it.is_ascii_digit()))
}
