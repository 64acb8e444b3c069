//! Finds what objects were like when their deletion began.

use std::cell::RefCell;
use std::collections::{BTreeMap, BTreeSet};

use gc_api::{ObjectExt, is_stub};
use gc_read::Reader;
use gc_undo::is_being_deleted;
use serde_json::Value;

use crate::server::Place;
use crate::watch::Watch;

/// The last intact version of each object with one of these `uids` that has changed after the version `from`. The
/// deletion of each must have begun, because the watch is read until it has shown that. This needs no
/// [`Past`](crate::Past). If the watch fails, the result has what it has shown until then.
pub fn last_intact(reader: &dyn Reader, place: Place<'_>, from: u64, uids: BTreeSet<String>) -> Vec<Value> {
    let intact = RefCell::new(uids);
    let mut versions = BTreeMap::new();
    let watch = Watch {
        reader,
        resource: place.resource,
        query: place.query(None, false),
        tries: &|| 1,
        quiet: None,
    };
    watch.replay_until(from, &|| intact.borrow().is_empty(), &mut |kind, object| {
        if kind == "DELETED" || is_being_deleted(&object) {
            intact.borrow_mut().remove(object.uid());
        } else if intact.borrow().contains(object.uid()) && !is_stub(&object) {
            versions.insert(object.uid().to_owned(), object);
        }
    });
    versions.into_values().collect()
}
