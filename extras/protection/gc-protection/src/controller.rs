//! The three controllers, and the objects that each of them reads.

use std::fmt;
use std::sync::Arc;

use gc_api::{ApiResource, MetaRef, Target};

pub(crate) const CLAIM_FINALIZER: &str = "kubernetes.io/pvc-protection";
pub(crate) const VOLUME_FINALIZER: &str = "kubernetes.io/pv-protection";

/// A controller that finishes the deletions of one resource.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Controller {
    /// Keeps a deleted PersistentVolumeClaim while a pod uses it.
    Claims,
    /// Keeps a deleted PersistentVolume while it is bound to a claim.
    Volumes,
    /// Ends the grace period of a deleted pod whose Node does not exist.
    NodelessPods,
}

impl Controller {
    /// The resource whose objects the controller changes.
    pub fn resource(self) -> ApiResource {
        match self {
            Controller::Claims => claims(),
            Controller::Volumes => ApiResource::new("", "v1", "persistentvolumes", "PersistentVolume"),
            Controller::NodelessPods => pods(),
        }
    }

    /// The resource whose objects they wait for.
    pub fn blocker_resource(self) -> ApiResource {
        match self {
            Controller::Claims => pods(),
            Controller::Volumes => claims(),
            Controller::NodelessPods => ApiResource::new("", "v1", "nodes", "Node"),
        }
    }

    /// The object of [`Controller::resource`] with this key.
    pub fn target(self, key: &Key) -> Target {
        key.target(self.resource())
    }

    /// Whether an attempt could have to change this object of [`Controller::resource`].
    pub(crate) fn is_candidate(self, object: &MetaRef<'_>) -> bool {
        let has_or_lacks = |finalizer| object.being_deleted == object.finalizers.contains(&finalizer);
        // The missing metadata of a malformed object could forbid the change (S9).
        object.malformed.is_none()
            && match self {
                Controller::Claims => has_or_lacks(CLAIM_FINALIZER),
                Controller::Volumes => has_or_lacks(VOLUME_FINALIZER),
                Controller::NodelessPods => object.being_deleted,
            }
    }
}

fn claims() -> ApiResource {
    let resource = ApiResource::new("", "v1", "persistentvolumeclaims", "PersistentVolumeClaim");
    ApiResource { namespaced: true, ..resource }
}

fn pods() -> ApiResource {
    ApiResource { namespaced: true, ..ApiResource::new("", "v1", "pods", "Pod") }
}

/// The namespace and the name of an object. In the work queue of [`Controller::Claims`], the name is empty: one attempt
/// handles all claims of a namespace, so that they share the list of its pods.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord, Hash)]
pub struct Key {
    pub(crate) namespace: String,
    pub(crate) name: String,
}

impl Key {
    /// The namespace of a cluster-scoped object is empty.
    pub fn new(namespace: &str, name: &str) -> Key {
        Key { namespace: namespace.to_owned(), name: name.to_owned() }
    }

    /// Empty for a cluster-scoped object.
    pub fn namespace(&self) -> &str {
        &self.namespace
    }

    pub(crate) fn of(object: &MetaRef<'_>) -> Key {
        Key::new(object.namespace, object.name)
    }

    pub(crate) fn target(&self, resource: ApiResource) -> Target {
        Target { resource: Arc::new(resource), namespace: self.namespace.clone(), name: self.name.clone() }
    }
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match (self.namespace.as_str(), self.name.as_str()) {
            ("", name) => f.write_str(name),
            (namespace, "") => write!(f, "in the namespace {namespace}"),
            (namespace, name) => write!(f, "{namespace}/{name}"),
        }
    }
}
