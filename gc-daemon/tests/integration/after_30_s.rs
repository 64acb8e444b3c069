//! Tests that wait 30 s for a timer of the daemon. Tests start in alphabetical order, and this module is named to sort
//! first, so that the other tests run during this time.

use std::time::{Duration, Instant};

use expect_test::expect;
use gc_tests::http::Front;
use serde_json::json;

use crate::process::{Daemon, eventually, limited};
use crate::ttl::{ALONE, VOLCANO, define_volcano, exists, job, phase};
use crate::world::{World, load_with_things, server_with_garbage};

#[test]
fn s3_s4_one_broken_resource_delays_start_by_30_s() {
    let start = Instant::now();
    let mut world = World::starting("cm/a @ns", &[], |server| {
        let world = "thing/owner @ns\ncm/child @ns owners=[thing/owner]\ncm/orphan @ns owners=[cm/nobody#u]";
        load_with_things(server, world);
        server.switches.broken_resources.insert("things.example.com".into());
    });
    world.until("it waits", |world| world.daemon.page("/readyz").1.contains("waiting for the first lists"));
    assert_eq!(world.daemon.page("/readyz").0, 503);
    world.daemon.wait_until_ready();
    assert!(start.elapsed() >= Duration::from_secs(30), "{:?}", start.elapsed());
    assert_eq!(
        world.daemon.page("/readyz"),
        (200, "ok, degraded: 1 kind not listed: things.example.com".into())
    );
    world.becomes(&[
        "cm/a @ns",
        "cm/child @ns owners=[thing/owner]",
        "crd/things.example.com",
        "thing/owner @ns",
    ]);
    assert_eq!(world.written(), ["configmaps/ns/orphan"]);
}

#[test]
fn f4_health_checks_work_without_free_descriptors() {
    let front = Front::start(server_with_garbage()).unwrap();
    let daemon = Daemon::start_as(limited("-n 127"), &front.url(), &["-v", "4"]);
    daemon.wait_for_log_count("kinds are not watched: ", 1);
    // Some kinds cannot be watched with so few file descriptors. After 30 s, collection starts without them (S4).
    eventually("it collects", Duration::from_secs(60), || {
        assert_eq!(daemon.page("/livez").0, 200);
        (front.with(|server| server.show()) == "cm/a @ns\n").then_some(())
    });
    let (code, page) = daemon.page("/readyz");
    assert_eq!(code, 503, "{page}");
    let line = page.lines().find(|line| line.contains("not watched")).unwrap_or_default();
    let line: String = line.chars().map(|c| if c.is_ascii_digit() { 'N' } else { c }).collect();
    expect!["[-]collecting failed: N of NN kinds are not watched: this process may have only NNN open files; raise the limit (ulimit -n, or LimitNOFILE= of systemd)"].assert_eq(&line);
    assert_eq!(daemon.log_count("kinds are not watched: "), 1, "the log says it once");
    assert_eq!(daemon.log_count("Too many open files"), 0);
}

/// Without the garbage collector, new CRDs are found only by the periodic discovery, every 30 s.
#[test]
fn t4_new_kind_is_found_without_garbage_collector() {
    let world = World::with("ns/ns", ALONE, |_| {});
    world.daemon.wait_for_log_count("jobs.batch.volcano.sh is not served yet", 1);
    world.server(define_volcano);
    world.server(|server| job(server, VOLCANO, "due", &json!(0), &phase("Completed", 5)));
    let path = format!("{VOLCANO}/due");
    eventually("the job goes", Duration::from_secs(60), || (!exists(&world, &path)).then_some(()));
}
