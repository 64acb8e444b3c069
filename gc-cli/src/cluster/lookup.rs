//! Reads of built-in resources by their names, which a server may lack.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_client::Error;
use gc_graph::group_of;
use serde_json::Value;

use super::api::Cluster;
use super::objects::CLUSTER_LIST_FROM;
use super::parallel::map_in_parallel;
use super::read::Read;

/// The result of reading one object. A failed request does not show that the object is absent.
pub(crate) enum Lookup {
    Found(Value),
    Absent,
    Unknown,
}

impl Lookup {
    /// A failed read counts, for callers that have to assume the worst.
    pub(crate) fn may_be_terminating(&self) -> bool {
        match self {
            Lookup::Found(object) => object.is_terminating(),
            Lookup::Absent => false,
            Lookup::Unknown => true,
        }
    }
}

impl Cluster {
    /// Reads a full object, and records a failed request.
    pub(crate) fn look_up(&self, group: &str, resource: &str, namespace: &str, name: &str) -> Lookup {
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
    pub(crate) fn list_in(
        &self,
        group: &str,
        resource: &str,
        namespaces: &BTreeSet<String>,
    ) -> Read<'_, Vec<Value>> {
        self.ask(&resource, |_| {
            let Some(resource) = self.built_in(group, resource) else { return Ok(Vec::new()) };
            let mut objects = Vec::new();
            if namespaces.len() >= CLUSTER_LIST_FROM {
                let keep = |object: Value| {
                    objects.extend(Some(object).filter(|it| namespaces.contains(it.namespace())));
                };
                match self.list_each(resource, "", keep).needed() {
                    Err(Error::Status(status)) if status.code == 403 => {}
                    Ok(()) if self.gaps.has_unparsed_in(namespaces) => {}
                    listed => return listed.map(|()| objects),
                }
            }
            let lists =
                map_in_parallel(namespaces.iter().collect(), |it| self.list_whole(resource, it).needed());
            Ok(lists.into_iter().collect::<Result<Vec<_>, _>>()?.into_iter().flatten().collect())
        })
    }

    /// The whole PersistentVolumes that are wanted.
    pub(crate) fn list_volumes(&self, is_wanted: impl Fn(&Value) -> bool) -> Read<'_, Vec<Value>> {
        self.ask(&"persistentvolumes", |_| {
            let mut volumes = Vec::new();
            if let Some(resource) = self.built_in("", "persistentvolumes") {
                self.list_each(resource, "", |it| volumes.extend(Some(it).filter(&is_wanted))).needed()?;
            }
            Ok(volumes)
        })
    }
}
