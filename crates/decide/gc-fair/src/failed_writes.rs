//! Limits the retries of writes that keep failing, and yet finds out soon that they work again (F1).

use std::collections::BTreeMap;
use std::hash::Hash;
use std::time::Duration;

use hashbrown::HashMap;

/// The first step of an object's back-off, as in client-go.
pub const BACK_OFF_MIN: Duration = Duration::from_millis(5);
/// The longest back-off of an object, as in client-go.
pub const BACK_OFF_MAX: Duration = Duration::from_secs(1_000);
/// The time between two retries for one resource, as with the token bucket of client-go.
const RETRY_SPACING: Duration = Duration::from_millis(100);
/// The longest time between two probes of a resource.
const PROBE_INTERVAL_MAX: Duration = Duration::from_secs(10);
/// With two, the retries in flight double until all workers are busy.
const RETRIES_PER_RECOVERY: usize = 2;

/// Decides when objects are retried whose writes have failed with a 5xx or a timeout. `T` identifies an object.
///
/// Each waits for as long as it has been failing, and for its turn: a resource gets ten retries a second, which its
/// namespaces share equally. Two things end that wait early. The object that began to fail last is a *probe*, and each
/// object that recovers brings two more.
#[derive(Clone, Debug)]
pub struct FailedWrites<T> {
    resources: HashMap<u64, Lines<T>>,
    objects: HashMap<T, Failure>,
    /// Grows with each rank that is given out.
    rank: i64,
}

/// The resource and the namespace of an object, as numbers that the caller chooses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct WriteGroup {
    /// Identifies the resource.
    pub resource: u64,
    /// Identifies the namespace.
    pub namespace: u64,
}

#[derive(Clone, Copy, Debug)]
struct Failure {
    group: WriteGroup,
    rank: i64,
    began_at: Duration,
}

/// The failed objects of one resource.
#[derive(Clone, Debug)]
struct Lines<T> {
    /// The objects of each namespace by their rank, the newest first. No line is empty.
    namespaces: BTreeMap<u64, BTreeMap<i64, T>>,
    newest: Failure,
    probe_at: Duration,
}

impl<T> Default for FailedWrites<T> {
    fn default() -> Self {
        FailedWrites { resources: HashMap::new(), objects: HashMap::new(), rank: 0 }
    }
}

impl<T: Clone + Eq + Hash> FailedWrites<T> {
    /// Notes a failed write, and returns the delay of the object's next attempt.
    pub fn add(&mut self, object: &T, group: WriteGroup, now: Duration) -> Duration {
        self.rank += 1;
        let newest = Failure { group, rank: -self.rank, began_at: now };
        let failure = *self.objects.entry(object.clone()).or_insert(newest);
        let no_lines = || Lines { namespaces: BTreeMap::new(), newest, probe_at: now };
        let lines = self.resources.entry(failure.group.resource).or_insert_with(no_lines);
        if failure.rank == newest.rank {
            lines.newest = newest;
            lines.probe_at = now;
        }
        let line = lines.namespaces.entry(failure.group.namespace).or_default();
        line.insert(failure.rank, object.clone());

        let retries_between = line.len().saturating_mul(lines.namespaces.len()) - 1;
        let turn = RETRY_SPACING.saturating_mul(u32::try_from(retries_between).unwrap_or(u32::MAX));
        let back_off = now.saturating_sub(failure.began_at).clamp(BACK_OFF_MIN, BACK_OFF_MAX);
        back_off.max(turn)
    }

    /// The probes to try now. An object that fails alone has its back-off instead. Call this once a second.
    pub fn due_probes(&mut self, now: Duration) -> Vec<T> {
        let mut probes = Vec::new();
        for lines in self.resources.values_mut().filter(|lines| lines.probe_at <= now) {
            lines.probe_at = now + now.saturating_sub(lines.newest.began_at).min(PROBE_INTERVAL_MAX);
            let mut objects = lines.beginning_with(lines.newest.group.namespace);
            if let Some(first) = objects.next()
                && objects.next().is_some()
            {
                probes.push(first.clone());
            }
        }
        probes
    }

    /// Notes that an object needs no retry. If its write had failed, returns the objects to try at once. They move to
    /// the end of their line, so that those that keep failing do not take each turn.
    pub fn recover(&mut self, object: &T) -> Vec<T> {
        let Some(failure) = self.remove(object) else { return Vec::new() };
        let Some(lines) = self.resources.get_mut(&failure.group.resource) else { return Vec::new() };
        let next = lines.beginning_with(failure.group.namespace).take(RETRIES_PER_RECOVERY);
        let next: Vec<T> = next.cloned().collect();
        for object in &next {
            let Some(moved) = self.objects.get_mut(object) else { continue };
            let line = lines.namespaces.entry(moved.group.namespace).or_default();
            line.remove(&moved.rank);
            self.rank += 1;
            moved.rank = self.rank;
            line.insert(moved.rank, object.clone());
        }
        next
    }

    /// Drops the objects for which `is_kept` returns false, and frees their memory.
    pub fn retain(&mut self, is_kept: impl Fn(&T) -> bool) {
        let dropped: Vec<T> = self.objects.keys().filter(|object| !is_kept(object)).cloned().collect();
        for object in &dropped {
            self.remove(object);
        }
        self.objects.shrink_to_fit();
    }

    fn remove(&mut self, object: &T) -> Option<Failure> {
        let failure = self.objects.remove(object)?;
        let lines = self.resources.get_mut(&failure.group.resource)?;
        let line = lines.namespaces.get_mut(&failure.group.namespace)?;
        line.remove(&failure.rank);
        if line.is_empty() {
            lines.namespaces.remove(&failure.group.namespace);
        }
        if lines.namespaces.is_empty() {
            self.resources.remove(&failure.group.resource);
        }
        Some(failure)
    }
}

impl<T> Lines<T> {
    /// All objects, those of this namespace first.
    fn beginning_with(&self, namespace: u64) -> impl Iterator<Item = &T> {
        let lines = self.namespaces.range(namespace..).chain(self.namespaces.range(..namespace));
        lines.flat_map(|(_, line)| line.values())
    }
}
