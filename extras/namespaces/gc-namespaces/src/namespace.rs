//! A namespace as the API server returned it.

use gc_api::NAMESPACE_FINALIZER;
use serde::{Deserialize, Deserializer, Serialize, Serializer, de};
use serde_json::{Value, json};

/// A namespace as the API server returned it. Updates send the whole object back, because the subresource `finalize`
/// does not support PATCH, and would remove all metadata that an update leaves out.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Namespace(Value);

impl Namespace {
    /// Wraps a JSON object. Returns `None` if it is not a namespace with a name, a UID and a resourceVersion.
    pub fn new(object: Value) -> Option<Namespace> {
        let namespace = Namespace(object);
        let is_complete =
            ["name", "uid", "resourceVersion"].iter().all(|key| !namespace.text(key).is_empty());
        (is_complete && namespace.0.get("kind")?.as_str()? == "Namespace").then_some(namespace)
    }

    /// The complete object.
    pub fn object(&self) -> &Value {
        &self.0
    }

    /// The name.
    pub fn name(&self) -> &str {
        self.text("name")
    }

    /// The UID.
    pub fn uid(&self) -> &str {
        self.text("uid")
    }

    fn text(&self, key: &str) -> &str {
        self.0["metadata"][key].as_str().unwrap_or_default()
    }

    /// Whether the namespace is being deleted and still has the finalizer `kubernetes`.
    pub(crate) fn is_terminating(&self) -> bool {
        !self.text("deletionTimestamp").is_empty() && self.finalizers().any(|it| it == NAMESPACE_FINALIZER)
    }

    /// The finalizers in the spec and in the metadata.
    pub fn all_finalizers(&self) -> Vec<String> {
        let in_metadata = self.0["metadata"]["finalizers"].as_array().into_iter().flatten();
        self.finalizers().chain(in_metadata).filter_map(Value::as_str).map(str::to_owned).collect()
    }

    fn finalizers(&self) -> impl Iterator<Item = &Value> {
        self.0.pointer("/spec/finalizers").and_then(Value::as_array).into_iter().flatten()
    }

    /// The namespace without the finalizer `kubernetes`. Its resourceVersion is a precondition of the update.
    pub(crate) fn finalized(&self) -> Namespace {
        let others: Vec<Value> = self.finalizers().filter(|it| *it != NAMESPACE_FINALIZER).cloned().collect();
        let mut finalized = self.clone();
        finalized.0["spec"]["finalizers"] = others.into();
        finalized
    }

    /// The conditions in the status.
    pub(crate) fn conditions(&self) -> &[Value] {
        self.0.pointer("/status/conditions").and_then(Value::as_array).map_or(&[], Vec::as_slice)
    }

    pub(crate) fn with_conditions(&self, conditions: Vec<Value>) -> Namespace {
        let mut changed = self.clone();
        if !changed.0["status"].is_object() {
            changed.0["status"] = json!({});
        }
        changed.0["status"]["conditions"] = conditions.into();
        changed
    }
}

/// Only the fields that decisions depend on are serialized, because recordings must not contain labels and annotations.
impl Serialize for Namespace {
    fn serialize<S: Serializer>(&self, serializer: S) -> Result<S::Ok, S::Error> {
        let keys = ["name", "uid", "resourceVersion", "deletionTimestamp"];
        let metadata: Value = keys.into_iter().map(|key| (key, self.text(key))).collect();
        let (spec, status) = (&self.0["spec"], &self.0["status"]);
        json!({ "kind": "Namespace", "metadata": metadata, "spec": spec, "status": status })
            .serialize(serializer)
    }
}

impl<'de> Deserialize<'de> for Namespace {
    fn deserialize<D: Deserializer<'de>>(deserializer: D) -> Result<Namespace, D::Error> {
        Namespace::new(Value::deserialize(deserializer)?)
            .ok_or_else(|| de::Error::custom("expected a namespace"))
    }
}
