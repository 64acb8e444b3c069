//! Identifies an owner, and checks that a dependent may refer to it.

use crate::error::Error;
use crate::metadata::{Metadata, Object, Reference};

/// An object that owns another one.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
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
    /// The `blockOwnerDeletion` of a new reference. With `None`, it is true for a controller, and otherwise not set.
    pub block_owner_deletion: Option<bool>,
}

impl<'a> Owner<'a> {
    /// An owner of any kind, such as a custom resource. `metadata` must come from the API server, which assigns the UID.
    pub fn new(api_version: &'a str, kind: &'a str, metadata: &'a impl Metadata) -> Self {
        let (namespace, name, uid) = (metadata.namespace(), metadata.name(), metadata.uid());
        Owner { api_version, kind, namespace, name, uid, block_owner_deletion: None }
    }

    /// An owner of a built-in kind. `object` must come from the API server, which assigns the UID.
    pub fn of<M: Metadata + 'a, K: Object<M>>(object: &'a K) -> Self {
        Owner::new(K::API_VERSION, K::KIND, object.metadata())
    }

    /// Sets `blockOwnerDeletion` in the references to this owner.
    #[must_use]
    pub fn with_block_owner_deletion(self, blocks: bool) -> Self {
        Owner { block_owner_deletion: Some(blocks), ..self }
    }

    /// Whether `reference` has the API group, the kind and the name of this owner. The version and the UID may differ.
    pub fn is_named_by(&self, reference: &Reference<'_>) -> bool {
        (self.kind, self.name) == (reference.kind, reference.name)
            && group_of(self.api_version).is_some_and(|group| Some(group) == group_of(reference.api_version))
    }

    /// The reference that a dependent in `namespace` gets.
    pub(crate) fn reference(&self, namespace: &str, is_controller: bool) -> Result<Reference<'a>, Error> {
        self.check_namespace(namespace)?;
        let Owner { api_version, kind, name, uid, block_owner_deletion, .. } = *self;
        let has_version = group_of(api_version).is_some() && !api_version.ends_with('/');
        let fields = [
            ("apiVersion", if has_version { api_version } else { "" }),
            ("kind", kind),
            ("name", name),
            ("uid", uid),
        ];
        if let Some((field, _)) = fields.into_iter().find(|(_, value)| value.is_empty()) {
            return Err(Error::IncompleteOwner { field });
        }
        // Groups and versions are DNS names, and a kind is a DNS label except for its capitals.
        if api_version.contains(char::is_uppercase) || kind.contains(['/', '.']) || kind == "v1" {
            return Err(Error::InvalidType { api_version: api_version.into(), kind: kind.into() });
        }
        let controller = is_controller.then_some(true);
        let block_owner_deletion = block_owner_deletion.or(controller);
        Ok(Reference { api_version, kind, name, uid, controller, block_owner_deletion })
    }

    fn check_namespace(&self, namespace: &str) -> Result<(), Error> {
        match (self.namespace, namespace) {
            (owner, dependent) if owner.is_empty() || owner == dependent => Ok(()),
            (owner, "") => Err(Error::NamespacedOwner { owner: owner.into() }),
            (owner, dependent) => {
                Err(Error::OtherNamespace { owner: owner.into(), dependent: dependent.into() })
            }
        }
    }
}

/// `None` if `api_version` is malformed.
fn group_of(api_version: &str) -> Option<&str> {
    let (group, version) = api_version.split_once('/').unwrap_or(("", api_version));
    (!version.contains('/')).then_some(group)
}
