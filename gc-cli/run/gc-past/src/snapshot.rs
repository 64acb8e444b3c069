//! Reads the objects as they were at one version, and what has become of each.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::Mutex;

use gc_api::ObjectExt;
use gc_threads::lock;
use gc_undo::{Findings, Gap, Links, Record, Records, is_being_deleted};

use crate::census::Named;
use crate::server::{LISTS_MAX, Past, Place, WATCHES_MAX, in_parallel};

/// With more namespaces than this, one list of the whole cluster is faster.
const NAMESPACES_MAX: usize = 8;

impl Past {
    /// The objects that may have gone with `roots`, as they were just before. The members and survivors of the deletion
    /// are whole. `earlier` is the result of a scan, and stands in for what can no longer be read.
    pub fn around(&self, roots: &[&Record], earlier: &Records) -> Findings {
        let version = roots.iter().map(|root| root.before()).min().unwrap_or(self.newest).max(1);
        let records = roots.iter().map(|&root| (root.uid.clone(), root.clone())).collect();
        let mut found = Findings { records, ..Findings::default() };
        let is_intact = roots.iter().all(|root| root.intact_at.is_some());
        let mut listed = BTreeSet::new();
        let mut asked = BTreeSet::new();
        // Only the whole object shows what else it takes along, so this repeats until nothing is new.
        loop {
            let links = Links::new(&found.records);
            let members = links.members(roots.iter().map(|root| &*root.uid));
            let wanted = links.survivors(&members).into_iter().chain(members.iter().copied());
            let unread = wanted.filter(|record| !record.has_object() && !asked.contains(&record.uid));
            let unread: BTreeSet<String> = unread.map(|record| record.uid.clone()).collect();
            asked.extend(unread.iter().cloned());
            let places = unlisted(self.reach(&members), &mut listed);
            if places.is_empty() && unread.is_empty() {
                return found;
            }
            let more = self.since(version, places, is_intact);
            self.fill_in(&mut found, &unread);
            found.merge(more);
            // An unreadable object counts too, so that the command names it.
            for record in earlier.values().filter(|record| record.has_object() || record.is_unreadable) {
                if self.stands_in(record, &found, version) {
                    found.records.insert(record.uid.clone(), record.clone());
                } else if let Some(listed) = found.records.get_mut(&record.uid) {
                    // Two lists do not show whether an object went before or after a later root.
                    listed.deleted_by = listed.deleted_by.into_iter().chain(record.deleted_by).min();
                }
            }
        }
    }

    /// Whether a record of an earlier scan has an object that the lists at `version` cannot show.
    fn stands_in(&self, record: &Record, found: &Findings, version: u64) -> bool {
        let is_unread =
            self.place_of(record).is_none_or(|it| found.gaps.contains_key(&it.resource.to_string()));
        match found.records.get(&record.uid) {
            Some(known) => is_unread && !known.has_object(),
            // It can have been created after the first root was deleted, and before the last.
            None => is_unread || Some(version) < record.intact_at,
        }
    }

    /// Where the followers of `members` can be.
    fn reach<'p>(&'p self, members: &[&'p Record]) -> Vec<Place<'p>> {
        let namespaces: BTreeSet<&str> = members.iter().map(|member| member.reach()).collect();
        if namespaces.contains("") || NAMESPACES_MAX < namespaces.len() {
            return self.places("").collect();
        }
        let has_namespace = members.iter().any(|member| member.is_core("Namespace"));
        let cluster_scoped = self.places("").filter(|place| has_namespace && !place.resource.namespaced);
        namespaces.into_iter().flat_map(|namespace| self.places(namespace)).chain(cluster_scoped).collect()
    }

    /// The whole objects in `namespaces` that existed at `version`, were deleted since, and are wanted. `is_wanted` is
    /// asked with the metadata, and again with the whole object.
    pub fn deleted_since(
        &self,
        version: u64,
        namespaces: &BTreeSet<String>,
        is_wanted: impl Fn(&Record) -> bool,
    ) -> Findings {
        let places = match namespaces.len() {
            0..=NAMESPACES_MAX => namespaces.iter().flat_map(|namespace| self.places(namespace)).collect(),
            _ => self.places("").collect(),
        };
        let mut found = self.since(version, places, true);
        found.records.retain(|_, record| {
            Some(version) < record.deleted_by
                && namespaces.contains(&record.id.namespace)
                && is_wanted(record)
        });
        let unread = found.records.values().filter(|it| !it.has_object()).map(|it| it.uid.clone()).collect();
        self.fill_in(&mut found, &unread);
        found.records.retain(|_, record| is_wanted(record));
        found
    }

    /// Compares `version` with the present. The watch cache is read instead if that has expired, or if a deletion may
    /// have begun before it, so that it is not `is_intact`.
    fn since(&self, version: u64, places: Vec<Place<'_>>, is_intact: bool) -> Findings {
        let threads = if is_intact && !self.has_expired(version) { LISTS_MAX } else { WATCHES_MAX };
        self.read_each(places, threads, |place, found| {
            let compared = if is_intact { self.compare(place, version) } else { Err(Gap::Expired) };
            if !matches!(compared, Err(Gap::Expired)) {
                found.records = compared?;
                return Ok(());
            }
            let watched = self.read_history(place, found)?;
            // A dependent that the garbage collector has not reached yet is a member too.
            self.list(place, None, true, &mut |object| {
                found
                    .records
                    .entry(object.uid().into())
                    .or_insert_with(|| Record::listed(&object, self.newest));
            })?;
            if watched <= version { Ok(()) } else { Err(Gap::Expired) }
        })
    }

    fn compare(&self, place: Place<'_>, version: u64) -> Result<Records, Gap> {
        let mut is_empty = true;
        let mut gone = Records::new();
        self.list(place, Some(version), true, &mut |object| {
            is_empty = false;
            if !is_being_deleted(&object) {
                gone.insert(object.uid().into(), Record::listed(&object, version));
            }
        })?;
        if is_empty {
            lock(&self.empty).insert(place.resource.path(place.namespace, ""));
        }
        if gone.is_empty() {
            return Ok(gone);
        }
        let mut present = Records::new();
        let now = self.list(place, None, true, &mut |object| {
            if let Some((uid, mut record)) = gone.remove_entry(object.uid()) {
                record.observe(&object, version);
                present.insert(uid, record);
            }
        })?;
        gone.values_mut().for_each(|record| record.observe_absence(now));
        present.append(&mut gone);
        Ok(present)
    }

    /// Reads the whole objects with these UIDs, each at the version at which it was listed.
    fn fill_in(&self, found: &mut Findings, uids: &BTreeSet<String>) {
        let mut lists: BTreeMap<_, Vec<&mut Record>> = BTreeMap::new();
        for record in found.records.values_mut().filter(|record| uids.contains(&record.uid)) {
            lists
                .entry((record.id.group.clone(), record.id.kind.clone(), record.intact_at))
                .or_default()
                .push(record);
        }
        let gaps = Mutex::new(&mut found.gaps);
        in_parallel(lists.into_iter().collect(), LISTS_MAX, |((group, kind, version), records)| {
            let Some(resource) = self.resource(&group, &kind) else { return };
            let wanted: Vec<Named> = records.iter().map(|record| Named::of_record(record)).collect();
            let mut records: BTreeMap<String, &mut Record> =
                records.into_iter().map(|it| (it.uid.clone(), it)).collect();
            let read = self.read_whole(Place::new(resource, ""), version, &wanted, &mut |object| {
                if let Some(record) = records.get_mut(object.uid()) {
                    record.set_object(object);
                }
            });
            if let Err(gap) = read {
                lock(&gaps).insert(resource.to_string(), gap);
            }
        });
    }
}

/// The places that no path in `listed` covers. Adds their paths.
fn unlisted<'p>(places: Vec<Place<'p>>, listed: &mut BTreeSet<String>) -> Vec<Place<'p>> {
    let mut new = Vec::new();
    for place in places {
        let path = place.resource.path(place.namespace, "");
        if !listed.contains(&path) && !listed.contains(&place.resource.path("", "")) {
            listed.insert(path);
            new.push(place);
        }
    }
    new
}
