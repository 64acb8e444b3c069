//! OwnerReference helpers for controller authors, like `controllerutil` of controller-runtime and `meta/v1` of
//! apimachinery.
//!
//! ```
//! use gc_core::owner::{Owner, controller_of, is_controlled_by, set_controller_reference};
//!
//! let owner = Owner { api_version: "apps/v1", kind: "ReplicaSet", namespace: "shop", name: "web-1", uid: "u-1" };
//! let mut references = Vec::new();
//! set_controller_reference(&mut references, &owner, "shop").unwrap();
//! assert_eq!(controller_of(&references).unwrap().name, "web-1");
//! assert!(is_controlled_by(&references, "u-1"));
//! ```

use gc_graph::group_of;
use serde_json::{Value, json};

use crate::{ObjectMeta, OwnerReference};

/// An object that will own another one.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct Owner<'a> {
    /// For example `apps/v1`.
    pub api_version: &'a str,
    /// For example `ReplicaSet`.
    pub kind: &'a str,
    /// Empty for a cluster-scoped owner.
    pub namespace: &'a str,
    /// The owner's name.
    pub name: &'a str,
    /// The owner's UID.
    pub uid: &'a str,
}

impl<'a> Owner<'a> {
    /// The object with this metadata. The metadata must come from the API server, which assigns the UID.
    ///
    /// ```
    /// use gc_core::{ObjectMeta, owner::Owner};
    ///
    /// let meta = ObjectMeta { namespace: "shop".into(), name: "web".into(), uid: "u-1".into(), ..Default::default() };
    /// let owner = Owner::new("apps/v1", "Deployment", &meta);
    /// assert_eq!((owner.kind, owner.namespace, owner.name, owner.uid), ("Deployment", "shop", "web", "u-1"));
    /// ```
    pub fn new(api_version: &'a str, kind: &'a str, meta: &'a ObjectMeta) -> Self {
        Owner { api_version, kind, namespace: &meta.namespace, name: &meta.name, uid: &meta.uid }
    }
}

/// Why a reference cannot be set.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub enum OwnerError {
    /// Another controller already manages the dependent. An object can have only one controller.
    #[error("{by} is already its controller")]
    AlreadyControlled {
        /// The current controller, as `Kind name`.
        by: String,
    },
    /// The owner is in another namespace. Owners are looked up in the dependent's namespace, so the dependent would be
    /// deleted.
    #[error(
        "the owner is in namespace {owner:?}, the dependent in {dependent:?}: owners are looked up in the dependent's namespace, so it would be deleted"
    )]
    OtherNamespace {
        /// The owner's namespace.
        owner: String,
        /// The dependent's namespace.
        dependent: String,
    },
    /// The dependent is cluster-scoped and the owner is not. Such a dependent is never deleted by the garbage
    /// collector.
    #[error(
        "a cluster-scoped dependent cannot have an owner in a namespace ({owner:?}): it would never be collected"
    )]
    NamespacedOwner {
        /// The owner's namespace.
        owner: String,
    },
}

/// Creates a reference to the managing controller: `controller` and `blockOwnerDeletion` are true.
pub fn new_controller_ref(owner: &Owner<'_>) -> OwnerReference {
    OwnerReference { controller: Some(true), block_owner_deletion: Some(true), ..new_owner_ref(owner) }
}

/// Creates a plain owner reference, in which neither `controller` nor `blockOwnerDeletion` is set.
pub fn new_owner_ref(owner: &Owner<'_>) -> OwnerReference {
    OwnerReference {
        api_version: owner.api_version.into(),
        kind: owner.kind.into(),
        name: owner.name.into(),
        uid: owner.uid.into(),
        controller: None,
        block_owner_deletion: None,
    }
}

/// Makes `owner` the controller of a dependent in `namespace`, which is empty for a cluster-scoped dependent. An
/// existing reference to the same owner is updated, even if it names another version of the owner's API group
/// (controller-runtime#699).
///
/// # Errors
/// [`OwnerError`] if there is another controller or a namespaced owner is not in `namespace`. The list is then
/// unchanged.
pub fn set_controller_reference(
    references: &mut Vec<OwnerReference>,
    owner: &Owner<'_>,
    namespace: &str,
) -> Result<(), OwnerError> {
    check_namespace(owner, namespace)?;
    let new = new_controller_ref(owner);
    if let Some(present) = controller_of(references).filter(|present| !same_owner(present, &new)) {
        return Err(OwnerError::AlreadyControlled { by: format!("{} {}", present.kind, present.name) });
    }
    upsert(references, new);
    Ok(())
}

/// Adds a plain owner reference. An existing reference to the same owner is updated, and keeps its values of
/// `controller` and `blockOwnerDeletion`.
///
/// # Errors
/// [`OwnerError`] if a namespaced owner is not in `namespace`. The list is then unchanged.
pub fn set_owner_reference(
    references: &mut Vec<OwnerReference>,
    owner: &Owner<'_>,
    namespace: &str,
) -> Result<(), OwnerError> {
    check_namespace(owner, namespace)?;
    let mut new = new_owner_ref(owner);
    if let Some(present) = references.iter().find(|present| same_owner(present, &new)) {
        new.controller = present.controller;
        new.block_owner_deletion = present.block_owner_deletion;
    }
    upsert(references, new);
    Ok(())
}

/// The reference to the managing controller.
pub fn controller_of(references: &[OwnerReference]) -> Option<&OwnerReference> {
    references.iter().find(|reference| reference.controller == Some(true))
}

/// Whether the object with this UID is the managing controller.
pub fn is_controlled_by(references: &[OwnerReference], uid: &str) -> bool {
    controller_of(references).is_some_and(|reference| reference.uid == uid)
}

/// Whether the object with this UID is an owner.
pub fn is_owned_by(references: &[OwnerReference], uid: &str) -> bool {
    references.iter().any(|reference| reference.uid == uid)
}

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

/// A strategic merge patch with which a controller adopts an object. It applies only to the object with `uid`. Custom
/// resources do not support strategic merge patches.
pub fn adopt_patch(uid: &str, owner: &Owner<'_>) -> Value {
    json!({"metadata": {"uid": uid, "ownerReferences": [new_controller_ref(owner)]}})
}

/// A strategic merge patch with which an owner releases an object. It applies only to the object with `uid`. Custom
/// resources do not support strategic merge patches.
pub fn release_patch(uid: &str, owner_uid: &str) -> Value {
    json!({"metadata": {"uid": uid, "ownerReferences": [{"$patch": "delete", "uid": owner_uid}]}})
}

fn check_namespace(owner: &Owner<'_>, namespace: &str) -> Result<(), OwnerError> {
    if owner.namespace.is_empty() || owner.namespace == namespace {
        return Ok(());
    }
    let (owner, dependent) = (owner.namespace.to_owned(), namespace.to_owned());
    Err(if dependent.is_empty() {
        OwnerError::NamespacedOwner { owner }
    } else {
        OwnerError::OtherNamespace { owner, dependent }
    })
}

fn upsert(references: &mut Vec<OwnerReference>, new: OwnerReference) {
    match references.iter_mut().find(|present| same_owner(present, &new)) {
        Some(present) => *present = new,
        None => references.push(new),
    }
}

/// Compares group, kind, name and UID. The version may differ.
fn same_owner(a: &OwnerReference, b: &OwnerReference) -> bool {
    group_of(&a.api_version) == group_of(&b.api_version)
        && a.kind == b.kind
        && a.name == b.name
        && a.uid == b.uid
}

#[cfg(test)]
mod tests {
    use super::*;

    const OWNER: Owner<'_> =
        Owner { api_version: "apps/v1", kind: "ReplicaSet", namespace: "a", name: "rs", uid: "u-rs" };

    #[test]
    fn p1_only_controller_references_set_both_flags() {
        let controller = new_controller_ref(&OWNER);
        assert_eq!((controller.controller, controller.block_owner_deletion), (Some(true), Some(true)));
        let owner = new_owner_ref(&OWNER);
        assert_eq!((owner.controller, owner.block_owner_deletion), (None, None));
    }

    #[test]
    fn p1_second_controller_is_refused_and_named() {
        let mut references = Vec::new();
        set_controller_reference(&mut references, &OWNER, "a").unwrap();
        let other = Owner { name: "other", uid: "u-other", ..OWNER };
        let error = set_controller_reference(&mut references, &other, "a").unwrap_err();
        assert_eq!(error.to_string(), "ReplicaSet rs is already its controller");
        assert_eq!(references.len(), 1);
        set_owner_reference(&mut references, &other, "a").unwrap();
        assert!(is_owned_by(&references, "u-other") && !is_controlled_by(&references, "u-other"));
    }

    #[test]
    fn controller_runtime_699_another_version_is_the_same_owner() {
        let mut references = Vec::new();
        set_controller_reference(&mut references, &OWNER, "a").unwrap();
        set_controller_reference(&mut references, &Owner { api_version: "apps/v2", ..OWNER }, "a").unwrap();
        assert_eq!(references.len(), 1);
        assert_eq!(references[0].api_version, "apps/v2");
    }

    #[test]
    fn controller_runtime_675_namespaces_must_match() {
        let mut references = Vec::new();
        let other = set_controller_reference(&mut references, &OWNER, "b").unwrap_err();
        assert!(matches!(other, OwnerError::OtherNamespace { .. }));
        let cluster = set_owner_reference(&mut references, &OWNER, "").unwrap_err();
        assert!(matches!(cluster, OwnerError::NamespacedOwner { .. }));
        assert!(references.is_empty());
        set_owner_reference(&mut references, &Owner { namespace: "", ..OWNER }, "b").unwrap();
    }

    #[test]
    fn p1_validation_names_every_problem() {
        let good = new_controller_ref(&OWNER);
        let references = vec![
            good.clone(),
            OwnerReference { name: String::new(), uid: "x".into(), ..good.clone() },
            good.clone(),
            OwnerReference { api_version: "v1".into(), kind: "Event".into(), uid: "e".into(), ..good },
        ];
        let problems = validate(&references, "", |_, kind| Some(kind == "ReplicaSet"));
        assert_eq!(
            problems,
            vec![
                (0, Problem::NamespacedOwner),
                (1, Problem::Empty("name")),
                (1, Problem::SecondController),
                (1, Problem::NamespacedOwner),
                (2, Problem::SecondController),
                (2, Problem::Duplicate),
                (2, Problem::NamespacedOwner),
                (3, Problem::SecondController),
                (3, Problem::EventAsOwner),
            ]
        );
    }

    #[test]
    fn p1_patches_include_the_dependents_uid() {
        assert_eq!(
            release_patch("u-dep", "u-rs").to_string(),
            r#"{"metadata":{"ownerReferences":[{"$patch":"delete","uid":"u-rs"}],"uid":"u-dep"}}"#
        );
        assert_eq!(adopt_patch("u-dep", &OWNER)["metadata"]["uid"], "u-dep");
        assert_eq!(adopt_patch("u-dep", &OWNER)["metadata"]["ownerReferences"][0]["controller"], true);
    }
}
