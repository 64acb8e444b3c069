//! The retry counts of items that have left the queue without a call of `forget`.

use std::borrow::Borrow;
use std::hash::Hash;
use std::time::Duration;

use hashbrown::HashMap;

use crate::time::{Nanos, to_nanos};

/// The maximum number of items outside the queue whose retry count is stored.
///
/// Items in the queue (ready, delayed, or being processed) store their own count, so this limit never affects an item
/// that waits for a retry. The limit bounds memory if a caller stops retrying items but never calls `forget`. With
/// 16-byte items, the stored counts take up to about 6 MB.
pub const MAX_REMEMBERED_ITEMS: usize = 131_072;

/// The minimum time for which the retry count of an item outside the queue is kept, unless [`MAX_REMEMBERED_ITEMS`]
/// evicts it earlier. An hour is more than three times the longest delay of the default rate limiter. Counts expire
/// lazily, when another count is stored or the metrics are read.
pub const REQUEUE_HISTORY_AGE: Duration = Duration::from_secs(3600);

/// A map with two generations. New counts go into `young`. When `young` holds half of [`MAX_REMEMBERED_ITEMS`] or
/// reaches [`REQUEUE_HISTORY_AGE`], it replaces `old`, whose counts are dropped. This bounds size and age without a
/// timestamp for each item.
#[derive(Debug)]
pub(crate) struct RequeueHistory<T> {
    young: HashMap<T, u32>,
    old: HashMap<T, u32>,
    young_since: Nanos,
}

impl<T> Default for RequeueHistory<T> {
    fn default() -> Self {
        Self { young: HashMap::new(), old: HashMap::new(), young_since: 0 }
    }
}

impl<T: Eq + Hash> RequeueHistory<T> {
    pub(crate) fn len(&self) -> usize {
        self.young.len() + self.old.len()
    }

    pub(crate) fn get<Q: Eq + Hash + ?Sized>(&self, item: &Q) -> Option<u32>
    where
        T: Borrow<Q>,
    {
        self.young.get(item).or_else(|| self.old.get(item)).copied()
    }

    /// Removes and returns the retry count of an item that re-enters the queue or is forgotten.
    pub(crate) fn take<Q: Eq + Hash + ?Sized>(&mut self, item: &Q) -> Option<u32>
    where
        T: Borrow<Q>,
    {
        if self.len() == 0 {
            return None;
        }
        self.young.remove(item).or_else(|| self.old.remove(item))
    }

    /// Stores the retry count of an item that leaves the queue. The item must not be stored yet.
    pub(crate) fn put(&mut self, now: Nanos, item: T, requeues: u32) {
        self.expire(now);
        if self.young.len() >= MAX_REMEMBERED_ITEMS / 2 {
            self.rotate(now);
        }
        self.young.insert(item, requeues);
    }

    /// Drops the generations that have expired.
    pub(crate) fn expire(&mut self, now: Nanos) {
        let age = now.saturating_sub(self.young_since);
        let limit = to_nanos(REQUEUE_HISTORY_AGE);
        if age >= limit {
            self.rotate(now);
        }
        if age >= 2 * limit {
            self.old = HashMap::new();
        }
    }

    fn rotate(&mut self, now: Nanos) {
        self.old = std::mem::take(&mut self.young);
        self.young_since = now;
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const HOUR: Nanos = 3_600_000_000_000;

    #[test]
    fn requeue_counts_expire_within_two_hours() {
        let mut remembered = RequeueHistory::default();
        remembered.put(HOUR / 2, "a", 3);
        remembered.expire(HOUR);
        assert_eq!(remembered.get(&"a"), Some(3), "half an hour after it was kept");
        remembered.expire(2 * HOUR - 1);
        assert_eq!(remembered.get(&"a"), Some(3), "an hour and a half after it was kept");
        remembered.expire(2 * HOUR);
        assert_eq!(remembered.len(), 0);
    }

    #[test]
    fn requeue_counts_survive_a_short_pause() {
        let mut remembered = RequeueHistory::default();
        remembered.put(HOUR - 1, "a", 3);
        remembered.expire(HOUR + HOUR / 2);
        assert_eq!(remembered.get(&"a"), Some(3), "half an hour after it was kept");
    }

    #[test]
    fn long_pause_drops_all_requeue_counts() {
        let mut remembered = RequeueHistory::default();
        remembered.put(0, "a", 1);
        remembered.expire(HOUR);
        remembered.put(HOUR, "b", 1);
        remembered.expire(3 * HOUR);
        assert_eq!(remembered.len(), 0);
    }

    #[test]
    fn oldest_requeue_counts_are_dropped_first() {
        let mut remembered = RequeueHistory::default();
        for item in 0..=MAX_REMEMBERED_ITEMS {
            remembered.put(0, item, 1);
            assert!(remembered.len() <= MAX_REMEMBERED_ITEMS);
        }
        assert_eq!(remembered.get(&0), None);
        assert_eq!(remembered.get(&MAX_REMEMBERED_ITEMS), Some(1));
        assert_eq!(remembered.take(&MAX_REMEMBERED_ITEMS), Some(1));
        assert_eq!(remembered.take(&MAX_REMEMBERED_ITEMS), None);
    }
}
