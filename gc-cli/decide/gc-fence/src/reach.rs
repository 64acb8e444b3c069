//! Where a deletion can cause claims to go, or disks to be erased. A vendor that no table has is covered too.

use std::collections::BTreeSet;

use gc_api::{ObjectExt, Reference, is_built_in};
use gc_claims::VolumeClaim;
use gc_graph::{Node, Uid, group_of};
use gc_loss::Rule;
use serde_json::Value;

/// What a deletion can affect.
#[derive(Clone, Debug, Default)]
pub struct Reach {
    /// The namespaces that it touches or deploys to. Some may not exist.
    pub namespaces: BTreeSet<String>,
    /// The objects that are expected to go.
    pub deleted: BTreeSet<Uid>,
    /// Whether a program other than Kubernetes reacts to it. Nothing shows when such a program has finished.
    pub has_operator: bool,
    /// The custom resources whose finalizers are yet to run, and may erase a mounted disk.
    erasers: BTreeSet<Reference>,
}

/// Whether Kubernetes itself does not define the kinds of this API version.
pub fn is_custom(api_version: &str) -> bool {
    !is_built_in(group_of(api_version))
}

impl Reach {
    /// Adds an object that is expected to go.
    pub fn add(&mut self, node: Node<'_>, finalizers: &[String]) {
        let namespace = if node.kind() == "Namespace" { node.name() } else { node.namespace() };
        self.namespaces.extend((!namespace.is_empty()).then(|| namespace.to_owned()));
        self.deleted.insert(node.uid());
        self.has_operator |= is_custom(node.api_version())
            || node.named_owners().any(|([api_version, ..], _)| is_custom(api_version))
            || !finalizers.iter().all(|name| is_of_kubernetes(name));
    }

    /// Looks at the finalizers of a whole custom resource that is expected to go.
    pub fn add_finalizers(&mut self, object: &Value) {
        if !object.is_terminating() && Rule::finalizer_that_may_erase(object).is_some() {
            self.erasers.insert(object.reference());
        }
    }

    /// The custom resources whose finalizers may erase the disk of a whole claim: those in its namespace or in none to
    /// which it may belong, if it is mounted. `pods` lists the pods on it, if that is possible.
    pub fn erasers_of(&self, claim: &Value, pods: impl FnOnce() -> Option<Vec<Value>>) -> Vec<&Reference> {
        let mut erasers = Vec::from_iter(&self.erasers);
        erasers.retain(|eraser| ["", claim.namespace()].contains(&&*eraser.namespace));
        if erasers.is_empty() {
            return erasers;
        }
        // Any of them can have a pod that was not seen.
        let Some(pods) = pods() else { return erasers };
        let pods = Vec::from_iter(&pods);
        let goes = |user: &Value| self.deleted.contains(&user.graph_uid());
        erasers.retain(|eraser| {
            !pods.is_empty() && VolumeClaim::new(claim).may_belong_to(&eraser.name, &pods, goes)
        });
        erasers
    }

    /// Adds the namespaces that a whole custom resource names in any field such as `namespace` or `targetNamespaces`.
    pub fn add_destinations(&mut self, object: &Value) {
        for (key, value) in object.as_object().into_iter().flatten() {
            let items = value.as_array().map_or(std::slice::from_ref(value), Vec::as_slice);
            if key.to_lowercase().contains("namespace") {
                let names = items.iter().filter_map(|item| item.get("name").unwrap_or(item).as_str());
                self.namespaces.extend(names.filter(|name| is_namespace_name(name)).map(String::from));
            }
            items.iter().for_each(|item| self.add_destinations(item));
        }
    }
}

fn is_of_kubernetes(finalizer: &str) -> bool {
    let domain = finalizer.split('/').next().unwrap_or_default();
    matches!(domain, "orphan" | "foregroundDeletion" | "kubernetes.io") || domain.ends_with(".kubernetes.io")
}

fn is_namespace_name(text: &str) -> bool {
    (1..=63).contains(&text.len())
        && text.bytes().all(|byte| matches!(byte, b'a'..=b'z' | b'0'..=b'9' | b'-'))
}
