//! Tests leader election (R3): several daemons use one API server, and only the leader writes.

use std::time::Duration;

use gc_tests::sim::{Effect, FaultRule, Method, Request, Timestamp};

use crate::process::{DEADLINE, Daemon, TempFile, eventually};
use crate::world::{World, for_daemon, status};

/// Short durations, so that the Lease expires quickly.
const ELECTION: [&str; 4] = [
    "--leader-elect",
    "--leader-elect-lease-duration=4s",
    "--leader-elect-renew-deadline=2s",
    "--leader-elect-retry-period=1s",
];
const RARE_RENEWALS: [&str; 4] = [
    "--leader-elect",
    "--leader-elect-lease-duration=300s",
    "--leader-elect-renew-deadline=200s",
    "--leader-elect-retry-period=100s",
];
const LEASE: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";

fn holder(world: &World) -> String {
    let lease = world.get(&format!("{LEASE}/gc-daemon")).value();
    lease["spec"]["holderIdentity"].as_str().unwrap_or_default().to_owned()
}

#[test]
fn r3_standby_takes_over_when_the_leader_stops() {
    // The Lease duration exceeds the test's timeout, so the standby can take over in time only if the leader releases
    // the Lease.
    let election = ["--leader-elect", "--leader-elect-lease-duration=300s"];
    let world = World::with("cm/owner @ns", &election, |_| {});
    let first = holder(&world);
    let mut standby = Daemon::start(&world.front.url(), &election);
    standby.wait_until_ready();
    let expected = format!("on standby, {first} is the leader");
    eventually("the standby knows the leader", DEADLINE, || {
        standby.page("/readyz?verbose").1.contains(&expected).then_some(())
    });
    assert_eq!(standby.metric("leader_election_master_status{name=\"gc-daemon\"}"), Some(0.0));
    world.daemon.wait_for_log(&format!("{first} is the leader (this instance)"));
    standby.wait_for_log(&format!("{first} is the leader (another instance)"));

    // The standby keeps its graph up to date, but collects nothing.
    world.load("cm/a @ns owners=[cm/nobody#u1]");
    world.until("the leader has deleted it", |world| !world.show().contains("cm/a"));
    assert_eq!(standby.log_count("deleted configmaps ns/a"), 0);

    world.daemon.signal("TERM");
    eventually("the standby leads", DEADLINE, || (holder(&world) != first).then_some(()));
    world.load("cm/b @ns owners=[cm/nobody#u2]");
    world.until("the new leader has deleted it", |world| !world.show().contains("cm/b"));
    standby.wait_for_log_count("deleted configmaps ns/b", 1);
}

/// The API server is often slow at this moment, because the daemon has just closed all its watches.
#[test]
fn r6_lease_is_released_on_a_slow_server() {
    let mut world = World::with("", &RARE_RENEWALS, |_| {});
    assert_ne!(holder(&world), "");
    world.fault(FaultRule::new(&format!("{LEASE}/*"), Effect::Delay(Duration::from_millis(1_200))));
    world.daemon.terminate();
    // A real API server cancels a request whose client has gone, so the daemon must wait for the answer.
    assert_eq!(world.daemon.log_count("did not end in time"), 0);
    world.no_more_faults();
    assert_eq!(holder(&world), "");
}

#[test]
fn r3_lease_is_released_after_an_annotation() {
    let world = World::with("", &RARE_RENEWALS, |_| {});
    assert_ne!(holder(&world), "");
    let patch = serde_json::json!({ "metadata": { "annotations": { "a": "b" } } });
    let request = Request::merge_patch(&format!("{LEASE}/gc-daemon"), &patch);
    let lease = world.server(|server| server.handle(Timestamp::now(), &request).value());
    assert_eq!(lease["metadata"]["annotations"]["a"], "b");
    world.daemon.signal("TERM");
    eventually("the Lease is free", DEADLINE, || holder(&world).is_empty().then_some(()));
}

/// If reading the Lease is forbidden, no instance can become the leader, and `/readyz` must fail.
#[test]
fn r3_not_ready_without_a_leader() {
    let forbidden = status(403, "Forbidden", "leases.coordination.k8s.io is forbidden");
    let mut world = World::starting("cm/a @ns owners=[cm/nobody#u]", &ELECTION, |server| {
        server.faults.push(for_daemon(FaultRule::new(&format!("{LEASE}*"), forbidden)));
    });
    world.until("/readyz says so", |world| {
        let (code, page) = world.daemon.page("/readyz");
        code == 503 && page.contains("knows of no leader: it cannot read or write the Lease")
    });
    world.no_more_faults();
    world.daemon.wait_until_ready();
    world.becomes(&["lease/gc-daemon @kube-system"]);
}

#[test]
fn r3_new_leader_finishes_pending_deletions() {
    let world = World::with("cm/owner @ns\ncm/child @ns owners=[cm/owner]", &ELECTION, |_| {});
    let mut standby = Daemon::start(&world.front.url(), &ELECTION);
    standby.wait_until_ready();
    world.daemon.signal("STOP");
    world.delete("cm/owner @ns", "Background");
    // The standby observes the owner's deletion before it becomes the leader. It must still delete the dependent after
    // taking over.
    world.until("the dependent is gone", |world| !world.show().contains("cm/child"));
    standby.wait_for_log_count("deleted configmaps ns/child", 1);
    world.daemon.signal("CONT");
}

#[test]
fn r3_paused_leader_renews_its_lease_before_it_writes() {
    let world = World::with("cm/owner @ns", &ELECTION, |_| {});
    world.daemon.signal("STOP");
    let before = world.requests().len();
    let garbage: Vec<String> = (0..50).map(|n| format!("cm/child-{n} @ns owners=[cm/nobody#u{n}]")).collect();
    world.load(&garbage.join("\n"));
    std::thread::sleep(Duration::from_millis(2_500));
    world.daemon.signal("CONT");
    world.until("all dependents are gone", |world| !world.show().contains("cm/child"));
    let requests = world.requests();
    let writes = requests.iter().skip(before).filter(|request| request.method != Method::Get);
    let first = writes.map(|request| (request.method, request.target.as_str())).next();
    assert_eq!(first, Some((Method::Put, format!("{LEASE}/gc-daemon").as_str())));
}

/// The API server refuses a `leaseDurationSeconds` of 0, and a shortened one lets other candidates take over early.
#[test]
fn r3_lease_duration_is_never_rounded_down() {
    for (lease_duration, renew_deadline, written) in
        [("900ms", "800ms", 2), ("4.5s", "2s", 5), ("4s", "2s", 4)]
    {
        let lease_duration = format!("--leader-elect-lease-duration={lease_duration}");
        let renew_deadline = format!("--leader-elect-renew-deadline={renew_deadline}");
        let flags = ["--leader-elect", "--leader-elect-retry-period=100ms", &lease_duration, &renew_deadline];
        let world = World::starting("", &flags, |_| {});
        world.until("it has the Lease", |world| !holder(world).is_empty());
        let lease = world.get(&format!("{LEASE}/gc-daemon")).value();
        assert_eq!(lease["spec"]["leaseDurationSeconds"], written, "{lease_duration}");
    }
}

/// The server has no Leases, like kcp's generic control plane.
#[test]
fn r3_server_without_leases_is_reported() {
    let unknown = status(404, "NotFound", "the server could not find the requested resource");
    let world = World::starting("cm/a @ns owners=[cm/nobody#u]", &ELECTION, |server| {
        server.faults.push(for_daemon(FaultRule::new(&format!("{LEASE}*"), unknown)));
    });
    world.daemon.wait_for_log_count("collecting nothing until this instance is the leader", 1);
    world.until("/status names the flag", |world| {
        let (_, page) = world.daemon.page("/status");
        page.contains("knows of no leader") && page.contains("--leader-elect=false")
    });
    assert_eq!(world.daemon.log_count("collecting: "), 0);
    assert!(world.show().contains("cm/a"));
}

#[test]
fn r3_leader_logs_the_loss_of_its_lease() {
    let world = World::with("", &ELECTION, |_| {});
    world.daemon.wait_for_log("this instance leads");
    world.fault(FaultRule::new(&format!("{LEASE}/*"), status(500, "InternalError", "etcd is down")));
    world
        .daemon
        .wait_for_log("this instance no longer leads, and deletes nothing until it is elected again: it ");
}

#[test]
fn r3b_standby_reports_a_leader_without_its_limit() {
    let election =
        ["--leader-elect", "--leader-elect-retry-period=200ms", "--leader-elect-lease-duration=300s"];
    let config = TempFile::new("v: 0");
    let world = World::with("", &[&election[..], &["--config", &config.path]].concat(), |_| {});
    let leader = holder(&world);
    let standby = Daemon::start(&world.front.url(), &[&election[..], &["--cascade-limit=data"]].concat());
    let difference = "--cascade-limit is data here and not set there";
    standby.wait_for_log(difference);
    assert!(standby.page("/status").1.contains(difference));
    assert_eq!(standby.metric("gc_settings_differing"), Some(1.0));

    std::fs::write(&config.path, "cascade-limit: data").unwrap();
    standby.wait_for_log("the settings that protect data are the same as the leader's");
    assert_eq!(standby.metric("gc_settings_differing"), Some(0.0));
    assert_eq!(standby.log_count(difference), 1);
    assert_eq!(holder(&world), leader);
}
