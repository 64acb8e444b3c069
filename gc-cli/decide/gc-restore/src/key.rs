//! The name of an object. Unlike the UID, it stays the same in a restore.

use std::fmt;

use gc_api::{Derived, ObjectExt, Reference, is_built_in};
use serde_json::Value;

/// An API group and a kind.
pub(crate) type Kind<'a> = (&'a str, &'a str);

pub(crate) const ACCOUNT: Kind<'_> = ("", "ServiceAccount");
pub(crate) const API_SERVICE: Kind<'_> = ("apiregistration.k8s.io", "APIService");
pub(crate) const CLAIM: Kind<'_> = ("", "PersistentVolumeClaim");
pub(crate) const DAEMON_SET: Kind<'_> = ("apps", "DaemonSet");
pub(crate) const DEFINITION: Kind<'_> = ("apiextensions.k8s.io", "CustomResourceDefinition");
pub(crate) const DEPLOYMENT: Kind<'_> = ("apps", "Deployment");
pub(crate) const ENDPOINTS: Kind<'_> = ("", "Endpoints");
pub(crate) const JOB: Kind<'_> = ("batch", "Job");
pub(crate) const NAMESPACE: Kind<'_> = ("", "Namespace");
pub(crate) const POD: Kind<'_> = ("", "Pod");
pub(crate) const REPLICA_SET: Kind<'_> = ("apps", "ReplicaSet");
pub(crate) const REVISION: Kind<'_> = ("apps", "ControllerRevision");
pub(crate) const SECRET: Kind<'_> = ("", "Secret");
pub(crate) const SERVICE: Kind<'_> = ("", "Service");
pub(crate) const SNAPSHOT: Kind<'_> = ("snapshot.storage.k8s.io", "VolumeSnapshot");
pub(crate) const SNAPSHOT_CONTENT: Kind<'_> = ("snapshot.storage.k8s.io", "VolumeSnapshotContent");
pub(crate) const STATEFUL_SET: Kind<'_> = ("apps", "StatefulSet");
pub(crate) const VOLUME: Kind<'_> = ("", "PersistentVolume");
pub(crate) const CRON_JOB: Kind<'_> = ("batch", "CronJob");
pub(crate) const REPLICATION_CONTROLLER: Kind<'_> = ("", "ReplicationController");

/// Whether the built-in controller of `owner` creates objects of the kind `dependent`, and adopts those that it finds.
pub(crate) fn is_made_by(dependent: Kind<'_>, owner: Kind<'_>) -> bool {
    matches!(
        (dependent, owner),
        (POD, REPLICA_SET | STATEFUL_SET | DAEMON_SET | REPLICATION_CONTROLLER)
            | (REPLICA_SET, DEPLOYMENT)
            | (REVISION, STATEFUL_SET | DAEMON_SET)
            | (JOB, CRON_JOB)
    )
}

/// Names an object, in any version of its API. `Display` shows it as kubectl does, without the namespace.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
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

    pub(crate) fn of(object: &Value) -> Key {
        Key::new((object.group(), object.kind()), object.namespace(), object.name())
    }

    pub(crate) fn of_reference(reference: &Reference) -> Key {
        Key::new((&reference.group, &reference.kind), &reference.namespace, &reference.name)
    }

    /// The same name, as other crates have it.
    pub fn reference(&self) -> Reference {
        let Key { namespace, group, kind, name } = self.clone();
        Reference { group, kind, namespace, name }
    }

    /// Like `Display`, but with `-n NAMESPACE` if it has one.
    pub fn with_namespace(&self) -> String {
        self.reference().shown("")
    }

    pub(crate) fn kind(&self) -> Kind<'_> {
        (&self.group, &self.kind)
    }

    pub(crate) fn derived(&self) -> Option<Derived> {
        Derived::of(&self.group, &self.kind, &self.name)
    }
}

/// Whether Kubernetes itself does not define the kind.
pub(crate) fn is_custom(key: &Key) -> bool {
    !is_built_in(&key.group)
}

/// The kind of an object or of an owner reference.
pub(crate) fn kind_of(value: &Value) -> Kind<'_> {
    (value.group(), value.kind())
}

impl fmt::Display for Key {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        f.write_str(&self.reference().shown(&self.namespace))
    }
}
