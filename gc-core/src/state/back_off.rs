//! Backs off if an operator keeps undoing the collector's work (D19). It only delays writes.

use std::time::Duration;

use gc_graph::Uid;
use hashbrown::HashMap;
use serde::{Deserialize, Serialize};

/// Work that comes back later than this counts as new.
const RETURNS_WITHIN: Duration = Duration::from_secs(10);
/// The maximum number of entries, which take 300 KB. Each deletion adds one.
const ENTRIES_MAX: usize = 3_000;

/// The work that was done recently, by a hash of what stays the same if it comes back.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct BackOff {
    entries: HashMap<u64, Rounds>,
}

#[derive(Clone, Debug, Serialize, Deserialize)]
struct Rounds {
    count: u32,
    last: Round,
    not_before: Duration,
    forgotten_at: Duration,
    has_delayed: bool,
}

/// The objects that are handled together, without a delay between them.
#[derive(Clone, Debug, Default, Serialize, Deserialize)]
pub(crate) struct Round {
    pub first: Uid,
    /// All objects up to this resourceVersion belong to the round too.
    pub newest_version: u64,
}

/// How long the next round has to wait.
pub(crate) struct Delay {
    pub time: Duration,
    pub is_first: bool,
}

impl BackOff {
    pub(crate) fn last_round(&self, key: u64) -> Option<&Round> {
        self.entries.get(&key).map(|rounds| &rounds.last)
    }

    /// `None` if a new round may begin now.
    pub(crate) fn delay(&mut self, key: u64, now: Duration) -> Option<Delay> {
        let rounds = self.entries.get_mut(&key).filter(|it| now < it.not_before && now < it.forgotten_at)?;
        let delay = Delay { time: rounds.not_before.saturating_sub(now), is_first: !rounds.has_delayed };
        rounds.forgotten_at = rounds.not_before + RETURNS_WITHIN;
        rounds.has_delayed = true;
        Some(delay)
    }

    /// Counts a round. `delay_after` gets the number of rounds so far, and returns how long the next one waits.
    pub(crate) fn count(&mut self, key: u64, round: Round, delay_after: fn(u32) -> Duration, now: Duration) {
        let before = self.entries.remove(&key).filter(|rounds| now < rounds.forgotten_at);
        if ENTRIES_MAX <= self.entries.len() {
            self.entries.retain(|_, rounds| 1 < rounds.count && now < rounds.forgotten_at);
        }
        if ENTRIES_MAX <= self.entries.len() {
            return;
        }
        let count = before.as_ref().map_or(1, |rounds| rounds.count.saturating_add(1));
        let rounds = Rounds {
            count,
            last: round,
            not_before: now + delay_after(count),
            forgotten_at: now + RETURNS_WITHIN,
            has_delayed: before.is_some_and(|rounds| rounds.has_delayed),
        };
        self.entries.insert(key, rounds);
    }
}
