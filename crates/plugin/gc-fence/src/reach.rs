//! Where a deletion can cause claims to go. No table of vendors is used.

use std::collections::BTreeSet;

use gc_api::is_built_in;
use gc_graph::{Node, Uid, group_of};
use serde_json::Value;

/// What a deletion can affect.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Reach {
    /// The namespaces that it touches or deploys to. Some may not exist.
    pub namespaces: BTreeSet<String>,
    /// The objects that are expected to go.
    pub deleted: BTreeSet<Uid>,
    /// Whether a program other than Kubernetes reacts to it. Nothing shows when such a program has finished.
    pub has_operator: bool,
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
