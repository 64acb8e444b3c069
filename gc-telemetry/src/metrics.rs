//! The Prometheus metrics. Those that also exist in kube-controller-manager have the same names here.
//!
//! The methods of [`Metrics`] count requests, deletions and the like when they happen. Current values, such as queue
//! depths and the size of the graph, are read from [`Sources`] at each scrape.
//!
//! Every label has a fixed set of values, or one value per served kind. The name of the leader election Lease is the
//! only object name in a label.

mod ttl;

use std::collections::BTreeMap;
use std::fmt;
use std::sync::{Arc, Mutex};
use std::time::{Duration, Instant, SystemTime, UNIX_EPOCH};

use gc_client::{Error, RequestCounts};
use gc_core::Request;
use gc_queue::Snapshot;
use gc_threads::lock;
use prometheus_client::collector::Collector;
use prometheus_client::encoding::{
    DescriptorEncoder, EncodeCounterValue, EncodeGaugeValue, EncodeLabelSet, EncodeMetric, MetricEncoder,
    NoLabelSet, prometheus_text, text,
};
use prometheus_client::metrics::MetricType;
use prometheus_client::metrics::counter::{ConstCounter, Counter};
use prometheus_client::metrics::family::Family;
use prometheus_client::metrics::gauge::Gauge;
use prometheus_client::metrics::histogram::Histogram;
use prometheus_client::registry::{Metric, Registry};

use crate::cascades::LARGE;
use crate::deletion_log::DeletionLog;
use crate::lag::WatchLag;
use crate::sources::Sources;
use ttl::TtlMetrics;

/// The content type of [`Metrics::open_metrics`].
pub const OPEN_METRICS_CONTENT_TYPE: &str = "application/openmetrics-text; version=1.0.0; charset=utf-8";
/// The content type of [`Metrics::prometheus_text`].
pub const PROMETHEUS_TEXT_CONTENT_TYPE: &str = prometheus_text::CONTENT_TYPE;

/// All metrics of one daemon. There is no global state, so one process can run two daemons with separate metrics.
#[derive(Debug)]
pub struct Metrics {
    /// Measures how far the watches are behind.
    pub watch_lag: WatchLag,
    /// Logs deletions, and summarizes them when they exceed the rate limit.
    pub deletion_log: DeletionLog,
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
}

/// The names and values of labels.
pub(crate) type Labels<const N: usize> = [(&'static str, String); N];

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
        let mut counters = |name: &str, help: &str| register(&mut registry, name, help, Family::default());
        let deletes = counters("gc_deletes", "Objects deleted, by propagation policy");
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
        let clients = Clients::default();
        registry.register_collector(Box::new(clients.clone()));
        let watch_lag = WatchLag::default();
        let help = "Seconds from the server's answer to a delete of this program until a watch had shown it to the graph";
        register(&mut registry, "gc_watch_lag_seconds", help, watch_lag.histogram());
        let help = "1 if this instance holds the Lease with this name, else 0";
        let leaders = register(&mut registry, "leader_election_master_status", help, Family::default());
        let help = "1 if the file of --config is invalid or has changes that need a restart, else 0";
        let config_outdated = register(&mut registry, "gc_config_outdated", help, Gauge::default());
        let ttl = TtlMetrics::register(&mut registry);
        let start_time = SystemTime::now().duration_since(UNIX_EPOCH).unwrap_or_default();
        let start_time_seconds = start_time.as_millis() as f64 / 1e3;
        registry.register_collector(Box::new(ScrapeCollector { sources, start_time_seconds }));
        Metrics {
            watch_lag,
            deletion_log: DeletionLog::default(),
            ttl,
            registry,
            sync_errors,
            requests,
            clients,
            request_duration,
            deletes,
            patches,
            patch_conflicts,
            leaders,
            watch_restarts,
            watch_failures,
            events_dropped,
            dry_run_writes,
            config_outdated,
        }
    }

    /// Records the status code and the duration of a request. `code` is 0 if there was no response. As in client-go,
    /// `duration` includes the waits for a free connection and for the rate limit. `verb` becomes a label, so it must
    /// be one of a few constants.
    fn request(&self, verb: &'static str, code: u16, duration: Duration) {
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

    /// Includes a client's requests in `rest_client_requests_total`. `server` is the URL of its API server.
    pub fn add_client(&self, server: &str, counts: RequestCounts) {
        let behind_scheme = server.split_once("://").map_or(server, |(_, rest)| rest);
        let host = behind_scheme.split('/').next().unwrap_or_default();
        lock(&self.clients.0).push((host.to_owned(), counts));
    }

    /// Calls `send`, and records the status code and the duration of its request.
    pub fn measure<T>(
        &self,
        verb: &'static str,
        send: impl FnOnce() -> Result<T, Error>,
    ) -> Result<T, Error> {
        self.measure_since(Instant::now(), verb, send)
    }

    /// Like [`Metrics::measure`], for a request that has waited for the rate limit since `began`.
    pub fn measure_since<T>(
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

/// Adds a metric to the registry, and returns it.
pub(crate) fn register<M: Metric + Clone>(registry: &mut Registry, name: &str, help: &str, metric: M) -> M {
    registry.register(name, help, metric.clone());
    metric
}

/// The request counters of the daemon's API clients, each with the host and port of its server.
#[derive(Clone, Debug, Default)]
struct Clients(Arc<Mutex<Vec<(String, RequestCounts)>>>);

impl Collector for Clients {
    fn encode(&self, mut encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut sums: BTreeMap<Labels<3>, u64> = BTreeMap::new();
        for (host, counts) in lock(&self.0).iter() {
            for ((method, status), count) in counts.snapshot() {
                let code = status.map_or("<error>".to_owned(), |status| status.as_str().to_owned());
                let labels = [("code", code), ("host", host.clone()), ("method", method.to_string())];
                *sums.entry(labels).or_default() += count;
            }
        }
        let help = "HTTP requests to the API server, including lists, watches and retries; <error> when no answer came";
        let mut metric =
            encoder.encode_descriptor("rest_client_requests", help, None, MetricType::Counter)?;
        sums.iter()
            .try_for_each(|(labels, sum)| ConstCounter::new(*sum).encode(metric.encode_family(labels)?))
    }
}

/// Reads the current values from [`Sources`] and from the operating system at each scrape.
#[derive(Debug)]
struct ScrapeCollector {
    sources: Sources,
    start_time_seconds: f64,
}

impl Collector for ScrapeCollector {
    fn encode(&self, encoder: DescriptorEncoder<'_>) -> fmt::Result {
        let mut page = Page(encoder);
        page.queues(&self.sources)?;
        page.state(&self.sources)?;
        let help = "Owners that have taken more than this number of objects along within the last week";
        let cascades = self.sources.journal.cascades_of_owners();
        let over = |limit| cascades.iter().filter(|it| limit < it.objects).count();
        page.gauges("gc_large_cascades", help, LARGE.map(|limit| ([("over", limit)], over(limit))))?;
        let help = "Whether the objects of a watched kind have been listed";
        let kinds = self.sources.health.kinds().into_iter().map(|(it, is_listed)| {
            ([("group", it.group), ("version", it.version), ("resource", it.resource)], is_listed.into())
        });
        page.gauges("gc_kind_synced", help, kinds)?;
        let help = "Start time of the process since the Unix epoch in seconds";
        page.gauge("process_start_time_seconds", help, self.start_time_seconds)?;
        // This file exists only on Linux.
        let status = std::fs::read("/proc/self/status").unwrap_or_default();
        if let Some(bytes) = resident_bytes(&String::from_utf8_lossy(&status)) {
            page.gauge("process_resident_memory_bytes", "Resident memory size in bytes", bytes)?;
        }
        let seconds = crate::os::cpu_time().unwrap_or_default().as_secs_f64();
        page.counter("process_cpu_seconds", "Total user and system CPU time spent in seconds", seconds)
    }
}

/// Writes the values of one scrape.
struct Page<'e>(DescriptorEncoder<'e>);

impl Page<'_> {
    /// The seven metrics of client-go's work queue, with the same buckets and equivalent help texts.
    fn queues(&mut self, sources: &Sources) -> fmt::Result {
        let queues = sources.queues();
        let mut add = |name, metric_type, help, encode: fn(MetricEncoder<'_>, &Snapshot) -> fmt::Result| {
            let mut metric = self.0.encode_descriptor(name, help, None, metric_type)?;
            queues
                .iter()
                .try_for_each(|(name, queue)| encode(metric.encode_family(&[("name", *name)])?, queue))
        };
        add("workqueue_depth", MetricType::Gauge, "Current depth of workqueue", |mut out, queue| {
            out.encode_gauge(&(queue.depth + queue.pending_again))
        })?;
        let help = "Total number of adds handled by workqueue";
        add("workqueue_adds", MetricType::Counter, help, |out, queue| {
            ConstCounter::new(queue.adds_total).encode(out)
        })?;
        let help = "Total number of retries handled by workqueue";
        add("workqueue_retries", MetricType::Counter, help, |out, queue| {
            ConstCounter::new(queue.retries_total).encode(out)
        })?;
        let help = "How long in seconds an item stays in workqueue before being requested";
        add("workqueue_queue_duration_seconds", MetricType::Histogram, help, |out, queue| {
            encode_histogram(out, &queue.queue_duration_seconds)
        })?;
        let help = "How long in seconds processing an item from workqueue takes";
        add("workqueue_work_duration_seconds", MetricType::Histogram, help, |out, queue| {
            encode_histogram(out, &queue.work_duration_seconds)
        })?;
        let help = "Seconds of work that is in progress and not yet in work_duration; large values mean stuck workers";
        add("workqueue_unfinished_work_seconds", MetricType::Gauge, help, |mut out, queue| {
            out.encode_gauge(&queue.unfinished_work_seconds)
        })?;
        let help = "How many seconds the longest running processor for workqueue has been running";
        add("workqueue_longest_running_processor_seconds", MetricType::Gauge, help, |mut out, queue| {
            out.encode_gauge(&queue.longest_running_processor_seconds)
        })
    }

    fn state(&mut self, sources: &Sources) -> fmt::Result {
        let state = lock(&sources.state);
        let (graph, scheduler) = (state.graph(), sources.scheduler.as_ref());
        let help = "Nodes of the ownership graph; virtual ones are owners that no watch has reported";
        let nodes = [("observed", graph.len() - graph.virtual_len()), ("virtual", graph.virtual_len())];
        self.gauges("gc_graph_nodes", help, nodes.map(|(state, count)| ([("state", state)], count)))?;
        let help = "Objects whose metadata cannot be read in full, so that they are never deleted";
        self.gauge("gc_malformed_objects", help, graph.malformed_len())?;
        let help = "Objects that fail again and again, up to 100; /status names them";
        self.gauge("gc_failing_objects", help, sources.failures.count_in(graph))?;
        let help = "Estimated memory of the ownership graph in bytes";
        self.gauge("gc_graph_bytes", help, graph.memory_bytes())?;
        self.gauge("gc_absent_owner_cache_entries", "Owners remembered as absent", state.absent_len())?;
        let help = "Owners being orphaned that keep their finalizer until all kinds have been listed";
        self.gauge("gc_orphaning_owners_waiting", help, state.watches().orphaning_len())?;
        let help =
            "Cascades that are not deleted, because they have more objects than --cascade-limit allows";
        self.gauge("gc_held_cascades", help, state.cascades().held().len())?;
        let help = "Kinds that are defined and not served";
        self.gauge("gc_kinds_missing", help, state.watches().missing_kinds_len())?;
        let help = "Entries in each cache that grows with the number of objects, besides the graph";
        let caches = state.cache_entries().into_iter().chain([
            ("attempt_to_delete_items", sources.to_delete.items_len()),
            ("attempt_to_orphan_items", sources.to_orphan.items_len()),
            ("owners_waiting_for_search", scheduler.map_or(0, |it| it.owners_waiting_for_search())),
            ("terminating_namespaces", sources.namespaces.items_len()),
            ("journal", sources.journal.entry_count()),
        ]);
        self.gauges("gc_cache_entries", help, caches.map(|(cache, count)| ([("cache", cache)], count)))?;
        let help = "Entries of the journal that could not be written to --journal-file";
        self.counter("gc_journal_file_lost_entries", help, sources.journal.lost_count())?;
        let help = "Resources whose requests are not answered in time; objects that depend on them wait";
        self.gauge("gc_unanswering_resources", help, scheduler.map_or(0, |it| it.unanswering_resources()))?;
        let help = "Reads that did not find an owner that the graph has, so that nothing was deleted";
        self.counter("gc_absence_unconfirmed", help, state.absence_unconfirmed_total())
    }

    fn gauge(&mut self, name: &str, help: &str, value: impl EncodeGaugeValue + Copy) -> fmt::Result {
        self.0.encode_descriptor(name, help, None, MetricType::Gauge)?.encode_gauge(&value)
    }

    fn counter(&mut self, name: &str, help: &str, value: impl EncodeCounterValue) -> fmt::Result {
        ConstCounter::new(value).encode(self.0.encode_descriptor(name, help, None, MetricType::Counter)?)
    }

    /// Writes a gauge that has a value for each set of labels.
    fn gauges<L: EncodeLabelSet>(
        &mut self,
        name: &str,
        help: &str,
        values: impl IntoIterator<Item = (L, usize)>,
    ) -> fmt::Result {
        let mut metric = self.0.encode_descriptor(name, help, None, MetricType::Gauge)?;
        values.into_iter().try_for_each(|(labels, value)| metric.encode_family(&labels)?.encode_gauge(&value))
    }
}

fn encode_histogram(mut out: MetricEncoder<'_>, histogram: &gc_queue::Histogram) -> fmt::Result {
    let bounds = gc_queue::Histogram::BOUNDS_SECONDS.into_iter().chain([f64::INFINITY]);
    let buckets: Vec<(f64, u64)> = bounds.zip(histogram.counts()).collect();
    out.encode_histogram::<NoLabelSet>(histogram.sum_seconds(), histogram.count(), &buckets, None)
}

/// The resident memory from /proc/self/status, which has a line such as `VmRSS:   1234 kB`.
fn resident_bytes(status: &str) -> Option<u64> {
    let line = status.lines().find_map(|line| line.strip_prefix("VmRSS:"))?;
    let kilobytes: u64 = line.trim().strip_suffix("kB")?.trim().parse().ok()?;
    kilobytes.checked_mul(1024)
}

#[cfg(test)]
mod tests {
    use std::sync::atomic::Ordering;

    use super::*;
    use expect_test::expect_file;
    use gc_core::api::{MetaRef, OwnerReferenceRef};
    use gc_core::ttl::{Engine, Limits, Profile};
    use gc_core::{ApiResource, PatchType, PatchedField, Propagation, State, Target};
    use gc_graph::{SourceId, Uid};

    fn sources() -> Sources {
        Sources::new(State::new(gc_core::Options::default()))
    }

    fn sample_metrics() -> Metrics {
        let sources = sources();
        for uid in ["a", "b", "c"] {
            sources.to_delete.add(Uid::new(uid));
        }
        sources.to_orphan.add(Uid::new("d"));
        sources.changes.sent.fetch_add(1 << 40, Ordering::Relaxed);
        let child = MetaRef {
            uid: "child",
            owner_references: &[OwnerReferenceRef { uid: "owner", ..OwnerReferenceRef::default() }],
            ..MetaRef::default()
        };
        lock(&sources.state).observe(&child.observation(SourceId(0), "v1", "Pod"), &mut Vec::new());
        for (name, is_listed) in
            [("v1 pods", true), ("v1beta1 widgets.example.com", true), ("v1 widgets.example.com", false)]
        {
            let (version, name) = name.split_once(' ').unwrap();
            let (resource, group) = name.split_once('.').unwrap_or((name, ""));
            let (group, version, resource) = (group.into(), version.into(), resource.into());
            let resource = ApiResource { group, version, resource, ..ApiResource::default() };
            sources.health.set_kind_listed(&resource, is_listed);
        }
        let metrics = Metrics::new(sources);
        metrics.sync_errors.inc();
        metrics.request("DELETE", 200, Duration::from_millis(3));
        metrics.request("DELETE", 200, Duration::from_millis(25));
        metrics.request("DELETE", 200, Duration::from_secs(61));
        let target = Target { resource: Arc::default(), namespace: String::new(), name: "a".into() };
        let (uid, resource_version, policy) = (Uid::new("a"), "1".into(), Propagation::Background);
        let delete = Request::Delete { target: target.clone(), uid: uid.clone(), resource_version, policy };
        let change = PatchedField::Finalizers;
        let patch = Request::Patch { target, uid, change, kind: PatchType::Json, body: String::new() };
        for code in [200, 409, 500] {
            metrics.count_write(&delete, code);
            metrics.count_write(&patch, code);
        }
        metrics.watch_restarts.inc();
        metrics.watch_failures.inc();
        metrics.events_dropped.inc();
        metrics.set_leader("gc-daemon", true);
        metrics.ttl.begin("jobs.batch");
        metrics
            .ttl
            .jobs("jobs.batch", Engine::new(Arc::new(Profile::batch_job()), Limits::default()).counts(0));
        metrics
    }

    /// Makes a metrics page reproducible: replaces the values that vary between test runs with N, and sorts the samples
    /// of each metric family, which are written in random order.
    fn normalized(page: &str) -> String {
        let line = |line: &str| match line.split_once(' ') {
            Some((name, _)) if name.starts_with("process_") || name == "gc_graph_bytes" => {
                format!("{name} N\n")
            }
            _ => format!("{line}\n"),
        };
        let mut lines: Vec<String> = page.lines().map(line).collect();
        // Histogram buckets are already ordered, so they are not sorted.
        let family = |line: &String| line.split_once('{').map(|(name, _)| name.to_owned());
        let is_unordered = |line: &String| line.contains('{') && !line.contains("{le=");
        let same = |a: &String, b: &String| is_unordered(a) && is_unordered(b) && family(a) == family(b);
        lines.chunk_by_mut(same).for_each(<[String]>::sort);
        lines.concat()
    }

    #[test]
    fn r2_metrics_in_openmetrics_format() {
        let page = sample_metrics().open_metrics().unwrap();
        expect_file!["../tests/metrics.openmetrics.txt"].assert_eq(&normalized(&page));
    }

    #[test]
    fn r2_metrics_in_prometheus_text_format() {
        let page = sample_metrics().prometheus_text().unwrap();
        expect_file!["../tests/metrics.prometheus.txt"].assert_eq(&normalized(&page));
    }

    #[test]
    fn r2_number_of_status_code_labels_is_limited() {
        let metrics = Metrics::new(sources());
        (0..=u16::MAX).for_each(|code| metrics.request("GET", code, Duration::ZERO));
        let page = metrics.prometheus_text().unwrap();
        assert_eq!(page.lines().filter(|line| line.starts_with("gc_requests_total{")).count(), 502);
    }

    #[test]
    fn r2_invalid_proc_values_are_left_out() {
        assert_eq!(resident_bytes("Name:\tgc\nVmRSS:\t    8192 kB\nX: 1\n"), Some(8_388_608));
        for nonsense in ["", "VmRSS:", "VmRSS: 1 MB", "VmRSS: -1 kB", "VmRSS: 99999999999999999999 kB"] {
            assert_eq!(resident_bytes(nonsense), None, "{nonsense}");
        }
    }

    #[cfg(target_os = "linux")]
    #[test]
    fn r2_process_metrics_have_plausible_values() {
        let page = Metrics::new(sources()).prometheus_text().unwrap();
        let value = |name: &str| -> f64 {
            let line = page.lines().find_map(|line| line.strip_prefix(name)).expect(name);
            line.trim().parse().expect(name)
        };
        assert!(value("process_resident_memory_bytes ") > 100_000.0);
        assert!(value("process_start_time_seconds ") > 1.7e9);
        assert!(value("process_cpu_seconds_total ") >= 0.0);
    }
}
