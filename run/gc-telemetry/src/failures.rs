//! Tracks the objects whose attempts keep failing, for `/status` and `/metrics`.

use std::sync::Mutex;
use std::time::Instant;

use gc_graph::{Graph, Uid};
use gc_threads::lock;
use hashbrown::HashMap;

use crate::problems::{NAMED_MAX, Problem, current_time};

/// `/status` lists an object as failing once this many attempts in a row have failed. Workers also log a warning at
/// each multiple of this number.
pub const FAILURES_MIN: u32 = 8;

/// The objects whose attempts keep failing, each with the time of its last failure.
#[derive(Debug, Default)]
pub struct Failures(Mutex<HashMap<Uid, (Instant, Problem)>>);

impl Failures {
    /// The failing objects. The names in their problems are empty.
    pub(crate) fn problems(&self) -> Vec<(Uid, Problem)> {
        lock(&self.0).iter().map(|(uid, (_, problem))| (uid.clone(), problem.clone())).collect()
    }

    /// The number of failing objects that are still in the graph, up to [`NAMED_MAX`].
    pub(crate) fn count_in(&self, graph: &Graph) -> usize {
        lock(&self.0).keys().filter(|uid| graph.get(uid).is_some()).count()
    }

    /// Forgets all failures.
    pub fn clear(&self) {
        lock(&self.0).clear();
    }

    /// Records the outcome of an attempt: its error, or `None` if no retry is needed. `count` is the number of attempts
    /// since the last success, including this one.
    pub fn record(&self, uid: &Uid, count: u32, error: Option<&str>) {
        if count < FAILURES_MIN {
            return;
        }
        let mut failures = lock(&self.0);
        let Some(error) = error else {
            failures.remove(uid);
            return;
        };
        let message = format!("has failed {count} times and will be tried again: {error}");
        let since = failures.remove(uid).map_or_else(current_time, |(_, before)| before.since);
        // When the map is full, evict the object with the oldest last failure, because it may have been deleted.
        let oldest = failures.iter().min_by_key(|(_, (failed_at, _))| *failed_at).map(|(uid, _)| uid.clone());
        if let Some(oldest) = oldest.filter(|_| NAMED_MAX <= failures.len()) {
            failures.remove(&oldest);
        }
        failures.insert(uid.clone(), (Instant::now(), Problem { since, message, ..Problem::default() }));
    }
}
