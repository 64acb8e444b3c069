//! Finds out soon that writes work again, without retrying all objects whose writes have failed (F1).

use std::collections::BTreeMap;
use std::hash::Hash;
use std::time::Duration;

use hashbrown::HashMap;

/// The first step of an object's back-off, as in client-go.
pub const BACK_OFF_MIN: Duration = Duration::from_millis(5);
/// The longest back-off of an object, as in client-go.
pub const BACK_OFF_MAX: Duration = Duration::from_secs(1_000);
/// A probe stands for at most this many objects, so its back-off can always grow to ten seconds.
const OBJECTS_PER_PROBE_MAX: usize = 100;
/// With two, the retries in flight double until all workers are busy.
const RETRIES_PER_RECOVERY: usize = 2;

/// The objects whose writes have failed with a 5xx or a timeout, in one line for each group, the newest first. A group is
/// one resource in one namespace, and `T` identifies an object.
///
/// These objects wait for the back-off and the rate limit of their queue, like any that have failed. Two things end that
/// wait early: the first of a line is a *probe*, which needs no token, and each object that recovers brings two more.
#[derive(Clone, Debug)]
pub struct FailedWrites<T> {
    lines: BTreeMap<Position, T>,
    positions: HashMap<T, Position>,
    /// Grows with each position that is given out.
    rank: i64,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Position {
    group: u64,
    rank: i64,
}

impl<T> Default for FailedWrites<T> {
    fn default() -> Self {
        FailedWrites { lines: BTreeMap::new(), positions: HashMap::new(), rank: 0 }
    }
}

impl<T: Clone + Eq + Hash> FailedWrites<T> {
    /// Notes a failed write of an object that has failed `retries` times before. Returns the delay of its next attempt if
    /// it is the probe.
    pub fn add(&mut self, group: u64, object: &T, retries: u32) -> Option<Duration> {
        if !self.positions.contains_key(object) {
            self.rank += 1;
            self.put(object, Position { group, rank: -self.rank });
        }
        if self.line(group).next() != Some(object) {
            return None;
        }
        // The probe is tried as often as the objects behind it would be together at their longest back-off.
        let objects = self.line(group).take(OBJECTS_PER_PROBE_MAX).count();
        let back_off = BACK_OFF_MIN.saturating_mul(2_u32.saturating_pow(retries));
        Some(back_off.min(BACK_OFF_MAX.div_f64(objects as f64)))
    }

    /// Notes that an object needs no retry. If its write had failed, returns the objects to try at once. They move to
    /// the end of their line, so that those that keep failing do not take each turn.
    pub fn recover(&mut self, object: &T) -> Vec<T> {
        let Some(position) = self.positions.remove(object) else { return Vec::new() };
        self.lines.remove(&position);
        let next: Vec<T> = self.line(position.group).take(RETRIES_PER_RECOVERY).cloned().collect();
        for object in &next {
            self.rank += 1;
            self.put(object, Position { group: position.group, rank: self.rank });
        }
        next
    }

    /// Drops the objects for which `is_kept` returns false, and frees their memory.
    pub fn retain(&mut self, is_kept: impl Fn(&T) -> bool) {
        self.positions.retain(|object, _| is_kept(object));
        self.positions.shrink_to_fit();
        self.lines.retain(|_, object| self.positions.contains_key(object));
    }

    fn put(&mut self, object: &T, position: Position) {
        if let Some(earlier) = self.positions.insert(object.clone(), position) {
            self.lines.remove(&earlier);
        }
        self.lines.insert(position, object.clone());
    }

    fn line(&self, group: u64) -> impl Iterator<Item = &T> {
        let line = Position { group, rank: i64::MIN }..=Position { group, rank: i64::MAX };
        self.lines.range(line).map(|(_, object)| object)
    }
}
