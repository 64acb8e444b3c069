//! Finds the objects that were deleted. The watch cache has each deletion, but a watch that sends no event may only be
//! slow. A list at an earlier version is complete, but lacks the objects that were created later.

use std::collections::BTreeSet;
use std::sync::Mutex;
use std::thread;

use gc_api::{MetaRef, ObjectExt};
use gc_threads::{Task, lock};
use gc_undo::search::samples;
use gc_undo::{Findings, Gap, Record, Records, Replay, is_being_deleted};
use serde_json::Value;

use crate::census::{Census, Named};
use crate::server::{LISTS_MAX, Past, Place, WATCHES_MAX, map_in_parallel};
use crate::watch::{Replayed, Span};

/// How densely the past is listed if no watch covers it, for one name and for a whole resource. Only an object that was
/// also created in that time can be missed.
const SAMPLES_OF_NAME: u32 = 48;
const SAMPLES_OF_RESOURCE: u32 = 8;
/// The same for the time in which a watch has sent nothing at all.
const SAMPLES_OF_SILENCE: u32 = 2;
/// Each of these is twice as far from the deletion of a definition as the last.
const SAMPLES_BEFORE_DEFINITION: u32 = 12;
/// With more objects than this, only the oldest version is listed.
const SAMPLED_OBJECTS_MAX: usize = 5_000;

/// The result of [`Past::search`].
#[derive(Debug, Default)]
pub struct Scan {
    /// The deleted objects.
    pub found: Findings,
    /// The resources for which only lists cover a part of the time. An object that existed only between two of these
    /// lists is missing.
    pub sampled: BTreeSet<String>,
}

/// What the watch of a place has covered.
#[derive(Clone, Copy)]
struct Watched {
    /// The version after which it has sent each event. This is `now` if it has failed.
    start: u64,
    is_silent: bool,
    now: u64,
}

impl Past {
    /// The whole objects in `places` that are terminating, or that were deleted within the server's memory.
    pub fn scan(&self, places: Vec<Place<'_>>) -> Findings {
        thread::scope(|threads| {
            // The search needs it only after its watches.
            Task::start(threads, "oldest", || self.oldest());
            self.search(places).found
        })
    }

    /// Like [`Past::scan`], but also says where the result rests on samples.
    pub fn search(&self, places: Vec<Place<'_>>) -> Scan {
        let sampled = Mutex::new(BTreeSet::new());
        // One name is sampled far more densely than a whole resource, and would otherwise finish seconds after the rest.
        let all = places.len();
        let named = places.iter().filter(|place| !place.name.is_empty()).count();
        let found = self.read_each(places, WATCHES_MAX, |place, found| {
            let peers = if place.name.is_empty() { all } else { named };
            let lists_max = (LISTS_MAX / peers.max(1)).max(1);
            let watched = self.read_history(Place { lists_max, ..place }, found)?;
            if 0 < self.unwatched_share(watched, SAMPLES_OF_RESOURCE) {
                lock(&sampled).insert(place.resource.to_string());
            }
            Ok(())
        });
        Scan { found, sampled: std::mem::take(&mut lock(&sampled)) }
    }

    /// Reads the deleted objects. Returns the version from which on the watch has shown every deletion.
    pub(crate) fn read_history(&self, place: Place<'_>, found: &mut Findings) -> Result<u64, Gap> {
        let mut census = Census::default();
        let now = self.list_metadata(place, None, &mut |meta| census.add(&meta))?;

        let Replayed { records, clock, start, is_silent, .. } =
            self.replay_if_changed(place, &mut census, now);
        found.merge(Findings { records, clock, ..Findings::default() });

        let mut watched = Watched { start: start.unwrap_or(now), is_silent, now };
        let read = self.add_terminating(place, &census, &mut found.records);
        let read = read.and_then(|()| self.add_sampled(place, &mut watched, &census, &mut found.records));
        for record in found.records.values_mut() {
            record.is_recreated =
                census.has_uid(&record.id.namespace, &record.id.name, &record.uid) == Some(false);
        }
        read.map(|()| watched.start)
    }

    /// The events of definitions can have many megabytes, and a command can ask for them once for each of its rows.
    fn replay_if_changed(&self, place: Place<'_>, census: &mut Census, now: u64) -> Replayed {
        let is_definitions = place.resource.group == "apiextensions.k8s.io" && place.name.is_empty();
        let count = census.len();
        let written = census.last_write();
        // A deletion changes the count, unless a creation has changed the last write.
        let is_current = |it: &&Replayed| is_definitions && it.count == count && it.written == written;
        if let Some(earlier) = lock(&self.replayed_definitions).as_ref().filter(is_current) {
            return earlier.clone();
        }
        // If the one object exists, no event can follow its last write, so the watch need not wait for its timeout.
        // In a search of all namespaces, a name can stand for several objects.
        let is_one_object =
            !place.name.is_empty() && !(place.resource.namespaced && place.namespace.is_empty());
        let now = if is_one_object && count == 1 && written > 0 { written } else { now };
        let span = Span { from: census.watch_start(), oldest: &|| self.oldest(), written, now };
        let mut replay = Replay::default();
        let mut is_silent = true;
        let start = self.replay(place, span, &mut |kind, object| {
            is_silent = false;
            replay.apply(kind, &object);
        });
        let (mut records, clock) = replay.finish();
        let start = start.filter(|_| !place.skips_contents || self.add_contents(place, &mut records));
        let replayed = Replayed { records, clock, start, is_silent, count, written };
        if is_definitions && place.except.is_empty() && start.is_some() {
            *lock(&self.replayed_definitions) = Some(replayed.clone());
        }
        replayed
    }

    /// Replays the deletions again for which metadata is not enough. Returns false if one is not found again.
    fn add_contents(&self, place: Place<'_>, records: &mut Records) -> bool {
        let mut wanted = records.extract_if(.., |_, record| record.needs_contents()).collect::<Records>();
        let Some(from) = wanted.values().map(Record::before).min() else { return true };
        let last = wanted.values().filter_map(|record| record.deleted_by).max().unwrap_or(from);
        let span = Span { from, oldest: &|| self.oldest(), written: last, now: last };
        self.replay(Place { skips_contents: false, ..place }, span, &mut |kind, object| {
            if (kind == "DELETED" || is_being_deleted(&object))
                && let Some(mut record) = wanted.remove(object.uid())
            {
                record.set_object(&object);
                records.insert(record.uid.clone(), record);
            }
        });
        wanted.is_empty()
    }

    /// Adds the objects whose deletion began before the watch, and has not finished.
    fn add_terminating(&self, place: Place<'_>, census: &Census, records: &mut Records) -> Result<(), Gap> {
        let unknown: Vec<Named> =
            census.terminating.iter().filter(|it| !records.contains_key(&it.uid)).cloned().collect();
        let mut objects = Vec::new();
        self.read_whole(place, None, &unknown, &mut |object| objects.push(object.clone()))?;
        if census.has_helm_records {
            objects.extend(self.read_uninstalled(place)?);
        }
        for object in objects.iter().filter(|object| is_being_deleted(object)) {
            records.entry(object.uid().into()).or_insert_with(|| whole_record(object, self.newest));
        }
        Ok(())
    }

    /// Adds the objects that only lists of earlier versions have.
    fn add_sampled(
        &self,
        place: Place<'_>,
        watched: &mut Watched,
        census: &Census,
        records: &mut Records,
    ) -> Result<(), Gap> {
        // Most custom resources have no object at all, and a cluster can have hundreds of them.
        let may_be_unused =
            place.is_custom() && place.name.is_empty() && census.len() == 0 && watched.is_silent;
        if may_be_unused && place.defined_until.is_none() && self.was_empty(place, watched.now)? {
            return Ok(());
        }
        let latest_find =
            self.list_each(place, self.versions(place, *watched, census), watched.now, census, records)?;
        if latest_find.is_some_and(|version| watched.start <= version) && watched.start < watched.now {
            // The watch should have shown that deletion, so it may lack others.
            watched.start = watched.now;
            self.list_each(place, self.versions(place, *watched, census), watched.now, census, records)?;
        }
        Ok(())
    }

    /// Whether the place had no object at the oldest version, and none halfway since.
    fn was_empty(&self, place: Place<'_>, now: u64) -> Result<bool, Gap> {
        let mut count = 0;
        for version in [self.oldest(), self.oldest().midpoint(now)] {
            match self.list_metadata(place, Some(version), &mut |_| count += 1) {
                Ok(_) | Err(Gap::Expired) => {}
                Err(gap) => return Err(gap),
            }
        }
        Ok(count == 0)
    }

    /// The versions to list. The oldest is always among them.
    fn versions(&self, place: Place<'_>, watched: Watched, census: &Census) -> BTreeSet<u64> {
        if SAMPLED_OBJECTS_MAX < census.len() {
            return [self.oldest()].into();
        }
        let is_named = !place.name.is_empty();
        let count =
            if is_named { SAMPLES_OF_NAME } else { self.unwatched_share(watched.start, SAMPLES_OF_RESOURCE) };
        let mut versions = BTreeSet::from_iter(samples(self.oldest(), watched.start, count));
        // One command often deletes objects just before their definition, with which their watch cache goes.
        if let Some(end) = place.defined_until {
            let before = (0..SAMPLES_BEFORE_DEFINITION).filter_map(|power| end.checked_sub(1 << power));
            versions.extend(before.chain([end]).filter(|version| self.oldest() <= *version));
        }
        if watched.is_silent && watched.start < watched.now {
            let count = if is_named { SAMPLES_OF_RESOURCE } else { SAMPLES_OF_SILENCE };
            versions.extend(samples(watched.start.max(self.oldest()), watched.now, count));
        }
        versions
    }

    /// The share of `count` that corresponds to the part of the past before a watch's `start`.
    pub(crate) fn unwatched_share(&self, start: u64, count: u32) -> u32 {
        let all = self.newest.saturating_sub(self.oldest()).max(1);
        let unwatched = start.saturating_sub(self.oldest()).min(all);
        u32::try_from(u128::from(count) * u128::from(unwatched) / u128::from(all)).unwrap_or(count)
    }

    /// Adds the objects that exist at one of `versions`, and not `now`. Returns the latest version that has a new one.
    fn list_each(
        &self,
        place: Place<'_>,
        versions: BTreeSet<u64>,
        now: u64,
        census: &Census,
        records: &mut Records,
    ) -> Result<Option<u64>, Gap> {
        let mut latest_find = None;
        let mut later = now;
        let versions = Vec::from_iter(versions.into_iter().rev());
        for batch in versions.chunks(place.lists_max) {
            let lists = map_in_parallel(batch, |version| self.list_gone(place, version, census));
            for (&version, listed) in batch.iter().zip(lists) {
                let mut gone = match listed {
                    // The server was compacted meanwhile, so the earlier versions are gone too.
                    Err(Gap::Expired) => return Ok(latest_find),
                    listed => listed?,
                };
                gone.retain(|named| !records.contains_key(&named.uid));
                self.read_whole(place, Some(version), &gone, &mut |object| {
                    let mut record = whole_record(object, version);
                    record.observe_absence(later);
                    records.insert(record.uid.clone(), record);
                    latest_find.get_or_insert(version);
                })?;
                later = version;
            }
        }
        Ok(latest_find)
    }

    /// The objects that exist at `version`, and are not in the census.
    fn list_gone(&self, place: Place<'_>, version: u64, census: &Census) -> Result<Vec<Named>, Gap> {
        let mut gone = Vec::new();
        self.list_metadata(place, Some(version), &mut |meta: MetaRef<'_>| {
            if census.has_uid(meta.namespace, meta.name, meta.uid) != Some(true) {
                gone.push(Named::of(&meta));
            }
        })?;
        Ok(gone)
    }
}

fn whole_record(object: &Value, version: u64) -> Record {
    let mut record = Record::listed(object, version);
    record.set_object(object);
    record
}
