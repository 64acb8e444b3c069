//! The functions that gc-owners replaces. Their signatures cannot report all of its errors.

use gc_owners::Metadata;
use serde_json::{Value, json};

use super::editable::Editable;
use super::references::{Owner, new_controller_ref, new_owner_ref};
use crate::api::OwnerReference;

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

/// Makes `owner` the controller of a dependent in `namespace`, which is empty for a cluster-scoped dependent. This
/// replaces a reference with the same API group, kind and name, even if it has another version or UID.
///
/// # Errors
/// [`OwnerError`] if there is another controller or a namespaced owner is not in `namespace`. The list is then
/// unchanged.
#[deprecated(note = "use `metadata::set_controller_reference`, which refuses an owner without a UID")]
pub fn set_controller_reference(
    references: &mut Vec<OwnerReference>,
    owner: &Owner<'_>,
    namespace: &str,
) -> Result<(), OwnerError> {
    check_namespace(owner, namespace)?;
    if let Some(other) = references.iter().find(|it| it.controller == Some(true) && !replaces(owner, it)) {
        return Err(OwnerError::AlreadyControlled { by: format!("{} {}", other.kind, other.name) });
    }
    upsert(references, owner, new_controller_ref(owner));
    Ok(())
}

/// Adds a plain owner reference. This replaces a reference with the same API group, kind and name. If that reference
/// also has the same UID, it keeps its values of `controller` and `blockOwnerDeletion`.
///
/// # Errors
/// [`OwnerError`] if a namespaced owner is not in `namespace`. The list is then unchanged.
#[deprecated(note = "use `Editable::add_owner`, which refuses an owner without a UID")]
pub fn set_owner_reference(
    references: &mut Vec<OwnerReference>,
    owner: &Owner<'_>,
    namespace: &str,
) -> Result<(), OwnerError> {
    check_namespace(owner, namespace)?;
    let mut new = new_owner_ref(owner);
    if let Some(present) = references.iter().find(|it| replaces(owner, it) && it.uid == owner.uid) {
        new.controller = present.controller;
        new.block_owner_deletion = present.block_owner_deletion;
    }
    upsert(references, owner, new);
    Ok(())
}

/// A strategic merge patch with which a controller adopts the object with `uid`.
#[deprecated(
    note = "use `metadata::adopt_patch`, which checks the owner's namespace and fits custom resources"
)]
pub fn adopt_patch(uid: &str, owner: &Owner<'_>) -> Value {
    json!({"metadata": {"uid": uid, "ownerReferences": [new_controller_ref(owner)]}})
}

/// A strategic merge patch with which an owner releases the object with `uid`.
#[deprecated(note = "use `metadata::release_patch`, which fits custom resources")]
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

fn upsert(references: &mut Vec<OwnerReference>, owner: &Owner<'_>, new: OwnerReference) {
    let place = references.iter().take_while(|it| !replaces(owner, it)).count();
    references.retain(|it| !replaces(owner, it));
    references.insert(place, new);
}

/// An owner without a UID does not replace a reference that has one.
fn replaces(owner: &Owner<'_>, reference: &OwnerReference) -> bool {
    gc_owners::Owner::from(*owner).is_named_by(&Editable::borrow_reference(reference))
        && (!owner.uid.is_empty() || reference.uid.is_empty())
}
