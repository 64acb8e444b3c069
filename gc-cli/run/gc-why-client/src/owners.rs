//! Reads the owners of an object, and classifies them as the garbage collector does.

use std::fmt;

use gc_api::{
    ApiResource, Error, FOREGROUND_FINALIZER, Kinds, ORPHAN_FINALIZER, ObjectId, ObjectMeta, OwnerReference,
};
use gc_core::Class;
use gc_read::Api;
use gc_why::{OwnerClass, Owners};

/// What an owner reference leads to. `Display` says it in words.
#[derive(Debug)]
pub enum OwnerState<'k> {
    /// The owner exists, and is not terminating.
    Exists,
    /// The owner is being deleted with the Orphan policy.
    Orphaning,
    /// The owner is in foreground deletion.
    Waiting,
    /// The owner is terminating otherwise, and has these finalizers.
    Terminating(Vec<String>),
    /// This resource has no object with the owner's name.
    Absent(&'k ApiResource),
    /// The object with the owner's name has another UID.
    Replaced,
    /// Discovery does not have the owner's kind.
    NotServed,
    /// The dependent is cluster-scoped, and the owner's kind is not.
    WrongScope,
    /// The request to this resource has failed.
    Unreadable(&'k ApiResource, Error),
}

impl OwnerState<'_> {
    /// The garbage collector's class, or `None` if the owner cannot be looked up.
    pub fn class(&self) -> Option<Class> {
        match self {
            OwnerState::Exists | OwnerState::Terminating(_) => Some(Class::Solid),
            OwnerState::Orphaning => Some(Class::Orphaned),
            OwnerState::Waiting => Some(Class::Waiting),
            OwnerState::Absent(_) | OwnerState::Replaced => Some(Class::Dangling),
            OwnerState::NotServed | OwnerState::WrongScope | OwnerState::Unreadable(..) => None,
        }
    }
}

impl fmt::Display for OwnerState<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(match self {
            OwnerState::Exists => "exists",
            OwnerState::Orphaning => "being deleted; its dependents stay",
            OwnerState::Waiting => "being deleted; waits for its dependents",
            OwnerState::Terminating(_) => "being deleted, but still there",
            OwnerState::Absent(_) => "gone",
            OwnerState::Replaced => "gone; another object has its name now",
            OwnerState::NotServed => "unknown: its kind is not served",
            OwnerState::WrongScope => "invalid: a cluster-scoped object cannot have an owner in a namespace",
            OwnerState::Unreadable(_, error) => return write!(f, "unknown: {error}"),
        })
    }
}

/// The state of an owner that exists, but not in the namespace of its dependent.
pub fn describe_owner_elsewhere(namespace: &str) -> String {
    format!("invalid: it is in the namespace {namespace}")
}

/// Reads the owner that `reference` names. `namespace` is that of the dependent.
pub fn read_owner<'a>(api: &'a Api, reference: &OwnerReference, namespace: &str) -> OwnerState<'a> {
    classify_owner(&api.kinds, reference, namespace, |resource, namespace| {
        api.find_metadata(resource, namespace, &reference.name).needed()
    })
}

/// Like [`read_owner`], but `read` returns the owner, given its resource and its namespace, or `None` if it is absent.
pub fn classify_owner<'k>(
    kinds: &'k Kinds,
    reference: &OwnerReference,
    namespace: &str,
    read: impl FnOnce(&ApiResource, &str) -> Result<Option<ObjectMeta>, Error>,
) -> OwnerState<'k> {
    let Some(resource) = kinds.resolve(&reference.api_version, &reference.kind) else {
        return OwnerState::NotServed;
    };
    if resource.namespaced && namespace.is_empty() {
        return OwnerState::WrongScope;
    }
    match read(resource, if resource.namespaced { namespace } else { "" }) {
        Ok(Some(owner)) if owner.uid != reference.uid => OwnerState::Replaced,
        Ok(Some(owner)) if !owner.being_deleted => OwnerState::Exists,
        Ok(Some(owner)) if owner.has_finalizer(ORPHAN_FINALIZER) => OwnerState::Orphaning,
        Ok(Some(owner)) if owner.has_finalizer(FOREGROUND_FINALIZER) => OwnerState::Waiting,
        Ok(Some(owner)) => OwnerState::Terminating(owner.finalizers),
        Ok(None) => OwnerState::Absent(resource),
        Err(error) => OwnerState::Unreadable(resource, error),
    }
}

fn owner_class(class: Option<Class>) -> OwnerClass {
    match class {
        Some(Class::Solid) => OwnerClass::Solid,
        Some(Class::Waiting) => OwnerClass::Waiting,
        Some(Class::Orphaned) => OwnerClass::Orphaning,
        Some(Class::Dangling) => OwnerClass::Gone,
        None => OwnerClass::Unknown,
    }
}

/// Describes the owners of an object in `namespace`. `states` has each reference with its class and its state in words.
/// The caller sets `is_garbage` and `stays_until`.
pub fn owners<'r>(
    Api { discovery, kinds, .. }: &Api,
    namespace: &str,
    states: impl IntoIterator<Item = (&'r OwnerReference, (Option<Class>, String))>,
) -> Owners {
    let mut found = Owners::default();
    for (OwnerReference { api_version, kind, name, uid, .. }, (class, state)) in states {
        let owner = ObjectId::new(api_version, kind, "", name, uid);
        let is_unavailable = discovery.failed.iter().any(|(version, _)| version == api_version);
        if kinds.resolve(api_version, kind).is_none() && !is_unavailable {
            let meant = kinds.similar(api_version, kind).map(|it| {
                ObjectId::new(
                    &it.api_version(),
                    &it.kind,
                    if it.namespaced { namespace } else { "" },
                    name,
                    uid,
                )
            });
            found.unserved.push((owner.clone(), meant));
        }
        found.owners.push((owner, owner_class(class), state));
    }
    found
}
