//! Tests of the TTL-after-finished controllers, for three kinds of jobs. Expired jobs get a finish time in the past, so
//! that no test has to wait for a TTL to expire.

use std::time::{Duration, Instant};

use expect_test::expect;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Request, Timestamp};
use serde_json::{Value, json};

use crate::process::{TempFile, command, kubeconfig};
use crate::world::{World, define, for_daemon, path_of, write};

pub const JOBS: &str = "/apis/batch/v1/namespaces/ns/jobs";
pub const VOLCANO: &str = "/apis/batch.volcano.sh/v1alpha1/namespaces/ns/jobs";
const REPORTS: &str = "/apis/jobs.example.org/v1/namespaces/ns/reports";

const REPORT_PROFILE: &str = "profiles:
- {group: jobs.example.org, version: v1, resource: reports,
   finished: {conditions: status.conditions, success: [Complete]},
   ttl: {path: spec.ttlSecondsAfterFinished},
   protectAnnotation: example.com/keep}
";

/// Flags that enable all controllers.
const ALL: &[&str] = &["--controllers=*", "-v", "4"];
/// Flags that enable all controllers except the garbage collector.
pub const ALONE: &[&str] = &["--controllers=*,-garbage-collector-controller", "-v", "4"];

fn ago(seconds: i64) -> String {
    let time = Timestamp::now() - jiff::SignedDuration::from_secs(seconds);
    time.strftime("%Y-%m-%dT%H:%M:%SZ").to_string()
}

pub fn define_volcano(server: &mut ApiServer) {
    define(server, "Namespaced", "batch.volcano.sh/v1alpha1", "Job");
}

/// Starts a daemon with [`REPORT_PROFILE`] and `extra_flags`, and a server that serves Reports with this `scope`.
fn with_reports(scope: &str, extra_flags: &[&str], prepare: impl FnOnce(&mut ApiServer)) -> World {
    let file = TempFile::new(REPORT_PROFILE);
    let mut flags = vec!["--controllers=ttl-after-finished-controller", "--ttl-config", &file.path];
    flags.extend(extra_flags);
    World::with("ns/ns", &flags, |server| {
        define(server, scope, "jobs.example.org/v1", "Report");
        prepare(server);
    })
}

/// Creates a job and then writes its status, as the job's controller would.
pub fn job(server: &mut ApiServer, root: &str, name: &str, ttl: &Value, status: &Value) {
    let (api_version, kind) = match root {
        JOBS => ("batch/v1", "Job"),
        VOLCANO => ("batch.volcano.sh/v1alpha1", "Job"),
        _ => ("jobs.example.org/v1", "Report"),
    };
    let object = json!({"apiVersion": api_version, "kind": kind, "metadata": {"name": name},
        "spec": {"ttlSecondsAfterFinished": ttl, "template": {"spec": {"containers": []}}}});
    write(server, &Request::post(root, &object));
    write(server, &Request::merge_patch(&format!("{root}/{name}/status"), &json!({"status": status})));
}

/// The status of a job that finished `seconds` seconds ago.
pub fn complete(seconds: i64) -> Value {
    json!({"conditions": [{"type": "Complete", "status": "True", "lastTransitionTime": ago(seconds)}]})
}

pub fn phase(phase: &str, seconds: i64) -> Value {
    json!({"state": {"phase": phase, "lastTransitionTime": ago(seconds)}})
}

/// Whether the object exists and is not terminating. Terminating objects count as deleted, because a foreground
/// deletion never completes without the garbage collector.
pub fn exists(world: &World, path: &str) -> bool {
    let answer = world.get(path);
    answer.code == 200 && answer.value()["metadata"]["deletionTimestamp"].is_null()
}

fn wait_until_deleted(world: &World, root: &str, name: &str) {
    world.until(&format!("{name} goes"), |world| !exists(world, &format!("{root}/{name}")));
}

/// Creates a job that is due at once, and waits until it is deleted. By then, the daemon has processed the jobs that
/// were due before.
fn fence(world: &World, root: &str, status: &Value) {
    world.server(|server| job(server, root, "fence", &json!(0), status));
    wait_until_deleted(world, root, "fence");
}

#[test]
fn t1_t2_expired_jobs_are_deleted_with_their_dependents() {
    let world = World::with("ns/ns", ALL, |server| {
        define_volcano(server);
        for (root, done) in [(JOBS, complete(100)), (VOLCANO, phase("Completed", 100))] {
            job(server, root, "due", &json!(60), &done);
            job(server, root, "later", &json!(3_600), &done);
            job(server, root, "no-ttl", &Value::Null, &done);
        }
        job(server, JOBS, "running", &json!(0), &json!({"active": 1}));
        job(server, VOLCANO, "aborted", &json!(0), &phase("Aborted", 100));
    });
    wait_until_deleted(&world, JOBS, "due");
    wait_until_deleted(&world, VOLCANO, "due");
    fence(&world, JOBS, &complete(1));
    fence(&world, VOLCANO, &phase("Terminated", 1));
    for (root, name) in
        [(JOBS, "later"), (JOBS, "no-ttl"), (JOBS, "running"), (VOLCANO, "later"), (VOLCANO, "aborted")]
    {
        assert!(exists(&world, &format!("{root}/{name}")), "{root}/{name}");
    }
    // The daemon counts a deletion when it gets the response, which is a moment after the job is gone.
    for (name, count) in [
        ("gc_ttl_attempts_total{profile=\"jobs.batch\",outcome=\"deleted\"}", 2.0),
        ("gc_ttl_attempts_total{profile=\"jobs.batch.volcano.sh\",outcome=\"deleted\"}", 2.0),
        ("ttl_after_finished_controller_job_deletion_duration_seconds_count", 2.0),
        ("gc_ttl_jobs{profile=\"jobs.batch\",state=\"waiting\"}", 1.0),
    ] {
        world.until(name, |world| world.daemon.metric(name) == Some(count));
    }
}

#[test]
fn t3_invalid_jobs_get_events_and_stay() {
    let world = World::with("ns/ns", ALONE, |server| {
        define_volcano(server);
        job(server, VOLCANO, "negative", &json!(-1), &phase("Completed", 100));
        job(server, VOLCANO, "timeless", &json!(0), &json!({"state": {"phase": "Completed"}}));
        job(server, VOLCANO, "future", &json!(0), &phase("Completed", -3_600));
        job(server, VOLCANO, "largest", &json!(i32::MAX), &phase("Completed", 100));
    });
    world.until("three events", |world| world.events().len() == 3);
    let mut events = world.events();
    events.sort();
    expect![[r#"
        Warning FinishedInFuture on Job future
        Warning InvalidTTL on Job negative
        Warning NoFinishTime on Job timeless"#]]
    .assert_eq(&events.join("\n"));
    fence(&world, VOLCANO, &phase("Failed", 1));
    for name in ["negative", "timeless", "future", "largest"] {
        assert!(exists(&world, &format!("{VOLCANO}/{name}")), "{name}");
    }
    // The job without a finish time is deleted as soon as it gets one.
    let status = json!({"status": phase("Completed", 1)});
    let path = format!("{VOLCANO}/timeless/status");
    world.write(&Request::merge_patch(&path, &status));
    wait_until_deleted(&world, VOLCANO, "timeless");
}

/// This test enables the garbage collector, which runs discovery as soon as a CRD changes. Otherwise each change would
/// take up to 30 s to be noticed.
#[test]
fn t4_profile_starts_and_stops_with_its_kind() {
    let world = World::with("ns/ns", ALL, |_| {});
    for round in 1..=2 {
        world.server(define_volcano);
        world.server(|server| job(server, VOLCANO, "due", &json!(0), &phase("Completed", 5)));
        wait_until_deleted(&world, VOLCANO, "due");
        let definition = "/apis/apiextensions.k8s.io/v1/customresourcedefinitions/jobs.batch.volcano.sh";
        world.server(|server| {
            write(server, &Request::delete(definition));
            server.settle(Timestamp::now());
        });
        world.daemon.wait_for_log_count("jobs.batch.volcano.sh is no longer served as it was", round);
    }
}

#[test]
fn r6_sigterm_ends_running_ttl_deletions_in_time() {
    let mut world = World::with("ns/ns", ALL, |server| {
        let slow = FaultRule::new("*/jobs/*", Effect::Delay(Duration::from_millis(300)));
        server.faults.push(for_daemon(slow.for_method(Method::Delete)));
        for i in 0..100 {
            job(server, JOBS, &format!("job-{i}"), &json!(0), &complete(5));
        }
    });
    world.until("some went", |world| world.count(Method::Delete, &format!("{JOBS}/job-0")) == 1);
    world.daemon.terminate();
}

#[test]
fn t1_a_custom_profile_from_a_file() {
    let world = with_reports("Namespaced", &["-v", "4"], |server| {
        job(server, REPORTS, "due", &json!(1), &complete(100));
        let keep = json!({"apiVersion": "jobs.example.org/v1", "kind": "Report",
            "metadata": {"name": "kept", "annotations": {"example.com/keep": "true"}},
            "spec": {"ttlSecondsAfterFinished": 0}});
        write(server, &Request::post(REPORTS, &keep));
        let status = json!({"status": complete(100)});
        write(server, &Request::merge_patch(&format!("{REPORTS}/kept/status"), &status));
        job(server, JOBS, "due", &json!(0), &complete(5));
    });
    wait_until_deleted(&world, REPORTS, "due");
    wait_until_deleted(&world, JOBS, "due");
    assert!(exists(&world, &format!("{REPORTS}/kept")));
}

#[test]
fn f1_expired_jobs_do_not_wait_for_another_kind() {
    let world = with_reports("Namespaced", &[], |server| {
        (0..20).for_each(|n| job(server, REPORTS, &format!("due-{n}"), &json!(0), &complete(100)));
        let hangs = FaultRule::new(&format!("{REPORTS}/*"), Effect::Delay(Duration::from_secs(60)));
        server.faults.push(for_daemon(hangs.for_method(Method::Get)));
    });
    world.until("all workers read a report", |world| {
        5 <= world.count_where(|it| path_of(it).contains("/reports/due-"))
    });
    let start = Instant::now();
    world.server(|server| job(server, JOBS, "due", &json!(0), &complete(5)));
    wait_until_deleted(&world, JOBS, "due");
    assert!(start.elapsed() < Duration::from_secs(5), "{:?}", start.elapsed());
}

#[test]
fn f2_hanging_reads_free_their_workers() {
    let world = World::with("ns/ns", ALONE, |server| {
        (0..5).for_each(|n| job(server, JOBS, &format!("slow-{n}"), &json!(0), &complete(100)));
        let hangs = FaultRule::new(&format!("{JOBS}/slow-*"), Effect::Delay(Duration::from_secs(60)));
        server.faults.push(for_daemon(hangs.for_method(Method::Get)));
    });
    world.until("all workers read a slow job", |world| {
        5 <= world.count_where(|it| it.method == Method::Get && path_of(it).contains("/jobs/slow-"))
    });
    let start = Instant::now();
    world.server(|server| job(server, JOBS, "due", &json!(0), &complete(5)));
    wait_until_deleted(&world, JOBS, "due");
    assert!(start.elapsed() < Duration::from_secs(20), "{:?}", start.elapsed());
}

#[test]
fn t7_cluster_scoped_objects_are_never_deleted() {
    let reports = "/apis/jobs.example.org/v1/reports";
    let world = with_reports("Cluster", &[], |server| {
        job(server, reports, "due", &json!(1), &complete(100));
    });
    let warning = "reports.jobs.example.org are not deleted: they are cluster-scoped";
    world.daemon.wait_for_log_count(warning, 1);
    fence(&world, JOBS, &complete(1));
    assert!(exists(&world, &format!("{reports}/due")));
}

#[test]
fn t1_ttl_list_shows_jobs_and_changes_nothing() {
    let world = World::starting("ns/ns", &["--controllers=garbage-collector-controller"], |server| {
        job(server, JOBS, "later", &json!(3_600), &complete(0));
        job(server, JOBS, "running", &json!(5), &json!({"active": 1}));
    });
    let file = TempFile::new(&kubeconfig(&world.front.url()));
    let output = command().arg("--kubeconfig").arg(&file.path).arg("--ttl-list").output().unwrap();
    let printed = String::from_utf8(output.stdout).unwrap();
    assert_eq!(output.status.code(), Some(0), "{}", String::from_utf8_lossy(&output.stderr));
    let words: Vec<Vec<&str>> = printed.lines().map(|line| line.split('\t').collect()).collect();
    assert_eq!(words[0], ["PROFILE", "NAMESPACE", "NAME", "PHASE", "FINISHED", "TTL", "DUE"]);
    assert_eq!(words[1][..4], ["jobs.batch", "ns", "later", "Complete"]);
    assert_eq!((words[1][5], words[1][6].contains("(in 59m")), ("3600s", true), "{printed}");
    assert_eq!(words[2], ["jobs.batch", "ns", "running", "-", "-", "5s", "not finished"]);
}
