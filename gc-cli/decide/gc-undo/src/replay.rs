//! Turns the past events of a watch into records.

use gc_api::ObjectExt;
use serde_json::Value;

use crate::clock::Clock;
use crate::object::{is_being_deleted, version_of};
use crate::record::{Record, Records};

/// The events of one resource so far.
#[derive(Default)]
pub struct Replay {
    records: Records,
    clock: Clock,
}

impl Replay {
    /// Adds the next event. `kind` is `ADDED`, `MODIFIED` or `DELETED`, and `object` is whole.
    pub fn apply(&mut self, kind: &str, object: &Value) {
        let uid = object.uid();
        let version = version_of(object);
        let previous = version.saturating_sub(1);
        if kind == "ADDED" {
            self.clock.mark(version, object.created_s());
        }
        let created_at =
            if kind == "ADDED" { Some(version) } else { self.records.get(uid).and_then(|it| it.created_at) };
        // `helm rollback` makes the record of a release intact again.
        if !is_being_deleted(object) {
            self.records.remove(uid);
        }
        let record = self.records.entry(uid.into()).or_insert_with(|| {
            let mut record = Record::listed(object, previous);
            record.set_object(object);
            record
        });
        record.created_at = created_at;
        if is_being_deleted(object) && record.deleted_by.is_none() {
            record.intact_at = Some(previous);
            self.clock.mark(version, object.deleted_s());
        }
        if record.is_core("PersistentVolume") {
            record.set_object(object);
        }
        record.observe(object, previous);
        if kind == "DELETED" {
            record.observe_absence(version);
        }
    }

    /// Like [`Replay::apply`], for an event that a trash has seen between two times. It may come more than once.
    pub fn apply_trashed(&mut self, kind: &str, object: &Value, seen_s: (i64, i64)) {
        if self.records.get(object.uid()).is_none_or(|record| record.gone_by.is_none()) {
            self.apply(kind, object);
            if let Some(record) = self.records.get_mut(object.uid()) {
                record.trashed_s.get_or_insert(seen_s);
            }
        }
    }

    /// The objects whose deletion has begun, and the times that the events tell.
    pub fn finish(mut self) -> (Records, Clock) {
        self.records.retain(|_, record| record.deleted_by.is_some());
        (self.records, self.clock)
    }
}
