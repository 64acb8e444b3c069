//! The Prometheus metrics. Those that also exist in kube-controller-manager have the same names here.
//!
//! The methods of [`Metrics`] count requests, deletions and the like when they happen. Current values, such as queue
//! depths and the size of the graph, are read from [`Sources`] at each scrape.
//!
//! Every label has a fixed set of values, or one value per served kind. The name of the leader election Lease is the
//! only object name in a label.

mod clients;
mod process;
mod queues;
mod registry;
mod state;
#[cfg(test)]
mod tests;
mod ttl;

use std::fmt;
use std::sync::MutexGuard;
use std::time::{Duration, Instant};

use gc_api::{Propagation, Request};
use gc_client::{Error, RequestCounts};
use prometheus_client::encoding::{prometheus_text, text};
use prometheus_client::metrics::counter::Counter;
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::Registry;

use crate::account::Account;
use crate::lag::WatchLag;
use crate::sources::Sources;
use clients::Clients;
use process::ProcessCollector;
use queues::QueueCollector;
use registry::{Labels, register};
use state::StateCollector;
pub use ttl::TtlMetrics;

/// The content type of [`Metrics::open_metrics`].
pub const OPEN_METRICS_CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
/// The content type of [`Metrics::prometheus_text`].
pub const PROMETHEUS_TEXT_CONTENT_TYPE: &str = prometheus_text::CONTENT_TYPE;

/// All metrics of one daemon. There is no global state, so one process can run two daemons with separate metrics.
#[derive(Debug)]
pub struct Metrics {
    /// Measures how far the watches are behind.
    pub watch_lag: WatchLag,
    /// The metrics of the TTL controllers.
    pub ttl: TtlMetrics,
    registry: Registry,
    /// Counts discoveries that failed or returned no resources. When garbage collection starts or resumes, the counter
    /// also increases by the number of kinds that have not been listed or are not being watched.
    pub sync_errors: Counter,
    requests: Family<Labels<2>, Counter>,
    clients: Clients,
    request_duration: Family<Labels<1>, Histogram>,
    deletes: Family<Labels<1>, Counter>,
    patches: Family<Labels<1>, Counter>,
    patch_conflicts: Family<Labels<1>, Counter>,
    leaders: Family<Labels<1>, Gauge>,
    build: Family<Labels<2>, Gauge>,
    /// Relists: all completed lists of a watched resource except its first.
    pub watch_restarts: Counter,
    /// Lists and watches that failed and will be retried.
    pub watch_failures: Counter,
    /// Kubernetes Events that were dropped because of a limit or an error.
    pub events_dropped: Counter,
    /// Deletions and patches that were skipped in dry-run mode.
    pub dry_run_writes: Counter,
    /// Set to 1 while the `--config` file is invalid, or has changes that need a restart.
    pub config_outdated: Gauge,
    dry_run_holds: Counter,
    sources: Sources,
}

impl Metrics {
    /// Registers all metrics. The current time is reported as the start time of the process.
    pub fn new(sources: Sources) -> Metrics {
        let mut registry = Registry::default();
        // The library appends `_total` to the names of counters.
        let mut counter = |name: &str, help: &str| register(&mut registry, name, help, Counter::default());
        let sync_errors = counter(
            "garbagecollector_controller_resources_sync_error",
            "Number of garbage collector resources sync errors",
        );
        let watch_restarts = counter("gc_watch_restarts", "Watches that had to relist");
        let watch_failures =
            counter("gc_watch_failures", "Lists and watches that failed and were tried again");
        let events_dropped = counter(
            "gc_events_dropped",
            "Events not posted: too many waiting, too many on one object, or refused by the server",
        );
        let dry_run_writes =
            counter("gc_dry_run_writes", "Deletions and patches that --dry-run has not sent");
        let dry_run_holds = counter(
            "gc_dry_run_held_cascades",
            "Cascades that --cascade-limit would have held without --dry-run",
        );
        let mut counters = |name: &str, help: &str| register(&mut registry, name, help, Family::default());
        let deletes = counters("gc_deletes", "Objects deleted, by propagation policy");
        begin_deletes(&deletes);
        let patches = counters("gc_patches", "Objects patched, by what the patch does");
        let patch_conflicts =
            counters("gc_patch_conflicts", "Patches that the server refused because the object had changed");
        let help = "Reads, writes and events sent to the API server, by verb and HTTP status; <error> when no answer came";
        let requests = register(&mut registry, "gc_requests", help, Family::default());
        let help =
            "Request latency in seconds by verb, including the waits for a connection and for the rate limit";
        let durations = Family::new_with_constructor(request_duration as fn() -> Histogram);
        let request_duration =
            register(&mut registry, "rest_client_request_duration_seconds", help, durations);
        let (clients, watch_lag) = (Clients::default(), WatchLag::default());
        registry.register_collector(Box::new(clients.clone()));
        let help = "Seconds from the server's answer to a delete of this program until a watch had shown it to the graph";
        register(&mut registry, "gc_watch_lag_seconds", help, watch_lag.histogram());
        let help = "1 if this instance holds the Lease with this name, else 0";
        let leaders = register(&mut registry, "leader_election_master_status", help, Family::default());
        let help = "Always 1, with the version and the commit that this program was built from";
        let build = register(&mut registry, "gc_build_info", help, Family::default());
        let help = "1 if the file of --config is invalid or has changes that need a restart, else 0";
        let config_outdated = register(&mut registry, "gc_config_outdated", help, Gauge::default());
        for reporter in &sources.reporters {
            reporter.register_metrics(&mut registry);
        }
        registry.register_collector(Box::new(QueueCollector(sources.clone())));
        registry.register_collector(Box::new(StateCollector(sources.clone())));
        registry.register_collector(Box::new(ProcessCollector::starting_now()));
        Metrics {
            watch_lag,
            ttl: TtlMetrics::register(&mut registry),
            registry,
            sync_errors,
            requests,
            clients,
            request_duration,
            deletes,
            patches,
            patch_conflicts,
            leaders,
            build,
            watch_restarts,
            watch_failures,
            events_dropped,
            dry_run_writes,
            config_outdated,
            dry_run_holds,
            sources,
        }
    }

    /// Records the status code and the duration of a request. `code` is 0 if there was no response. As in client-go,
    /// `duration` includes the waits for a free connection and for the rate limit. `verb` becomes a label, so it must
    /// be one of a few constants.
    pub fn request(&self, verb: &'static str, code: u16, duration: Duration) {
        let code = match code {
            // Only valid status codes become label values, so that a faulty server cannot increase the label's
            // cardinality.
            100..=599 => code.to_string(),
            0 => "<error>".to_owned(),
            _ => "<other>".to_owned(),
        };
        self.requests.get_or_create(&[("verb", verb.into()), ("code", code)]).inc();
        self.request_duration.get_or_create(&[("verb", verb.into())]).observe(duration.as_secs_f64());
    }

    /// Sets the labels of `gc_build_info`.
    pub fn set_build(&self, version: &str, commit: &str) {
        self.build.get_or_create(&[("commit", commit.into()), ("version", version.into())]).set(1);
    }

    /// Includes a client's requests in `rest_client_requests_total`. `server` is the URL of its API server.
    pub fn add_client(&self, server: &str, counts: RequestCounts) {
        self.clients.add(server, counts);
    }

    /// Calls `send`, and records the status code and the duration of its request.
    pub fn measure<T>(
        &self,
        verb: &'static str,
        send: impl FnOnce() -> Result<T, Error>,
    ) -> Result<T, Error> {
        self.measure_since(Instant::now(), verb, send)
    }

    /// Locks what the pages and the metrics say about gc-daemon's account.
    pub fn account(&self) -> MutexGuard<'_, Account> {
        self.sources.health.account()
    }

    /// Like [`Metrics::measure`], for a request that has waited for the rate limit since `began`.
    pub(crate) fn measure_since<T>(
        &self,
        began: Instant,
        verb: &'static str,
        send: impl FnOnce() -> Result<T, Error>,
    ) -> Result<T, Error> {
        let answer = send();
        self.request(verb, status_code(&answer), began.elapsed());
        answer
    }

    /// Counts successful deletions, successful patches and patch conflicts, and ignores everything else. `code` is the
    /// status code of the response.
    pub fn count_write(&self, request: &Request, code: u16) {
        let (counters, label, value) = match (request, code) {
            (Request::Delete { policy, .. }, 200) => (&self.deletes, "policy", policy.as_str()),
            (Request::Patch { change, .. }, 200) => (&self.patches, "op", change.as_str()),
            // The object has changed since it was read (kubernetes/kubernetes#64536).
            (Request::Patch { change, .. }, 409) => (&self.patch_conflicts, "op", change.as_str()),
            _ => return,
        };
        counters.get_or_create(&[(label, value.into())]).inc();
    }

    /// Counts a cascade that exceeds `--cascade-limit`, if this is a dry run. A gauge would not do: the built-in garbage
    /// collector can finish the cascade between two scrapes.
    pub fn count_hold(&self) {
        if self.sources.health.is_dry_run() {
            self.dry_run_holds.inc();
        }
    }

    /// What the pages report besides these metrics.
    pub fn sources(&self) -> &Sources {
        &self.sources
    }

    /// Records whether this instance holds the Lease named `lease`.
    pub fn set_leader(&self, lease: &str, is_leader: bool) {
        self.leaders.get_or_create(&[("name", lease.to_owned())]).set(is_leader.into());
    }

    /// All metrics in the OpenMetrics text format.
    pub fn open_metrics(&self) -> Result<String, fmt::Error> {
        let mut page = String::new();
        text::encode(&mut page, &self.registry)?;
        Ok(page)
    }

    /// All metrics in the older Prometheus text format 0.0.4, which every scraper supports.
    pub fn prometheus_text(&self) -> Result<String, fmt::Error> {
        let mut page = String::new();
        prometheus_text::encode(&mut page, &self.registry)?;
        Ok(page)
    }
}

/// Creates the series of each policy, because `increase` misses what happens before the first sample of a series.
fn begin_deletes(deletes: &Family<Labels<1>, Counter>) {
    for policy in [Propagation::Background, Propagation::Foreground, Propagation::Orphan] {
        drop(deletes.get_or_create(&[("policy", policy.as_str().into())]));
    }
}

/// The HTTP status code of a response: 200 for any success, and 0 for an error that has no status code.
pub fn status_code<T>(answer: &Result<T, Error>) -> u16 {
    match answer {
        Ok(_) => 200,
        Err(Error::Status(status)) => status.code,
        Err(_) => 0,
    }
}

/// A request duration histogram with client-go's buckets, in seconds. client-go's `host` label is omitted, because
/// there is only one server.
fn request_duration() -> Histogram {
    Histogram::new([0.005, 0.025, 0.1, 0.25, 0.5, 1.0, 2.0, 4.0, 8.0, 15.0, 30.0, 60.0])
}
