//! Measures the deletion of expired Jobs: the delay, the number of requests, the memory and the CPU time.
//!
//! No garbage collector runs in this benchmark. A Job that is deleted with the Foreground policy therefore stays, with
//! a deletionTimestamp, until the benchmark removes its finalizer.

use std::collections::{BTreeMap, BTreeSet};
use std::time::{Duration, Instant};

use gc_client::Propagation;
use jiff::Timestamp;
use serde_json::{Value, json};

use crate::bench::load;
use crate::bench::request_counts::RequestCounts;
use crate::bench::testbed::{Contender, Running, Testbed};
use crate::bench::{Plan, Results};
use crate::support::failure::{Doing, Failure, Result};
use crate::support::json::ValueExt;
use crate::support::kinds;
use crate::support::poll::{Poll, eventually};
use crate::support::rig::Audit;
use crate::support::threads::in_parallel;
use crate::support::ttl_kinds::{End, TtlKind};

const ROWS: [&str; 6] = ["ttl-late", "ttl-late-p99", "ttl-late-max", "ttl-requests", "ttl-memory", "ttl-cpu"];
const JOBS: usize = 2_000;
const QUICK_JOBS: usize = 400;
/// The benchmark must mark all Jobs as finished before the first TTL expires. This margin is added to the estimated
/// time for that step.
const LEAD: Duration = Duration::from_secs(5);
/// The expiry times are spread over this many seconds. Like finish times and TTLs, they are whole seconds.
const WINDOW_S: i64 = 10;
const DAY_S: i64 = 86_400;
/// The timeout for all deletions, which take half a minute on an idle machine.
const DEADLINE: Duration = Duration::from_secs(300);

/// An audit policy that records only deletions, without their bodies. This costs the server almost no time.
pub const AUDIT_POLICY: &str = r#"{
    "apiVersion": "audit.k8s.io/v1",
    "kind": "Policy",
    "omitStages": ["RequestReceived"],
    "rules": [{ "level": "Metadata", "verbs": ["delete"] }, { "level": "None" }]
}"#;

/// What happens to a Job.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
enum JobKind {
    /// The Job is deleted when its TTL expires.
    Expires,
    /// The Job has a TTL, but does not finish.
    Runs,
    /// The Job finishes, but has no TTL.
    HasNone,
    /// The Job finishes. Before its TTL expires, the TTL is raised by a day.
    Raised,
}

/// Whether this module measures this row of the results table.
pub fn is_ttl(row: &str) -> bool {
    ROWS.contains(&row)
}

/// Runs all TTL benchmarks.
pub fn measure(testbed: &mut Testbed<'_>, plan: &Plan, results: &mut Results) -> Result<()> {
    for (round, who) in plan.turns() {
        plan.print_progress(&format!("{who}: TTLs, round {round}"));
        let count = if plan.is_quick { QUICK_JOBS } else { JOBS };
        turn(testbed, who, count, results)?;
    }
    Ok(())
}

fn turn(testbed: &mut Testbed<'_>, who: Contender, count: usize, results: &mut Results) -> Result<()> {
    let namespace = testbed.fresh_name();
    let began = Instant::now();
    create(testbed, &namespace, count)?;
    // Marking the Jobs as finished takes about as many requests as creating them, so allow twice the creation time.
    let lead = LEAD + 2 * began.elapsed();
    let mut running = testbed.start_quiet(who)?;
    let (requests, cpu) = (RequestCounts::now(testbed.api())?, running.cpu()?);
    let base_s = Timestamp::now().as_second() + i64::try_from(lead.as_secs()).unwrap_or_default();
    let own = finish(testbed, &namespace, count, base_s)?;
    if base_s < Timestamp::now().as_second() {
        return Err(Failure::new("the first deadline came before the last Job had finished"));
    }
    let late = lateness(testbed, &namespace, count, base_s, &mut running)?;
    running.rest(Duration::from_secs(1))?;
    let requests = RequestCounts::now(testbed.api())?.since(&requests);
    let rows = [
        ("ttl-late", quantile(&late, 0.5)),
        ("ttl-late-p99", quantile(&late, 0.99)),
        ("ttl-late-max", quantile(&late, 1.0)),
        ("ttl-requests", (requests.for_single("jobs") - own as f64) / late.len() as f64),
        ("ttl-memory", running.resident()?),
        ("ttl-cpu", running.cpu()?.saturating_sub(cpu).as_secs_f64()),
    ];
    rows.into_iter().for_each(|(row, figure)| results.add(row, who, figure));
    let verbs = requests.by_verb("jobs");
    let (gone, peak) = (late.len(), running.peak()? / 1e6);
    results.note(&format!(
        "{who}, ttl: {gone} of {count} Jobs gone; {verbs} ({own} our own); {peak:.1} MB at most"
    ));
    drop(running);
    sweep(testbed, &namespace, count)
}

/// Creates the Jobs, which are not finished yet.
fn create(testbed: &Testbed<'_>, namespace: &str, count: usize) -> Result<()> {
    testbed.api().create_namespace(namespace)?;
    let collection = kinds::job().path(namespace, "");
    let create = |n| testbed.loader.create(&collection, &job(n).to_string()).map(drop);
    in_parallel(load::CONNECTIONS, count, create).map(drop)
}

/// Marks the Jobs as finished, with finish times that make their TTLs expire on schedule. Then extends the TTLs of some
/// Jobs. Returns the number of requests sent.
fn finish(testbed: &Testbed<'_>, namespace: &str, count: usize, base_s: i64) -> Result<usize> {
    let jobs = TtlKind::batch();
    let finishing: Vec<usize> = (0..count).filter(|n| job_kind(*n) != JobKind::Runs).collect();
    in_parallel(load::CONNECTIONS, finishing.len(), |i| {
        let n = finishing[i];
        let finished_s = due_s(n, base_s) - ttl_s(n);
        let path = format!("{}/status", kinds::job().path(namespace, &name(n)));
        testbed.loader.patch(&path, &jobs.status(End::Success, finished_s)?.to_string())
    })?;
    let raised: Vec<usize> = (0..count).filter(|n| job_kind(*n) == JobKind::Raised).collect();
    in_parallel(load::CONNECTIONS, raised.len(), |i| {
        let ttl = jobs.ttl(ttl_s(raised[i]) + DAY_S);
        testbed.loader.patch(&kinds::job().path(namespace, &name(raised[i])), &ttl.to_string())
    })?;
    Ok(finishing.len() + raised.len())
}

/// Waits until all expired Jobs are deleted. Returns the sorted delays from TTL expiry to deletion, in seconds, as
/// measured by the API server's clock.
fn lateness(
    testbed: &Testbed<'_>,
    namespace: &str,
    count: usize,
    base_s: i64,
    running: &mut Running,
) -> Result<Vec<f64>> {
    let expected: BTreeMap<String, i64> = (0..count)
        .filter(|n| job_kind(*n) == JobKind::Expires)
        .map(|n| (name(n), due_s(n, base_s)))
        .collect();
    let log = testbed.rig.audit_log();
    let deleted = eventually("all Jobs whose time has come are gone", DEADLINE, || {
        running.rest(Duration::from_millis(200))?;
        let mut deleted = BTreeMap::new();
        let deletes = Audit::read(&log, 0)?.deletes.into_iter();
        for delete in deletes.filter(|delete| delete.is_accepted && delete.namespace == namespace) {
            deleted.entry(delete.name.clone()).or_insert(delete);
        }
        Ok(match deleted.len() < expected.len() {
            true => Poll::NotYet(format!("{} of {}", deleted.len(), expected.len())),
            false => Poll::Done(deleted),
        })
    })?;
    let mut late = Vec::with_capacity(deleted.len());
    for (name, delete) in &deleted {
        let Some(due_s) = expected.get(name) else {
            return Err(Failure::new(format!("WRONG DELETE: {name} is to stay")));
        };
        let due = Timestamp::from_second(*due_s).doing(|| "no such time".into())?;
        if delete.received < due {
            return Err(Failure::new(format!("WRONG DELETE: {name} before {due}, at {}", delete.received)));
        }
        late.push(delete.done.duration_since(due).as_secs_f64());
    }
    late.sort_by(f64::total_cmp);
    Ok(late)
}

/// Checks that all expired Jobs, and no others, were deleted. Then removes the remaining Jobs, including the
/// terminating ones.
fn sweep(testbed: &Testbed<'_>, namespace: &str, count: usize) -> Result<()> {
    let (mut going, mut staying) = (Vec::new(), BTreeSet::new());
    load::for_each_object(testbed.api(), &kinds::job(), namespace, |item| {
        let name = item.meta("name").to_owned();
        match item["metadata"]["deletionTimestamp"].is_string() {
            true => going.push(name),
            false => drop(staying.insert(name)),
        }
    })?;
    let expected: BTreeSet<String> =
        (0..count).filter(|n| job_kind(*n) != JobKind::Expires).map(name).collect();
    if let Some(name) = expected.symmetric_difference(&staying).next() {
        return Err(Failure::new(format!("{name} is not as it should be after all deadlines")));
    }
    in_parallel(load::CONNECTIONS, going.len(), |i| {
        let path = kinds::job().path(namespace, &going[i]);
        testbed.loader.patch(&path, r#"{"metadata":{"finalizers":null}}"#)
    })?;
    let staying: Vec<String> = staying.into_iter().collect();
    testbed
        .loader
        .delete_at(staying.len(), Propagation::Background, |i| kinds::job().path(namespace, &staying[i]))
}

fn job_kind(n: usize) -> JobKind {
    match n % 20 {
        0 => JobKind::Runs,
        1 => JobKind::HasNone,
        2 => JobKind::Raised,
        _ => JobKind::Expires,
    }
}

fn name(n: usize) -> String {
    format!("job-{n}")
}

/// A TTL between a minute and an hour.
fn ttl_s(n: usize) -> i64 {
    60 + i64::try_from(n * 7_919 % 3_541).unwrap_or_default()
}

fn due_s(n: usize, base_s: i64) -> i64 {
    base_s + i64::try_from(n / 20).unwrap_or_default() % WINDOW_S
}

/// A Job with a realistic Pod template. The Job takes 3 KB on the server.
fn job(n: usize) -> Value {
    let variables: Vec<Value> = (0..16)
        .map(|i| json!({ "name": format!("PIPELINE_SETTING_{i}"), "value": "s3://artifacts.example/checkout/2.14.3" }))
        .collect();
    let container = json!({
        "name": "main",
        "image": "registry.example/team/pipeline:2.14.3",
        "command": ["/bin/sh", "-c", "exec /opt/pipeline/run --stage=evaluate --retries=3 --report=/tmp/report.json"],
        "env": variables,
        "resources": { "requests": { "cpu": "500m", "memory": "1Gi" }, "limits": { "memory": "2Gi" } },
    });
    let mut job = json!({
        "apiVersion": "batch/v1",
        "kind": "Job",
        "metadata": { "name": name(n) },
        "spec": {
            "ttlSecondsAfterFinished": ttl_s(n),
            "template": { "spec": { "restartPolicy": "Never", "containers": [container] } },
        },
    });
    if job_kind(n) == JobKind::HasNone {
        job["spec"]["ttlSecondsAfterFinished"] = Value::Null;
    }
    job
}

/// Returns a quantile of `sorted`, for example the median if `part` is 0.5.
fn quantile(sorted: &[f64], part: f64) -> f64 {
    let rank = (part * sorted.len() as f64).ceil() as usize;
    sorted.get(rank.clamp(1, sorted.len().max(1)) - 1).copied().unwrap_or(f64::NAN)
}
