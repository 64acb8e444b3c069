//! The objects that an undo saves and restores.

use std::collections::BTreeMap;

use gc_past::Gap;
use gc_undo::{Links, Record, Records, uid_of, version_of};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::commands::shared::past::{Search, unavailable};

#[derive(Default)]
pub(super) struct Contents {
    members: Records,
    /// The objects that only lose an owner, or that the members need.
    companions: Records,
    /// The other objects that have gone from the same namespaces since.
    pub(super) unrelated: Records,
    /// The deleted namespaces of which only some contents were chosen.
    pub(super) namespaces: Records,
    pub(super) gaps: BTreeMap<String, Gap>,
    /// Whether references that the Orphan policy has removed are unknown.
    pub(super) lacks_orphans: bool,
}

impl Contents {
    /// Adds what went with each batch of roots.
    pub(super) fn read(&mut self, cluster: &Cluster, search: &Search<'_>, batches: &[Vec<Record>]) {
        self.gaps = search.found.gaps.clone().into_iter().chain(unavailable(cluster)).collect();
        self.gaps.retain(|_, gap| *gap != Gap::Undefined);
        for roots in batches {
            let found = search.past.around(&Vec::from_iter(roots), &search.found.records);
            let links = Links::new(&found.records);
            let members = links.members(roots.iter().map(|root| &*root.uid));
            add(&mut self.companions, links.survivors(&members));
            let start = roots.iter().map(Record::before).min();
            let is_near = |record: &&Record| {
                let is_in_place = roots.iter().any(|root| root.id.namespace == record.id.namespace);
                start < record.deleted_by
                    && !record.is_routine
                    && !record.id.namespace.is_empty()
                    && is_in_place
            };
            add(&mut self.unrelated, found.records.values().filter(is_near));
            add(&mut self.members, members);
            self.lacks_orphans |= roots.iter().any(|root| root.orphans && root.before() < search.past.oldest);
            let undefined = found.records.values().filter(|it| it.is_definition() && start < it.gone_by);
            let undefined = undefined.filter(|it| cluster.resource_named(&it.id.name).is_none());
            self.gaps.extend(undefined.map(|record| (record.id.name.clone(), Gap::Undefined)));
            self.gaps.extend(found.gaps);
        }
        let is_chosen =
            |name: &String| self.members.values().any(|it| it.is_definition() && it.id.name == *name);
        self.gaps.retain(|name, gap| !(*gap == Gap::Undefined && is_chosen(name)));
        self.unrelated.retain(|uid, _| !self.members.contains_key(uid));
        let is_home = |record: &&Record| {
            let holds =
                |root: &Record| root.id.namespace == record.id.name && record.deleted_by < root.deleted_by;
            record.is_core("Namespace") && !record.is_recreated && batches.iter().flatten().any(holds)
        };
        add(&mut self.namespaces, search.found.records.values().filter(is_home));
    }

    pub(super) fn members(&self) -> Vec<&Record> {
        self.members.values().collect()
    }

    /// Gives the members that are among the live `volumes` their present reclaim policy. Returns whether there is one.
    pub(super) fn add_volumes(&mut self, volumes: &[Value]) -> bool {
        let mut is_any = false;
        for volume in volumes {
            if let Some(member) = self.members.get_mut(uid_of(volume)) {
                member.set_object(volume);
                is_any = true;
            }
        }
        is_any
    }

    pub(super) fn add_live(&mut self, objects: Vec<Value>) {
        for object in objects {
            let mut record = Record::listed(&object, version_of(&object));
            record.set_object(&object);
            add(&mut self.companions, [&record]);
        }
    }

    /// The whole objects, sorted by kind and name.
    pub(super) fn objects(&self) -> impl Iterator<Item = Value> {
        let all = self.namespaces.values().chain(self.companions.values()).chain(self.members.values());
        let sorted: BTreeMap<_, &Record> = all.map(|record| ((&record.id, &record.uid), record)).collect();
        sorted.into_values().filter_map(Record::object)
    }
}

/// A whole object that was read earlier stays, because its version may have expired since.
fn add<'a>(records: &mut Records, more: impl IntoIterator<Item = &'a Record>) {
    for record in more {
        if !records.get(&record.uid).is_some_and(Record::has_object) {
            records.insert(record.uid.clone(), record.clone());
        }
    }
}
