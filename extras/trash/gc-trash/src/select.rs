//! Chooses the events that the trash keeps: the first that shows the deletion of an object, and the last.

use std::collections::BTreeSet;

use gc_api::{ApiResource, Derived};
use serde::de::IgnoredAny;
use serde::{Deserialize, Serialize};
use serde_json::value::RawValue;

/// Whether the trash watches a resource. Controllers derive all objects of the others.
pub fn is_watched(resource: &ApiResource) -> bool {
    let derived = Derived::of(&resource.group, &resource.kind, "");
    let is_derived = matches!(derived, Some(Derived::Always | Derived::Event | Derived::Lease));
    // Running programs register these again, and a restored copy would stand for none of them.
    let is_registered = matches!(
        (&*resource.group, &*resource.resource),
        ("", "nodes")
            | ("coordination.k8s.io", _)
            | ("storage.k8s.io", "csinodes")
            | ("certificates.k8s.io", "certificatesigningrequests")
    );
    let is_readable = resource.preferred && resource.can_list && resource.can_watch;
    is_readable && resource.can_delete && !is_derived && !is_registered
}

/// The share of the trash that an object belongs to: its namespace, or `cluster.RESOURCE`. A Namespace is kept with its
/// contents.
pub fn bucket(resource: &ApiResource, namespace: &str, name: &str) -> String {
    let bucket = match (&*resource.group, &*resource.resource) {
        ("", "namespaces") => name.into(),
        (_, plural) if namespace.is_empty() => format!("cluster.{plural}"),
        _ => namespace.to_owned(),
    };
    bucket.replace(|letter: char| !(letter.is_ascii_alphanumeric() || letter == '.'), "-")
}

/// One line of a watch.
#[derive(Debug, Deserialize)]
pub struct Event<'a> {
    /// Such as `DELETED` or `BOOKMARK`.
    #[serde(rename = "type")]
    pub kind: &'a str,
    /// The whole object.
    #[serde(borrow)]
    pub object: &'a RawValue,
}

/// An event as it is stored.
#[derive(Debug, Serialize, Deserialize)]
pub struct Entry<'a> {
    /// `ADDED`, `MODIFIED` or `DELETED`.
    #[serde(rename = "type")]
    pub kind: &'a str,
    /// The event has happened after this time, in seconds since the Unix epoch.
    #[serde(rename = "after")]
    pub after_s: i64,
    /// When it was received.
    #[serde(rename = "time")]
    pub time_s: i64,
    /// The whole object.
    #[serde(borrow)]
    pub object: &'a RawValue,
}

/// The metadata on which the choice depends.
#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
pub struct Head {
    /// Empty for a cluster-scoped object.
    pub namespace: String,
    /// The name.
    pub name: String,
    /// The version of the event.
    pub resource_version: String,
    uid: String,
    deletion_timestamp: Option<IgnoredAny>,
    owner_references: Option<Vec<Owner>>,
    labels: Option<Labels>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default, rename_all = "camelCase")]
struct Owner {
    api_version: String,
    kind: String,
    controller: Option<bool>,
}

#[derive(Debug, Default, Deserialize)]
#[serde(default)]
struct Labels {
    owner: String,
    status: String,
}

impl Event<'_> {
    /// Parses the metadata, and skips the rest.
    ///
    /// # Errors
    ///
    /// If the object has no valid metadata.
    pub fn head(&self) -> serde_json::Result<Head> {
        #[derive(Deserialize)]
        struct Object {
            metadata: Head,
        }
        serde_json::from_str(self.object.get()).map(|object: Object| object.metadata)
    }
}

impl Head {
    /// Helm marks its record before it deletes the objects of a release.
    fn is_being_deleted(&self) -> bool {
        let is_uninstalled =
            |labels: &Labels| labels.owner == "helm" && labels.status.starts_with("uninstall");
        self.deletion_timestamp.is_some() || self.labels.as_ref().is_some_and(is_uninstalled)
    }

    fn is_derived(&self, resource: &ApiResource) -> bool {
        let owners = self.owner_references.as_deref().unwrap_or_default();
        let controller = owners.iter().find(|owner| owner.controller == Some(true));
        match Derived::of(&resource.group, &resource.kind, &self.name) {
            Some(Derived::Always) => return true,
            // A rollout can come back only with its revisions, and a cluster deletes about one for each rollout.
            Some(Derived::FromController) if resource.group == "apps" => return false,
            Some(Derived::FromController) => return controller.is_some(),
            _ => {}
        }
        match (&*resource.group, &*resource.resource) {
            // Only its pod shows which revision a replica has run on its disk.
            ("", "pods") => controller.is_some_and(|owner| owner.kind != "StatefulSet"),
            ("batch", "jobs") => controller.is_some_and(|owner| owner.kind == "CronJob"),
            ("", _) => false,
            _ => matches!(owners, [owner] if owner.api_version == "v1" && owner.kind == "Pod"),
        }
    }
}

/// The state of one watch: the UIDs of the terminating objects. It has nothing about other objects.
#[derive(Debug, Default)]
pub struct Selector(BTreeSet<String>);

impl Selector {
    /// Whether an event of this type is kept.
    pub fn keeps(&mut self, resource: &ApiResource, kind: &str, head: &Head) -> bool {
        if kind != "DELETED" && head.is_being_deleted() {
            return !head.is_derived(resource) && self.0.insert(head.uid.clone());
        }
        // An object that is intact again is kept too, which voids its earlier entry.
        self.0.remove(&head.uid) || kind == "DELETED" && !head.is_derived(resource)
    }
}
