//! Writes that take seconds, but may well succeed: a webhook with `failurePolicy: Ignore` hangs until its timeout (F1).
//!
//! They say nothing about reads, so they are counted apart from their resource's circuit.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, Target};
use hashbrown::HashMap;

use crate::postponed::Postponed;

/// A write is slow from this duration on. It is the shortest timeout that a webhook can have.
const SLOW_AFTER: Duration = Duration::from_secs(1);
/// The timeout of a write that is expected to be slow. The API server itself gives up after 34 s.
pub const SLOW_WRITE_TIMEOUT: Duration = Duration::from_secs(35);
/// How long a slow write is remembered.
const REMEMBERED_FOR: Duration = Duration::from_secs(60);

/// Who waits for the answer to a slow write.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Waiter {
    /// A worker, which other objects need too.
    Worker,
    /// A thread that the caller has taken from the share of the namespace, so that no other namespace waits for it.
    OwnThread,
}

#[derive(Clone, Debug, Default)]
pub(crate) struct SlowWrites {
    /// The last slow write of each resource and namespace. Each took a thread for a second, which bounds
    /// their number.
    last: HashMap<Arc<ApiResource>, HashMap<String, LastWrite>>,
    /// The namespace of each slow write for which a worker waits.
    in_flight: Vec<String>,
}

#[derive(Clone, Debug, Default)]
struct LastWrite {
    ended_at: Duration,
    /// Whether a later write has ended quickly.
    is_outdated: bool,
    /// Whether a write has failed despite [`SLOW_WRITE_TIMEOUT`], and none was answered since then.
    is_failing: bool,
    postponed: Postponed,
}

impl SlowWrites {
    /// Whether the next write to `target` will probably be slow, and is worth the wait.
    pub(crate) fn is_expected(&self, target: &Target, now: Duration) -> bool {
        self.recent(target, now).is_some_and(|last| last.is_worth_waiting(now))
    }

    /// Whether any recent write to this resource and namespace was slow.
    pub(crate) fn has_occurred(&self, target: &Target, now: Duration) -> bool {
        self.recent(target, now).is_some()
    }

    /// Like [`SlowWrites::is_expected`], for any namespace.
    pub(crate) fn is_expected_of(&self, resource: &ApiResource, now: Duration) -> bool {
        let mut writes = self.last.get(resource).into_iter().flat_map(HashMap::values);
        writes.any(|last| last.is_worth_waiting(now))
    }

    /// The same for any resource.
    pub(crate) fn is_expected_in(&self, namespace: &str, now: Duration) -> bool {
        self.last.values().filter_map(|it| it.get(namespace)).any(|last| last.is_worth_waiting(now))
    }

    pub(crate) fn occupied_workers(&self) -> usize {
        self.in_flight.len()
    }

    /// Takes one of `workers`, if enough remain for other objects.
    pub(crate) fn take_worker(&mut self, namespace: &str, workers: usize) -> bool {
        let is_first = !self.in_flight.iter().any(|it| it == namespace);
        // The first write of a namespace need not wait for all those of another. The spare workers remain.
        let places = if is_first { workers } else { workers * 3 / 4 };
        let has_place = self.in_flight.len() < places.max(1);
        if has_place {
            self.in_flight.push(namespace.to_owned());
        }
        has_place
    }

    pub(crate) fn release_worker(&mut self, namespace: &str) {
        if let Some(index) = self.in_flight.iter().position(|it| it == namespace) {
            self.in_flight.swap_remove(index);
        }
    }

    pub(crate) fn postponed(&mut self, target: &Target) -> Option<&mut Postponed> {
        self.last_write(target).map(|last| &mut last.postponed)
    }

    /// Records a write that the server has received.
    pub(crate) fn observe(&mut self, target: &Target, took: Duration, now: Duration) {
        if took < SLOW_AFTER {
            if let Some(last) = self.last_write(target) {
                last.is_outdated = true;
            }
            return;
        }
        for namespaces in self.last.values_mut() {
            namespaces.retain(|_, last| now < last.ended_at + REMEMBERED_FOR);
        }
        self.last.retain(|_, namespaces| !namespaces.is_empty());
        let namespaces = self.last.entry(Arc::clone(&target.resource)).or_default();
        let last = namespaces.entry_ref(&target.namespace).or_default();
        last.ended_at = now;
        last.is_outdated = false;
    }

    pub(crate) fn set_failing(&mut self, target: &Target, is_failing: bool) {
        if let Some(last) = self.last_write(target) {
            last.is_failing = is_failing;
        }
    }

    /// Clears all state except the writes in flight.
    pub(crate) fn reset(&mut self) {
        self.last.clear();
    }

    fn recent(&self, target: &Target, now: Duration) -> Option<&LastWrite> {
        let last = self.last.get(&target.resource)?.get(&target.namespace)?;
        (now < last.ended_at + REMEMBERED_FOR).then_some(last)
    }

    fn last_write(&mut self, target: &Target) -> Option<&mut LastWrite> {
        self.last.get_mut(&target.resource)?.get_mut(&target.namespace)
    }
}

impl LastWrite {
    fn is_worth_waiting(&self, now: Duration) -> bool {
        !self.is_failing && !self.is_outdated && now < self.ended_at + REMEMBERED_FOR
    }
}
