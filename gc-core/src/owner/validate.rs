//! Finds the problems in a list of owner references.

use gc_api::OwnerReference;
use gc_graph::group_of;

/// A problem with an owner reference.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Problem {
    /// A required field is empty. The value is the field's name in YAML.
    Empty(&'static str),
    /// An earlier reference has `controller: true`, too.
    SecondController,
    /// An earlier reference has the same UID.
    Duplicate,
    /// Kubernetes events cannot own anything.
    EventAsOwner,
    /// A cluster-scoped dependent names an owner of a namespaced kind.
    NamespacedOwner,
}

/// Checks a list of owner references like the API server, and also finds references that the API server accepts but no
/// garbage collector can resolve. `is_namespaced` returns whether a kind is namespaced (from discovery), or `None` if
/// this is unknown. Each problem comes with the index of its reference.
pub fn validate(
    references: &[OwnerReference],
    dependent_namespace: &str,
    is_namespaced: impl Fn(&str, &str) -> Option<bool>,
) -> Vec<(usize, Problem)> {
    let mut problems = Vec::new();
    let mut seen = hashbrown::HashSet::new();
    let mut controlled = false;
    for (index, reference) in references.iter().enumerate() {
        let OwnerReference { api_version, kind, name, uid, .. } = reference;
        for (field, value) in [("apiVersion", api_version), ("kind", kind), ("name", name), ("uid", uid)] {
            if value.is_empty() {
                problems.push((index, Problem::Empty(field)));
            }
        }
        if reference.controller == Some(true) && std::mem::replace(&mut controlled, true) {
            problems.push((index, Problem::SecondController));
        }
        if !seen.insert(uid.as_str()) {
            problems.push((index, Problem::Duplicate));
        }
        if kind == "Event" && matches!(group_of(api_version), "" | "events.k8s.io") {
            problems.push((index, Problem::EventAsOwner));
        }
        if dependent_namespace.is_empty() && is_namespaced(api_version, kind) == Some(true) {
            problems.push((index, Problem::NamespacedOwner));
        }
    }
    problems
}
