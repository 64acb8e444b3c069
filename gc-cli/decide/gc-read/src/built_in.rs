//! Reads of resources by their names, which a server may lack.

use std::collections::BTreeSet;

use gc_api::{ApiResource, Error, ListQuery, ObjectExt};
use gc_graph::group_of;
use serde_json::Value;

use crate::api::Api;
use crate::objects::CLUSTER_LIST_FROM;
use crate::read::Read;

/// The result of reading one object.
#[derive(Debug)]
pub enum Lookup {
    /// The whole object.
    Found(Value),
    /// The object is proven not to exist.
    Absent,
    /// The request has failed.
    Unknown,
}

impl Lookup {
    /// A failed read counts, for callers that have to assume the worst.
    pub fn may_be_terminating(&self) -> bool {
        match self {
            Lookup::Found(object) => object.is_terminating(),
            Lookup::Absent => false,
            Lookup::Unknown => true,
        }
    }
}

impl Api {
    /// Reads a whole object, and records a failed request.
    pub fn look_up(&self, group: &str, resource: &str, namespace: &str, name: &str) -> Lookup {
        let Some(resource) = self.built_in(group, resource) else {
            let is_unavailable = self.note_unavailable(|version| group_of(version) == group);
            return if is_unavailable { Lookup::Unknown } else { Lookup::Absent };
        };
        match self.find(resource, namespace, name).optional() {
            Some(found) => found.map_or(Lookup::Absent, Lookup::Found),
            None => Lookup::Unknown,
        }
    }

    /// The whole objects of a resource in some namespaces. There are none if the server lacks the resource.
    pub fn list_in(
        &self,
        group: &str,
        resource: &str,
        namespaces: &BTreeSet<String>,
    ) -> Read<'_, Vec<Value>> {
        let listed = match self.built_in(group, resource) {
            Some(resource) => self.list_namespaces(resource, namespaces),
            None => Ok(Vec::new()),
        };
        self.outcome(&resource, listed)
    }

    fn list_namespaces(
        &self,
        resource: &ApiResource,
        namespaces: &BTreeSet<String>,
    ) -> Result<Vec<Value>, Error> {
        if namespaces.len() >= CLUSTER_LIST_FROM {
            let mut objects = Vec::new();
            let keep = |object: Value| {
                if namespaces.contains(object.namespace()) {
                    objects.push(object);
                }
            };
            let is_unwanted = |namespace: &str| !namespaces.contains(namespace);
            match self.list_parsable(resource, ListQuery::default(), keep, is_unwanted) {
                // The user may still be allowed to list each of the namespaces.
                Err(Error::Status(status)) if status.code == 403 => {}
                listed => return listed.map(|()| objects),
            }
        }
        let mut objects = Vec::new();
        for listed in
            self.in_parallel(namespaces.iter().collect(), |it| self.list_whole(resource, it).needed())
        {
            objects.extend(listed?);
        }
        Ok(objects)
    }

    /// The whole PersistentVolumes that are wanted.
    pub fn list_volumes(&self, is_wanted: impl Fn(&Value) -> bool) -> Read<'_, Vec<Value>> {
        let mut volumes = Vec::new();
        let keep = |volume: Value| {
            if is_wanted(&volume) {
                volumes.push(volume);
            }
        };
        let listed = match self.built_in("", "persistentvolumes") {
            Some(resource) => self.list_each(resource, "", keep).needed(),
            None => Ok(()),
        };
        self.outcome(&"persistentvolumes", listed.map(|()| volumes))
    }
}
