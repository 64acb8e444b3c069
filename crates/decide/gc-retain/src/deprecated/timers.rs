//! Remembers since when this process has known each countdown.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_api::json::text;
use gc_api::{ObjectExt, quantity};
use gc_loss::Reprieve;
use serde_json::Value;

/// The kept volumes that have no claim, by name.
#[deprecated(note = "use `Tracker`")]
#[derive(Debug, Default)]
pub struct Timers(BTreeMap<String, Timer>);

#[derive(Debug)]
struct Timer {
    /// The annotation, which also names the claim.
    countdown: String,
    since: Duration,
    bytes: f64,
}

impl Timers {
    /// Records a whole volume, and returns for how long it has had its present countdown at least. `now` is the time of
    /// a monotonic clock, after the read.
    pub fn observe(&mut self, volume: &Value, now: Duration) -> Duration {
        let metadata = &volume["metadata"];
        let name = volume.name();
        let countdown = text(&metadata["annotations"][Reprieve::COUNTDOWN_ANNOTATION]);
        let since =
            self.0.remove(name).filter(|timer| timer.countdown == countdown).map_or(now, |timer| timer.since);
        if Reprieve::of(volume).is_some() && volume["status"]["phase"] != "Bound" {
            let bytes = quantity(&volume["spec"]["capacity"]["storage"]).unwrap_or(0.0);
            self.0.insert(name.into(), Timer { countdown: countdown.into(), since, bytes });
        }
        now.saturating_sub(since)
    }

    /// Forgets a volume that is gone.
    pub fn forget(&mut self, name: &str) {
        self.0.remove(name);
    }

    /// The number of volumes, and the sum of their capacities in bytes.
    pub fn totals(&self) -> (usize, f64) {
        (self.0.len(), self.0.values().map(|timer| timer.bytes).sum())
    }
}
