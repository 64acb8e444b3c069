//! What the journal of gc-daemon adds to a history: causes, exact times, and the names of objects that no source has any
//! more. `undo` does not read it, and so takes back the same with and without a journal.

use gc_api::Derived;
use serde_json::Value;

use crate::history::History;
use crate::record::{Period, Record};

/// A deletion in the journal.
#[derive(Clone, Debug, Default)]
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
    /// Adds the journal's deletions. The search has to be complete.
    pub fn add_journal(&mut self, entries: Vec<Noted>) {
        for entry in entries {
            let record = entry.to_record();
            if entry.is_exact {
                self.notes.exact_times_s.insert(record.uid.clone(), entry.time_s);
            }
            if !entry.cause.is_empty() {
                self.notes.causes.insert(record.uid.clone(), entry.cause);
            }
            if !self.found.records.contains_key(&record.uid) {
                self.notes.records.insert(record.uid.clone(), record);
            }
        }
    }

    /// Like [`History::period`], with the journal's time if that is more exact.
    pub fn shown_period(&self, record: &Record) -> Period {
        let period = self.period(record);
        match self.notes.exact_times_s.get(&record.uid) {
            Some(&time_s) if (period.earliest_s..=period.latest_s).contains(&time_s) => {
                Period { earliest_s: time_s, latest_s: time_s }
            }
            _ => period,
        }
    }
}

impl Noted {
    fn to_record(&self) -> Record {
        let mut record = Record::listed(&self.object, 0);
        record.is_name_only = true;
        // The journal has no versions, so the time orders these records.
        record.intact_at = None;
        record.deleted_by = Some(self.time_s.unsigned_abs());
        record.gone_by = record.deleted_by.filter(|_| !self.is_terminating);
        record.noted_s =
            Some(Period { earliest_s: if self.is_exact { self.time_s } else { 0 }, latest_s: self.time_s });
        // Nothing shows whether a controller had made the object, but with these kinds it usually has.
        let derived = Derived::of(&record.id.group, &record.id.kind, &record.id.name);
        let is_derived = matches!(derived, Some(Derived::FromController | Derived::Lease | Derived::Event));
        record.is_routine |= is_derived || matches!(&*record.id.kind, "Pod" | "Job");
        record
    }
}
