//! Finds the objects that were deleted, and the version at which each deletion began.

use std::collections::{BTreeMap, BTreeSet};

use gc_undo::search::{first_version, samples};
use gc_undo::{Record, Records, Replay, is_being_deleted, uid_of};
use serde_json::Value;

use crate::findings::{Findings, Gap};
use crate::server::{LISTS_MAX, Past, Place, WATCHES_MAX, in_parallel};
use crate::watch;

/// How densely the time that the watch cache does not cover is listed, for one name and for a whole resource. Only an
/// object that was also created in that time can be missed.
const SAMPLES_OF_NAME: u32 = 48;
const SAMPLES_OF_RESOURCE: u32 = 2;
/// Up to this number, objects or namespaces are listed one by one.
const SINGLE_LISTS_MAX: usize = 4;

/// The UIDs of the objects of one resource, by namespace and name.
type Names = BTreeMap<[String; 2], String>;

fn name_of(object: &Value) -> [String; 2] {
    ["namespace", "name"].map(|field| object["metadata"][field].as_str().unwrap_or_default().into())
}

impl Past {
    /// The whole objects in `places` that are terminating, or that were deleted within the server's memory.
    pub fn scan(&self, places: Vec<Place<'_>>) -> Findings {
        self.read_each(places, WATCHES_MAX, |place, found| {
            let result = self.read_history(place, found, is_being_deleted).map(drop);
            found.records.retain(|_, record| record.deleted_by.is_some() && record.has_object());
            result
        })
    }

    /// Reads the deleted objects, and the metadata of the present ones that are wanted. Returns the version from which
    /// on the watch has shown every deletion.
    pub(crate) fn read_history(
        &self,
        place: Place<'_>,
        found: &mut Findings,
        is_wanted: fn(&Value) -> bool,
    ) -> Result<u64, Gap> {
        let (mut present, mut names) = (Records::new(), Names::new());
        let now = self.list(place, None, true, &mut |object| {
            names.insert(name_of(&object), uid_of(&object).into());
            if is_wanted(&object) {
                present.insert(uid_of(&object).into(), Record::listed(&object, self.newest));
            }
        })?;
        let (mut replay, query) = (Replay::default(), place.query(None, false));
        let mut apply = |kind: &str, object: Value| replay.apply(kind, &object);
        // Lists make up for a watch that fails.
        let watched =
            watch::replay(&self.client, place.resource, query, self.oldest..now, &mut apply).unwrap_or(now);
        (found.records, found.clock) = replay.finish();
        found.merge(Findings { records: present, ..Findings::default() });
        let terminating = found.records.values_mut().filter(|it| it.deleted_by.is_some() && !it.has_object());
        self.read_objects(place, Some(now), terminating.collect())?;
        let sampled = self.sample(place, watched, now, &names, &mut found.records);
        for record in found.records.values_mut() {
            let name = [record.id.namespace.clone(), record.id.name.clone()];
            record.is_recreated = names.get(&name).is_some_and(|uid| *uid != record.uid);
        }
        match sampled {
            Ok(()) | Err(Gap::Expired) => Ok(watched),
            Err(gap) => Err(gap),
        }
    }

    /// Adds the objects that only lists of earlier versions have. The oldest is listed even if the watch has covered it,
    /// because a slow server can end a watch before its first event.
    fn sample(
        &self,
        place: Place<'_>,
        watched: u64,
        now: u64,
        present: &Names,
        records: &mut Records,
    ) -> Result<(), Gap> {
        let count = if place.name.is_empty() { SAMPLES_OF_RESOURCE } else { SAMPLES_OF_NAME };
        let mut later = now;
        for version in samples(self.oldest, watched, count) {
            let mut gone = Records::new();
            self.list(place, Some(version), true, &mut |object| {
                let is_present = present.get(&name_of(&object)).is_some_and(|uid| uid == uid_of(&object));
                if !is_present && !records.contains_key(uid_of(&object)) {
                    gone.insert(uid_of(&object).into(), Record::listed(&object, version));
                }
            })?;
            gone.values_mut().for_each(|record| record.observe_absence(later));
            self.read_objects(place, Some(version), gone.values_mut().collect())?;
            records.append(&mut gone);
            later = version;
        }
        Ok(())
    }

    /// Gives each of `records`, which are in `place`, its whole object.
    pub(crate) fn read_objects(
        &self,
        place: Place<'_>,
        version: Option<u64>,
        records: Vec<&mut Record>,
    ) -> Result<(), Gap> {
        let is_few = records.len() <= SINGLE_LISTS_MAX;
        let list_of = |Record { id, .. }: &Record| {
            (id.namespace.clone(), if is_few { id.name.clone() } else { String::new() })
        };
        let mut lists: BTreeSet<(String, String)> = records.iter().map(|record| list_of(record)).collect();
        if SINGLE_LISTS_MAX < lists.len() {
            lists = [(place.namespace.into(), String::new())].into();
        }
        let mut wanted: BTreeMap<String, &mut Record> =
            records.into_iter().map(|it| (it.uid.clone(), it)).collect();
        for (namespace, name) in &lists {
            self.list(Place { namespace, name, ..place }, version, false, &mut |object| {
                wanted.remove(uid_of(&object)).into_iter().for_each(|record| record.set_object(&object));
            })?;
        }
        Ok(())
    }

    /// Finds the write that began the deletion of each record, and the object just before it. A record stays inexact if
    /// that has expired or cannot be read.
    pub fn pinpoint(&self, records: Vec<&mut Record>) {
        in_parallel(records, LISTS_MAX, |record| {
            let original = record.clone();
            let (Some(place), Some(deleted_by)) = (self.place_of(&original), original.deleted_by) else {
                return;
            };
            let low = original.intact_at.map_or(self.oldest, |version| version + 1);
            let _ = first_version(low, deleted_by, |version| {
                let mut found = None;
                self.list(place, Some(version), false, &mut |object| {
                    found = Some(object).filter(|object| uid_of(object) == original.uid).or(found.take());
                })?;
                Ok::<_, Gap>(match found {
                    Some(object) => {
                        record.observe(&object, version);
                        if !is_being_deleted(&object) {
                            record.set_object(&object);
                        }
                        is_being_deleted(&object)
                    }
                    // It was terminating later, so it did not exist yet.
                    None if original.intact_at.is_none() => false,
                    None => {
                        record.observe_absence(version);
                        true
                    }
                })
            });
        });
    }
}
