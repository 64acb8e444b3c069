use std::sync::Arc;
use std::sync::atomic::Ordering;

use expect_test::expect_file;
use gc_api::{ApiResource, MetaRef, OwnerReferenceRef, PatchType, PatchedField, Propagation, Target};
use gc_core::State;
use gc_core::ttl::{Engine, Limits, Profile};
use gc_graph::{SourceId, Uid};
use gc_threads::lock;

use super::*;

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
    metrics.account().certificate_expiry = "2030-01-01T00:00:00Z".parse().ok();
    metrics.set_build("1.2.3", "0123456789ab");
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
    metrics.ttl.jobs("jobs.batch", Engine::new(Arc::new(Profile::batch_job()), Limits::default()).counts(0));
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
#[cfg(target_os = "linux")] // The metric of memory needs /proc.
fn r2_metrics_in_openmetrics_format() {
    let page = sample_metrics().open_metrics().unwrap();
    expect_file!["../../tests/metrics.openmetrics.txt"].assert_eq(&normalized(&page));
}

#[test]
#[cfg(target_os = "linux")] // The metric of memory needs /proc.
fn r2_metrics_in_prometheus_text_format() {
    let page = sample_metrics().prometheus_text().unwrap();
    expect_file!["../../tests/metrics.prometheus.txt"].assert_eq(&normalized(&page));
}

#[test]
fn r2_number_of_status_code_labels_is_limited() {
    let metrics = Metrics::new(sources());
    (0..=u16::MAX).for_each(|code| metrics.request("GET", code, Duration::ZERO));
    let page = metrics.prometheus_text().unwrap();
    assert_eq!(page.lines().filter(|line| line.starts_with("gc_requests_total{")).count(), 502);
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
