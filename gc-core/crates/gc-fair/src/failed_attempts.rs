//! Limits the retries of attempts that keep failing, and yet finds out soon that they work again (D14, F1).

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
const BURST_OBJECTS: u32 = 12;
/// The pause after the first probe.
const PROBE_PAUSE_MIN: Duration = Duration::from_secs(1);
/// Some object of each resource is tried this often, although the back-off can be 17 minutes.
const PROBE_PAUSE_MAX: Duration = Duration::from_secs(60);
/// The time that each request of a retry counts for, if it has many. The rate limit of kube-controller-manager spaces
/// its requests by half of this, and the rest pays for probes.
const REQUEST_SPACING: Duration = Duration::from_millis(50);
/// With two, the retries in flight double until all workers are busy.
const RETRIES_PER_RECOVERY: usize = 2;
/// If an object fails right after another has recovered, the outage may come and go. Its back-off returns to this.
const BACK_OFF_AFTER_RECOVERY: Duration = Duration::from_secs(10);

/// Decides when the objects of one queue are retried whose attempts have failed. `T` identifies an object.
///
/// Each waits for its exponential back-off, and for its turn. Two things end that wait early: the object of a resource
/// that began to fail last is a *probe*, and each object that recovers brings two more.
#[derive(Clone, Debug)]
pub struct FailedAttempts<T> {
    resources: BTreeMap<u64, Lines<T>>,
    objects: HashMap<T, Failure>,
    /// Grows with each rank that is given out.
    rank: i64,
}

/// The resource and the namespace of an object, as numbers that the caller chooses.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub struct RetryGroup {
    /// Identifies the resource.
    pub resource: u64,
    /// Identifies the namespace.
    pub namespace: u64,
}

#[derive(Clone, Copy, Debug)]
struct Failure {
    group: RetryGroup,
    rank: i64,
    /// The part of the retries' time that its next attempt uses up.
    cost: Duration,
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
    /// The number of probes whose object was chosen round-robin.
    rounds: usize,
}

#[derive(Clone, Debug)]
struct Probe<T> {
    object: T,
    pause: Duration,
    due_at: Duration,
}

impl<T> Default for FailedAttempts<T> {
    fn default() -> Self {
        FailedAttempts { resources: BTreeMap::new(), objects: HashMap::new(), rank: 0 }
    }
}

impl<T: Clone + Eq + Hash> FailedAttempts<T> {
    /// Notes a failed attempt, and returns the delay of the next one, which will repeat this number of `requests`. An
    /// attempt before its time, such as a probe, changes neither the time of the next one nor the back-off.
    pub fn add(
        &mut self,
        object: &T,
        group: RetryGroup,
        requests: usize,
        back_off_max: Duration,
        now: Duration,
    ) -> Duration {
        let cost =
            REQUEST_SPACING.saturating_mul(u32::try_from(requests).unwrap_or(u32::MAX)).max(RETRY_SPACING);
        let known = self.objects.get(object).copied();
        let group = known.map_or(group, |failure| failure.group);
        let no_lines = || Lines { namespaces: BTreeMap::new(), arrivals: 0.0, probe: None, rounds: 0 };
        let lines = self.resources.entry(group.resource).or_insert_with(no_lines);
        let mut failure = known.unwrap_or_else(|| {
            // The first object keeps the times of client-go. The others fill the gaps between those times evenly.
            let jitter = (lines.arrivals * GOLDEN_RATIO).fract().exp2();
            lines.arrivals += 1.0;
            lines.probe = Some(Probe { object: object.clone(), pause: PROBE_PAUSE_MIN / 2, due_at: now });
            self.rank += 1;
            Failure { group, rank: -self.rank, cost, back_off: BACK_OFF_MIN.mul_f64(jitter), due_at: now }
        });
        lines.namespaces.entry(group.namespace).or_default().insert(failure.rank, object.clone());
        if failure.due_at <= now {
            failure.cost = cost;
        }
        // The object counts for its own turn.
        self.objects.insert(object.clone(), failure);
        let turn = self.turn(&failure);
        // The limit may be lower than at the last failure.
        failure.due_at = failure.due_at.min(now + back_off_max.max(turn));
        if failure.due_at <= now {
            failure.due_at = now + failure.back_off.min(back_off_max).max(turn);
            failure.back_off = (2 * failure.back_off).min(back_off_max).max(failure.back_off);
        }
        self.objects.insert(object.clone(), failure);
        failure.due_at - now
    }

    /// How long the retries of others take between two of an object. All objects share half of the retries equally. The
    /// resources share the other half, and then their namespaces, so that many failures hardly delay a few.
    fn turn(&self, &Failure { group, cost, .. }: &Failure) -> Duration {
        let Some(lines) = self.resources.get(&group.resource) else { return Duration::ZERO };
        let in_line = lines.namespaces.get(&group.namespace).map_or(1, BTreeMap::len);
        let sharers = self.resources.len() as f64 * lines.namespaces.len() as f64 * in_line as f64;
        let share = (1.0 / self.objects.len() as f64).midpoint(1.0 / sharers);
        cost.div_f64(share).saturating_sub(RETRY_SPACING * BURST_OBJECTS)
    }

    /// When [`FailedAttempts::due_probes`] may next return an object.
    pub fn next_probe_at(&self) -> Option<Duration> {
        self.resources.values().filter_map(|lines| Some(lines.probe.as_ref()?.due_at)).min()
    }

    /// Whether an attempt of `object` that begins `now` is before its time.
    pub fn is_early(&self, object: &T, now: Duration) -> bool {
        self.objects.get(object).is_some_and(|failure| now < failure.due_at)
    }

    /// The probes to try now. Their pauses double up to a minute. Until then, a probe is left out if its turn comes as
    /// soon. From then on, the namespaces and their objects are probed round-robin, because one may be refused for good.
    /// Objects for which `may_wake` returns false are no probes. Call this once a second.
    pub fn due_probes(&mut self, may_wake: impl Fn(&T) -> bool, now: Duration) -> Vec<T> {
        let mut probes = Vec::new();
        for Lines { namespaces, probe, rounds, .. } in self.resources.values_mut() {
            let Some(probe) = probe.as_mut().filter(|probe| probe.due_at <= now) else { continue };
            probe.pause = (2 * probe.pause).min(PROBE_PAUSE_MAX);
            probe.due_at = now + probe.pause;
            if probe.pause == PROBE_PAUSE_MAX
                && let Some(next) = round_robin(namespaces, *rounds, &may_wake)
            {
                probe.object = next.clone();
                *rounds += 1;
            }
            probes.push(probe.clone());
        }
        probes.retain(|Probe { object, pause, .. }| {
            let is_useful = |it: &Failure| PROBE_PAUSE_MAX <= *pause || *pause < self.turn(it);
            self.objects.get(object).is_some_and(is_useful) && may_wake(object)
        });
        probes.into_iter().map(|probe| probe.object).collect()
    }

    /// Notes that an object needs no retry. If it had failed, returns the objects to try at once. They leave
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
        let RetryGroup { resource, namespace } = failure.group;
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

/// The object for this `round`. Each round takes the next namespace, and each visit of a namespace its next object.
fn round_robin<T>(
    namespaces: &BTreeMap<u64, BTreeMap<i64, T>>,
    round: usize,
    may_wake: impl Fn(&T) -> bool,
) -> Option<&T> {
    let lines: Vec<_> = namespaces.values().filter(|line| line.values().any(&may_wake)).collect();
    let line = lines.get(round.checked_rem(lines.len())?)?;
    let objects: Vec<&T> = line.values().filter(|object| may_wake(object)).collect();
    objects.get((round / lines.len()).checked_rem(objects.len())?).copied()
}
