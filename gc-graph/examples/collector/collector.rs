//! Deletes the objects whose owners are all absent.
//!
//! It does not remember Orphan deletions, so it also deletes an object that still names its owner after one. Stop it
//! before you restore the server from a backup.

use std::collections::BTreeSet;

use gc_graph::{Coordinate, Effect, Graph, Observation, OwnerReference, SourceId, Uid};

/// The metadata of an object. If any of it cannot be decoded, fail the request: a skipped owner may exist.
#[derive(Clone, Debug, Default)]
pub struct Object {
    pub at: Coordinate,
    pub resource_version: String,
    pub being_deleted: bool,
    pub finalizers: Vec<String>,
    pub owners: Vec<OwnerReference>,
}

/// What the watches send. Each resource has its own `SourceId`.
pub enum Event {
    ListStarted(SourceId),
    /// An item of a list, or an `ADDED` or `MODIFIED` event.
    Applied(SourceId, Object),
    /// Send this only after the last page of a list without errors.
    ListDone(SourceId),
    Deleted(SourceId, Object),
    /// Send this from a timer, for example every 30 seconds.
    Retry,
}

/// A failed request. The fields are those of the `Status` in the response, and empty without one.
#[derive(Clone, Debug, Default)]
pub struct Failure {
    pub reason: String,
    pub details_kind: String,
    pub details_name: String,
}

/// What discovery says about a kind.
pub struct Resource {
    pub plural: String,
    pub is_namespaced: bool,
}

/// The body of a DELETE. `uid` and `resource_version` go into its `preconditions`.
pub struct DeleteOptions<'a> {
    pub uid: &'a Uid,
    pub resource_version: &'a str,
    pub propagation_policy: &'a str,
}

/// Implement this with your client. Percent-encode the names in paths.
pub trait Api {
    /// Returns `None` if the kind is not served in this version.
    fn resource(&self, api_version: &str, kind: &str) -> Option<Resource>;
    /// Reads by name from the server. Use no cache and no `resourceVersion`: a stale read can miss a new owner.
    fn get(&self, at: &Coordinate) -> Result<Object, Failure>;
    fn delete(&self, at: &Coordinate, options: &DeleteOptions<'_>) -> Result<(), Failure>;
}

/// Deletes the objects whose owners are all absent, until `events` ends. `events` can be the receiver of a channel.
pub fn run(api: &impl Api, events: impl IntoIterator<Item = Event>) {
    let mut graph = Graph::new();
    let mut queue = Queue::default();
    let mut effects = Vec::new();
    for event in events {
        match event {
            Event::ListStarted(source) => graph.begin_list(source),
            Event::Applied(source, object) => object.lend(source, |seen| graph.observe(seen, &mut effects)),
            Event::ListDone(source) => graph.end_list(source, &mut effects),
            Event::Deleted(source, object) => object.lend(source, |seen| graph.delete(seen, &mut effects)),
            Event::Retry => queue.ready.append(&mut queue.delayed),
        }
        queue.take_effects(&mut effects);

        // The worker. The graph only says what to check; reads from the server decide what is deleted.
        while let Some(uid) = queue.ready.pop_first() {
            let Some(node) = graph.get(&uid) else { continue };
            let outcome = if node.is_virtual() {
                let coordinates: Vec<Coordinate> = node.coordinates().collect();
                check_virtual_owner(api, &mut graph, &uid, &coordinates, &mut effects)
            } else {
                delete_if_garbage(api, &node.coordinate())
            };
            if outcome == Outcome::Retry {
                queue.delayed.insert(uid);
            }
            queue.take_effects(&mut effects);
        }
    }
}

#[derive(Default)]
struct Queue {
    ready: BTreeSet<Uid>,
    delayed: BTreeSet<Uid>,
}

impl Queue {
    fn take_effects(&mut self, effects: &mut Vec<Effect>) {
        for effect in effects.drain(..) {
            match effect {
                Effect::AttemptToDelete(uid) => _ = self.ready.insert(uid),
                Effect::AttemptToDeleteRateLimited(uid) => _ = self.delayed.insert(uid),
                // This collector removes no references, caches no proofs and reports nothing.
                Effect::AttemptToOrphan(_) | Effect::Absent(_) | Effect::InvalidOwnerReference(_) => {}
            }
        }
    }
}

#[derive(PartialEq)]
enum Outcome {
    Done,
    Retry,
}

/// Looks for an owner that no watch has shown. Its dependents can disagree about its kind, namespace and name.
fn check_virtual_owner(
    api: &impl Api,
    graph: &mut Graph,
    uid: &Uid,
    coordinates: &[Coordinate],
    effects: &mut Vec<Effect>,
) -> Outcome {
    let mut outcome = Outcome::Done;
    for coordinate in coordinates {
        match look_up(api, coordinate) {
            Lookup::Absent => graph.virtual_delete(coordinate, effects),
            // An owner that exists may be deleted before a watch shows it.
            Lookup::Exists(_) | Lookup::Unknown => outcome = Outcome::Retry,
        }
    }
    if outcome == Outcome::Done {
        graph.virtual_delete_all(uid, effects);
    }
    outcome
}

fn delete_if_garbage(api: &impl Api, at: &Coordinate) -> Outcome {
    let object = match look_up(api, at) {
        Lookup::Exists(object) => object,
        Lookup::Absent => return Outcome::Done,
        Lookup::Unknown => return Outcome::Retry,
    };
    if object.being_deleted || object.owners.is_empty() {
        return Outcome::Done;
    }
    for owner in &object.owners {
        match look_up(api, &owner.coordinate_in(&at.namespace)) {
            Lookup::Exists(_) => return Outcome::Done,
            Lookup::Absent => {}
            Lookup::Unknown => return Outcome::Retry,
        }
    }
    let options = DeleteOptions {
        // Protects a new object with the same name.
        uid: &object.at.uid,
        // Protects an object that was adopted since the read, or released by a deletion with Orphan.
        resource_version: &object.resource_version,
        propagation_policy: object.propagation_policy(),
    };
    match api.delete(at, &options) {
        Ok(()) => Outcome::Done,
        // After a conflict, decide again. Never repeat the DELETE with a newer version.
        Err(_) => Outcome::Retry,
    }
}

enum Lookup {
    Exists(Box<Object>),
    Absent,
    Unknown,
}

/// Only two responses prove that an object is absent: another UID under its name, and a `NotFound` that names it.
fn look_up(api: &impl Api, wanted: &Coordinate) -> Lookup {
    // A kind that is not served can still have objects.
    let Some(resource) = api.resource(&wanted.api_version, &wanted.kind) else { return Lookup::Unknown };
    let mut at = wanted.clone();
    if !resource.is_namespaced {
        at.namespace.clear();
    } else if at.namespace.is_empty() {
        // A cluster-scoped dependent names a namespaced owner, which could be in any namespace.
        return Lookup::Unknown;
    }
    // An owner reference can have any name, and these would lead to another path.
    if matches!(at.name.as_str(), "" | "." | "..") || at.name.contains(['/', '%']) {
        return Lookup::Unknown;
    }
    match api.get(&at) {
        Ok(object) if object.at.uid == at.uid => Lookup::Exists(Box::new(object)),
        // Some aggregated APIs return objects without a UID.
        Ok(object) if object.at.uid.is_empty() => Lookup::Unknown,
        Ok(_) => Lookup::Absent,
        Err(failure) if failure.proves_absent(&resource, &at.name) => Lookup::Absent,
        Err(_) => Lookup::Unknown,
    }
}

impl Failure {
    /// The code 404 is not enough: a proxy sends it too, and so does a server that does not serve the resource yet.
    fn proves_absent(&self, resource: &Resource, name: &str) -> bool {
        self.reason == "NotFound" && self.details_kind == resource.plural && self.details_name == name
    }
}

impl Object {
    fn has_finalizer(&self, name: &str) -> bool {
        self.finalizers.iter().any(|finalizer| finalizer == name)
    }

    /// A DELETE with Background would remove the finalizer `orphan`, and the object's dependents would be deleted.
    fn propagation_policy(&self) -> &'static str {
        if self.has_finalizer("orphan") {
            "Orphan"
        } else if self.has_finalizer("foregroundDeletion") {
            "Foreground"
        } else {
            "Background"
        }
    }

    /// Calls `change` with an observation that borrows from this object.
    fn lend(&self, source: SourceId, change: impl FnOnce(&Observation<'_>)) {
        let Coordinate { api_version, kind, namespace, name, uid } = &self.at;
        let uid = uid.to_string();
        let owners: Vec<_> = self.owners.iter().map(OwnerReference::as_ref).collect();
        change(&Observation {
            resource_version: &self.resource_version,
            being_deleted: self.being_deleted,
            has_foreground_finalizer: self.has_finalizer("foregroundDeletion"),
            has_orphan_finalizer: self.has_finalizer("orphan"),
            owner_references: &owners,
            ..Observation::new(source, api_version, kind, namespace, name, &uid)
        });
    }
}
