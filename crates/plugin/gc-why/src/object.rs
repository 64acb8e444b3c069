//! The identity of an object, and its name in texts and commands.

use gc_graph::{group_of, quoted};
use serde::{Deserialize, Serialize};
use serde_json::{Value, json};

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
        let text = |pointer: &str| object.pointer(pointer).and_then(Value::as_str).unwrap_or_default();
        let (namespace, name) = (text("/metadata/namespace"), text("/metadata/name"));
        ObjectId::new(text("/apiVersion"), text("/kind"), namespace, name, text("/metadata/uid"))
    }

    /// The API group. Empty for the core group.
    pub fn group(&self) -> &str {
        group_of(&self.api_version)
    }

    /// Whether the object has this API group and kind.
    pub fn is(&self, group: &str, kind: &str) -> bool {
        self.kind == kind && self.group() == group
    }

    /// The name as kubectl prints it, such as `deployment.apps/web`. It has `-n` unless the object is in `namespace`.
    pub fn shown(&self, namespace: &str) -> String {
        let name = self.type_and_name();
        match self.namespace.as_str() {
            own if own.is_empty() || own == namespace => quoted(&name).into(),
            own => format!("{} -n {own}", quoted(&name)),
        }
    }

    pub(crate) fn type_and_name(&self) -> String {
        let dot = if self.group().is_empty() { "" } else { "." };
        format!("{}{dot}{}/{}", self.kind.to_lowercase(), self.group(), self.name)
    }

    /// An ObjectReference without its empty fields.
    pub(crate) fn to_json(&self) -> Value {
        let mut reference = json!(self);
        if let Some(fields) = reference.as_object_mut() {
            fields.retain(|_, value| value != "");
        }
        reference
    }
}

/// Whether an API group is part of Kubernetes itself.
pub fn is_built_in(group: &str) -> bool {
    const DEFINED_BY_OTHERS: [&str; 3] =
        ["snapshot.storage.k8s.io", "gateway.networking.k8s.io", "autoscaling.k8s.io"];
    !group.contains('.')
        || (group.ends_with(".k8s.io") && !DEFINED_BY_OTHERS.iter().any(|it| group.ends_with(it)))
}
