//! The name of an object, also in texts and commands.

use crate::quoted;

/// The name of an object, in any version of its API. Unlike the UID, it stays the same in a restore.
#[derive(Clone, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub struct Reference {
    /// The API group.
    pub group: String,
    /// The kind.
    pub kind: String,
    /// It has no meaning if the kind is cluster-scoped.
    pub namespace: String,
    /// The name.
    pub name: String,
}

impl Reference {
    /// Names an object by its parts.
    pub fn new(group: &str, kind: &str, namespace: &str, name: &str) -> Reference {
        Reference { group: group.into(), kind: kind.into(), namespace: namespace.into(), name: name.into() }
    }

    /// The name as kubectl prints it, such as `deployment.apps/web`. It has `-n` unless the object is in `namespace`.
    pub fn shown(&self, namespace: &str) -> String {
        let name = self.type_and_name();
        match self.namespace.as_str() {
            own if own.is_empty() || own == namespace => quoted(&name).into(),
            own => format!("{} -n {own}", quoted(&name)),
        }
    }

    /// `TYPE/NAME`, without quotes.
    pub fn type_and_name(&self) -> String {
        let dot = if self.group.is_empty() { "" } else { "." };
        format!("{}{dot}{}/{}", self.kind.to_lowercase(), self.group, self.name)
    }
}
