//! Remembers since when this process has known the state of each volume.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_api::quantity;
use gc_volumes::{Countdown, Phase, Reclaim, Volume};

/// The volumes that are marked or kept, by name.
#[derive(Debug, Default)]
pub struct Tracker(BTreeMap<String, Entry>);

#[derive(Debug)]
struct Entry {
    state: State,
    since: Duration,
    /// The capacity, if the volume is kept without a claim.
    kept_bytes: Option<f64>,
    is_marked: bool,
}

/// If one of these changes, the time that was waited begins again.
#[derive(Debug, PartialEq, Eq)]
struct State {
    uid: String,
    claim_uid: Option<String>,
    countdown: Option<Countdown>,
}

impl Tracker {
    /// Records a volume, and returns for how long it has had its present claim and countdown at least. `now` is the time
    /// of a monotonic clock, after the read.
    pub fn observe(&mut self, volume: &Volume<'_>, now: Duration) -> Duration {
        let state = State {
            uid: volume.uid.into(),
            claim_uid: volume.claim_uid().map(String::from),
            countdown: volume.record.and_then(|record| record.countdown),
        };
        let earlier = self.0.remove(volume.name).filter(|entry| entry.state == state);
        let since = earlier.map_or(now, |entry| entry.since);
        let is_marked = volume.mark().stops_release() && volume.policy == Reclaim::Delete;
        let is_kept = volume.is_in_trash || (is_marked || volume.is_legacy()) && volume.phase != Phase::Bound;
        if is_marked || is_kept {
            let bytes = quantity(&volume.object["spec"]["capacity"]["storage"]).unwrap_or(0.0);
            let entry = Entry { state, since, kept_bytes: is_kept.then_some(bytes), is_marked };
            self.0.insert(volume.name.into(), entry);
        }
        now.saturating_sub(since)
    }

    /// Forgets a volume that is gone.
    pub fn forget(&mut self, name: &str) {
        self.0.remove(name);
    }

    /// The names of the volumes whose release the admission policy has to stop.
    pub fn marked(&self) -> impl Iterator<Item = &str> {
        self.0.iter().filter(|(_, entry)| entry.is_marked).map(|(name, _)| name.as_str())
    }

    /// The capacity in bytes of each volume that is kept without a claim.
    pub fn kept_bytes(&self) -> impl Iterator<Item = f64> {
        self.0.values().filter_map(|entry| entry.kept_bytes)
    }
}
