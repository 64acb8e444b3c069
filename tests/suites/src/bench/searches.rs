//! Measures ordinary Orphan deletions in a cluster with many kinds. gc-daemon searches all kinds for missed dependents,
//! which costs the API server lists.

use std::time::{Duration, Instant};

use gc_client::Propagation;
use serde_json::{Value, json};

use crate::bench::load;
use crate::bench::request_counts::RequestCounts;
use crate::bench::testbed::{Contender, Running, Testbed};
use crate::bench::{Plan, Results, job_stream, median, scale};
use crate::support::failure::{Result, ensure};
use crate::support::json::ValueExt;
use crate::support::kinds;

const KINDS: usize = 300;
const NAMESPACES: usize = 20;
const JOBS: usize = 100;
/// How many Jobs are deleted one after the other for `search-one`.
const SINGLE_JOBS: usize = 3;
/// The time between two deletions of `search-steady-cpu`.
const STEADY_INTERVAL: Duration = Duration::from_millis(200);
const POLL_INTERVAL: Duration = Duration::from_millis(20);
/// The pause before a measurement, in which the server finishes the work of its preparation.
const PAUSE: Duration = Duration::from_secs(4);
const DEADLINE: Duration = Duration::from_secs(120);

/// Whether [`measure`] measures this row of the results table.
pub fn is_search(row: &str) -> bool {
    row.starts_with("search-")
}

/// What the deletion of some Jobs took.
struct Cost {
    seconds: f64,
    lists: f64,
    server_cpu_seconds: f64,
}

/// Runs the selected benchmarks of Orphan deletions.
pub fn measure(testbed: &mut Testbed<'_>, plan: &Plan, results: &mut Results) -> Result<()> {
    plan.print_progress(&format!("defining {KINDS} kinds"));
    testbed.loader.define(KINDS, scale::resource)?;
    (0..NAMESPACES).try_for_each(|n| testbed.api().create_namespace(&namespace(n)))?;
    testbed.api().wait_until_served(&scale::resource(KINDS - 1))?;
    // The server initializes each kind on the first request for its objects.
    plan.print_progress("warm-up");
    testbed.start_quiet(Contender::Ours)?;
    // As in a real cluster, most kinds have no objects, and the others have a few.
    for kind in (0..KINDS).step_by(3).map(scale::resource) {
        testbed.api().wait_until_served(&kind)?;
        for n in (0..NAMESPACES).step_by(4) {
            testbed.api().create_bare(&kind, &namespace(n), &json!({ "name": "one" }))?;
        }
    }
    for (round, who) in plan.turns() {
        plan.print_progress(&format!("{who}: Orphan deletions, round {round}"));
        // A new Lease for each process, which would otherwise wait until the last one's has expired.
        let lease = format!("--leader-elect-resource-name={}", testbed.fresh_name());
        let mut running = testbed.start_with(who, &["--leader-elect", &lease])?;
        running.wait_until_quiet()?;
        if plan.selects(&["search-stream", "search-stream-requests"]) {
            let jobs = create_jobs(testbed, job_stream::JOBS)?;
            let cost = job_stream::delete(testbed.api(), &mut running, &jobs)?;
            remove_orphans(testbed, jobs.len())?;
            results.add("search-stream", who, cost.median_seconds);
            results.add("search-stream-requests", who, cost.requests_each);
        }
        if plan.selects(&["search-one"]) {
            let one = |_| Ok(orphan(testbed, &mut running, 1, Duration::ZERO)?.seconds);
            let times = (0..SINGLE_JOBS).map(one).collect::<Result<Vec<f64>>>()?;
            results.add("search-one", who, median(&times).unwrap_or_default());
        }
        if plan.selects(&["search-many", "search-lists", "search-cpu"]) {
            let cost = orphan(testbed, &mut running, JOBS, Duration::ZERO)?;
            results.add("search-many", who, cost.seconds);
            results.add("search-lists", who, cost.lists);
            results.add("search-cpu", who, cost.server_cpu_seconds);
        }
        if plan.selects(&["search-steady-cpu"]) {
            let cost = orphan(testbed, &mut running, JOBS, STEADY_INTERVAL)?;
            results.add("search-steady-cpu", who, cost.server_cpu_seconds);
            results.note(&format!("{who}, search-steady-cpu: {} lists in {:.1} s", cost.lists, cost.seconds));
        }
    }
    Ok(())
}

fn namespace(number: usize) -> String {
    format!("team-{}", number % NAMESPACES)
}

/// Creates `count` Jobs with a Pod each, and deletes them with the policy Orphan: one per `interval`, or all at once.
fn orphan(
    testbed: &mut Testbed<'_>,
    running: &mut Running,
    count: usize,
    interval: Duration,
) -> Result<Cost> {
    let jobs = create_jobs(testbed, count)?;
    let requests = RequestCounts::now(testbed.api())?;
    running.rest(PAUSE)?;

    let (api, server) = (testbed.api(), &testbed.rig.apiserver);
    let job = |n: usize| jobs[n].clone();
    let (cpu, began) = (server.cpu()?, Instant::now());
    if interval.is_zero() {
        testbed.loader.delete_at(count, Propagation::Orphan, job)?;
    } else {
        for n in 0..count {
            api.delete(&job(n), Propagation::Orphan)?;
            running.rest(interval)?;
        }
    }
    // A read of one Job costs the server less than a list, and is not counted as one.
    for n in (0..count).rev() {
        while api.get(&job(n))?.is_some() {
            ensure(began.elapsed() <= DEADLINE, || format!("{} is not deleted", job(n)))?;
            running.rest(POLL_INTERVAL)?;
        }
    }
    let (took, cpu) = (began.elapsed(), server.cpu()?.saturating_sub(cpu));
    let lists = RequestCounts::now(api)?.since(&requests).lists();
    remove_orphans(testbed, count)?;
    Ok(Cost { seconds: took.as_secs_f64(), lists, server_cpu_seconds: cpu.as_secs_f64() })
}

/// Checks that `count` Pods have lost their owner, and deletes them.
fn remove_orphans(testbed: &Testbed<'_>, count: usize) -> Result<()> {
    let mut orphans = Vec::new();
    load::for_each_object(testbed.api(), &kinds::pod(), "", |pod| {
        if pod["metadata"]["ownerReferences"].is_null() {
            orphans.push(kinds::pod().path(pod.meta("namespace"), pod.meta("name")));
        }
    })?;
    ensure(orphans.len() == count, || format!("{} of {count} Pods were orphaned", orphans.len()))?;
    testbed.loader.delete_at(count, Propagation::Background, |n| orphans[n].clone())?;
    Ok(())
}

/// Returns the paths of the Jobs.
fn create_jobs(testbed: &mut Testbed<'_>, count: usize) -> Result<Vec<String>> {
    let prefix = testbed.fresh_name();
    let mut paths = Vec::new();
    for n in 0..count {
        let name = format!("{prefix}-{n}");
        create_job(testbed, &namespace(n), &name)?;
        paths.push(kinds::job().path(&namespace(n), &name));
    }
    Ok(paths)
}

fn create_job(testbed: &Testbed<'_>, namespace: &str, name: &str) -> Result<()> {
    let pod =
        json!({ "restartPolicy": "Never", "containers": [{ "name": "main", "image": "example.com/main" }] });
    let create = |kind: &gc_client::ApiResource, owners: &[Value], spec: &Value| {
        let metadata = json!({ "name": name, "ownerReferences": owners });
        let object = json!({ "apiVersion": kind.api_version(), "kind": kind.kind, "metadata": metadata, "spec": spec });
        testbed.api().create(&kind.path(namespace, ""), &object)
    };
    let job = create(&kinds::job(), &[], &json!({ "template": { "spec": pod } }))?;
    create(&kinds::pod(), &[kinds::reference_to(&kinds::job(), &job, true)], &pod).map(drop)
}
