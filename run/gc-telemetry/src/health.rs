//! The health checks. They report whether the event loop and the workers make progress, whether garbage collection is
//! running, and which kinds have not been listed yet.
//!
//! The event loop calls [`Health::beat`], and the HTTP server calls [`Health::livez`] and [`Health::readyz`]. Locks are
//! held only for microseconds, so the event loop and the HTTP server do not delay each other.

use std::collections::BTreeMap;
use std::fmt::Write as _;
use std::sync::{Mutex, MutexGuard};
use std::time::{Duration, Instant};

use gc_api::list_names;
use gc_client::ApiResource;
use gc_threads::lock;

use crate::account::{Account, WriteAccess};
use crate::problems::{Problem, Problems, current_time};

/// After this time without a heartbeat, the event loop is considered stuck, and `/livez` and `/readyz` fail. The loop
/// normally sends a heartbeat every second, and restarting the process loses no work (S6).
const BEAT_LIMIT: Duration = Duration::from_secs(60);

/// The same for workers that are busy and end no request. One request can take minutes with all its timeouts.
const WORKERS_STUCK_LIMIT: Duration = Duration::from_secs(600);

/// The maximum number of kind names in a response, to keep probe messages short. If all aggregated APIs are down,
/// hundreds of kinds can fail to list.
const NAMED_KINDS_MAX: usize = 20;

/// The health state of one daemon, shared between its threads.
#[derive(Debug)]
pub struct Health {
    last_beat: Mutex<Instant>,
    workers_stuck_for: Mutex<Duration>,
    state: Mutex<State>,
    account: Mutex<Account>,
}

/// The health information that the event loop maintains.
#[derive(Debug, Default)]
pub struct State {
    /// Why the daemon is not collecting garbage, or `None` if it is collecting.
    pub not_ready: Option<String>,
    /// When garbage collection first started.
    ready_since: Option<Instant>,
    /// Describes a shortage of threads or file descriptors that leaves some kinds unwatched. A shortage makes the
    /// daemon unready, because only the operator can fix it.
    pub shortage: Option<String>,
    /// Whether the API server has stopped answering. The daemon is then unready, although it has not paused yet.
    pub is_server_silent: bool,
    /// Whether `--controllers` leaves out the garbage collector.
    pub is_collector_off: bool,
    /// The watched kinds by `resource.group`.
    kinds: BTreeMap<String, Kind>,
    /// Kinds that are defined (for example by a CRD) but not served, each with the time when this was first noticed.
    missing: Vec<(String, String)>,
    /// The number of owners whose Orphan deletion is blocked, and the kinds that must be listed to unblock them.
    pub waiting_owners: (usize, Vec<String>),
    /// The number of malformed objects, and the names of some of them. They are never deleted.
    pub malformed: (usize, Vec<String>),
    /// A message that says who the leader is, or `Err` if there is no leader. `None` without leader election. A
    /// standby instance is ready, because it can take over.
    pub leader: Option<Result<String, Failure>>,
    is_standby: bool,
    is_dry_run: bool,
    /// The kinds whose watch cache is stalled, each with the time when this was first noticed.
    stalled: BTreeMap<String, String>,
    /// The group versions whose discovery fails.
    unavailable: BTreeMap<String, Problem>,
}

/// The reason why a check fails, as the health pages show it.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure(pub String);

/// The health fields of `/status`.
pub struct Summary {
    /// Why `/readyz` fails; empty if it succeeds.
    pub not_ready: String,
    pub(crate) leader: Option<String>,
    /// The kinds that cannot be listed or watched.
    pub failing_kinds: Problems,
    pub(crate) malformed_objects: Problems,
}

/// A watched kind.
#[derive(Debug)]
struct Kind {
    resource: ApiResource,
    /// Whether the initial list of the kind has completed.
    is_listed: bool,
    /// When `is_listed` was last set, or when the watch last began to fail or recovered.
    since: String,
    /// Why the kind cannot be listed or watched. Empty if no error is known.
    error: String,
}

impl Health {
    /// Creates the initial health state: alive, but not ready.
    pub fn new(now: Instant) -> Health {
        let state = State { not_ready: Some("starting".to_owned()), ..State::default() };
        Health {
            last_beat: Mutex::new(now),
            workers_stuck_for: Mutex::default(),
            state: Mutex::new(state),
            account: Mutex::default(),
        }
    }

    /// Locks the state, to read or set its fields.
    pub fn state(&self) -> MutexGuard<'_, State> {
        lock(&self.state)
    }

    pub(crate) fn account(&self) -> MutexGuard<'_, Account> {
        lock(&self.account)
    }

    /// Records a heartbeat. The event loop calls this at least once a second, even when it is idle.
    pub fn beat(&self, now: Instant) {
        let mut last = lock(&self.last_beat);
        *last = now.max(*last);
    }

    /// Records how long workers have been busy without ending a request or an attempt.
    pub fn set_workers_stuck_for(&self, time: Duration) {
        *lock(&self.workers_stuck_for) = time;
    }

    /// Records that garbage collection has started or resumed.
    pub fn set_ready(&self) {
        let mut state = self.state();
        state.not_ready = None;
        state.ready_since.get_or_insert_with(Instant::now);
    }

    /// When garbage collection first started.
    pub fn ready_since(&self) -> Option<Instant> {
        self.state().ready_since
    }

    /// Records why the daemon is not collecting garbage, such as `waiting for the first lists` or `stopping`.
    pub fn set_not_ready(&self, reason: &str) {
        self.state().not_ready = Some(reason.to_owned());
    }

    /// Records that this instance runs with `--dry-run`.
    pub fn set_dry_run(&self) {
        self.state().is_dry_run = true;
    }

    /// Whether this instance runs with `--dry-run`, so that it neither deletes nor keeps anything.
    pub fn is_dry_run(&self) -> bool {
        self.state().is_dry_run
    }

    /// Records whether this instance waits to become the leader.
    pub fn set_standby(&self, is_standby: bool) {
        self.state().is_standby = is_standby;
    }

    pub(crate) fn is_standby(&self) -> bool {
        self.state().is_standby
    }

    /// Sets the kinds, given as `resource.group`, for which the API server's watch cache is stalled.
    pub fn set_stalled_kinds<'k>(&self, kinds: impl IntoIterator<Item = &'k str>) {
        let mut state = self.state();
        let mut before = std::mem::take(&mut state.stalled);
        let with_time = |kind: &str| (kind.to_owned(), before.remove(kind).unwrap_or_else(current_time));
        state.stalled = kinds.into_iter().map(with_time).collect();
    }

    /// Sets the group versions whose discovery fails, each with its error.
    pub fn set_unavailable_apis(&self, failed: &[(String, String)]) {
        let mut state = self.state();
        let mut before = std::mem::take(&mut state.unavailable);
        for (version, error) in failed {
            let since = before.remove(version).map_or_else(current_time, |problem| problem.since);
            let message = format!(
                "this API is unavailable ({error}), which can keep every deleted namespace terminating; to find its \
                 server, run: kubectl get apiservices"
            );
            let problem = Problem::of(&format!("all kinds of {version}"), message);
            state.unavailable.insert(version.clone(), Problem { since, ..problem });
        }
    }

    pub(crate) fn stalled_len(&self) -> usize {
        self.state().stalled.len()
    }

    /// Records whether the objects of a watched kind have been listed. Until they are, the daemon is degraded: it
    /// collects garbage only among the other kinds.
    pub fn set_kind_listed(&self, resource: &ApiResource, is_listed: bool) {
        let kind =
            Kind { resource: resource.clone(), is_listed, since: current_time(), error: String::new() };
        self.state().kinds.insert(resource.to_string(), kind);
    }

    /// Records why a kind, given as `resource.group`, cannot be listed.
    pub fn set_kind_error(&self, kind: &str, error: &str) {
        if let Some(kind) = self.state().kinds.get_mut(kind) {
            error.clone_into(&mut kind.error);
        }
    }

    /// The first kind, as `resource.group`, that cannot be listed, and the reason.
    pub fn first_list_error(&self) -> Option<(String, String)> {
        let state = self.state();
        let (name, kind) = state.kinds.iter().find(|(_, kind)| !kind.is_listed && !kind.error.is_empty())?;
        Some((name.clone(), kind.error.clone()))
    }

    /// The watched kinds, and whether their objects have been listed.
    pub(crate) fn kinds(&self) -> Vec<(ApiResource, bool)> {
        self.state().kinds.values().map(|kind| (kind.resource.clone(), kind.is_listed)).collect()
    }

    /// Removes a kind, given as `resource.group`, that is no longer served.
    pub fn forget_kind(&self, kind: &str) {
        self.state().kinds.remove(kind);
    }

    /// Sets the kinds, given as `resource.group`, that are defined but not served. `/readyz` reports them as not listed.
    pub fn set_missing_kinds(&self, kinds: &[String]) {
        let mut state = self.state();
        if state.missing.iter().map(|(kind, _)| kind).ne(kinds) {
            let before = std::mem::take(&mut state.missing);
            let since =
                |kind| before.iter().find(|(it, _)| it == kind).map_or_else(current_time, |it| it.1.clone());
            state.missing = kinds.iter().map(|kind| (kind.clone(), since(kind))).collect();
        }
    }

    /// Sets or clears the watch error of each kind that has been listed. `errors` is keyed by `resource.group`.
    /// `/readyz` ignores watch errors, because all watches fail briefly when the API server restarts.
    pub fn set_watch_errors(&self, errors: &BTreeMap<String, String>) {
        for (name, kind) in self.state().kinds.iter_mut().filter(|(_, kind)| kind.is_listed) {
            let error = errors.get(name).cloned().unwrap_or_default();
            if kind.error.is_empty() != error.is_empty() {
                kind.since = current_time();
            }
            kind.error = error;
        }
    }

    /// The response of `/livez` and the older `/healthz`. If it fails, the process should be restarted.
    pub fn livez(&self, now: Instant) -> Report {
        let silence = now.saturating_duration_since(*lock(&self.last_beat));
        let stuck = format!("no progress for {} s", silence.as_secs());
        let result = if silence < BEAT_LIMIT { Ok(String::new()) } else { Err(Failure(stuck)) };
        // `ping` always succeeds. kube-controller-manager has it, too.
        let ping = Check { name: "ping", result: Ok(String::new()) };
        let mut checks = vec![ping, Check { name: "event-loop", result }];
        let stuck_for = *lock(&self.workers_stuck_for);
        if WORKERS_STUCK_LIMIT <= stuck_for {
            let result = Err(Failure(format!("no progress for {} s", stuck_for.as_secs())));
            checks.push(Check { name: "workers", result });
        }
        Report { checks, failed_code: 500 }
    }

    /// The response of `/readyz`. It fails if `/livez` does, garbage collection is not running, the API
    /// server is silent, the process lacks threads or file descriptors, more than half of the kinds are unlisted, or
    /// there is no leader.
    pub fn readyz(&self, now: Instant) -> Report {
        let write_access = self.account().write_access.clone();
        let state = self.state();
        let denial = match &write_access {
            Some(WriteAccess::Denied(message)) if !state.is_dry_run => Some(message.as_str()),
            _ => None,
        };
        let result = match (&state.not_ready, &state.shortage) {
            (Some(reason), _) | (None, Some(reason)) => Err(Failure(reason.clone())),
            (None, None) if state.is_server_silent => Err(Failure("the API server does not answer".into())),
            (None, None) => check_kinds(&state).map(|remark| with_denial(remark, denial)),
        };
        let mut checks = self.livez(now).checks;
        checks.push(Check { name: work_check_name(&state), result });
        checks.extend(state.leader.clone().map(|result| Check { name: "leader-election", result }));
        if let (count @ 1.., names) = &state.malformed {
            let objects = if *count == 1 { "object is" } else { "objects are" };
            let names = list_names(names, *count, names.len());
            let effect = if state.is_dry_run { "would never be deleted" } else { "never deleted" };
            let result = Ok(format!("{count} {objects} malformed and {effect}: {names}"));
            checks.push(Check { name: "objects", result });
        }
        Report { checks, failed_code: 503 }
    }

    /// The health fields of `/status`.
    pub fn status(&self, now: Instant) -> Summary {
        let failed = self.readyz(now).checks.into_iter().find_map(|check| check.result.err());
        let state = self.state();
        let failing = state.kinds.iter().filter(|(_, kind)| !kind.is_listed || !kind.error.is_empty());
        let failing = failing.map(|(name, kind)| {
            let message = match (kind.is_listed, &kind.error) {
                (true, error) => format!("has been listed, but changes are not received: {error}"),
                (false, error) if error.is_empty() => "is being listed".to_owned(),
                (false, error) => error.clone(),
            };
            Problem { since: kind.since.clone(), ..Problem::of(name, message) }
        });
        let missing = state.missing.iter().map(|(name, since)| {
            let message = "is defined, but the API server does not serve it".to_owned();
            Problem { since: since.clone(), ..Problem::of(name, message) }
        });
        let stalled = state.stalled.iter().map(|(name, since)| {
            let message =
                "changes are not received, because the API server's watch cache is stalled".to_owned();
            Problem { since: since.clone(), ..Problem::of(name, message) }
        });
        let unavailable = state.unavailable.values();
        let missing = missing.filter(|kind| unavailable.clone().all(|api| api.name != kind.name));
        let failing: Vec<Problem> =
            unavailable.clone().cloned().chain(failing).chain(missing).chain(stalled).collect();
        let effect = if state.is_dry_run { "would never be deleted" } else { "is never deleted" };
        let message = format!("{effect}, because its metadata cannot be read in full");
        let (malformed_count, names) = &state.malformed;
        let malformed = names.iter().map(|name| Problem::of(name, message.clone()));
        Summary {
            not_ready: failed.map(|Failure(reason)| reason).unwrap_or_default(),
            leader: state.leader.clone().map(|leader| leader.unwrap_or_else(|Failure(nobody)| nobody)),
            failing_kinds: Problems::new(failing.len(), failing),
            malformed_objects: Problems::new(*malformed_count, malformed),
        }
    }
}

/// Users turn off the built-in collector when they read `collecting ok`. A remark would not do, because strangers get
/// no remarks.
fn work_check_name(state: &State) -> &'static str {
    match (state.is_dry_run, state.is_collector_off) {
        (true, _) => "dry-run",
        (false, true) => "other-controllers",
        (false, false) => "collecting",
    }
}

/// Puts a missing permission before `remark`. The check still passes, because the account may have other permissions.
fn with_denial(remark: String, denial: Option<&str>) -> String {
    match denial {
        None => remark,
        Some(denial) if remark.is_empty() => format!("degraded: {denial}"),
        Some(denial) => format!("degraded: {denial}, {remark}"),
    }
}

/// Reports the kinds that have not been listed, and the owners that wait for these lists. Fails if more than half of
/// all kinds are unlisted.
fn check_kinds(state: &State) -> Result<String, Failure> {
    let mut kinds: BTreeMap<&str, bool> =
        state.kinds.iter().map(|(name, kind)| (name.as_str(), kind.is_listed)).collect();
    kinds.extend(state.missing.iter().map(|(kind, _)| (kind.as_str(), false)));
    let not_listed: Vec<&str> =
        kinds.iter().filter(|(_, is_listed)| !**is_listed).map(|(kind, _)| *kind).collect();
    let count = not_listed.len();
    let named = list_names(not_listed, count, NAMED_KINDS_MAX);
    if 0 < count && kinds.len() < 2 * count {
        return Err(Failure(format!("{count} of {} kinds are not listed: {named}", kinds.len())));
    }
    let (owners, awaited) = &state.waiting_owners;
    let owners = if state.is_standby || state.is_dry_run { 0 } else { *owners };
    let awaited = awaited.join(" and ");
    let waiting = match owners {
        0 => None,
        1 => Some(format!("1 owner being orphaned waits for {awaited}")),
        _ => Some(format!("{owners} owners being orphaned wait for {awaited}")),
    };
    let plural = if count == 1 { "" } else { "s" };
    let degraded = (0 < count).then(|| format!("degraded: {count} kind{plural} not listed: {named}"));
    Ok(waiting.into_iter().chain(degraded).collect::<Vec<_>>().join(", "))
}

/// The response to a health check.
pub struct Report {
    checks: Vec<Check>,
    failed_code: u16,
}

struct Check {
    name: &'static str,
    /// `Ok` with a remark, which is often empty, or `Err` with the reason of the failure.
    result: Result<String, Failure>,
}

impl Report {
    /// The HTTP status: 200 if all checks pass. Otherwise 500 for liveness (restart the process) or 503 for readiness.
    pub fn code(&self) -> u16 {
        if self.checks.iter().all(|check| check.result.is_ok()) { 200 } else { self.failed_code }
    }

    /// Whether a check has failed or has a remark.
    pub fn has_reasons(&self) -> bool {
        self.checks.iter().any(|check| check.result != Ok(String::new()))
    }

    /// Removes remarks and failure reasons, which can contain object names. Clients can read the health checks without
    /// authentication.
    #[must_use]
    pub fn without_reasons(mut self) -> Report {
        for Check { result, .. } in &mut self.checks {
            *result =
                if result.is_ok() { Ok(String::new()) } else { Err(Failure("reason withheld".to_owned())) };
        }
        self
    }

    /// The response body: `ok` followed by any remarks, or one line per check if a check fails or the request has
    /// `?verbose`. The lines look like those of kube-controller-manager, but include the reason for each failure.
    pub fn body(&self, endpoint: &str, verbose: bool) -> String {
        let passed = self.code() == 200;
        if passed && !verbose {
            let remarks = self.checks.iter().filter_map(|check| check.result.as_ref().ok());
            let remarks = remarks.filter(|remark| !remark.is_empty());
            return std::iter::once("ok").chain(remarks.map(String::as_str)).collect::<Vec<_>>().join(", ");
        }
        let mut body = String::new();
        for Check { name, result } in &self.checks {
            let _ = match result {
                Ok(remark) if remark.is_empty() => writeln!(body, "[+]{name} ok"),
                Ok(remark) => writeln!(body, "[+]{name} ok, {remark}"),
                Err(Failure(reason)) => writeln!(body, "[-]{name} failed: {reason}"),
            };
        }
        body + endpoint + " check " + if passed { "passed\n" } else { "failed\n" }
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use expect_test::expect;

    fn kind(name: &str) -> ApiResource {
        let (resource, group) = name.split_once('.').unwrap_or((name, ""));
        ApiResource { resource: resource.into(), group: group.into(), ..ApiResource::default() }
    }

    /// A `Health` that is ready and watches these kinds. Each `bool` says whether the kind has been listed.
    fn ready(kinds: &[(&str, bool)]) -> Health {
        let health = Health::new(Instant::now());
        health.set_ready();
        kinds.iter().for_each(|(name, is_listed)| health.set_kind_listed(&kind(name), *is_listed));
        health
    }

    /// The responses of `/livez` and `/readyz`, with and without `?verbose`.
    fn responses(health: &Health, now: Instant) -> String {
        let mut actual = String::new();
        for (endpoint, report) in [("livez", health.livez(now)), ("readyz", health.readyz(now))] {
            let [brief, verbose] =
                [false, true].map(|verbose| report.body(endpoint, verbose).trim_end().replace('\n', " | "));
            actual += &format!("/{endpoint} {}: {brief}\n/{endpoint}?verbose: {verbose}\n", report.code());
        }
        actual
    }

    #[test]
    fn o3_readyz_names_kinds_that_orphaned_owners_wait_for() {
        let health = ready(&[("pods", true)]);
        health.set_missing_kinds(&["gadgets.example.com".to_owned()]);
        health.state().waiting_owners = (2, vec!["gadgets.example.com".to_owned()]);
        expect!["ok, 2 owners being orphaned wait for gadgets.example.com, degraded: 1 kind not listed: gadgets.example.com"]
            .assert_eq(&health.readyz(Instant::now()).body("readyz", false));
    }

    #[test]
    fn r2_live_but_not_ready_during_start() {
        let start = Instant::now();
        let health = Health::new(start);
        health.set_not_ready("waiting for the first lists of 3 kinds");
        expect![[r#"
            /livez 200: ok
            /livez?verbose: [+]ping ok | [+]event-loop ok | livez check passed
            /readyz 503: [+]ping ok | [+]event-loop ok | [-]collecting failed: waiting for the first lists of 3 kinds | readyz check failed
            /readyz?verbose: [+]ping ok | [+]event-loop ok | [-]collecting failed: waiting for the first lists of 3 kinds | readyz check failed
        "#]].assert_eq(&responses(&health, start + Duration::from_secs(59)));
    }

    #[test]
    fn s4_ready_after_collection_starts() {
        expect![[r#"
            /livez 200: ok
            /livez?verbose: [+]ping ok | [+]event-loop ok | livez check passed
            /readyz 200: ok
            /readyz?verbose: [+]ping ok | [+]event-loop ok | [+]collecting ok | readyz check passed
        "#]]
        .assert_eq(&responses(&ready(&[]), Instant::now()));
    }

    #[test]
    fn r2_not_ready_but_live_while_server_is_silent() {
        let health = ready(&[]);
        health.state().is_server_silent = true;
        assert_eq!(health.readyz(Instant::now()).code(), 503);
        assert_eq!(health.livez(Instant::now()).code(), 200);
        assert_eq!(health.status(Instant::now()).not_ready, "the API server does not answer");
    }

    #[test]
    fn s3_readyz_names_degraded_kinds() {
        let health =
            ready(&[("widgets.example.com", false), ("pods", false), ("jobs.batch", false), ("pods", true)]);
        // This leaves two kinds, one of them unlisted. The daemon stays ready, because that is not more than half.
        health.forget_kind("jobs.batch");
        expect![[r#"
            /livez 200: ok
            /livez?verbose: [+]ping ok | [+]event-loop ok | livez check passed
            /readyz 200: ok, degraded: 1 kind not listed: widgets.example.com
            /readyz?verbose: [+]ping ok | [+]event-loop ok | [+]collecting ok, degraded: 1 kind not listed: widgets.example.com | readyz check passed
        "#]].assert_eq(&responses(&health, Instant::now()));
    }

    #[test]
    fn s3_many_degraded_kinds_are_counted() {
        let health = ready(&[]);
        (10..40).for_each(|n| health.set_kind_listed(&kind(&format!("kind{n}.x")), false));
        (10..40).for_each(|n| health.set_kind_listed(&kind(&format!("listed{n}.x")), true));
        expect!["ok, degraded: 30 kinds not listed: kind10.x, kind11.x, kind12.x, kind13.x, kind14.x, kind15.x, kind16.x, kind17.x, kind18.x, kind19.x, kind20.x, kind21.x, kind22.x, kind23.x, kind24.x, kind25.x, kind26.x, kind27.x, kind28.x, kind29.x and 10 more"].assert_eq(&health.readyz(Instant::now()).body("readyz", false));
    }

    #[test]
    fn f4_not_ready_when_most_kinds_are_not_listed() {
        let health = ready(&[("pods", true), ("jobs.batch", false), ("widgets.example.com", false)]);
        let report = health.readyz(Instant::now());
        assert_eq!(report.code(), 503);
        let body = report.body("readyz", false);
        assert!(
            body.contains("failed: 2 of 3 kinds are not listed: jobs.batch, widgets.example.com"),
            "{body}"
        );
    }

    #[test]
    fn f4_not_ready_while_threads_or_descriptors_are_missing() {
        let health = ready(&[]);
        health.state().shortage = Some("1 of 300 kinds is not watched: no more threads".into());
        assert_eq!((health.readyz(Instant::now()).code(), health.livez(Instant::now()).code()), (503, 200));
        health.state().shortage = None;
        assert_eq!(health.readyz(Instant::now()).code(), 200);
    }

    #[test]
    fn r2_livez_fails_after_60_s_without_progress() {
        let (health, start) = (ready(&[]), Instant::now());
        health.beat(start + Duration::from_secs(10));
        health.beat(start);
        expect![[r#"
            /livez 500: [+]ping ok | [-]event-loop failed: no progress for 60 s | livez check failed
            /livez?verbose: [+]ping ok | [-]event-loop failed: no progress for 60 s | livez check failed
            /readyz 503: [+]ping ok | [-]event-loop failed: no progress for 60 s | [+]collecting ok | readyz check failed
            /readyz?verbose: [+]ping ok | [-]event-loop failed: no progress for 60 s | [+]collecting ok | readyz check failed
        "#]].assert_eq(&responses(&health, start + Duration::from_secs(70)));
    }

    #[test]
    fn r2_livez_fails_if_workers_hang() {
        let health = ready(&[]);
        health.set_workers_stuck_for(Duration::from_secs(599));
        assert_eq!(health.livez(Instant::now()).code(), 200);
        health.set_workers_stuck_for(Duration::from_secs(600));
        let body = health.livez(Instant::now()).body("livez", false);
        assert!(body.contains("[-]workers failed: no progress for 600 s"), "{body}");
    }

    #[test]
    fn r2_livez_passes_with_progress_every_minute() {
        let start = Instant::now();
        let health = Health::new(start);
        health.beat(start + Duration::from_secs(3_600));
        assert_eq!(health.livez(start + Duration::from_secs(3_659)).code(), 200);
        assert_eq!(health.livez(start + Duration::from_secs(3_660)).code(), 500);
        // The check must also pass for a time before the last heartbeat, because a heartbeat can arrive just after a
        // probe has read the clock.
        assert_eq!(health.livez(start).code(), 200);
    }
}
