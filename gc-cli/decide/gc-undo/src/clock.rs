//! The server does not record when it removes an object. The writes before and after that often have a time.

use std::collections::BTreeMap;

use jiff::Timestamp;
use serde_json::Value;

use crate::object::version_of;
use crate::record::{Period, Record};

/// The times of some versions, in seconds since the Unix epoch.
#[derive(Clone, Debug, Default)]
pub struct Clock(BTreeMap<u64, i64>);

impl Clock {
    /// Records when a version was written.
    pub fn mark(&mut self, version: u64, time_s: Option<i64>) {
        self.0.extend(time_s.map(|time_s| (version, time_s)));
    }

    /// Records the last renewal of a whole Lease.
    pub fn mark_lease(&mut self, lease: &Value) {
        let renewed = lease["spec"]["renewTime"].as_str().and_then(|time| time.parse().ok());
        self.mark(version_of(lease), renewed.map(Timestamp::as_second));
    }

    /// Adds the times of `other`.
    pub fn merge(&mut self, other: Clock) {
        self.0.extend(other.0);
    }

    /// When a write after the version `after`, and up to the version `by`, was made.
    pub(crate) fn between(&self, after: u64, by: u64, now_s: i64) -> Period {
        let earliest_s = self.0.range(..=after).next_back().map_or(0, |(_, time_s)| *time_s).min(now_s);
        // A Lease can be changed without being renewed, and then has an old time.
        let next = self.0.range(by..).map(|(_, time_s)| *time_s).find(|time_s| earliest_s <= *time_s);
        Period { earliest_s, latest_s: next.unwrap_or(now_s).min(now_s) }
    }

    /// The last version that is known to have been written before a time, or 0.
    pub(crate) fn version_before(&self, time_s: i64) -> u64 {
        let earlier = self.0.iter().take_while(|(_, written_s)| **written_s < time_s);
        earlier.last().map_or(0, |(version, _)| *version)
    }

    /// When the deletion of an object began.
    pub fn deletion(&self, record: &Record, now_s: i64) -> Period {
        if let Some(period) = record.noted_s {
            return period;
        }
        if let Some(time_s) = record.deleted_s {
            return Period { earliest_s: time_s, latest_s: time_s };
        }
        if let Some((earliest_s, latest_s)) = record.trashed_s {
            return Period { earliest_s: earliest_s.min(latest_s), latest_s };
        }
        let Period { earliest_s, latest_s } =
            self.between(record.before(), record.deleted_by.unwrap_or(u64::MAX), now_s);
        Period { earliest_s: earliest_s.max(record.created_s.unwrap_or(0)).min(latest_s), latest_s }
    }
}
