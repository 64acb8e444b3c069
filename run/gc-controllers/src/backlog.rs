//! The objects that wait until other objects have freed a slot for their work.
//!
//! Their queue counts them as delayed, like failed ones. With kube-controller-manager they would wait for a worker, so
//! the metrics of the queue include them (R2).

use std::sync::Mutex;
use std::time::Instant;

use gc_graph::Uid;
use gc_queue::{Histogram, Snapshot};
use gc_threads::lock;
use hashbrown::HashMap;

/// The waiting objects of one queue.
#[derive(Debug, Default)]
pub(crate) struct Backlog(Mutex<Waits>);

#[derive(Debug, Default)]
struct Waits {
    began_at: HashMap<Uid, Instant>,
    ended: Histogram,
}

impl Backlog {
    /// Notes that an attempt has found no slot. An earlier wait of the object goes on.
    pub(crate) fn add(&self, object: &Uid, now: Instant) {
        lock(&self.0).began_at.entry(object.clone()).or_insert(now);
    }

    /// Ends the object's wait, if it has one. `now` is the start of the attempt that no longer lacked a slot.
    pub(crate) fn remove(&self, object: &Uid, now: Instant) {
        let mut waits = lock(&self.0);
        if let Some(began_at) = waits.began_at.remove(object) {
            waits.ended.observe(now.saturating_duration_since(began_at), 1);
        }
    }

    /// Drops the objects for which `is_kept` returns false, and frees their memory.
    pub(crate) fn retain(&self, is_kept: impl Fn(&Uid) -> bool) {
        let mut waits = lock(&self.0);
        waits.began_at.retain(|object, _| is_kept(object));
        waits.began_at.shrink_to_fit();
    }

    /// Counts the waiting objects as ready instead of delayed, and adds their waits to the time in the queue.
    pub(crate) fn count_in(&self, queue: &mut Snapshot) {
        let waits = lock(&self.0);
        queue.depth += waits.began_at.len();
        queue.waiting = queue.waiting.saturating_sub(waits.began_at.len());
        queue.queue_duration_seconds.merge(&waits.ended);
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;

    #[test]
    fn r2_repeated_waits_count_as_one() {
        let backlog = Backlog::default();
        let counted = || {
            let mut queue = Snapshot::default();
            backlog.count_in(&mut queue);
            (queue.depth, queue.queue_duration_seconds.sum_seconds())
        };
        let start = Instant::now();
        let pod = Uid::new("pod");
        backlog.add(&pod, start);
        backlog.add(&pod, start + Duration::from_secs(8));
        assert_eq!(counted(), (1, 0.0));
        backlog.remove(&pod, start + Duration::from_secs(16));
        backlog.remove(&pod, start + Duration::from_secs(17));
        assert_eq!(counted(), (0, 16.0));
    }
}
