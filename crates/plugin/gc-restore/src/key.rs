//! The name of an object. Unlike the UID, it stays the same in a restore.

use std::fmt;

use gc_graph::{group_of, quoted};
use gc_loss::{Derived, Object, Reference};

/// An API group and a kind.
pub(crate) type Kind<'a> = (&'a str, &'a str);

pub(crate) const ACCOUNT: Kind<'_> = ("", "ServiceAccount");
pub(crate) const API_SERVICE: Kind<'_> = ("apiregistration.k8s.io", "APIService");
pub(crate) const CLAIM: Kind<'_> = ("", "PersistentVolumeClaim");
pub(crate) const DEFINITION: Kind<'_> = ("apiextensions.k8s.io", "CustomResourceDefinition");
pub(crate) const DEPLOYMENT: Kind<'_> = ("apps", "Deployment");
pub(crate) const ENDPOINTS: Kind<'_> = ("", "Endpoints");
pub(crate) const JOB: Kind<'_> = ("batch", "Job");
pub(crate) const NAMESPACE: Kind<'_> = ("", "Namespace");
pub(crate) const POD: Kind<'_> = ("", "Pod");
pub(crate) const REPLICA_SET: Kind<'_> = ("apps", "ReplicaSet");
pub(crate) const SECRET: Kind<'_> = ("", "Secret");
pub(crate) const SERVICE: Kind<'_> = ("", "Service");
pub(crate) const SNAPSHOT_CONTENT: Kind<'_> = ("snapshot.storage.k8s.io", "VolumeSnapshotContent");
pub(crate) const STATEFUL_SET: Kind<'_> = ("apps", "StatefulSet");
pub(crate) const VOLUME: Kind<'_> = ("", "PersistentVolume");

/// Names an object, in any version of its API. `Display` shows it as kubectl does, without the namespace.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
#[non_exhaustive]
pub struct Key {
    /// Empty for a cluster-scoped object.
    pub namespace: String,
    /// Empty for the core group.
    pub group: String,
    /// For example `ConfigMap`.
    pub kind: String,
    /// The name.
    pub name: String,
}

impl Key {
    pub(crate) fn new((group, kind): Kind<'_>, namespace: &str, name: &str) -> Key {
        Key { namespace: namespace.into(), group: group.into(), kind: kind.into(), name: name.into() }
    }

    pub(crate) fn of(object: Object<'_>) -> Key {
        Key::new((object.group(), object.kind()), object.namespace(), object.name())
    }

    pub(crate) fn of_reference(reference: &Reference) -> Key {
        Key::new((&reference.group, &reference.kind), &reference.namespace, &reference.name)
    }

    /// The same name, as gc-loss has it.
    pub fn reference(&self) -> Reference {
        let Key { namespace, group, kind, name } = self.clone();
        Reference { group, kind, namespace, name }
    }

    /// Like `Display`, but with `-n NAMESPACE` if it has one.
    pub fn with_namespace(&self) -> String {
        if self.namespace.is_empty() { self.to_string() } else { format!("{self} -n {}", self.namespace) }
    }

    pub(crate) fn kind(&self) -> Kind<'_> {
        (&self.group, &self.kind)
    }

    pub(crate) fn derived(&self) -> Option<Derived> {
        Derived::of(&self.group, &self.kind, &self.name)
    }
}

/// Whether Kubernetes itself does not define the kind. Custom kinds in `k8s.io`, such as those of the Gateway API, have
/// longer group names than the built-in ones.
pub(crate) fn is_custom(key: &Key) -> bool {
    let is_built_in = |name: &str| {
        !name.contains('.')
            || matches!(name, "rbac.authorization" | "flowcontrol.apiserver" | "internal.apiserver")
    };
    key.group.strip_suffix(".k8s.io").map_or(key.group.contains('.'), |name| !is_built_in(name))
}

/// The kind of an object or of an owner reference.
pub(crate) fn kind_of(value: &serde_json::Value) -> Kind<'_> {
    (group_of(value["apiVersion"].as_str().unwrap_or_default()), value["kind"].as_str().unwrap_or_default())
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        let dot = if self.group.is_empty() { "" } else { "." };
        f.write_str(&quoted(&format!("{}{dot}{}/{}", self.kind.to_lowercase(), self.group, self.name)))
    }
}
