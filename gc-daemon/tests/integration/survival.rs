//! Restarts of the daemon, and API servers that are restored from a backup.

use gc_tests::sim::{Effect, FaultRule, Method, Timestamp};

use crate::process::Daemon;
use crate::world::{World, define_things, delete, too_many_requests};

/// `deploy/web` and its 100 ReplicaSets with three Pods each. Every tenth ReplicaSet is a Thing instead.
fn three_levels() -> String {
    let set = |i: usize| {
        let kind = if i.is_multiple_of(10) { "thing" } else { "rs" };
        let pods: String = (0..3).map(|n| format!("po/p-{i}-{n} @ns owners=[{kind}/s-{i}*!]\n")).collect();
        format!("{kind}/s-{i} @ns owners=[deploy/web*!]\n{pods}")
    };
    "deploy/web @ns\n".to_owned() + &(0..100).map(set).collect::<String>()
}

fn check_cascade_with_kills(policy: &str) {
    let mut world = World::with_things(&(three_levels() + "cm/other @ns"), &["--concurrent-gc-syncs", "4"]);
    // The cascade has 400 objects. Kill and restart the daemon after every 80 DELETE requests, four times in total.
    world.allow(Method::Delete, 80);
    world.delete("deploy/web @ns", policy);
    for is_last in [false, false, false, true] {
        world.until("it has sent its requests", World::is_refused);
        world.daemon.kill();
        if is_last {
            world.no_more_faults();
        } else {
            world.allow(Method::Delete, 80);
        }
        world.restart();
    }
    world.becomes(&["cm/other @ns", "crd/things.example.com"]);
}

#[test]
fn s6_background_cascade_survives_four_kills() {
    check_cascade_with_kills("Background");
}

#[test]
fn s6_foreground_cascade_survives_four_kills() {
    check_cascade_with_kills("Foreground");
}

#[test]
fn s6_deletions_during_downtime_are_processed() {
    let mut world = World::new(
        "cm/owner @ns\nsecret/child @ns owners=[cm/owner!]\ncm/orphaned @ns\npo/leaf @ns owners=[cm/orphaned!]",
    );
    world.daemon.kill();
    world.delete("cm/owner @ns", "Background");
    world.delete("cm/orphaned @ns", "Orphan");
    world
        .load("cm/waiting @ns\nsecret/held @ns owners=[cm/waiting!]\ncm/new @ns\npo/new @ns owners=[cm/new]");
    world.delete("cm/waiting @ns", "Foreground");
    world.restart();
    world.becomes(&["cm/new @ns", "po/leaf @ns", "po/new @ns owners=[cm/new]"]);
}

#[test]
fn s7_restored_server_voids_every_proof() {
    for is_restarted in [false, true] {
        let world = World::new(
            "cm/owner @ns\ncm/late @ns\nsecret/one @ns owners=[cm/owner]\npo/leaf @ns owners=[secret/one]",
        );
        let backup = world.server(|server| server.snapshot());
        let owner = world.uid("cm/owner @ns");
        world.delete("cm/owner @ns", "Background");
        world.becomes(&["cm/late @ns"]);
        // gc-daemon notices the restore only if it has seen a resourceVersion that is newer than the backup.
        world.fence("secret");
        // The restore brings back the owner that the daemon has proved absent. Give that owner a new dependent.
        world.server(|server| {
            server.restore(&backup);
            server.load(Timestamp::now(), "secret/two @ns owners=[cm/owner]").unwrap();
        });
        if is_restarted {
            world.front.cut_connections();
        }
        world.daemon.wait_for_log("the server's data was restored");
        world.until("it collects again", |world| world.daemon.page("/readyz").0 == 200);
        for kind in ["cm", "secret", "po"] {
            world.fence(kind);
        }
        world.becomes(&[
            "cm/late @ns",
            "cm/owner @ns",
            "po/leaf @ns owners=[secret/one]",
            "secret/one @ns owners=[cm/owner]",
            "secret/two @ns owners=[cm/owner]",
        ]);
        assert_eq!(world.uid("cm/owner @ns"), owner);
        world.delete("cm/owner @ns", "Background");
        world.becomes(&["cm/late @ns"]);
    }
}

#[test]
fn s7_restore_during_a_cascade_deletes_no_restored_object() {
    let world = World::with_things(&three_levels(), &["--concurrent-gc-syncs", "2"]);
    let (backup, before) = world.server(|server| (server.snapshot(), server.show()));
    world.delete("deploy/web @ns", "Background");
    world.until("some have gone", |world| world.show().lines().count() < 380);
    // Simulate stopping, restoring and restarting the server. The daemon's pending retries are then based on stale
    // data.
    world.fault(FaultRule::new("", Effect::CutBefore));
    world.front.cut_connections();
    world.daemon.wait_for_log("no API server responds");
    assert_eq!(world.daemon.page("/readyz").0, 503);
    // Let the running attempts end before restoring, as they would during a real restore. This is quick, because every
    // request now fails immediately.
    world.until("no attempt runs", World::is_idle);
    world.server(|server| server.restore(&backup));
    world.no_more_faults();
    world.daemon.wait_for_log("the server's data was restored");
    world.until("it collects again", |world| world.daemon.page("/readyz").0 == 200);
    for kind in ["deploy", "rs", "po"] {
        world.fence(kind);
    }
    assert_eq!(world.show(), before);
}

#[test]
fn s5_collection_resumes_after_a_server_outage() {
    let world =
        World::new("cm/owner @ns\nsecret/child @ns owners=[cm/owner]\npo/leaf @ns owners=[secret/child]");
    world.fault(FaultRule::new("", Effect::CutBefore));
    world.front.cut_connections();
    world.daemon.wait_for_log("no API server responds");
    world.delete("cm/owner @ns", "Background");
    world.no_more_faults();
    world.becomes(&[]);
    assert_eq!(world.daemon.page("/readyz"), (200, "ok".into()));
    world.daemon.wait_for_log_count("collecting: the watches continue", 1);
}

#[test]
fn s6_two_daemons_at_once_do_no_harm() {
    let objects = three_levels() + "cm/orphaned @ns\nsecret/stays @ns owners=[cm/orphaned!]";
    let world = World::with_things(&objects, &[]);
    let mut second = Daemon::start(&world.front.url(), &[]);
    second.wait_until_ready();
    world.server(|server| {
        delete(server, "deploy/web @ns", "Foreground");
        delete(server, "cm/orphaned @ns", "Orphan");
    });
    world.becomes(&["secret/stays @ns", "crd/things.example.com"]);
    assert_eq!(world.count_where(|it| it.method == Method::Delete && it.code >= 500), 0);
    second.terminate();
}

/// While the API server refuses to list a kind, an owner must keep its finalizer `orphan`, because it may have unseen
/// dependents of that kind. In a bug that `cargo xtask chaos --only mixed` found, the daemon removed the finalizer too
/// early, and deleted such a dependent after a restart.
#[test]
fn o3_s6_an_orphaned_owner_waits_for_a_refused_kind() {
    let mut world =
        World::with("cm/owner @ns\nsecret/seen @ns owners=[cm/owner]", &["-v", "4"], define_things);
    let things = "/apis/example.com/v1/things";
    world.until("the things are watched", |world| world.count(Method::Get, things) >= 2);
    world.fence("thing");
    let busy = too_many_requests("storage is (re)initializing");
    world.fault(FaultRule::new(things, busy.clone()));
    world.fault(FaultRule::new("/apis/example.com/v1/namespaces/ns/things", busy));
    world.server(|server| server.close_all_watches());
    world.daemon.wait_for_log("the watch of things.example.com failed");
    world.server(|server| {
        server.load(Timestamp::now(), "thing/unseen @ns owners=[cm/owner]").unwrap();
        delete(server, "cm/owner @ns", "Orphan");
    });
    let warning = "Warning OrphaningWaits on ConfigMap owner".to_owned();
    world.until("an event names the kind", |world| world.events().contains(&warning));
    let readyz = world.daemon.page("/readyz").1;
    assert!(readyz.contains("1 owner being orphaned waits for things.example.com"), "{readyz}");
    assert_eq!(world.daemon.metric("gc_orphaning_owners_waiting"), Some(1.0));
    let status = world.daemon.page("/status").1;
    assert!(status.contains("orphaned owners that wait: 1\n  ConfigMap.v1 ns/owner"), "{status}");
    world.daemon.kill();
    world.becomes(&[
        "cm/owner @ns finalizers=[orphan] deleting",
        "secret/seen @ns",
        "crd/things.example.com",
        "thing/unseen @ns owners=[cm/owner]",
    ]);
    world.no_more_faults();
    world.restart();
    world.becomes(&["secret/seen @ns", "crd/things.example.com", "thing/unseen @ns"]);
}
