//! The typed view of an object as JSON.

use gc_graph::{Uid, group_of};
use serde_json::Value;

use super::reference::Reference;
use crate::json::Json;

/// Reads what all kinds have in common. The parts of an object's identity are empty if they are missing, as in Go.
///
/// ```
/// use gc_api::ObjectExt;
/// use serde_json::json;
///
/// let object = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": {"labels": {"app": "web"}}});
/// assert!(object.is("apps", "Deployment"));
/// assert_eq!(object.label("app"), Some("web"));
/// assert_eq!(object.uid(), "");
/// ```
pub trait ObjectExt: Json {
    /// For example `apps/v1`.
    fn api_version(&self) -> &str {
        self.text("apiVersion")
    }

    /// Empty for the core group.
    fn group(&self) -> &str {
        group_of(self.api_version())
    }

    /// For example `Deployment`.
    fn kind(&self) -> &str {
        self.text("kind")
    }

    /// Whether it is of this API group and kind.
    fn is(&self, group: &str, kind: &str) -> bool {
        self.kind() == kind && self.group() == group
    }

    /// Empty if it is cluster-scoped.
    fn namespace(&self) -> &str {
        self.text("metadata.namespace")
    }

    /// Its name.
    fn name(&self) -> &str {
        self.text("metadata.name")
    }

    /// Empty for a manifest.
    fn uid(&self) -> &str {
        self.text("metadata.uid")
    }

    /// Its UID, as the graph has it.
    fn graph_uid(&self) -> Uid {
        Uid::new(self.uid())
    }

    /// Empty for a manifest.
    fn resource_version(&self) -> &str {
        self.text("metadata.resourceVersion")
    }

    /// Its kind and name.
    fn reference(&self) -> Reference {
        Reference::new(self.group(), self.kind(), self.namespace(), self.name())
    }

    /// The value of a label.
    fn label(&self, key: &str) -> Option<&str> {
        self.at("metadata.labels")[key].as_str()
    }

    /// All labels.
    fn labels(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.entries("metadata.labels")
    }

    /// The value of an annotation.
    fn annotation(&self, key: &str) -> Option<&str> {
        self.at("metadata.annotations")[key].as_str()
    }

    /// All annotations.
    fn annotations(&self) -> impl Iterator<Item = (&String, &Value)> {
        self.entries("metadata.annotations")
    }

    /// The finalizers in its metadata.
    fn finalizers(&self) -> impl Iterator<Item = &str> {
        self.items("metadata.finalizers").iter().filter_map(Value::as_str)
    }

    /// Whether this finalizer is in its metadata.
    fn has_finalizer(&self, name: &str) -> bool {
        self.has("metadata.finalizers", name)
    }

    /// Its owner references.
    fn owners(&self) -> &[Value] {
        self.items("metadata.ownerReferences")
    }

    /// The reference to the owner that controls it.
    fn controller(&self) -> Option<&Value> {
        self.owners().iter().find(|owner| owner["controller"] == true)
    }

    /// The entries of `managedFields`.
    fn managers(&self) -> &[Value] {
        self.items("metadata.managedFields")
    }

    /// Whether somebody has deleted it.
    fn is_terminating(&self) -> bool {
        !self.at("metadata.deletionTimestamp").is_null()
    }

    /// When it was created, in seconds since the Unix epoch.
    fn created_s(&self) -> Option<i64> {
        self.time_s("metadata.creationTimestamp")
    }

    /// Its `deletionTimestamp`, which is the end of the grace period.
    fn grace_end_s(&self) -> Option<i64> {
        self.time_s("metadata.deletionTimestamp")
    }

    /// The grace period of a terminating object.
    fn grace_period_s(&self) -> Option<i64> {
        self.at("metadata.deletionGracePeriodSeconds").as_i64()
    }

    /// When the deletion of a terminating object began.
    fn deleted_s(&self) -> Option<i64> {
        Some(self.grace_end_s()?.saturating_sub(self.grace_period_s().unwrap_or(0)))
    }

    /// The condition of this type, or `null`.
    fn condition(&self, name: &str) -> &Value {
        self.items("status.conditions").iter().find(|it| it["type"] == name).unwrap_or(&Value::Null)
    }

    /// The name of the release, if this is a record of Helm.
    fn helm_release(&self) -> Option<&str> {
        self.label("name").filter(|_| self.label("owner") == Some("helm"))
    }

    /// The status of the revision, if this is a record of Helm.
    fn helm_status(&self) -> Option<&str> {
        self.label("status").filter(|_| self.label("owner") == Some("helm"))
    }
}

impl ObjectExt for Value {}
