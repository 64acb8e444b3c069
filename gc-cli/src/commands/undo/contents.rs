//! The objects that an undo saves and restores.

use std::collections::{BTreeMap, BTreeSet};

use gc_loss::volume::{Reclaim, Volume};
use gc_past::{Findings, Gap, Place};
use gc_undo::{Links, Record, Records, uid_of, version_of};
use serde_json::Value;

use crate::cluster::Cluster;
use crate::commands::shared::past::trash::Window;
use crate::commands::shared::past::{Search, unavailable};
use crate::output::style::Style;

/// A gap in the trash matters if it comes within this time of a member's deletion.
const GAP_MARGIN_S: i64 = 60;
/// In the trash, other deletions are named if they come within this time after the chosen one.
const UNRELATED_WITHIN_S: i64 = 600;

#[derive(Default)]
pub(super) struct Contents {
    members: Records,
    /// The objects that only lose an owner, or that the members need.
    companions: Records,
    /// The other objects that have gone from the same namespaces since.
    pub(super) unrelated: Records,
    /// The deleted namespaces of which only some contents were chosen.
    pub(super) namespaces: Records,
    /// The deleted volumes that claims among the members may need.
    pub(super) volumes: Records,
    pub(super) gaps: BTreeMap<String, Gap>,
    /// Sentences about what the trash may lack.
    pub(super) trash_gaps: BTreeSet<String>,
    /// Whether references that the Orphan policy has removed are unknown.
    pub(super) lacks_orphans: bool,
}

impl Contents {
    /// Adds what went with each batch of roots.
    pub(super) fn read(
        &mut self,
        cluster: &Cluster,
        search: &Search<'_>,
        batches: &[Vec<Record>],
        style: &Style,
    ) {
        self.gaps = search.found.gaps.clone().into_iter().chain(unavailable(cluster)).collect();
        self.gaps.retain(|_, gap| *gap != Gap::Undefined);
        for roots in batches {
            let found = self.around(search, roots, style);
            let links = Links::new(&found.records);
            let members = links.members(roots.iter().map(|root| &*root.uid));
            add(&mut self.companions, links.survivors(&members));
            let start = roots.iter().map(Record::before).min();
            let is_near = |record: &&Record| {
                let is_in_place = roots.iter().any(|root| root.id.namespace == record.id.namespace);
                let end_s = roots.iter().map(|root| search.period(root).latest_s + UNRELATED_WITHIN_S).max();
                start < record.deleted_by
                    && record.trashed_s.is_none_or(|(after_s, _)| Some(after_s) < end_s)
                    && !record.is_routine
                    && !record.id.namespace.is_empty()
                    && is_in_place
            };
            add(&mut self.unrelated, found.records.values().filter(is_near));
            add(&mut self.members, members);
            self.lacks_orphans |= roots.iter().any(|root| root.orphans && root.before() < search.past.oldest);
            let undefined = found.records.values().filter(|it| it.is_definition() && start < it.gone_by);
            let undefined = undefined
                .filter(|it| it.trashed_s.is_none() && cluster.resource_named(&it.id.name).is_none());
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

    /// Reads the surroundings of `roots`. The trash stands in for what the API server no longer has.
    fn around(&mut self, search: &Search<'_>, roots: &[Record], style: &Style) -> Findings {
        let (uids, references) = (|| roots.iter().map(|root| &*root.uid), Vec::from_iter(roots));
        let Some(trash) = &search.trash else {
            return search.past.around(&references, &search.found.records);
        };
        let from_s = roots.iter().map(|root| search.period(root).earliest_s).min().unwrap_or(0);
        let mut window =
            Window { namespaces: Some(BTreeSet::new()), from_s: from_s - GAP_MARGIN_S, to_s: i64::MAX };
        let (mut records, start) = (search.found.records.clone(), roots.iter().map(Record::before).min());
        // A member can reach further than its root.
        while let Some(read) = &window.namespaces {
            let reach: BTreeSet<String> =
                Links::new(&records).members(uids()).iter().map(|it| it.reach().into()).collect();
            if reach.is_subset(read) {
                break;
            }
            window.namespaces = (!reach.contains("")).then(|| &reach | read);
            let (trashed, unread) = trash.read(&window, u64::MAX, &|_| true, style);
            add(&mut self.volumes, trashed.values().filter(|record| record.is_core("PersistentVolume")));
            for (uid, record) in trashed.into_iter().filter(|(_, record)| start < record.deleted_by) {
                records.entry(uid).or_insert(record);
            }
            self.trash_gaps.extend(unread);
        }
        let mut found = search.past.around(&references, &records);
        let is_replaced = |gap: &Gap| matches!(gap, Gap::Expired | Gap::Undefined);
        let has_expired = start < Some(search.past.oldest) || found.gaps.values().any(is_replaced);
        if has_expired {
            let is_trashed = roots.iter().all(|root| root.trashed_s.is_some());
            found
                .gaps
                .retain(|resource, gap| !(is_trashed && is_replaced(gap) && search.is_in_trash(resource)));
            let members = Links::new(&found.records).members(uids());
            let last_s = members.iter().filter_map(|member| member.trashed_s).map(|(_, time_s)| time_s).max();
            (window.from_s, window.to_s) = (from_s, last_s.unwrap_or(search.now_s) + GAP_MARGIN_S);
            self.trash_gaps.extend(trash.gaps(&window, search.now_s, style));
        }
        found
    }

    pub(super) fn members(&self) -> Vec<&Record> {
        self.members.values().collect()
    }

    /// Gives the members that are among the live `volumes` their present reclaim policy, and adds the other volumes that
    /// have left the trash by being retained while they were terminating. Returns whether there is one.
    pub(super) fn add_volumes(&mut self, volumes: &[Value]) -> bool {
        let mut is_any = false;
        for volume in volumes {
            if let Some(member) = self.members.get_mut(uid_of(volume)) {
                member.set_object(volume);
                is_any = true;
            } else if is_leaving_trash(&Volume::new(volume)) {
                self.add_live(vec![volume.clone()]);
                is_any = true;
            }
        }
        is_any
    }

    /// Adds the retained volumes of the claims that are not among the `live` ones any more, as after `kubectl delete -f`.
    /// Returns whether there is one.
    pub(super) fn add_deleted_volumes(&mut self, search: &Search<'_>, live: Option<&[Value]>) -> bool {
        let (Some(live), Some(resource)) = (live, search.past.resource("", "PersistentVolume")) else {
            self.volumes.clear();
            return false;
        };
        let claim_of = |volume: &Value| Volume::new(volume).claim_uid().unwrap_or_default().to_owned();
        let claims = self.members.values().filter(|member| member.is_core("PersistentVolumeClaim"));
        let lacking = &claims.map(|claim| claim.uid.clone()).collect::<BTreeSet<_>>()
            - &live.iter().map(claim_of).collect();
        if !lacking.is_empty() {
            self.volumes.extend(search.past.scan(vec![Place::new(resource, "")]).records);
        }
        self.volumes.retain(|uid, record| {
            let is_wanted =
                |it: Value| lacking.contains(&claim_of(&it)) && Volume::new(&it).policy == Reclaim::Retain;
            !self.members.contains_key(uid) && !record.is_recreated && record.object().is_some_and(is_wanted)
        });
        add(&mut self.companions, self.volumes.values());
        !self.volumes.is_empty()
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

fn is_leaving_trash(volume: &Volume<'_>) -> bool {
    volume.is_in_trash && volume.is_terminating() && volume.policy == Reclaim::Retain
}

/// A whole object that was read earlier stays, because its version may have expired since.
fn add<'a>(records: &mut Records, more: impl IntoIterator<Item = &'a Record>) {
    for record in more {
        if !records.get(&record.uid).is_some_and(Record::has_object) {
            records.insert(record.uid.clone(), record.clone());
        }
    }
}
