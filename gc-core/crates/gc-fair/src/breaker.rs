//! A circuit breaker for each resource, so that a resource that does not answer cannot occupy all workers (F1).

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, Target};
use hashbrown::{HashMap, HashSet};

use crate::postponed::Postponed;

/// A request counts as late after this time, unless its resource answers all reads slowly. API servers answer within milliseconds, but a webhook that does not
/// respond delays each request by ten seconds or more.
pub const LATE_AFTER: Duration = Duration::from_millis(500);
/// The timeout of a read of a resource that has not been slow recently. It is short, because each read blocks a worker,
/// and many resources can stop answering at once.
const TIMEOUT_MIN: Duration = Duration::from_secs(2);
/// The request timeout is the duration of the slowest recent request times this factor, so that requests to a slow
/// resource can still succeed.
const TIMEOUT_FACTOR: u32 = 4;
/// How long a slow request is remembered. During this time, it can raise the timeout of its resource and make its
/// object count as slow.
const SLOWNESS_LASTS: Duration = Duration::from_secs(60);
/// After each answer, a resource counts as healthy for this long, and its requests may occupy all workers.
const TRUSTED_FOR: Duration = Duration::from_secs(1);
/// The interval between probe requests to a broken resource.
const PROBE_INTERVAL: Duration = Duration::from_secs(1);
/// How long a namespace must wait after a failed request or an unanswered probe before it sends its own probe.
/// Namespaces need their own probes, because a tenant with many failing objects could take the shared probe every
/// second.
const NAMESPACE_PROBE_INTERVAL: Duration = Duration::from_secs(30);
/// A resource counts as broken if more than this many requests in a row fail quickly. Without this limit, all objects
/// of a large cascade would be retried again and again.
const FAILURES_MAX: u32 = 50;
/// The minimum delay of a postponed item.
const DELAY_MIN: Duration = Duration::from_millis(200);
/// The spacing between the retries of postponed items.
const DELAY_STEP: Duration = Duration::from_millis(1);
/// The minimum time between two warnings about the same resource.
const WARNING_INTERVAL: Duration = Duration::from_secs(60);
/// The maximum number of circuits (one per resource), which no real cluster reaches. Tenants cannot add circuits,
/// because requests only go to resources that discovery returns.
const CIRCUITS_MAX: usize = 10_000;
/// The maximum number of namespaces in [`Circuit::unanswered`]. A full map is cleared, after which all namespaces count
/// as healthy again.
const NAMESPACES_MAX: usize = 10_000;
/// The maximum number of names in [`SlowObjects`]. A full set is cleared.
const SLOW_OBJECTS_MAX: usize = 1_000;
/// An entry in [`Circuit::waiting`] expires if its namespace does not call `admit` again within this time.
const WAITS_FOR: Duration = Duration::from_millis(200);

/// Decides whether a request may be sent, based on how its resource has responded recently.
///
/// | The resource | Reads in flight |
/// |---|---|
/// | is healthy: it has answered within the last second | as many as there are workers |
/// | has not answered within the last second, but is not broken | half of the free workers |
/// | is broken: it hangs, or keeps failing | probes, up to an eighth of the free workers |
///
/// A worker is free unless it waits for a resource that is not healthy. A probe is a request that tests whether a
/// broken resource works again. One is sent each second.
///
/// A resource may seem broken although only the objects of one tenant fail. Therefore, every other namespace may still
/// have one request in flight, for as long as its requests are answered. If the tenant's requests fail quickly
/// instead of hanging, the other namespaces share half of the free workers.
///
/// If a resource has the maximum number of requests in flight, the waiting namespace with the fewest requests in flight
/// sends the next one.
///
/// A write can wait for a webhook, which says nothing about its resource. So only reads are admitted.
///
/// The caller starts at least two more threads than `workers`, so that spare threads remain if a resource hangs while
/// it occupies all workers. If many resources hang at once, one thread is reserved for healthy resources.
///
/// ```
/// use gc_api::{ApiResource, Target};
/// use gc_fair::{Admission, CircuitBreaker, RequestEnd};
/// use std::{sync::Arc, time::Duration};
///
/// let pods = ApiResource {
///     group: "".into(), version: "v1".into(), resource: "pods".into(), kind: "Pod".into(), namespaced: true,
///     ..ApiResource::default()
/// };
/// let pod = Target { resource: Arc::new(pods), namespace: "default".into(), name: "web".into() };
/// let (mut breaker, now) = (CircuitBreaker::new(20), Duration::ZERO);
/// assert_eq!(breaker.admit(&pod, now), Admission::Send);
/// let timed_out = now + Duration::from_secs(2);
/// breaker.finish(&pod, now, timed_out, RequestEnd::Failed);
/// assert!(matches!(breaker.admit(&pod, timed_out), Admission::Postpone { delay, .. } if delay.as_secs() == 1));
/// ```
#[derive(Clone, Debug)]
pub struct CircuitBreaker {
    circuits: HashMap<Arc<ApiResource>, Circuit>,
    workers: usize,
}

/// Whether a request may be sent.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Admission {
    /// Send the request, and report its result with [`CircuitBreaker::finish`] or [`CircuitBreaker::finish_read`].
    Send,
    /// The resource answers, but has the maximum number of requests in flight. Ask again when one of them has ended,
    /// and at least every 100 ms.
    Wait,
    /// Return the item to the queue. The resource does not answer, or too many workers are already waiting for slow
    /// namespaces or for other resources.
    Postpone {
        /// When to try the item again.
        delay: Duration,
        /// Whether to log a warning that the resource is broken. True at most once per minute for each resource.
        should_warn: bool,
    },
}

/// How a request ended.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum RequestEnd {
    /// The server answered with a success, or with a 4xx other than 429.
    Answered,
    /// The server answered with a 429 or a 5xx, or did not answer.
    Failed,
    /// The request was not sent.
    NotSent,
}

/// The state of one resource.
#[derive(Clone, Debug, Default)]
struct Circuit {
    /// The send time and namespace of each request in flight, oldest first.
    in_flight: Vec<(Duration, String)>,
    /// The namespaces that wait to send a request, oldest first, each with the time of its last call of `admit`.
    waiting: Vec<(Duration, String)>,
    answered_at: Option<Duration>,
    /// How long the last read has taken that was answered.
    read_time: Duration,
    /// The number of consecutive failures, not counting late requests.
    failures: u32,
    /// When a failure last marked the resource as broken. Only an answer to a request that was sent since then
    /// shows that the resource works again.
    broken_since: Option<Duration>,
    /// Whether the resource is broken because of a late request, and not only because of quick failures.
    is_unresponsive: bool,
    /// When the next probe may be sent to a broken resource, by any namespace. Until then, only namespaces without a
    /// recent entry in `unanswered` may send a request.
    probe_at: Duration,
    /// For each namespace, when its last request failed or was sent as a probe. The entry is removed when the server
    /// answers a request that the namespace has sent since then.
    unanswered: HashMap<String, Unanswered>,
    /// The number of writes that have failed since one was answered.
    write_failures: u32,
    /// When one of them has last been late, or exceeded [`FAILURES_MAX`]. This is only reported.
    writes_broken_at: Option<Duration>,
    /// The slow objects of each namespace. Each slow read removes the entries older than [`SLOWNESS_LASTS`].
    slow_objects: HashMap<String, SlowObjects>,
    postponed: Postponed,
    warned_at: Option<Duration>,
    /// The duration of the slowest recent request (answered or not), and the time at which the last late request ended.
    /// The value expires `SLOWNESS_LASTS` after that time.
    slowest: Option<(Duration, Duration)>,
}

#[derive(Clone, Copy, Debug, Default)]
struct Unanswered {
    at: Duration,
    /// Whether a request has failed since the entry was added. False if the namespace has only sent probes.
    has_failed: bool,
}

/// The objects of one namespace and resource whose last read took [`TIMEOUT_MIN`] or longer.
#[derive(Clone, Debug, Default)]
struct SlowObjects {
    names: HashSet<String>,
    /// If one of these objects is being read, when that request was sent.
    read_sent_at: Option<Duration>,
    ended_at: Duration,
    postponed: Postponed,
}

impl CircuitBreaker {
    /// Creates a circuit breaker for this number of workers.
    pub fn new(workers: usize) -> CircuitBreaker {
        CircuitBreaker { circuits: HashMap::new(), workers: workers.max(1) }
    }

    /// Like [`CircuitBreaker::admit`], for a read. Report its result with [`CircuitBreaker::finish_read`].
    ///
    /// A tenant can store objects that take the API server seconds of CPU time to read, and name them in thousands of
    /// owner references. So only one such read may be in flight per namespace and resource.
    pub fn admit_read(&mut self, target: &Target, now: Duration) -> Admission {
        if let Some(slow) = self.slow_object(target).filter(|slow| slow.read_sent_at.is_some()) {
            return postpone_quietly(&mut slow.postponed, now);
        }
        let admission = self.admit(target, now);
        if let Some(slow) = self.slow_object(target).filter(|_| admission == Admission::Send) {
            slow.read_sent_at = Some(now);
        }
        admission
    }

    /// Like [`CircuitBreaker::finish`], for a write. Its duration and its failure restrict no reads.
    pub fn finish_write(&mut self, target: &Target, sent_at: Duration, now: Duration, end: RequestEnd) {
        let circuit = self.circuit(&target.resource);
        if end == RequestEnd::Failed {
            circuit.write_failures = circuit.write_failures.saturating_add(1);
            if sent_at + LATE_AFTER <= now || FAILURES_MAX < circuit.write_failures {
                circuit.writes_broken_at = Some(now);
            }
            return;
        }
        if end == RequestEnd::Answered {
            circuit.write_failures = 0;
            circuit.writes_broken_at = None;
        }
        circuit.finish(&target.namespace, sent_at, now, end);
    }

    /// The number of requests in flight to resources that are not healthy.
    fn untrusted_requests(&self, now: Duration) -> usize {
        let untrusted = self.circuits.values().filter(|circuit| !circuit.is_trusted(now));
        untrusted.map(|circuit| circuit.in_flight.len()).sum()
    }

    fn slow_object(&mut self, target: &Target) -> Option<&mut SlowObjects> {
        let slow = self.circuits.get_mut(&target.resource)?.slow_objects.get_mut(&target.namespace)?;
        slow.names.contains(&target.name).then_some(slow)
    }

    /// Decides whether a request for `target` may be sent now.
    pub fn admit(&mut self, target: &Target, now: Duration) -> Admission {
        let workers = self.workers;
        let namespace = target.namespace.as_str();
        let is_broken =
            self.circuits.get(&target.resource).is_some_and(|circuit| circuit.is_broken_for(namespace, now));
        let occupied = self.untrusted_requests(now);
        let free = workers.saturating_sub(occupied);
        let circuit = self.circuit(&target.resource);
        let in_flight = circuit.in_flight.len();
        if !is_broken {
            if workers < occupied && in_flight == 0 && !circuit.is_trusted(now) {
                // Many resources may have stopped answering at once. Reserve the last thread for healthy resources.
                let (delay, should_warn) = circuit.postpone(now);
                return Admission::Postpone { delay, should_warn };
            }
            let has_place = match circuit.is_trusted(now) {
                true => in_flight + circuit.waiting_before(namespace, now) < workers,
                false => circuit.competing_requests(namespace) < (free / 2).max(1),
            };
            if !has_place && circuit.broken_since.is_some() && !circuit.has_answered_lately(now) {
                // This namespace has not failed, but others have, so the requests in flight will probably fail too.
                // Postpone the item instead of blocking a worker until they end.
                return Admission::Postpone { delay: DELAY_MIN, should_warn: false };
            }
            return circuit.send_if(has_place, namespace, now);
        }
        // Limit each broken resource to a share of the free workers, so that some remain for healthy resources.
        let is_below_share = |taken: usize, divisor: usize| occupied == 0 || taken < free / divisor;
        let own = circuit.unanswered.get(namespace).filter(|it| now < it.at + NAMESPACE_PROBE_INTERVAL);
        if circuit.probe_at <= now && is_below_share(in_flight, 8) {
            circuit.probe_at = now + PROBE_INTERVAL;
        } else if own.is_some_and(|it| !it.has_failed && now < it.at + LATE_AFTER) {
            // This namespace's probe is in flight and may succeed soon. So retry after the minimum delay, ahead of the
            // items of failing namespaces.
            return Admission::Postpone { delay: DELAY_MIN, should_warn: false };
        } else if !is_below_share(circuit.competing_requests(namespace), 2) || own.is_some() {
            let (delay, should_warn) = circuit.postpone(now);
            return Admission::Postpone { delay, should_warn };
        }
        circuit.add_unanswered(namespace, now, false);
        circuit.send_if(true, namespace, now)
    }

    /// Whether several namespaces send requests to `resource`, or wait to do so. If so, the caller should wake all
    /// waiting threads when a request begins or ends, because it does not know which namespace may send next.
    pub fn is_contended(&self, resource: &ApiResource) -> bool {
        self.circuits.get(resource).is_some_and(|circuit| {
            let mut namespaces =
                circuit.in_flight.iter().chain(&circuit.waiting).map(|(_, namespace)| namespace);
            namespaces.next().is_some_and(|first| namespaces.any(|other| other != first))
        })
    }

    /// The timeout of a read that is sent now.
    pub fn response_timeout(&self, resource: &ApiResource, now: Duration) -> Duration {
        let slowest = self.circuits.get(resource).map_or(Duration::ZERO, |circuit| circuit.slowest(now));
        slowest.saturating_mul(TIMEOUT_FACTOR).max(TIMEOUT_MIN)
    }

    /// Postpones an item that was waiting for the result of another worker's request to `resource`. Call this when that
    /// request is late. Returns the delay, and whether to log a warning.
    pub fn postpone(&mut self, resource: &Arc<ApiResource>, now: Duration) -> (Duration, bool) {
        self.circuit(resource).postpone(now)
    }

    /// Like [`CircuitBreaker::finish`], for a read.
    pub fn finish_read(&mut self, target: &Target, sent_at: Duration, now: Duration, end: RequestEnd) {
        let slow_objects = &mut self.circuit(&target.resource).slow_objects;
        if let Some(slow) = slow_objects.get_mut(&target.namespace) {
            slow.read_sent_at.take_if(|at| *at == sent_at);
            slow.names.remove(&target.name);
        }
        if sent_at + TIMEOUT_MIN <= now {
            slow_objects.retain(|_, slow| now < slow.ended_at + SLOWNESS_LASTS);
            let slow = slow_objects.entry_ref(&target.namespace).or_default();
            if SLOW_OBJECTS_MAX <= slow.names.len() {
                slow.names.clear();
            }
            slow.names.insert(target.name.clone());
            slow.ended_at = now;
        }
        if end == RequestEnd::Answered {
            self.circuit(&target.resource).read_time = now.saturating_sub(sent_at);
        }
        self.finish(target, sent_at, now, end);
    }

    /// The time after which a read of `resource` counts as late.
    pub fn late_after(&self, resource: &ApiResource) -> Duration {
        self.circuits.get(resource).map_or(LATE_AFTER, Circuit::late_after)
    }

    /// Records the result of the request for `target` that was sent at `sent_at`.
    pub fn finish(&mut self, target: &Target, sent_at: Duration, now: Duration, end: RequestEnd) {
        let Some(circuit) = self.circuits.get_mut(&target.resource) else { return };
        circuit.finish(&target.namespace, sent_at, now, end);
        let took = now.saturating_sub(sent_at);
        if LATE_AFTER <= took && end != RequestEnd::NotSent {
            circuit.slowest = Some((took.max(circuit.slowest(now)), now));
        }
    }

    /// Clears all state except the requests in flight. Call this when a different API server may be responding, for
    /// example after a lost connection.
    pub fn reset(&mut self) {
        for circuit in self.circuits.values_mut() {
            *circuit = Circuit { in_flight: std::mem::take(&mut circuit.in_flight), ..Circuit::default() };
        }
    }

    /// The number of broken resources.
    pub fn broken_len(&self, now: Duration) -> usize {
        self.circuits.values().filter(|circuit| circuit.is_broken(now)).count()
    }

    /// The number of broken resources, without those whose last failure is older than `age_max`. A resource stays broken
    /// until it answers, and the objects that needed it may be gone. A resource also counts while its writes keep failing.
    ///
    /// ```
    /// # use gc_api::Target;
    /// # use gc_fair::{CircuitBreaker, RequestEnd};
    /// # use std::time::Duration;
    /// let object = Target { resource: Default::default(), namespace: "default".into(), name: "web".into() };
    /// let (mut breaker, s) = (CircuitBreaker::new(20), Duration::from_secs);
    /// breaker.admit(&object, s(0));
    /// breaker.finish(&object, s(0), s(2), RequestEnd::Failed);
    /// assert_eq!([62, 63].map(|now| breaker.recently_broken_len(s(now), s(60))), [1, 0]);
    /// ```
    pub fn recently_broken_len(&self, now: Duration, age_max: Duration) -> usize {
        let has_failed = |it: &Circuit| it.broken_since.is_some_and(|at| now.saturating_sub(at) <= age_max);
        let writes_fail = |it: &Circuit| it.writes_broken_at.is_some_and(|at| now < at + SLOWNESS_LASTS);
        self.circuits
            .values()
            .filter(|it| has_failed(it) || writes_fail(it) || it.has_late_request(now))
            .count()
    }

    fn circuit(&mut self, resource: &Arc<ApiResource>) -> &mut Circuit {
        if CIRCUITS_MAX <= self.circuits.len() && !self.circuits.contains_key(resource) {
            // Evicting idle circuits is harmless: if a resource is broken, its next few requests show that again.
            self.circuits.retain(|_, circuit| !circuit.in_flight.is_empty());
        }
        self.circuits.entry(Arc::clone(resource)).or_default()
    }
}

impl Circuit {
    fn is_trusted(&self, now: Duration) -> bool {
        self.has_answered_lately(now) && !self.is_broken(now)
    }

    /// The number of requests in flight, for deciding whether `namespace` may send one more. If `namespace` has none in
    /// flight, each other namespace counts as only one request, so that one tenant's slow requests do not block other
    /// tenants (F2).
    fn competing_requests(&self, namespace: &str) -> usize {
        let namespaces: HashSet<&str> = self.in_flight.iter().map(|(_, it)| it.as_str()).collect();
        if namespaces.contains(namespace) { self.in_flight.len() } else { namespaces.len() }
    }

    /// The number of waiting namespaces that have priority over `namespace`: they have fewer requests in flight, or as
    /// many and have waited longer.
    fn waiting_before(&self, namespace: &str, now: Duration) -> usize {
        let in_flight = |namespace: &str| self.in_flight.iter().filter(|(_, it)| it == namespace).count();
        let own_place = self.waiting.iter().position(|(_, it)| it == namespace).unwrap_or(usize::MAX);
        let waiting = self.waiting.iter().enumerate().filter(|(_, (at, _))| now < *at + WAITS_FOR);
        let own = (in_flight(namespace), own_place);
        waiting.filter(|(place, (_, it))| (in_flight(it), *place) < own).count()
    }

    fn has_answered_lately(&self, now: Duration) -> bool {
        self.answered_at.is_some_and(|at| now.saturating_sub(at) <= TRUSTED_FOR)
    }

    /// The duration of the slowest recent request, or zero if no recent request was late.
    fn slowest(&self, now: Duration) -> Duration {
        let (took, ended_at) = self.slowest.unwrap_or_default();
        if now.saturating_sub(ended_at) < SLOWNESS_LASTS { took } else { Duration::ZERO }
    }

    /// Whether the resource is broken. A late request makes the resource broken even before the request ends, because
    /// waiting for its timeout could take a minute.
    fn is_broken(&self, now: Duration) -> bool {
        self.broken_since.is_some() || self.has_late_request(now)
    }

    /// Whether the resource counts as broken for requests in `namespace`. Requests that fail quickly occupy no workers,
    /// so they only restrict the namespaces that sent them (F2).
    fn is_broken_for(&self, namespace: &str, now: Duration) -> bool {
        self.is_unresponsive
            || self.has_late_request(now)
            || self.broken_since.is_some() && self.has_failed_in(namespace)
    }

    fn has_failed_in(&self, namespace: &str) -> bool {
        self.unanswered.get(namespace).is_some_and(|it| it.has_failed)
    }

    /// If each read waits in the queue of a priority level, a slow one is no sign of a hang. Workers wait for a read until
    /// it is late, so the upper limit keeps a tenant with slow objects from occupying them for long (F2).
    fn late_after(&self) -> Duration {
        self.read_time.saturating_mul(2).clamp(LATE_AFTER, TIMEOUT_MIN)
    }

    fn has_late_request(&self, now: Duration) -> bool {
        self.in_flight.first().is_some_and(|(sent_at, _)| {
            self.late_after() <= now.saturating_sub(*sent_at)
                && self.answered_at.is_none_or(|at| at < *sent_at)
        })
    }

    fn add_unanswered(&mut self, namespace: &str, now: Duration, has_failed: bool) {
        if NAMESPACES_MAX <= self.unanswered.len() {
            self.unanswered.clear();
        }
        let entry = self.unanswered.entry_ref(namespace).or_default();
        *entry = Unanswered { at: now, has_failed: entry.has_failed || has_failed };
    }

    fn send_if(&mut self, may_send: bool, namespace: &str, now: Duration) -> Admission {
        self.waiting.retain(|(at, it)| now < *at + WAITS_FOR && !(may_send && it == namespace));
        if !may_send {
            match self.waiting.iter_mut().find(|(_, it)| it == namespace) {
                Some((at, _)) => *at = now,
                None => self.waiting.push((now, namespace.to_owned())),
            }
            return Admission::Wait;
        }
        self.in_flight.push((now, namespace.to_owned()));
        Admission::Send
    }

    /// How long ago the oldest request in flight became late. Zero if none is late.
    fn late_for(&self, now: Duration) -> Duration {
        let oldest = self.in_flight.first();
        oldest.map_or(Duration::ZERO, |(sent_at, _)| now.saturating_sub(*sent_at + self.late_after()))
    }

    fn postpone(&mut self, now: Duration) -> (Duration, bool) {
        // Requests that hang can keep the next probe from being sent, so `probe_at` may lie in the past. The delay grows
        // with their age: a short stall costs little time, and a long one little CPU.
        let delay_min = self.late_for(now).clamp(DELAY_MIN, PROBE_INTERVAL);
        let returns_at = self.postponed.next(self.probe_at.max(now + delay_min), DELAY_STEP);
        let should_warn =
            self.is_broken(now) && self.warned_at.is_none_or(|at| WARNING_INTERVAL <= now.saturating_sub(at));
        if should_warn {
            self.warned_at = Some(now);
        }
        (returns_at.saturating_sub(now), should_warn)
    }

    fn finish(&mut self, namespace: &str, sent_at: Duration, now: Duration, end: RequestEnd) {
        if let Some(place) = self.in_flight.iter().position(|(at, it)| *at == sent_at && it == namespace) {
            self.in_flight.remove(place);
        }
        let is_late = LATE_AFTER <= now.saturating_sub(sent_at);
        if end == RequestEnd::Failed {
            self.add_unanswered(namespace, now, true);
        }
        match end {
            RequestEnd::NotSent => {}
            RequestEnd::Answered => self.answered(namespace, sent_at, now),
            RequestEnd::Failed if !is_late && self.failures < FAILURES_MAX => self.failures += 1,
            // The resource has answered other requests since this one was sent, so the failure is specific to this
            // object.
            RequestEnd::Failed if self.answered_at.is_some_and(|at| sent_at < at) => {}
            RequestEnd::Failed => {
                self.broken_since = Some(now);
                self.is_unresponsive |= is_late;
                self.probe_at = now + PROBE_INTERVAL;
            }
        }
    }

    fn answered(&mut self, namespace: &str, sent_at: Duration, now: Duration) {
        if self.unanswered.get(namespace).is_some_and(|it| it.at <= sent_at) {
            self.unanswered.remove(namespace);
        }
        self.answered_at = Some(now);
        self.failures = 0;
        if self.broken_since.is_none_or(|since| since <= sent_at) {
            (self.broken_since, self.is_unresponsive) = (None, false);
            self.unanswered.clear();
            self.probe_at = Duration::ZERO;
            self.postponed = Postponed::default();
        }
    }
}

fn postpone_quietly(postponed: &mut Postponed, now: Duration) -> Admission {
    Admission::Postpone { delay: postponed.delay(now, DELAY_MIN, DELAY_STEP), should_warn: false }
}
