//! Creates and finds owner references.

use crate::api::{ObjectMeta, OwnerReference};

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

impl<'a> From<Owner<'a>> for gc_owners::Owner<'a> {
    fn from(Owner { api_version, kind, namespace, name, uid }: Owner<'a>) -> Self {
        gc_owners::Owner { api_version, kind, namespace, name, uid, block_owner_deletion: None }
    }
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
