//! The objects that an undo saves and restores.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::Json;
use gc_api::{ObjectExt, is_built_in};
use gc_volumes::{Reclaim, Volume};
use serde_json::Value;

use crate::findings::Gap;
use crate::history::History;
use crate::link::Link;
use crate::links::Links;
use crate::object::{has_never_started, version_of};
use crate::record::{Record, Records};
use crate::surroundings::Surroundings;

/// What went with the chosen deletions, and what of it could not be read.
#[derive(Debug, Default)]
pub struct Contents {
    pub(crate) members: Records,
    /// The objects that only lose an owner, or that the members need.
    companions: Records,
    /// The deleted namespaces of which only some contents were chosen.
    pub namespaces: Records,
    /// The deleted volumes of claims among the members, if their disks may have stayed.
    pub retained_volumes: Records,
    /// The resources that the server has not shown in full.
    pub gaps: BTreeMap<String, Gap>,
    /// Those of them that the user may not list where members can be. The others concern only the search.
    pub forbidden: BTreeMap<String, Gap>,
    /// Sentences about what the trash may lack.
    pub omissions: BTreeSet<String>,
    /// Whether references that the Orphan policy has removed are unknown.
    pub lacks_orphans: bool,
    trashed_volumes: Records,
    /// The IDs of the disks of which a content has a copy.
    pub(crate) copied_disks: BTreeSet<String>,
}

impl Contents {
    /// Adds what went with one deletion.
    pub(crate) fn add(&mut self, surroundings: Surroundings, history: &History) {
        let members = surroundings.members();
        keep_whole(&mut self.companions, Links::new(&surroundings.found.records).survivors(&members));
        keep_whole(&mut self.members, members);
        let Surroundings { roots, found, volumes, omissions, .. } = surroundings;
        self.lacks_orphans |= roots.iter().any(|root| root.orphans && root.before() < history.oldest_version);
        self.trashed_volumes.extend(volumes);
        let earlier: BTreeSet<String> = self.members.keys().cloned().collect();
        self.omissions.extend(omissions);

        let forbidden =
            found.gaps.iter().filter(|(_, gap)| matches!(gap, Gap::Forbidden | Gap::OtherNamespaces));
        self.forbidden.extend(forbidden.map(|(resource, gap)| (resource.clone(), gap.clone())));
        self.gaps.extend(found.gaps);
        self.add_gaps_of_search(history);
        // The objects of a chosen definition are read once it exists again.
        for definition in self.members.values().filter(|member| member.is_definition()) {
            if self.gaps.get(&definition.id.name) == Some(&Gap::Undefined) {
                self.gaps.remove(&definition.id.name);
            }
        }
        // The owner of a Node registers a new one.
        let is_root = |member: &Record| roots.iter().any(|root| root.uid == member.uid);
        self.members
            .retain(|uid, member| !member.is_core("Node") || earlier.contains(uid) || is_root(member));

        // Without its saved Namespace, a restore would create one without labels.
        let homes: BTreeSet<&str> = roots.iter().map(|root| &*root.id.namespace).collect();
        let namespaces =
            history.found.records.values().filter(|it| it.is_core("Namespace") && !it.is_recreated);
        keep_whole(&mut self.namespaces, namespaces.filter(|it| homes.contains(&*it.id.name)));
        self.namespaces.retain(|uid, _| !self.members.contains_key(uid));
    }

    pub(crate) fn add_gaps_of_search(&mut self, history: &History) {
        for (resource, gap) in history.found.gaps.iter().filter(|(_, gap)| **gap != Gap::Undefined) {
            self.gaps.entry(resource.clone()).or_insert_with(|| gap.clone());
        }
    }

    /// Removes the members that a controller has made for one of `others`, such as the ReplicaSet of a Deployment that
    /// went just before its namespace. Alone, they would run pods that nothing manages. Returns whether there is one.
    pub(crate) fn leave_out_derived_from(&mut self, others: &[Record]) -> bool {
        let count = self.members.len();
        let mut owners: BTreeSet<String> = others.iter().map(|other| other.uid.clone()).collect();
        while !owners.is_empty() {
            let is_derived =
                |it: &&Record| it.is_routine && it.owners.iter().any(|owner| owners.contains(&owner.uid));
            // A generic ephemeral claim is routine too, but its volume may have been retained for it.
            let derived =
                self.members.values().filter(is_derived).filter(|it| !it.is_core("PersistentVolumeClaim"));
            owners = derived.map(|member| member.uid.clone()).collect();
            self.members.retain(|uid, _| !owners.contains(uid));
        }
        self.members.len() < count
    }

    /// The chosen objects, and those that went with them.
    pub fn members(&self) -> Vec<&Record> {
        self.members.values().collect()
    }

    /// Whether the definition of a kind is among the members.
    pub(crate) fn defines(&self, group: &str, kind: &str) -> bool {
        let link = Link::Kind(group.into(), kind.into());
        self.members.values().any(|member| member.leads.contains(&link))
    }

    /// Whether a source has failed to show objects that it should have had.
    pub fn has_gap(&self) -> bool {
        let has_failed = self.gaps.values().any(|gap| matches!(gap, Gap::Expired | Gap::Failed(_)));
        has_failed || !self.omissions.is_empty() || self.lacks_orphans
    }

    /// Whether a failed or forbidden request may have hidden the claims of a member. Restored now, it would start on empty disks.
    pub fn may_lack_claims(&self) -> bool {
        let has_failed = matches!(self.gaps.get("persistentvolumeclaims"), Some(Gap::Failed(_)));
        (has_failed || self.are_claims_forbidden())
            && self.members.values().any(|it| it.id.kind == "StatefulSet" || !is_built_in(&it.id.group))
    }

    /// Whether the user may not list the claims where members can be.
    pub fn are_claims_forbidden(&self) -> bool {
        self.forbidden.get("persistentvolumeclaims") == Some(&Gap::Forbidden)
    }

    /// The namespaces among the members in which nothing was found but what Kubernetes puts into each.
    pub fn empty_namespaces(&self) -> Vec<&Record> {
        let contents = self.members.values().filter(|member| member.is_content());
        let used: BTreeSet<&str> = contents.map(|member| &*member.id.namespace).collect();
        self.members.values().filter(|it| it.is_core("Namespace") && !used.contains(&*it.id.name)).collect()
    }

    /// Gives the members among the live `volumes` their present reclaim policy. Adds the other volumes that have left
    /// the trash by being retained while they were terminating. Returns whether there is one.
    pub(crate) fn update_volumes(&mut self, volumes: &[Value]) -> bool {
        let mut is_any = false;
        for volume in volumes {
            if let Some(member) = self.members.get_mut(volume.uid()) {
                member.set_object(volume);
                is_any = true;
            } else if is_leaving_trash(&Volume::new(volume)) {
                self.add_live(volume);
                is_any = true;
            }
        }
        is_any
    }

    /// The UIDs of the claims among the members that none of the `live` volumes names.
    pub(crate) fn claims_without_volume(&self, live: &[Value]) -> BTreeSet<String> {
        let bound: BTreeSet<&str> =
            live.iter().filter_map(|volume| Volume::new(volume).claim_uid()).collect();
        let claims = self.members.values().filter(|member| member.is_core("PersistentVolumeClaim"));
        claims.filter(|claim| !bound.contains(&*claim.uid)).map(|claim| claim.uid.clone()).collect()
    }

    /// Adds the deleted volumes of `claims` whose disks may have stayed, as after `kubectl delete -f`.
    /// Returns whether there is one.
    pub(crate) fn add_retained_volumes(&mut self, claims: &BTreeSet<String>, history: &History) -> bool {
        let deleted = history.found.records.values().filter(|record| record.is_core("PersistentVolume"));
        let mut is_any = false;
        for record in self.trashed_volumes.values().chain(deleted) {
            let Some(object) = record.object() else { continue };
            let volume = Volume::new(&object);
            if !volume.claim_uid().is_some_and(|uid| claims.contains(uid)) {
                continue;
            }
            // Only the old volume leads a restore to the copies of its disk, and shows that a live one of its name is new.
            let has_copy = self.copied_disks.contains(object.text("spec.csi.volumeHandle"));
            if (record.is_recreated || has_copy) && volume.policy.destroys_data() {
                keep_whole(&mut self.companions, [record]);
                is_any = true;
            }
            if volume.policy != Reclaim::Retain && !volume.may_leave_disk()
                || record.is_recreated && !self.members.contains_key(&record.uid)
            {
                continue;
            }
            is_any = true;
            if let Some(member) = self.members.get_mut(&record.uid) {
                // It was listed before the deletion, and may have been retained since.
                member.set_object(&object);
            } else {
                self.retained_volumes.insert(record.uid.clone(), record.clone());
            }
        }
        is_any
    }

    pub(crate) fn add_live(&mut self, object: &Value) {
        // As for a volume, only the last policy of a content says whether its copy stays.
        if let Some(member) =
            self.members.get_mut(object.uid()).filter(|_| object.kind() == "VolumeSnapshotContent")
        {
            return member.set_object(object);
        }
        let mut record = Record::listed(object, version_of(object));
        record.set_object(object);
        keep_whole(&mut self.companions, [&record]);
    }

    /// The whole objects, sorted by kind and name.
    pub fn objects(&self) -> Vec<Value> {
        let parts = [&self.namespaces, &self.companions, &self.retained_volumes, &self.members];
        let stand_ins = stand_ins(&self.members);
        whole_objects(parts.into_iter().flat_map(Records::values).filter(|it| !stand_ins.contains(&*it.uid)))
    }
}

/// The UIDs of the pods that a StatefulSet has made in the place of other members, and that have never started.
/// `kubectl delete all` deletes the pods first. A restore takes the latest of a name, which can have another revision.
fn stand_ins(members: &Records) -> BTreeSet<&str> {
    let mut pods = Vec::from_iter(members.values().filter(|it| it.is_core("Pod")));
    pods.sort_by_key(|pod| (pod.created_s, pod.deleted_by));
    let mut replicas = BTreeSet::new();
    let mut stand_ins = BTreeSet::new();
    for pod in pods {
        let Some(object) = pod.object() else { continue };
        let Some(controller) = object.controller() else { continue };
        let is_first = replicas.insert((&pod.id, controller.text("uid").to_owned()));
        if !is_first && has_never_started(&object) {
            stand_ins.insert(&*pod.uid);
        }
    }
    stand_ins
}

/// The objects of records, sorted by kind and name. Of two records of one object, the later counts.
pub(crate) fn whole_objects<'a>(records: impl IntoIterator<Item = &'a Record>) -> Vec<Value> {
    let mut sorted = BTreeMap::new();
    for record in records.into_iter().filter(|record| record.has_object()) {
        sorted.insert((&record.id, &record.uid), record);
    }
    sorted.into_values().filter_map(Record::object).collect()
}

fn is_leaving_trash(volume: &Volume<'_>) -> bool {
    volume.is_in_trash && volume.is_terminating() && volume.policy == Reclaim::Retain
}

/// Adds `more`. A whole object that was read earlier stays, because its version may have expired since.
fn keep_whole<'a>(records: &mut Records, more: impl IntoIterator<Item = &'a Record>) {
    for record in more {
        if !records.get(&record.uid).is_some_and(Record::has_object) {
            records.insert(record.uid.clone(), record.clone());
        }
    }
}

#[cfg(test)]
mod tests {
    use serde_json::json;

    use super::*;

    #[test]
    fn x10_replacement_of_a_pod_counts_only_if_it_has_started() {
        let initializing = json!([{"restartCount": 0, "state": {"running": {}}}]);
        for (status, saved) in [
            (json!({"phase": "Pending"}), vec!["old"]),
            (json!({"phase": "Pending", "initContainerStatuses": initializing}), vec!["new", "old"]),
            (json!({"phase": "Running"}), vec!["new", "old"]),
        ] {
            let mut contents = Contents::default();
            for (uid, version, status) in [("old", 1, json!({"phase": "Running"})), ("new", 2, status)] {
                let owners = json!([{"kind": "StatefulSet", "name": "db", "uid": "set", "controller": true}]);
                let metadata = json!({"name": "db-0", "uid": uid, "ownerReferences": owners});
                let pod = json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "status": status});
                let mut record = Record::listed(&pod, 0);
                record.set_object(&pod);
                record.observe_absence(version);
                contents.members.insert(uid.into(), record);
            }
            assert_eq!(Vec::from_iter(contents.objects().iter().map(ObjectExt::uid)), saved);
        }
    }
}
