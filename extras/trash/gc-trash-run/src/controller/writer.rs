//! Moves what the watches have collected to the disk.

use std::collections::{BTreeMap, BTreeSet};
use std::sync::atomic::Ordering;
use std::time::{Duration, Instant};

use gc_threads::lock;
use gc_trash::{Cursor, Gap};
use log::{info, warn};

use super::{PAUSE, TrashController, now_s};

/// The watches wait while this much is pending. The API server's cache then holds their events.
const PENDING_BYTES_MAX: usize = 2 << 20;
/// Entries are written after this time, or when a quarter of the maximum is pending.
const FLUSH_EVERY: Duration = Duration::from_secs(1);
/// Without entries, the cursors are written this often.
const IDLE_FLUSH_EVERY: Duration = Duration::from_secs(10);

/// What is not on the disk yet.
#[derive(Debug, Default)]
pub(crate) struct Pending {
    /// All cursors. Each is changed under the same lock as the entries before it.
    pub(crate) cursors: BTreeMap<String, Cursor>,
    pub(crate) gaps: Vec<Gap>,
    /// Whether a watch has begun or failed. A crash must not lose its cursor, and readers must see its gap.
    pub(crate) has_new_cursor: bool,
    /// For each bucket, the earliest time of its entries, and their lines.
    buckets: BTreeMap<String, (i64, Vec<u8>)>,
    bytes: usize,
}

impl Pending {
    pub(crate) fn new(cursors: BTreeMap<String, Cursor>) -> Pending {
        Pending { cursors, ..Pending::default() }
    }

    pub(crate) fn add(&mut self, bucket: String, after_s: i64, line: &[u8]) {
        let (earliest_s, lines) = self.buckets.entry(bucket).or_insert((after_s, Vec::new()));
        *earliest_s = after_s.min(*earliest_s);
        lines.extend_from_slice(line);
        lines.push(b'\n');
        self.bytes += line.len();
    }

    pub(crate) fn is_full(&self) -> bool {
        PENDING_BYTES_MAX <= self.bytes
    }

    fn is_due(&self, since_flush: Duration) -> bool {
        let has_news = 0 < self.bytes || !self.gaps.is_empty() || self.has_new_cursor;
        PENDING_BYTES_MAX / 4 <= self.bytes
            || since_flush >= if has_news { FLUSH_EVERY } else { IDLE_FLUSH_EVERY }
    }
}

impl TrashController {
    pub(crate) fn write(&self) {
        let (mut flushed, mut is_failing) = (Instant::now(), self.flush(false));
        while self.pause(PAUSE) {
            if lock(&self.pending).is_due(flushed.elapsed()) {
                (is_failing, flushed) = (self.flush(is_failing), Instant::now());
            }
        }
        self.flush(is_failing);
    }

    /// What a reader must assume to be missing until the state is written again.
    fn open_gaps(&self, unwatched: &BTreeMap<String, Cursor>, now_s: i64) -> Vec<Gap> {
        let unwatched_since_s = unwatched.values().map(|cursor| cursor.time_s).min();
        if self.context.is_stopping() {
            return vec![Gap::open(unwatched_since_s.unwrap_or(now_s), "it has stopped")];
        }
        let mut gaps = vec![Gap::until_next_write(now_s)];
        if let Some(since_s) = unwatched_since_s {
            let resources = unwatched.keys().cloned().collect();
            gaps.push(Gap { resources, ..Gap::open(since_s, "it cannot watch them at present") });
        }
        gaps
    }

    /// Returns whether a write has failed.
    fn flush(&self, was_failing: bool) -> bool {
        let Pending { cursors, gaps, buckets, .. } = {
            let mut pending = lock(&self.pending);
            let next = Pending::new(pending.cursors.clone());
            std::mem::replace(&mut *pending, next)
        };
        let (key, now_s) = (lock(&self.key).clone(), now_s());
        let (mut store, mut failure) = (lock(&self.store), None);
        if let Some(Gap { reason, resources, .. }) = gaps.first() {
            let names = gc_api::and_more(String::from_iter(resources.first().cloned()), gaps.len() - 1);
            warn!("the trash may lack deletions of {names}, because {reason}");
        }
        gaps.into_iter().for_each(|gap| store.state.add_gap(gap));
        for (bucket, (earliest_s, lines)) in buckets {
            // No watch begins before there is a key.
            if let Some(Err(error)) = key.as_ref().map(|key| store.append(key, &bucket, &lines, now_s)) {
                store.state.add_gap(Gap::of_bucket(
                    &bucket,
                    earliest_s,
                    now_s,
                    "its disk could not be written",
                ));
                failure = Some(error);
            }
        }
        let mut unwatched = cursors.clone();
        let watching = lock(&self.watching).clone();
        unwatched.retain(|resource, _| !watching.contains(resource));
        store.open_gaps = self.open_gaps(&unwatched, now_s);
        store.state.cursors = cursors;
        let failure = store.commit(now_s).err().or(failure);
        let metrics = &self.metrics;
        // Without the key in its Secret, the entries may be unreadable.
        let unrecorded = if failure.is_some() || self.is_key_missing.load(Ordering::Relaxed) {
            store.state.cursors.len()
        } else {
            let stalled = store.state.stalled(now_s).map(|(resource, _)| resource);
            stalled.chain(unwatched.keys()).collect::<BTreeSet<_>>().len()
        };
        metrics.unrecorded.set(unrecorded as i64);
        metrics.bytes.set(store.bytes() as i64);
        match &failure {
            Some(error) if !was_failing => warn!("the trash cannot be written, and loses deletions: {error}"),
            None if was_failing => info!("the trash can be written again"),
            _ => {}
        }
        failure.is_some()
    }
}
