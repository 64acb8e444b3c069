//! The identity of an object.

use gc_graph::group_of;
use serde::{Deserialize, Serialize};
use serde_json::Value;

use super::reference::Reference;
use super::view::ObjectExt;

/// Identifies an object.
#[non_exhaustive]
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct ObjectId {
    /// For example `Deployment`.
    pub kind: String,
    /// Empty if the object is cluster-scoped.
    pub namespace: String,
    /// The name.
    pub name: String,
    /// Empty if it is not known.
    pub uid: String,
    /// For example `apps/v1`.
    pub api_version: String,
}

impl ObjectId {
    /// Identifies an object by its parts.
    pub fn new(api_version: &str, kind: &str, namespace: &str, name: &str, uid: &str) -> ObjectId {
        let [api_version, kind, namespace, name, uid] =
            [api_version, kind, namespace, name, uid].map(String::from);
        ObjectId { kind, namespace, name, uid, api_version }
    }

    /// Identifies a full object.
    pub fn of(object: &Value) -> ObjectId {
        ObjectId::new(object.api_version(), object.kind(), object.namespace(), object.name(), object.uid())
    }

    /// The API group. Empty for the core group.
    pub fn group(&self) -> &str {
        group_of(&self.api_version)
    }

    /// Whether the object has this API group and kind.
    pub fn is(&self, group: &str, kind: &str) -> bool {
        self.kind == kind && self.group() == group
    }

    /// Its kind and name.
    pub fn reference(&self) -> Reference {
        Reference::new(self.group(), &self.kind, &self.namespace, &self.name)
    }

    /// See [`Reference::shown`].
    pub fn shown(&self, namespace: &str) -> String {
        self.reference().shown(namespace)
    }
}
