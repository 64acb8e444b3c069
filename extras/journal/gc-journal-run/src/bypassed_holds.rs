//! Reports held objects that another client has deleted. This is the sign that a second garbage collector runs (R5).

use std::sync::Mutex;

use gc_graph::Coordinate;
use gc_telemetry::problems::{NAMED_MAX, Problem, Problems, current_time};
use gc_threads::lock;
use log::warn;

const CAUSE: &str = "unless a person or an operator did that, another garbage collector runs, and it ignores \
    --cascade-limit; check that --controllers of each kube-controller-manager has -garbage-collector-controller";

/// The held objects that others have deleted since the start of the process.
#[derive(Debug, Default)]
pub(crate) struct BypassedHolds(Mutex<Objects>);

#[derive(Debug, Default)]
struct Objects {
    problems: Problems,
    /// The number of objects since the last warning, and the first of them.
    unlogged: Option<(usize, Coordinate)>,
}

impl BypassedHolds {
    pub(crate) fn add(&self, object: Coordinate) {
        let Objects { problems, unlogged } = &mut *lock(&self.0);
        problems.count += 1;
        let message = format!("another client has deleted it while it was held; {CAUSE}");
        problems.items.insert(0, Problem { since: current_time(), ..Problem::of(&object, message) });
        problems.items.truncate(NAMED_MAX);
        unlogged.get_or_insert((0, object)).0 += 1;
    }

    /// Writes one warning for the objects since the last call.
    pub(crate) fn log(&self) {
        match lock(&self.0).unlogged.take() {
            None => {}
            Some((1, object)) => warn!("another client has deleted {object}, which was held; {CAUSE}"),
            Some((count, first)) => {
                warn!("another client has deleted {count} held objects, such as {first}; {CAUSE}");
            }
        }
    }

    /// The newest first.
    pub(crate) fn problems(&self) -> Problems {
        lock(&self.0).problems.clone()
    }

    pub(crate) fn count(&self) -> usize {
        lock(&self.0).problems.count
    }
}
