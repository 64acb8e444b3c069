//! An API server in memory, with ConfigMaps and Nodes. One watch shows all objects.

use std::cell::RefCell;
use std::collections::VecDeque;

use gc_graph::{Coordinate, OwnerReference, SourceId};

use crate::collector::{Api, DeleteOptions, Event, Failure, Object, Resource};

pub const SOURCE: SourceId = SourceId(0);

#[derive(Default)]
pub struct Server {
    pub objects: RefCell<Vec<Object>>,
    pub events: RefCell<VecDeque<Event>>,
    /// One line for each DELETE that has succeeded.
    pub deletions: RefCell<Vec<String>>,
}

impl Server {
    /// A server whose watch begins with a list of `objects`.
    pub fn new(objects: &[Object]) -> Server {
        let mut events = VecDeque::from([Event::ListStarted(SOURCE)]);
        events.extend(objects.iter().map(|object| Event::Applied(SOURCE, object.clone())));
        events.push_back(Event::ListDone(SOURCE));
        events.push_back(Event::Retry);
        Server { objects: objects.to_vec().into(), events: events.into(), ..Server::default() }
    }

    /// Unlike a real watch, this one ends when no event is left.
    pub fn watch(&self) -> impl Iterator<Item = Event> {
        std::iter::from_fn(|| self.events.borrow_mut().pop_front())
    }
}

impl Api for Server {
    fn resource(&self, api_version: &str, kind: &str) -> Option<Resource> {
        match (api_version, kind) {
            ("v1", "ConfigMap") => Some(Resource { plural: "configmaps".into(), is_namespaced: true }),
            ("v1", "Node") => Some(Resource { plural: "nodes".into(), is_namespaced: false }),
            _ => None,
        }
    }

    fn get(&self, at: &Coordinate) -> Result<Object, Failure> {
        let resource = self.resource(&at.api_version, &at.kind).ok_or_else(Failure::default)?;
        for object in self.objects.borrow().iter() {
            if object.at.kind == at.kind && object.at.namespace == at.namespace && object.at.name == at.name {
                return Ok(object.clone());
            }
        }
        Err(Failure {
            reason: "NotFound".into(),
            details_kind: resource.plural,
            details_name: at.name.clone(),
        })
    }

    fn delete(&self, at: &Coordinate, options: &DeleteOptions<'_>) -> Result<(), Failure> {
        let object = self.get(at)?;
        if object.at.uid != *options.uid || object.resource_version != options.resource_version {
            return Err(Failure { reason: "Conflict".into(), ..Failure::default() });
        }
        self.objects.borrow_mut().retain(|other| other.at != object.at);
        self.events.borrow_mut().push_back(Event::Deleted(SOURCE, object));
        self.deletions.borrow_mut().push(format!("{} with {}", at.name, options.propagation_policy));
        Ok(())
    }
}

/// A ConfigMap whose UID is its name, and whose owners are other such ConfigMaps.
pub fn config_map(name: &str, owners: &[&str]) -> Object {
    Object {
        at: reference(name).coordinate_in("shop"),
        resource_version: "1".into(),
        owners: owners.iter().copied().map(reference).collect(),
        ..Object::default()
    }
}

fn reference(name: &str) -> OwnerReference {
    OwnerReference {
        api_version: "v1".into(),
        kind: "ConfigMap".into(),
        name: name.into(),
        uid: name.into(),
        ..OwnerReference::default()
    }
}
