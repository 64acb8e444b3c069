//! Deleted namespaces and CustomResourceDefinitions. Both are *containers*: while one is terminating, Kubernetes
//! deletes its contents, although no owner reference names it.

use std::collections::VecDeque;

use gc_api::is_built_in;
use gc_fair::memory::shrink;
use gc_graph::{Uid, group_of};
use hashbrown::HashMap;

use super::moment::{Moment, PROVEN_LAG_MAX};
use super::{Deletion, Entry, Journal, Name, OVERHEAD_BYTES, Owner};

/// A journal keeps one container for this many bytes of its limit, so that most of it remains for entries.
const BYTES_PER_CONTAINER: usize = 2_048;

#[derive(Clone, Debug, Default)]
pub(super) struct Containers {
    /// Names are reused, so each has a list, oldest first. Only the name of a definition has a dot.
    by_name: HashMap<Box<str>, Vec<Container>>,
    /// The name of each container, oldest first.
    order: VecDeque<Box<str>>,
}

/// The period in which a container was terminating. Its summary in `Journal::owners` has the other facts.
#[derive(Clone, Debug)]
struct Container {
    uid: Uid,
    start: Moment,
    end: Option<Moment>,
}

pub(super) fn is_namespace(api_version: &str, kind: &str) -> bool {
    kind == "Namespace" && group_of(api_version).is_empty()
}

pub(super) fn is_definition(api_version: &str, kind: &str) -> bool {
    kind == "CustomResourceDefinition" && group_of(api_version) == "apiextensions.k8s.io"
}

impl Name {
    pub(super) fn is_container(&self) -> bool {
        is_namespace(&self.api_version, &self.kind) || is_definition(&self.api_version, &self.kind)
    }
}

impl Journal {
    /// Records that a container is terminating, until `end` or later. Without an end, it still is.
    pub(super) fn add_container(&mut self, deletion: &Deletion, end: Option<Moment>) {
        let name = &deletion.object.name;
        let namesakes = self.containers.by_name.entry(name.clone()).or_default();
        if let Some(known) = namesakes.iter_mut().rfind(|it| it.uid == deletion.uid) {
            known.end = [known.end, end].into_iter().flatten().max_by_key(|it| (it.at, it.version));
            return;
        }
        namesakes.push(Container { uid: deletion.uid.clone(), start: deletion.moment, end });
        self.containers.order.push_back(name.clone());
        self.bytes += bytes(name);
        let owner = self.owners.entry(deletion.uid.clone()).or_insert_with(|| {
            self.bytes += Owner::default().bytes();
            Owner::default()
        });
        owner.uses += 1;
        if !owner.was_observed {
            self.summarize(deletion.clone(), Vec::new());
        }
        self.drop_old_containers();
    }

    /// The container that was terminating when the object of `entry` was deleted. If both its namespace and its
    /// definition were, this is the one that was deleted first.
    pub(super) fn container_of(&self, entry: &Entry) -> Option<&Uid> {
        if self.containers.order.is_empty() {
            return None;
        }
        let moment = entry.moment();
        let is_custom = !is_built_in(&entry.resource.group);
        let covers =
            |it: &&Container| it.start.precedes(moment) && it.end.is_none_or(|end| moment.precedes(end));
        let find = |name: &str| self.containers.by_name.get(name)?.iter().rfind(covers);
        let definition = is_custom.then(|| find(&entry.resource.to_string())).flatten();
        let first = [find(&entry.namespace), definition].into_iter().flatten().min_by_key(|it| it.start.at);
        first.map(|it| &it.uid)
    }

    /// Forgets the oldest containers if there are too many, or if they cannot explain any entry.
    pub(super) fn drop_old_containers(&mut self) {
        let oldest_entry = self.complete_since();
        while let Some(name) = self.containers.order.front().cloned() {
            let is_full = (self.bytes_max / BYTES_PER_CONTAINER).max(1) < self.containers.order.len();
            let Some(namesakes) = self.containers.by_name.get_mut(&name) else { return };
            let Some(oldest) = namesakes.first() else { return };
            if !is_full && oldest.end.is_none_or(|end| oldest_entry <= end.at + PROVEN_LAG_MAX) {
                return;
            }
            let uid = namesakes.remove(0).uid;
            if namesakes.is_empty() {
                self.containers.by_name.remove(&name);
                shrink(&mut self.containers.by_name);
            }
            self.containers.order.pop_front();
            self.bytes -= bytes(&name);
            self.release_owner(&uid);
        }
    }
}

fn bytes(name: &str) -> usize {
    size_of::<Container>() + OVERHEAD_BYTES + 2 * name.len()
}
