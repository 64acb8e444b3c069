//! What the journal of gc-daemon adds to a history: exact times, and the names of objects that no source has any more.

use gc_api::Derived;
use serde_json::{Value, json};

use crate::clock::Period;
use crate::deletion::Deletion;
use crate::history::History;
use crate::record::Record;

/// A deletion in the journal.
#[derive(Clone, Debug, Default)]
#[non_exhaustive]
pub struct Noted {
    /// The object with only `apiVersion`, `kind`, and its namespace, name and UID.
    pub object: Value,
    /// The UID of the root cause, or empty.
    pub cause: String,
    /// In seconds since the Unix epoch.
    pub time_s: i64,
    /// Whether the deletion was seen when it happened, and not found later.
    pub is_exact: bool,
    /// Whether the object still exists.
    pub is_terminating: bool,
}

impl History {
    /// Adds the journal's deletions. They do not change which objects form a deletion, so that `undo` takes back the same
    /// with and without a journal.
    pub fn add_journal(&mut self, mut entries: Vec<Noted>) {
        entries.sort_by_key(|entry| (entry.time_s, !entry.cause.is_empty()));
        let mut expired = History::new(self.selection.clone(), self.now_s);
        for (position, entry) in (1..).zip(entries) {
            let record = entry.to_record(position);
            if entry.is_exact {
                self.exact_times_s.insert(record.uid.clone(), entry.time_s);
            }
            if !self.found.records.contains_key(&record.uid) && !self.found.records.contains_key(&entry.cause)
            {
                expired.found.records.insert(record.uid.clone(), record);
            }
        }
        self.expired = Some(Box::new(expired));
    }

    /// The deletions of which only the journal knows, and that so cannot be taken back. The newest comes first.
    pub fn expired_rows(&self, is_wanted: &dyn Fn(&Record) -> bool) -> Vec<Deletion<'_>> {
        self.expired.as_ref().map(|expired| expired.rows_of(is_wanted)).unwrap_or_default()
    }

    /// Like [`History::period`], with the journal's time if that is more exact.
    pub fn shown_period(&self, record: &Record) -> Period {
        let period = self.period(record);
        match self.exact_times_s.get(&record.uid) {
            Some(&time_s) if (period.earliest_s..=period.latest_s).contains(&time_s) => {
                Period { earliest_s: time_s, latest_s: time_s }
            }
            _ => period,
        }
    }
}

impl Noted {
    /// The journal has no versions, so the `position` in it stands in for one.
    fn to_record(&self, position: u64) -> Record {
        let mut object = self.object.clone();
        if let Some(metadata) = object.get_mut("metadata").and_then(Value::as_object_mut)
            && !self.cause.is_empty()
        {
            metadata.insert("ownerReferences".into(), json!([{"uid": self.cause}]));
        }
        let mut record = Record::listed(&object, 0);
        record.deleted_by = Some(position);
        record.gone_by = (!self.is_terminating).then_some(position);
        record.deleted_s = Some(self.time_s);
        // Nothing shows whether a controller had made the object, but with these kinds it usually has.
        let is_derived =
            Derived::of(&record.id.group, &record.id.kind, &record.id.name) == Some(Derived::FromController);
        record.is_routine |= is_derived || matches!(&*record.id.kind, "Pod" | "Job");
        record
    }
}
