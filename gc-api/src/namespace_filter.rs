//! The namespaces in which objects may be changed.

use std::sync::Arc;

use crate::ApiResource;

/// A choice of namespaces. The default allows changes everywhere.
///
/// ```
/// use gc_api::{ApiResource, NamespaceFilter};
///
/// let filter = NamespaceFilter::only(["shop", "test-*"]);
/// assert!(filter.has_namespace("test-x7k2p") && !filter.has_namespace("shop-2"));
///
/// let namespaces = ApiResource::new("", "v1", "namespaces", "Namespace");
/// let nodes = ApiResource::new("", "v1", "nodes", "Node");
/// assert!(filter.has_object(&namespaces, "", "shop") && !filter.has_object(&nodes, "", "shop"));
/// ```
#[derive(Clone, Debug, Default, PartialEq, Eq)]
pub struct NamespaceFilter {
    patterns: Option<Arc<[String]>>,
}

impl NamespaceFilter {
    /// Chooses the namespaces with these names. A name that ends with `*` is a prefix.
    pub fn only(patterns: impl IntoIterator<Item: Into<String>>) -> NamespaceFilter {
        NamespaceFilter { patterns: Some(patterns.into_iter().map(Into::into).collect()) }
    }

    /// The patterns of [`NamespaceFilter::only`]. `None` if all objects are chosen.
    pub fn patterns(&self) -> Option<&[String]> {
        self.patterns.as_deref()
    }

    /// Whether all objects are chosen, also the cluster-scoped ones.
    pub fn is_unlimited(&self) -> bool {
        self.patterns.is_none()
    }

    /// Whether the objects in this namespace are chosen. An empty name stands for the cluster-scoped objects, which
    /// no pattern matches.
    pub fn has_namespace(&self, namespace: &str) -> bool {
        self.patterns.as_ref().is_none_or(|patterns| NamespaceFilter::matches(patterns, namespace))
    }

    /// Whether [`NamespaceFilter::only`] with these patterns would choose `namespace`.
    pub fn matches(patterns: &[String], namespace: &str) -> bool {
        let matches = |pattern: &String| match pattern.strip_suffix('*') {
            Some(prefix) => namespace.starts_with(prefix),
            None => namespace == pattern,
        };
        !namespace.is_empty() && patterns.iter().any(matches)
    }

    /// Whether the object is in a chosen namespace, or is a chosen Namespace itself.
    pub fn has_object(&self, resource: &ApiResource, namespace: &str, name: &str) -> bool {
        let is_namespace = resource.group.is_empty() && resource.resource == "namespaces";
        self.has_namespace(match (is_namespace, resource.namespaced) {
            (true, _) => name,
            (false, true) => namespace,
            (false, false) => "",
        })
    }
}
