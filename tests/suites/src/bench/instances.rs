//! Measures leader failover and the overhead of `--record` and of the trash in a cluster with many objects.

use std::time::{Duration, Instant};

use gc_client::Propagation;
use jiff::Timestamp;
use serde_json::json;

use crate::bench::load::{self, Shape};
use crate::bench::testbed::{Contender, Running, Testbed};
use crate::bench::{Plan, Results};
use crate::support::failure::{Failure, Result, ensure};
use crate::support::kinds;
use crate::support::poll::{Poll, eventually_to};

const TAKEOVER: [&str; 2] = ["takeover", "takeover-crash"];
const TRASH: [&str; 2] = ["trash-memory", "trash-rate"];
const RECORD: [&str; 4] = ["record-time", "record-memory", "record-pause", "record-rate"];

const LEASE: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/gc-daemon";
/// The default of `--leader-elect-lease-duration`.
const LEASE_DURATION: Duration = Duration::from_secs(15);
/// Long enough for a new follower to see a renewal of the Lease, from which it computes when the Lease expires. The
/// leader renews the Lease every two seconds.
const RENEWED_WITHIN: Duration = Duration::from_secs(5);
/// The maximum polling interval while a failover is timed.
const PRECISION: Duration = Duration::from_millis(5);
const DEADLINE: Duration = Duration::from_secs(120);
/// The workload for measuring the deletion rate with and without a recording.
const CASCADES: Shape = Shape { owners: 500, dependents_per_owner: 20, blocking: false };

/// Whether `plan` selects a failover or recording benchmark.
pub fn is_selected(plan: &Plan) -> bool {
    plan.selects(&TAKEOVER) || plan.selects(&RECORD) || plan.selects(&TRASH)
}

/// Runs the selected failover and recording benchmarks. The cluster must already be populated.
pub fn measure(testbed: &mut Testbed<'_>, plan: &Plan, results: &mut Results) -> Result<()> {
    for round in 1..=plan.rounds {
        if plan.selects(&TRASH) {
            plan.print_progress(&format!("trash, round {round}"));
            trash(testbed, round, results)?;
        }
        if plan.selects(&TAKEOVER) {
            plan.print_progress(&format!("takeover, round {round}"));
            let took = takeover(testbed, false)?;
            results.add("takeover", Contender::Ours, took.as_secs_f64());
            let took = takeover(testbed, true)?;
            results.add("takeover-crash", Contender::Ours, took.as_secs_f64());
        }
        if plan.selects(&RECORD) {
            plan.print_progress(&format!("recording, round {round}"));
            recording(testbed, results)?;
        }
    }
    Ok(())
}

/// Stops the leader with SIGTERM, or kills it if `is_crash` is true. Returns how long the follower takes to delete its
/// first object. The time is measured from the SIGTERM or, after a crash, from the expiry of the Lease.
fn takeover(testbed: &mut Testbed<'_>, is_crash: bool) -> Result<Duration> {
    let leader = testbed.start_with(Contender::Ours, &["--leader-elect"])?;
    let mut follower = testbed.start_with(Contender::Ours, &["--leader-elect"])?;
    follower.rest(RENEWED_WITHIN)?;
    let namespace = testbed.fresh_name();
    testbed.api().create_namespace(&namespace)?;
    let mut free_at = Timestamp::now();
    if is_crash {
        leader.collector.kill();
        let lease = testbed.api().get(LEASE)?.unwrap_or_default();
        let renewed = lease["spec"]["renewTime"].as_str().and_then(|time| time.parse::<Timestamp>().ok());
        free_at = renewed.ok_or_else(|| Failure::new("the Lease has no renewTime"))? + LEASE_DURATION;
    } else {
        leader.collector.terminate(DEADLINE)?;
    }
    let nobody = json!({ "apiVersion": "v1", "kind": "ConfigMap", "name": "nobody", "uid": "nobody" });
    testbed.api().create_owned(&kinds::config_map(), &namespace, "garbage", &[nobody])?;
    let path = kinds::config_map().path(&namespace, "garbage");
    eventually_to(PRECISION, "the follower takes over", DEADLINE, || testbed.api().is_gone(&path))?;
    let took = Timestamp::now().duration_since(free_at);
    // A graceful shutdown releases the Lease for the next measurement.
    follower.collector.terminate(DEADLINE)?;
    Ok(took.try_into().unwrap_or_default())
}

/// Compares gc-daemon with and without a recording.
fn recording(testbed: &mut Testbed<'_>, results: &mut Results) -> Result<()> {
    let mut rates = Vec::new();
    for is_recording in [false, true] {
        let directory = testbed.fresh_path();
        let flags = ["--record", &directory.to_string_lossy()];
        let mut running = testbed.start_with(Contender::Ours, if is_recording { &flags } else { &[] })?;
        running.wait_until_quiet()?;
        let synced = running.startup_time.as_secs_f64();
        let (memory, peak) = (running.resident()? / 1e6, running.peak()? / 1e6);
        rates.push(rate(testbed, &mut running)?);
        let peak_later = running.peak()? / 1e6;
        results.note(&format!(
            "{} recording: ready after {synced:.2} s, {memory:.1} MB, peak {peak:.1} MB, {peak_later:.1} MB after \
             {} deletions",
            if is_recording { "with a" } else { "without a" },
            CASCADES.dependents(),
        ));
        if is_recording {
            results.add("record-time", Contender::Ours, synced);
            results.add("record-memory", Contender::Ours, running.peak()?);
            results.add("record-pause", Contender::Ours, longest_pause(&running)?);
        }
    }
    results.add("record-rate", Contender::Ours, 100.0 * rates[1] / rates[0]);
    Ok(())
}

/// Compares gc-daemon with and without the trash. Which comes first alternates.
fn trash(testbed: &mut Testbed<'_>, round: u32, results: &mut Results) -> Result<()> {
    let (directory, secret) = (testbed.fresh_path(), testbed.fresh_name());
    testbed.api().create("/api/v1/namespaces/default/secrets", &json!({"metadata": {"name": secret}}))?;
    let flags = [
        "--keep-volumes-for=24h",
        "--trash-dir",
        &directory.to_string_lossy(),
        &format!("--trash-key-secret=default/{secret}"),
    ];
    let mut figures = [(0.0, 0.0); 2];
    for is_on in [round.is_multiple_of(2), !round.is_multiple_of(2)] {
        let mut running = testbed.start_with(Contender::Ours, if is_on { &flags } else { &[] })?;
        let server_cpu = testbed.rig.apiserver.cpu()?;
        figures[usize::from(is_on)] = (rate(testbed, &mut running)?, running.peak()?);
        let server_s = (testbed.rig.apiserver.cpu()? - server_cpu).as_secs_f64();
        let bytes = running.collector.metric("gc_trash_bytes", "")?;
        ensure(is_on == (0.0 < bytes), || format!("the trash has {bytes} bytes"))?;
        results.note(&format!(
            "a trash of {bytes} bytes: kube-apiserver took {server_s:.1} s of CPU to create and delete"
        ));
    }
    let [(plain_rate, plain_peak), (rate, peak)] = figures;
    results.add("trash-memory", Contender::Ours, peak - plain_peak);
    results.add("trash-rate", Contender::Ours, 100.0 * rate / plain_rate);
    Ok(())
}

/// Creates the objects of `CASCADES` and deletes the owners. Returns how many dependents gc-daemon deletes per second.
fn rate(testbed: &mut Testbed<'_>, running: &mut Running) -> Result<f64> {
    let namespace = testbed.fresh_name();
    let owners = testbed.loader.fill(&namespace, CASCADES)?;
    running.wait_until_quiet()?;
    let began = Instant::now();
    testbed.loader.delete(&namespace, &owners, Propagation::Background)?;
    eventually_to(4 * PRECISION, "all dependents are deleted", DEADLINE, || {
        Ok(match load::remaining(testbed.api(), &namespace)? {
            0 => Poll::Done(()),
            left => Poll::NotYet(format!("{left} objects are left")),
        })
    })?;
    Ok(CASCADES.dependents() as f64 / began.elapsed().as_secs_f64())
}

/// The longest time, in seconds, that deletions were paused while the recorder took a snapshot of the graph. The value
/// is parsed from the log.
fn longest_pause(running: &Running) -> Result<f64> {
    let log = running.collector.process.whole_log();
    let pauses = log.split("deletions have waited ").skip(1);
    let pauses = pauses.filter_map(|rest| rest.split_once(" ms")?.0.parse::<f64>().ok());
    let longest_ms = pauses.reduce(f64::max).ok_or_else(|| Failure::new("no file of a recording began"))?;
    Ok(longest_ms / 1e3)
}
