//! Cheap looks at the past, for the undo of one object.

use std::collections::BTreeSet;
use std::sync::Mutex;

use gc_read::Reader;
use gc_threads::lock;
use gc_undo::{Brief, Record, is_being_deleted, version_of};
use serde_json::Value;

use crate::server::{LISTS_MAX, Past, Place, in_parallel};
use crate::watch::{Span, Watch};

/// Up to this number of custom resources, each is searched in full. That takes about five requests and a connection.
const THOROUGH_MAX: usize = 50;
/// A watch is idle for a second, so the built-in resources take about three.
const WATCHES_MAX: usize = 20;

/// Passes each object whose removal the watch cache has to `sink`, as it is to be restored, the oldest first. This needs
/// no [`Past`], whose search takes many round trips, and it can miss any deletion.
pub fn replay_deletions(reader: &dyn Reader, place: Place<'_>, sink: &mut dyn FnMut(Value)) {
    let watch = Watch {
        reader,
        resource: place.resource,
        query: place.query(None, false),
        tries: &|| 1,
        quiet: None,
    };
    watch.replay_once(&mut |kind, object| {
        let mut record = Record::listed(&object, version_of(&object));
        record.set_object(&object);
        if let Some(revived) = record.object().filter(|_| kind == "DELETED") {
            sink(revived);
        }
    });
}

impl Past {
    /// The paths of the namespaced custom resources that a brief search has left out, because they had no object at the
    /// deletion, and none shortly before.
    pub fn unused(&self) -> BTreeSet<String> {
        lock(&self.unused).clone()
    }

    /// Leaves out the places for which one request shows no sign of a deletion.
    pub(crate) fn worth_searching<'p>(&self, places: Vec<Place<'p>>, brief: Brief) -> Vec<Place<'p>> {
        let (custom, built_in): (Vec<Place<'p>>, Vec<Place<'p>>) =
            places.iter().partition(|place| place.is_custom());
        if custom.len() <= THOROUGH_MAX {
            return places;
        }
        let left = Mutex::new(Vec::new());
        in_parallel(vec![(custom, LISTS_MAX), (built_in, WATCHES_MAX)], 2, |(places, threads)| {
            in_parallel(places, threads, |place| {
                if !self.can_skip(place, brief) {
                    lock(&left).push(place);
                }
            });
        });
        std::mem::take(&mut lock(&left))
    }

    fn can_skip(&self, place: Place<'_>, brief: Brief) -> bool {
        let path = place.resource.path(place.namespace, "");
        if place.resource.namespaced && !lock(&self.empty).contains(&path) {
            return false;
        }
        if !place.is_custom() {
            return self.has_no_deletion(place, brief.start.max(self.oldest()));
        }
        let mut count = 0;
        let listed = self.list_metadata(place, Some(brief.sample.max(self.oldest())), &mut |_| count += 1);
        let is_unused = listed.is_ok() && count == 0;
        if is_unused && place.resource.namespaced {
            lock(&self.unused).insert(path);
        }
        is_unused
    }

    /// Whether a watch covers the time since the version `from`, and shows no deletion.
    fn has_no_deletion(&self, place: Place<'_>, from: u64) -> bool {
        let mut has_deletion = false;
        let span = Span { from, oldest: &|| self.oldest(), written: 0, now: self.newest };
        let start = self.replay(place, span, &mut |kind, object| {
            has_deletion |= kind == "DELETED" || is_being_deleted(&object);
        });
        start == Some(from) && !has_deletion
    }
}
