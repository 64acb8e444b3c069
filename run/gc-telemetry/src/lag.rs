//! Measures how far the watches are behind the server.
//!
//! Watch events have no precise timestamp, so this module times the garbage collector's own deletions. The lag is the
//! time from the server's response to a DELETE until the corresponding watch event reaches the graph. It includes
//! delays in the server, the network, the reader threads and the event loop.

use std::sync::Mutex;
use std::time::{Duration, Instant};

use gc_api::MetaBatch;
use gc_client::WatchEvent;
use gc_graph::Uid;
use gc_threads::lock;
use hashbrown::HashMap;
use prometheus_client::metrics::histogram::Histogram;

/// The maximum number of deletions that are measured at the same time. This is enough for a good sample.
const PENDING_DELETES_MAX: usize = 1_024;
/// How long a DELETE is tracked after it was sent. If the server accepted it but no watch event has arrived by then,
/// the time since the response is recorded as the lag.
const WATCH_TIMEOUT: Duration = Duration::from_secs(60);
/// The upper bounds of the histogram buckets. The usual lag is a few milliseconds. Measurements that reach
/// [`WATCH_TIMEOUT`] normally fall into the `+Inf` bucket.
const BUCKETS_SECONDS: [f64; 13] =
    [0.001, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1.0, 2.5, 5.0, 10.0, 30.0];

/// Measures the time from the server's response to a DELETE until the watch event reaches the graph.
#[derive(Debug)]
pub struct WatchLag {
    seconds: Histogram,
    pending: Mutex<HashMap<Uid, PendingDelete>>,
}

#[derive(Debug)]
struct PendingDelete {
    sent_at: Instant,
    stage: Stage,
}

#[derive(Clone, Copy, Debug)]
enum Stage {
    /// Neither the response nor the watch event has arrived yet.
    Sent,
    /// The watch event arrived before the response, so the lag is 0.
    Observed,
    /// The server accepted the DELETE at this time.
    Answered(Instant),
}

impl Default for WatchLag {
    fn default() -> WatchLag {
        WatchLag { seconds: Histogram::new(BUCKETS_SECONDS), pending: Mutex::default() }
    }
}

impl WatchLag {
    /// The histogram for `/metrics`.
    pub(crate) fn histogram(&self) -> Histogram {
        self.seconds.clone()
    }

    /// Records that a DELETE is about to be sent.
    pub fn delete_sent(&self, uid: &Uid, now: Instant) {
        let mut pending = lock(&self.pending);
        if pending.len() < PENDING_DELETES_MAX {
            pending.insert(uid.clone(), PendingDelete { sent_at: now, stage: Stage::Sent });
        }
    }

    /// Records the response to a DELETE. If the server did not accept the DELETE, the measurement is discarded.
    pub fn delete_answered(&self, uid: &Uid, is_accepted: bool, now: Instant) {
        let mut pending = lock(&self.pending);
        let Some(delete) = pending.get_mut(uid) else { return };
        match delete.stage {
            Stage::Sent if is_accepted => delete.stage = Stage::Answered(now),
            // This DELETE was not tracked, because `pending` was full when it was sent. The entry belongs to an earlier
            // DELETE of the same object, so keep measuring that one.
            Stage::Answered(_) if is_accepted => {}
            Stage::Observed if is_accepted => {
                self.seconds.observe(0.0);
                _ = pending.remove(uid);
            }
            Stage::Sent | Stage::Answered(_) | Stage::Observed => _ = pending.remove(uid),
        }
    }

    /// Records the objects that a watch event reports as deleted or terminating.
    pub fn observe(&self, event: &WatchEvent<MetaBatch>, now: Instant) {
        let is_deleted = matches!(event, WatchEvent::Deleted(_));
        let Some(objects) = event.objects().filter(|it| is_deleted || it.any_being_deleted()) else { return };
        objects.for_each(|meta| {
            if is_deleted || meta.being_deleted {
                self.deletion_observed(meta.uid, now);
            }
        });
    }

    fn deletion_observed(&self, uid: &str, now: Instant) {
        let uid = Uid::new(uid);
        let mut pending = lock(&self.pending);
        let Some(delete) = pending.get_mut(&uid) else { return };
        match delete.stage {
            Stage::Sent | Stage::Observed => delete.stage = Stage::Observed,
            Stage::Answered(at) => {
                self.seconds.observe(now.saturating_duration_since(at).as_secs_f64());
                pending.remove(&uid);
            }
        }
    }

    /// Ends the measurements that have timed out. Call this about once per second.
    pub fn tick(&self, now: Instant) {
        lock(&self.pending).retain(|_, delete| {
            let is_late = WATCH_TIMEOUT <= now.saturating_duration_since(delete.sent_at);
            if is_late && let Stage::Answered(at) = delete.stage {
                self.seconds.observe(now.saturating_duration_since(at).as_secs_f64());
            }
            !is_late
        });
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;
    use prometheus_client::encoding::text;
    use prometheus_client::registry::Registry;

    /// Formats the sum and the non-empty buckets of the histogram.
    fn counted(lag: &WatchLag) -> String {
        let mut registry = Registry::default();
        registry.register("lag", "lag", lag.histogram());
        let mut page = String::new();
        text::encode(&mut page, &registry).unwrap();
        let mut before = 0;
        let mut counted = Vec::new();
        for line in page.lines() {
            if let Some((bound, count)) = line.strip_prefix("lag_bucket{le=").and_then(|l| l.split_once("} "))
            {
                let count: u64 = count.parse().unwrap();
                if before < count {
                    counted.push(format!("{bound}: {}", count - before));
                }
                before = count;
            } else if let Some(sum) = line.strip_prefix("lag_sum ") {
                counted.push(format!("sum {sum}"));
            }
        }
        counted.join(", ")
    }

    #[test]
    fn r2_watch_lag_counts_from_the_delete_response() {
        let (lag, start) = (WatchLag::default(), Instant::now());
        let at = |ms| start + Duration::from_millis(ms);
        let [late, early, refused, unseen] = ["late", "early", "refused", "unseen"].map(Uid::new);
        for uid in [&late, &early, &refused, &unseen] {
            lag.delete_sent(uid, at(0));
        }
        lag.delete_answered(&late, true, at(10));
        lag.deletion_observed("early", at(15));
        lag.delete_answered(&early, true, at(20));
        lag.delete_answered(&refused, false, at(20));
        lag.delete_answered(&unseen, true, at(1_000));
        lag.deletion_observed("late", at(30));
        lag.deletion_observed("late", at(500));
        lag.deletion_observed("refused", at(500));
        lag.deletion_observed("somebody else's", at(500));
        expect![[r#"sum 0.02, "0.001": 1, "0.025": 1"#]].assert_eq(&counted(&lag));
        lag.tick(at(59_999));
        assert_eq!(lock(&lag.pending).len(), 1);
        lag.tick(at(60_000));
        assert_eq!(lock(&lag.pending).len(), 0);
        expect![[r#"sum 59.02, "0.001": 1, "0.025": 1, "+Inf": 1"#]].assert_eq(&counted(&lag));
    }

    #[test]
    fn r2_number_of_tracked_deletes_is_limited() {
        let (lag, now) = (WatchLag::default(), Instant::now());
        let uids: Vec<Uid> = (0..10 * PENDING_DELETES_MAX).map(|i| Uid::new(&i.to_string())).collect();
        for uid in &uids {
            lag.delete_sent(uid, now);
            lag.delete_answered(uid, true, now);
        }
        assert_eq!(lock(&lag.pending).len(), PENDING_DELETES_MAX);
        // The table is full, so a second DELETE of this object is not tracked. The lag must be measured from the first
        // DELETE.
        lag.delete_sent(&uids[0], now);
        lag.delete_answered(&uids[0], true, now + Duration::from_secs(1));
        lag.deletion_observed("0", now + Duration::from_secs(2));
        expect![[r#"sum 2.0, "2.5": 1"#]].assert_eq(&counted(&lag));
        assert_eq!(lock(&lag.pending).len(), PENDING_DELETES_MAX - 1);
    }
}
