//! A held cascade, as the Lease and recordings store it.

use std::cmp::Reverse;
use std::collections::BTreeMap;
use std::fmt;

use gc_api::{ApiResource, OwnerReference};
use gc_graph::{Coordinate, Uid, group_of};
use serde::{Deserialize, Serialize};

/// A kind, in all versions of its API group.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub struct GroupKind {
    /// Empty for the core group.
    pub group: String,
    /// For example `ReplicaSet`.
    pub kind: String,
}

impl GroupKind {
    pub(super) fn of(object: &Coordinate) -> GroupKind {
        GroupKind { group: group_of(&object.api_version).into(), kind: object.kind.clone() }
    }

    pub(super) fn of_resource(resource: &ApiResource) -> GroupKind {
        GroupKind { group: resource.group.clone(), kind: resource.kind.clone() }
    }
}

impl fmt::Display for GroupKind {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let dot = if self.group.is_empty() { "" } else { "." };
        write!(f, "{}{dot}{}", self.kind, self.group)
    }
}

/// Why the objects of a cascade are deleted.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub enum CascadeCause {
    /// This owner is gone or in foreground deletion.
    Owner(Coordinate),
    /// Owners of this kind were deleted together.
    Kind(GroupKind),
    /// The objects were restored into a namespace without their owners.
    Restored,
}

/// A cascade that is too large, or that can destroy data.
#[derive(Clone, Debug, PartialEq, Eq, Serialize, Deserialize)]
pub struct HeldCascade {
    /// Why its objects would be deleted.
    pub cause: CascadeCause,
    /// Identifies the cascade in a release. For a single owner, the key is the owner's `NAMESPACE/UID`. For the other
    /// causes, it contains the UID of the first dependent that was checked, so that an old release never applies to a
    /// new cascade.
    pub key: String,
    /// The namespace of the dependent that was checked first. Empty if the cascade concerns the whole cluster.
    pub namespace: String,
    /// What would be deleted.
    pub size: CascadeSize,
    /// Whether the hold was inherited from a previous leader. The cascade may be within the limits now.
    #[serde(default)]
    pub is_inherited: bool,
    /// The budget (number of objects) of the last refused release. A release is refused if its budget is too small for
    /// the cascade, or is used up. The release stays refused even if the cascade shrinks, because a user may be
    /// rescuing the cascade's objects.
    pub refused: Option<usize>,
}

impl HeldCascade {
    /// Creates a held cascade that is not inherited and has no refused release.
    pub fn new(cause: CascadeCause, key: String, namespace: String, size: CascadeSize) -> HeldCascade {
        HeldCascade { cause, key, namespace, size, is_inherited: false, refused: None }
    }

    /// The text that releases this cascade; see `State::recheck_cascades`. `None` if the key has unusual characters.
    /// The key comes from an untrusted owner reference, and could inject commands when a user pastes it into a shell.
    pub fn release(&self) -> Option<String> {
        let key = &self.key;
        // A release that equals the refused one would be ignored, so add one to the count in that case.
        let objects = self.size.objects.saturating_add((self.refused == Some(self.size.objects)).into());
        key.chars()
            .all(|c| c.is_ascii_alphanumeric() || matches!(c, '-' | '/'))
            .then(|| format!("{key}:{objects}"))
    }

    /// Whether this is the cascade of `owner`, or of several owners such as `owner`. The caller must know that `owner`
    /// is gone or being deleted. `namespace` is that of the dependent.
    pub fn covers(&self, owner: &OwnerReference, namespace: &str) -> bool {
        match &self.cause {
            CascadeCause::Owner(it) => {
                it.uid == Uid::new(&owner.uid) && ["", namespace].contains(&it.namespace.as_str())
            }
            CascadeCause::Kind(it) => it.kind == owner.kind && it.group == group_of(&owner.api_version),
            CascadeCause::Restored => self.namespace == namespace,
        }
    }

    /// Whether the cascade can have objects in `namespace`. An empty name stands for the whole cluster.
    pub fn concerns(&self, namespace: &str) -> bool {
        ["", &self.namespace].contains(&namespace)
            || (self.namespace.is_empty() && self.cause != CascadeCause::Restored)
    }

    /// The API version and the kind of the owner. Other causes get a pair that no owner has.
    pub(super) fn owner_kind(&self) -> [&str; 2] {
        match &self.cause {
            CascadeCause::Owner(owner) => [&owner.api_version, &owner.kind],
            CascadeCause::Kind(kind) => [&kind.group, &kind.kind],
            CascadeCause::Restored => ["", ""],
        }
    }

    pub(super) fn root(&self) -> Root {
        match &self.cause {
            CascadeCause::Owner(owner) => Root::Owner(owner.uid.clone(), owner.namespace.clone()),
            CascadeCause::Kind(kind) => Root::Kind(kind.clone()),
            CascadeCause::Restored => Root::Restored(self.namespace.clone()),
        }
    }
}

/// The number of objects in a cascade. Objects that are already being deleted do not count.
#[derive(Clone, Debug, Default, PartialEq, Eq, Serialize, Deserialize)]
pub struct CascadeSize {
    /// The total. More than [`CASCADE_LIMIT_MAX`](super::CASCADE_LIMIT_MAX) if counting stopped early.
    pub objects: usize,
    /// The number of counted objects, by resource.
    pub by_resource: BTreeMap<String, usize>,
}

impl CascadeSize {
    /// The resources with their numbers of objects, the largest number first.
    pub fn resources(&self) -> Vec<(&String, usize)> {
        let mut resources: Vec<_> = self.by_resource.iter().map(|(name, count)| (name, *count)).collect();
        resources.sort_by_key(|(_, count)| Reverse(*count));
        resources
    }
}

/// Identifies a cascade by what its objects have in common.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
pub(super) enum Root {
    /// The owner's UID and namespace. The namespace is empty if the owner is cluster-scoped or its kind is not served.
    /// If the UID alone identified the cascade, anybody could add objects to the cascade of an owner in another
    /// namespace.
    Owner(Uid, String),
    /// The objects' owners have this kind, and were deleted together.
    Kind(GroupKind),
    /// The objects were restored into this namespace.
    Restored(String),
}

/// The [`HeldCascade::key`] of an owner's cascade. It includes the namespace, because otherwise releasing one tenant's
/// cascade could also release another tenant's.
pub(super) fn owner_key(owner: &Uid, namespace: &str) -> String {
    format!("{namespace}/{owner}")
}
