//! Stores the objects and their recent changes. The changes are needed for watches, and for lists at earlier
//! resourceVersions.

use std::collections::{BTreeMap, VecDeque};
use std::sync::Arc;

use jiff::Timestamp;
use serde_json::Value;

use super::object;
use super::resources::{Resource, built_in};
use super::status::ApiError;

/// How many changes the history of one resource holds. A watch or list that needs older changes fails with 410 Gone,
/// as it does on kube-apiserver.
pub(crate) const EVENTS_PER_RESOURCE: usize = 20_000;
/// The capacity of the write log that tests can read. The oldest entries are evicted first. A simulation run has a few
/// thousand writes.
pub(crate) const WRITES_KEPT: usize = 200_000;

/// The part of the server that [`ApiServer::snapshot`](super::ApiServer::snapshot) saves.
#[derive(Clone)]
pub(crate) struct State {
    pub resource_version: u64,
    pub stores: BTreeMap<String, Store>,
    pub resources: Vec<Arc<Resource>>,
}

/// The objects of one resource, by `namespace/name` (or `name`). They are sorted like keys in etcd.
#[derive(Clone, Default)]
pub(crate) struct Store {
    pub objects: BTreeMap<String, Arc<Value>>,
    pub events: VecDeque<Change>,
    /// Changes up to and including this resourceVersion have been removed from `events`.
    pub compacted_to: u64,
}

#[derive(Clone)]
pub(crate) struct Change {
    pub resource_version: u64,
    pub key: String,
    pub before: Option<Arc<Value>>,
    /// The object after the change. For a deletion, the last state of the object, with the resourceVersion of the
    /// deletion.
    pub object: Arc<Value>,
    pub deleted: bool,
}

/// A write that the server has carried out.
#[derive(Clone, Debug)]
pub struct Write {
    /// When the object was written.
    pub time: Timestamp,
    /// The `User-Agent` of the request, or the name of a simulated controller.
    pub user_agent: String,
    /// The resourceVersion that this write created.
    pub resource_version: u64,
    /// For example `configmaps` or `things.example.com`.
    pub resource: String,
    /// `namespace/name`, or `name`.
    pub key: String,
    /// The object before the write. `None` if the write created it.
    pub before: Option<Arc<Value>>,
    /// The object after the write. `None` if the write deleted it.
    pub after: Option<Arc<Value>>,
}

impl State {
    /// Creates a state without objects. The resourceVersion starts at 1,000, so that versions cannot be confused with
    /// other small numbers in tests.
    pub fn new() -> State {
        State { resource_version: 1_000, stores: BTreeMap::new(), resources: built_in() }
    }

    pub fn get(&self, resource: &Resource, key: &str) -> Option<&Arc<Value>> {
        self.stores.get(&resource.store)?.objects.get(key)
    }

    pub fn find(&self, group: &str, version: &str, plural: &str) -> Option<&Arc<Resource>> {
        self.resources.iter().find(|r| r.group == group && r.plural == plural && r.serves(version))
    }

    /// Finds a resource by its qualified name, even if no version of it is served.
    pub fn find_qualified(&self, qualified: &str) -> Option<&Arc<Resource>> {
        self.resources.iter().find(|r| qualified.starts_with(&r.plural) && r.qualified() == qualified)
    }

    /// The 404 for a version or resource of `group` that is not served. kube-apiserver returns a `Status` in built-in
    /// groups, and plain text in all other groups.
    pub fn not_served(&self, group: &str) -> ApiError {
        let built_in = self.resources.iter().any(|r| !r.custom && r.group == group);
        if built_in { ApiError::resource_not_served() } else { ApiError::page_not_found() }
    }

    /// Whether `group` contains custom resources.
    pub fn is_custom(&self, group: &str) -> bool {
        self.resources.iter().any(|r| r.custom && r.group == group)
    }

    /// The objects of a resource in one namespace, or in all namespaces if `namespace` is empty.
    pub fn list(&self, resource: &Resource, namespace: &str) -> Vec<Arc<Value>> {
        let Some(store) = self.stores.get(&resource.store) else { return Vec::new() };
        store.objects.iter().filter(|(key, _)| in_namespace(key, namespace)).map(|(_, o)| o.clone()).collect()
    }

    /// Stores `object` with a new resourceVersion, or removes it if `deleted` is set.
    pub fn commit(&mut self, resource: &Resource, mut object: Value, deleted: bool) -> Change {
        self.resource_version += 1;
        object::set_meta(&mut object, "resourceVersion", self.resource_version.to_string().into());
        let key = key(resource, object::meta_text(&object, "namespace"), object::name(&object));
        let object = Arc::new(object);
        let store = self.stores.entry(resource.store.clone()).or_default();
        let before = if deleted {
            store.objects.remove(&key)
        } else {
            store.objects.insert(key.clone(), object.clone())
        };
        let change = Change { resource_version: self.resource_version, key, before, object, deleted };
        store.events.push_back(change.clone());
        if store.events.len() > EVENTS_PER_RESOURCE
            && let Some(oldest) = store.events.pop_front()
        {
            store.compacted_to = oldest.resource_version;
        }
        change
    }

    /// The objects at an earlier resourceVersion. `None` if the changes since then are no longer stored.
    pub fn at_version(&self, resource: &Resource, version: u64) -> Option<BTreeMap<String, Arc<Value>>> {
        let Some(store) = self.stores.get(&resource.store) else { return Some(BTreeMap::new()) };
        if version < store.compacted_to {
            return None;
        }
        let mut objects = store.objects.clone();
        for change in store.events.iter().rev().take_while(|c| c.resource_version > version) {
            match &change.before {
                Some(before) => objects.insert(change.key.clone(), before.clone()),
                None => objects.remove(&change.key),
            };
        }
        Some(objects)
    }

    /// Discards the history up to and including `version`. The current objects are not affected.
    pub fn compact(&mut self, version: u64) {
        for resource in self.resources.clone() {
            let store = self.stores.entry(resource.store.clone()).or_default();
            store.compacted_to = store.compacted_to.max(version);
            store.events.retain(|c| c.resource_version > version);
        }
    }
}

/// Whether a key belongs to a namespace. An empty namespace matches every key.
pub(crate) fn in_namespace(key: &str, namespace: &str) -> bool {
    namespace.is_empty() || key.strip_prefix(namespace).is_some_and(|rest| rest.starts_with('/'))
}

pub(crate) fn key(resource: &Resource, namespace: &str, name: &str) -> String {
    if resource.namespaced { format!("{namespace}/{name}") } else { name.into() }
}
