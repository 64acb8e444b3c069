//! The input and output of the graph, as plain data.

use std::fmt;

use crate::Uid;
use crate::extensible::Extensible;

/// Identifies a watch. The caller assigns one number to each resource that it watches.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
pub struct SourceId(pub u16);

/// The API group of an apiVersion. It is empty for the core group.
pub fn group_of(api_version: &str) -> &str {
    api_version.split_once('/').map_or("", |(group, _)| group)
}

/// The apiVersion, kind and name of an object. An owner reference has these, but no namespace.
pub(crate) type TypedName<'a> = [&'a str; 3];

/// The coordinates that identify an object.
///
/// The field order defines the sort order. If dependents refer to an unobserved owner by different coordinates, the
/// garbage collector checks them in this order.
#[derive(Clone, Debug, Default, PartialEq, Eq, Hash, PartialOrd, Ord)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(rename_all = "camelCase"))]
pub struct Coordinate {
    /// The kind, as in `ConfigMap`.
    pub kind: String,
    /// The group and version, for example `apps/v1`, or only the version for the core group.
    pub api_version: String,
    /// The namespace; empty for a cluster-scoped object.
    pub namespace: String,
    /// The name.
    pub name: String,
    /// The UID.
    pub uid: Uid,
}

impl Coordinate {
    pub(crate) fn typed_name(&self) -> TypedName<'_> {
        [&self.api_version, &self.kind, &self.name]
    }
}

impl fmt::Display for Coordinate {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}.{} ", quoted(&self.kind), quoted(&self.api_version))?;
        if !self.namespace.is_empty() {
            write!(f, "{}/", self.namespace)?;
        }
        write!(f, "{} ({})", quoted(&self.name), quoted(&self.uid.to_string()))
    }
}

/// An owner reference can contain whole sentences. Without quotes, they could be mistaken for a part of the message.
fn quoted(text: &str) -> String {
    if text.contains(char::is_whitespace) { format!("{text:?}") } else { text.to_owned() }
}

/// An owner reference from the `metadata.ownerReferences` of a dependent.
///
/// For `controller` and `block_owner_deletion`, `None` means the same as `Some(false)`. The fields are still optional,
/// because a patch has to write back the original value.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq)]
#[cfg_attr(feature = "serde", derive(serde::Serialize, serde::Deserialize))]
#[cfg_attr(feature = "serde", serde(default, rename_all = "camelCase"))]
pub struct OwnerReference<T = String> {
    /// The owner's group and version, for example `apps/v1`.
    pub api_version: T,
    /// The owner's kind, for example `ReplicaSet`.
    pub kind: T,
    /// The owner's name.
    pub name: T,
    /// The owner's UID. It can be any string, not only a UUID.
    pub uid: T,
    /// Whether the owner is the managing controller.
    #[cfg_attr(feature = "serde", serde(skip_serializing_if = "Option::is_none"))]
    pub controller: Option<bool>,
    /// Whether the dependent blocks the foreground deletion of its owner.
    #[cfg_attr(feature = "serde", serde(skip_serializing_if = "Option::is_none"))]
    pub block_owner_deletion: Option<bool>,
}

/// A borrowed [`OwnerReference`]. A decoder creates it without an allocation.
pub type OwnerReferenceRef<'a> = OwnerReference<&'a str>;

impl OwnerReference {
    /// The coordinate of the owner, assuming that it is in `namespace`. Pass an empty namespace for a cluster-scoped
    /// owner.
    pub fn coordinate_in(&self, namespace: &str) -> Coordinate {
        Coordinate {
            kind: self.kind.clone(),
            api_version: self.api_version.clone(),
            namespace: namespace.to_owned(),
            name: self.name.clone(),
            uid: Uid::new(&self.uid),
        }
    }

    /// Borrows the reference.
    pub fn as_ref(&self) -> OwnerReferenceRef<'_> {
        self.map(String::as_str)
    }
}

impl OwnerReferenceRef<'_> {
    /// Copies the borrowed reference.
    pub fn to_owned(&self) -> OwnerReference {
        self.map(|text| (*text).to_owned())
    }

    pub(crate) fn typed_name(&self) -> TypedName<'_> {
        [self.api_version, self.kind, self.name]
    }
}

impl<T> OwnerReference<T> {
    /// Whether `blockOwnerDeletion` is true.
    pub fn blocks(&self) -> bool {
        self.block_owner_deletion == Some(true)
    }

    /// Converts the four string fields, in declaration order.
    #[inline]
    pub fn map<'a, U>(&'a self, mut convert: impl FnMut(&'a T) -> U) -> OwnerReference<U> {
        OwnerReference {
            api_version: convert(&self.api_version),
            kind: convert(&self.kind),
            name: convert(&self.name),
            uid: convert(&self.uid),
            controller: self.controller,
            block_owner_deletion: self.block_owner_deletion,
        }
    }
}

/// An object as reported by a list or watch. All data is borrowed, so creating an `Observation` allocates nothing.
///
/// Later versions can add fields, so a literal must end with `..Observation::new(…)`.
#[derive(Clone, Copy, Debug)]
pub struct Observation<'a> {
    /// The watch that reported the object.
    pub source: SourceId,
    /// The group and version under which the object was observed.
    pub api_version: &'a str,
    /// The kind under which the object was observed.
    pub kind: &'a str,
    /// The namespace; empty for a cluster-scoped object.
    pub namespace: &'a str,
    /// The name.
    pub name: &'a str,
    /// The UID. The graph rejects objects with an empty UID.
    pub uid: &'a str,
    /// The resourceVersion. The graph stores it only if it is numeric, which it always is on Kubernetes' own API
    /// servers.
    pub resource_version: &'a str,
    /// Whether `metadata.deletionTimestamp` is set.
    pub being_deleted: bool,
    /// Whether the finalizer `foregroundDeletion` is present.
    pub has_foreground_finalizer: bool,
    /// Whether the finalizer `orphan` is present.
    pub has_orphan_finalizer: bool,
    /// The owner references, in order.
    pub owner_references: &'a [OwnerReferenceRef<'a>],
    /// Whether some of the metadata could not be read. Such an object blocks the deletion of its owners, and is
    /// never deleted by the garbage collector.
    pub is_malformed: bool,
    #[doc(hidden)]
    pub _extensible: Extensible,
}

impl<'a> Observation<'a> {
    /// An object without owners, finalizers and resourceVersion, which is not being deleted. `namespace` is empty for a
    /// cluster-scoped object. Set the other fields like this:
    ///
    /// ```
    /// use gc_graph::{Observation, SourceId};
    ///
    /// let pod = Observation::new(SourceId(0), "v1", "Pod", "shop", "web-1", "u-1");
    /// assert_eq!(pod.coordinate().to_string(), "Pod.v1 shop/web-1 (u-1)");
    /// let terminating = Observation { resource_version: "8", being_deleted: true, ..pod };
    /// assert!(terminating.being_deleted && !pod.being_deleted);
    /// ```
    pub const fn new(
        source: SourceId,
        api_version: &'a str,
        kind: &'a str,
        namespace: &'a str,
        name: &'a str,
        uid: &'a str,
    ) -> Self {
        Observation {
            source,
            api_version,
            kind,
            namespace,
            name,
            uid,
            resource_version: "",
            being_deleted: false,
            has_foreground_finalizer: false,
            has_orphan_finalizer: false,
            owner_references: &[],
            is_malformed: false,
            _extensible: Extensible,
        }
    }

    /// A reference to this object, for the `owner_references` of a dependent. It sets neither `controller` nor
    /// `block_owner_deletion`.
    pub const fn as_owner(&self) -> OwnerReferenceRef<'a> {
        let Observation { api_version, kind, name, uid, .. } = *self;
        OwnerReference { api_version, kind, name, uid, controller: None, block_owner_deletion: None }
    }

    /// The object's coordinate.
    pub fn coordinate(&self) -> Coordinate {
        Coordinate {
            kind: self.kind.into(),
            api_version: self.api_version.into(),
            namespace: self.namespace.into(),
            name: self.name.into(),
            uid: self.uid.into(),
        }
    }

    pub(crate) fn typed_name(&self) -> TypedName<'_> {
        [self.api_version, self.kind, self.name]
    }
}

/// What a [collector](crate::collector) must do after a change. Other programs discard it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Effect {
    /// Add the object to the attempt-to-delete queue. This means "check the object", not "delete it": the effect also
    /// comes for live objects, such as one that has a second owner.
    AttemptToDelete(Uid),
    /// Add the object to the attempt-to-delete queue after a rate-limited delay. This happens if dependents refer to an
    /// unobserved owner by different coordinates, and the next one must be checked. It also happens if an owner
    /// with many dependents enters foreground deletion again.
    AttemptToDeleteRateLimited(Uid),
    /// Add the object to the attempt-to-orphan queue. It has begun orphaning, or a list has shown it. Other changes do
    /// not cause this effect, so retry a failed attempt.
    AttemptToOrphan(Uid),
    /// Remember that no object with this coordinate exists.
    Absent(Box<Coordinate>),
    /// Report that an owner reference can never be resolved.
    InvalidOwnerReference(Box<InvalidOwnerReference>),
}

/// An owner reference that is invalid because the owner is namespaced and the dependent is not in that namespace.
#[derive(Clone, Debug, Default, PartialEq, Eq)]
#[non_exhaustive]
pub struct InvalidOwnerReference {
    /// The object whose reference is invalid.
    pub dependent: Coordinate,
    /// The dependent's owner reference. Its apiVersion, kind and name are truncated to 253 characters.
    pub reference: OwnerReference,
    /// The namespace in which the owner was observed.
    pub owner_namespace: String,
}

impl fmt::Display for Effect {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Effect::AttemptToDelete(uid) => write!(f, "attempt-to-delete {uid}"),
            Effect::AttemptToDeleteRateLimited(uid) => write!(f, "attempt-to-delete-rate-limited {uid}"),
            Effect::AttemptToOrphan(uid) => write!(f, "attempt-to-orphan {uid}"),
            Effect::Absent(coordinate) => write!(f, "absent {coordinate}"),
            Effect::InvalidOwnerReference(invalid) => {
                let owner = invalid.reference.coordinate_in("");
                let (dependent, namespace) = (&invalid.dependent, &invalid.owner_namespace);
                write!(f, "invalid-owner-reference {dependent} -> {owner}, which is in {namespace:?}")
            }
        }
    }
}
