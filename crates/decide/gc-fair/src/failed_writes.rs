//! Limits the retries of writes that keep failing, and yet finds out soon that they work again (D14, F1).

use std::collections::BTreeMap;
use std::f64::consts::GOLDEN_RATIO;
use std::hash::Hash;
use std::time::Duration;

use hashbrown::HashMap;

/// The first step of an object's back-off, as in client-go.
pub const BACK_OFF_MIN: Duration = Duration::from_millis(5);
/// The longest back-off of an object, as in client-go.
pub const BACK_OFF_MAX: Duration = Duration::from_secs(1_000);
/// The time between two retries. client-go has 100 ms; the rest pays for probes and recoveries.
const RETRY_SPACING: Duration = Duration::from_millis(125);
/// So many objects need not take turns. The burst of client-go's token bucket lasts for as many.
const BURST_OBJECTS: f64 = 12.0;
/// The pause after the first probe.
const PROBE_PAUSE_MIN: Duration = Duration::from_secs(1);
/// With two, the retries in flight double until all workers are busy.
const RETRIES_PER_RECOVERY: usize = 2;
/// If an object fails right after another has recovered, the outage may come and go. Its back-off returns to this.
const BACK_OFF_AFTER_RECOVERY: Duration = Duration::from_secs(10);

/// Decides when the objects of one queue are retried whose writes have failed. `T` identifies an object.
///
/// Each waits for its exponential back-off, and for its turn. Two things end that wait early: the object of a resource
/// that began to fail last is a *probe*, and each object that recovers brings two more.
#[derive(Clone, Debug)]
pub struct FailedWrites<T> {
    resources: BTreeMap<u64, Lines<T>>,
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
    back_off: Duration,
    due_at: Duration,
}

/// The failed objects of one resource.
#[derive(Clone, Debug)]
struct Lines<T> {
    /// The objects of each namespace by their rank, the newest first. No line is empty.
    namespaces: BTreeMap<u64, BTreeMap<i64, T>>,
    /// The number of objects that have begun to fail.
    arrivals: f64,
    probe: Option<Probe<T>>,
}

#[derive(Clone, Debug)]
struct Probe<T> {
    object: T,
    pause: Duration,
    due_at: Duration,
}

impl<T> Default for FailedWrites<T> {
    fn default() -> Self {
        FailedWrites { resources: BTreeMap::new(), objects: HashMap::new(), rank: 0 }
    }
}

impl<T: Clone + Eq + Hash> FailedWrites<T> {
    /// Notes a failed write, and returns the delay of the object's next attempt. An attempt before its time, such as a
    /// probe, neither postpones the next one nor lengthens the back-off.
    pub fn add(&mut self, object: &T, group: WriteGroup, back_off_max: Duration, now: Duration) -> Duration {
        let known = self.objects.get(object).copied();
        let group = known.map_or(group, |failure| failure.group);
        let no_lines = || Lines { namespaces: BTreeMap::new(), arrivals: 0.0, probe: None };
        let lines = self.resources.entry(group.resource).or_insert_with(no_lines);
        let mut failure = known.unwrap_or_else(|| {
            // The first object keeps the times of client-go. The others fill the gaps between those times evenly.
            let jitter = (lines.arrivals * GOLDEN_RATIO).fract().exp2();
            lines.arrivals += 1.0;
            lines.probe = Some(Probe { object: object.clone(), pause: PROBE_PAUSE_MIN / 2, due_at: now });
            self.rank += 1;
            Failure { group, rank: -self.rank, back_off: BACK_OFF_MIN.mul_f64(jitter), due_at: now }
        });
        lines.namespaces.entry(group.namespace).or_default().insert(failure.rank, object.clone());
        // The object counts for its own turn.
        self.objects.insert(object.clone(), failure);
        let turn = self.turn(group);
        // The limit may be lower than at the last failure.
        failure.due_at = failure.due_at.min(now + back_off_max.max(turn));
        if failure.due_at <= now {
            failure.due_at = now + failure.back_off.min(back_off_max).max(turn);
            failure.back_off = (2 * failure.back_off).min(BACK_OFF_MAX);
        }
        self.objects.insert(object.clone(), failure);
        failure.due_at - now
    }

    /// How long the retries of others take between two of an object. All objects share half of the retries equally. The
    /// resources share the other half, and then their namespaces, so that many failures hardly delay a few.
    fn turn(&self, group: WriteGroup) -> Duration {
        let Some(lines) = self.resources.get(&group.resource) else { return Duration::ZERO };
        let in_line = lines.namespaces.get(&group.namespace).map_or(1, BTreeMap::len);
        let sharers = self.resources.len() as f64 * lines.namespaces.len() as f64 * in_line as f64;
        let share = (1.0 / self.objects.len() as f64).midpoint(1.0 / sharers);
        let retries_between = (1.0 / share - BURST_OBJECTS).max(0.0);
        RETRY_SPACING.mul_f64(retries_between)
    }

    /// When [`FailedWrites::due_probes`] may next return an object.
    pub fn next_probe_at(&self) -> Option<Duration> {
        self.resources.values().filter_map(|lines| Some(lines.probe.as_ref()?.due_at)).min()
    }

    /// The probes to try now. Their pauses double until they are as long as a turn. Call this once a second.
    pub fn due_probes(&mut self, now: Duration) -> Vec<T> {
        let mut probes = Vec::new();
        for probe in self.resources.values_mut().filter_map(|lines| lines.probe.as_mut()) {
            if probe.due_at <= now {
                probe.pause *= 2;
                probe.due_at = now + probe.pause;
                probes.push(probe.clone());
            }
        }
        probes.retain(|probe| {
            self.objects.get(&probe.object).is_some_and(|it| probe.pause < self.turn(it.group))
        });
        probes.into_iter().map(|probe| probe.object).collect()
    }

    /// Notes that an object needs no retry. If its write had failed, returns the objects to try at once. They leave
    /// their line, and return to its end if they fail again, so that they do not take each turn. Objects for which
    /// `may_wake` returns false keep their times.
    pub fn recover(&mut self, object: &T, may_wake: impl Fn(&T) -> bool) -> Vec<T> {
        let Some(recovered) = self.objects.remove(object) else { return Vec::new() };
        self.leave_line(&recovered);
        let group = recovered.group;
        let Some(lines) = self.resources.get(&group.resource) else { return Vec::new() };
        let lines =
            lines.namespaces.range(group.namespace..).chain(lines.namespaces.range(..group.namespace));
        let waiting = lines.flat_map(|(_, line)| line.values()).filter(|object| may_wake(object));
        let next: Vec<T> = waiting.take(RETRIES_PER_RECOVERY).cloned().collect();
        for object in &next {
            let Some(failure) = self.objects.get(object).copied() else { continue };
            self.leave_line(&failure);
            self.rank += 1;
            let back_off = failure.back_off.min(BACK_OFF_AFTER_RECOVERY);
            let woken = Failure { rank: self.rank, back_off, due_at: Duration::ZERO, ..failure };
            self.objects.insert(object.clone(), woken);
        }
        next
    }

    /// Drops the objects for which `is_kept` returns false, and frees their memory.
    pub fn retain(&mut self, is_kept: impl Fn(&T) -> bool) {
        let dropped: Vec<_> = self.objects.extract_if(|object, _| !is_kept(object)).collect();
        for (_, failure) in &dropped {
            self.leave_line(failure);
        }
        self.objects.shrink_to_fit();
    }

    fn leave_line(&mut self, failure: &Failure) {
        let WriteGroup { resource, namespace } = failure.group;
        let Some(lines) = self.resources.get_mut(&resource) else { return };
        let line = lines.namespaces.entry(namespace).or_default();
        line.remove(&failure.rank);
        if line.is_empty() {
            lines.namespaces.remove(&namespace);
        }
        if lines.namespaces.is_empty() {
            self.resources.remove(&resource);
        }
    }
}
