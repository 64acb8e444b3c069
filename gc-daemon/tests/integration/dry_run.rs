//! R4: a dry run decides and logs, and changes nothing.

use gc_tests::sim::Method;
use serde_json::{Value, json};

use crate::process::{DEADLINE, Daemon, SilentServer};
use crate::world::World;

#[test]
fn r4_dry_run_logs_decisions_and_writes_nothing() {
    let objects = "cm/owner @ns\ncm/child @ns owners=[cm/owner]\n\
                   cm/orphaned @ns\ncm/kept @ns owners=[cm/orphaned]\ncm/lost @ns owners=[cm/nobody#u]";
    let world = World::with(objects, &["--dry-run"], |_| {});
    world.delete("cm/owner @ns", "Background");
    world.delete("cm/orphaned @ns", "Orphan");
    for line in [
        "would delete configmaps ns/child",
        "would delete configmaps ns/lost",
        "would patch configmaps ns/kept",
    ] {
        world.daemon.wait_for_log_count(line, 1);
    }
    // Another garbage collector deletes a dependent. The dry run must keep working.
    world.delete("cm/child @ns", "Background");
    world.load("cm/next @ns owners=[cm/nobody#v]");
    world.daemon.wait_for_log_count("would delete configmaps ns/next", 1);
    assert!(Some(4.0) <= world.daemon.metric("gc_dry_run_writes_total"));
    assert_eq!(world.count_where(|request| request.method != Method::Get), 0);
}

#[test]
fn r4_dry_run_counts_garbage_while_it_stays() {
    let objects = "cm/owner @ns
        cm/heir @ns
        cm/deleted @ns owners=[cm/owner]
        cm/terminating @ns owners=[cm/owner] finalizers=[example.com/hold]
        cm/released @ns owners=[cm/owner]
        cm/adopted @ns owners=[cm/owner]
        cm/waiting @ns
        cm/left @ns owners=[cm/waiting!]";
    let world = World::with(objects, &["--dry-run"], |_| {});
    world.delete("cm/owner @ns", "Background");
    world.delete("cm/waiting @ns", "Foreground");
    world.until("all garbage counts", |world| world.daemon.metric("gc_dry_run_garbage_objects") == Some(5.0));

    world.delete("cm/deleted @ns", "Background");
    world.delete("cm/terminating @ns", "Background");
    world.patch("cm/released @ns", &json!({"metadata": {"ownerReferences": null}}));
    let heir =
        json!({"apiVersion": "v1", "kind": "ConfigMap", "name": "heir", "uid": world.uid("cm/heir @ns")});
    world.patch("cm/adopted @ns", &json!({"metadata": {"ownerReferences": [heir]}}));
    world.until("one is left", |world| world.daemon.metric("gc_dry_run_garbage_objects") == Some(1.0));

    let status: Value = serde_json::from_str(&world.daemon.page("/status?format=json&limit=2").1).unwrap();
    let verdict = &status["verdict"];
    assert_eq!(verdict["conclusion"], "differs");
    assert_eq!([&verdict["wouldHaveDeleted"], &verdict["gone"], &verdict["terminating"]], [5, 1, 1]);
    assert_eq!(verdict["stillThere"]["count"], 3);
    assert_eq!(verdict["stillThere"]["items"].as_array().unwrap().len(), 2);
}

#[test]
fn r4b_status_and_last_lines_name_what_stays() {
    let objects = "cm/owner @ns\ncm/stays @ns owners=[cm/owner]\ncm/goes @ns owners=[cm/owner]";
    let mut world = World::with(objects, &["--dry-run"], |_| {});
    world.delete("cm/owner @ns", "Background");
    world.until("both are garbage", |world| world.daemon.metric("gc_dry_run_garbage_objects") == Some(2.0));
    world.delete("cm/goes @ns", "Background");
    world.until("one has gone", |world| world.daemon.metric("gc_dry_run_garbage_objects") == Some(1.0));
    let (_, status) = world.daemon.page("/status");
    world.daemon.terminate();
    for text in [
        "verdict of the dry run after ",
        "it would have deleted 2 objects: 1 gone meanwhile, 0 terminating, 1 still there",
        &format!("ConfigMap.v1 ns/stays ({}): still there after ", world.uid("cm/stays @ns")),
        "; its owners are gone or in foreground deletion: ConfigMap owner of v1",
        "incomplete: it has seen too little garbage",
    ] {
        assert!(status.contains(text), "{text}: {status}");
        assert_eq!(world.daemon.log_count(text), 1, "{text}");
    }
    assert_eq!(world.daemon.log_count("it is not ready"), 0);
}

fn verdict(world: &World) -> Value {
    serde_json::from_str::<Value>(&world.daemon.page("/status?format=json").1).unwrap()["verdict"].take()
}

#[test]
fn r4b_held_object_that_others_delete_is_a_difference() {
    let objects = "cm/owner @ns\npvc/data @ns owners=[cm/owner]\nsecret/ignored @ns\ncm/healthy @ns owners=[secret/ignored]";
    let flags = ["--dry-run=true", "--cascade-limit=data", "--gc-ignored-resources=secrets,events"];
    let world = World::with(objects, &flags, |_| {});
    world.delete("cm/owner @ns", "Background");
    world.daemon.wait_for_log("would have held");
    world.delete("pvc/data @ns", "Background");
    world.until("it differs", |world| verdict(world)["conclusion"] == "differs");
    world.until("all is decided", |world| {
        verdict(world)["gaps"].as_array().unwrap().iter().all(|gap| {
            gap.as_str().unwrap().starts_with("it is too short")
                || gap.as_str().unwrap().contains("too little garbage")
        })
    });
    let verdict = verdict(&world);
    assert!(verdict["wouldHaveLeft"]["items"][0]["name"].as_str().unwrap().contains("ns/data"), "{verdict}");
    assert_eq!(verdict["notCompared"].as_array().unwrap().len(), 1, "{verdict}");
    assert_eq!(world.daemon.metric("gc_held_objects_deleted_total"), Some(0.0));
}

#[test]
fn r4b_timed_dry_run_exits_with_its_conclusion() {
    let server = SilentServer::start();
    let mut daemon = Daemon::start(&server.url(), &["--dry-run-for=1s"]);
    assert_eq!(daemon.wait(DEADLINE).code(), Some(4));
    assert_eq!(daemon.log_count("verdict of the dry run after 0s: inconclusive"), 1);

    let mut world = World::with("cm/a @ns owners=[cm/nobody#u]", &["--dry-run-for=1h"], |_| {});
    world.until("it is garbage", |world| verdict(world)["wouldHaveDeleted"] == 1);
    world.patch("cm/a @ns", &json!({"metadata": {"ownerReferences": null}}));
    world.until("it differs", |world| verdict(world)["conclusion"] == "differs");
    world.daemon.signal("TERM");
    assert_eq!(world.daemon.wait(DEADLINE).code(), Some(3));
    assert!(world.written().is_empty());
}

#[test]
fn r4b_dry_run_without_a_server_shows_nothing() {
    let server = SilentServer::start();
    let mut daemon = Daemon::start(&server.url(), &["--dry-run"]);
    daemon.wait_for_log("this is a dry run");
    daemon.terminate();
    assert_eq!(daemon.log_count("verdict of the dry run after 0s: inconclusive"), 1);
    assert_eq!(daemon.log_count("incomplete: it is not ready: waiting for discovery"), 1);
}

#[test]
fn r2_only_a_collector_says_that_it_collects() {
    for (flag, check) in
        [("--dry-run", "dry-run"), ("--controllers=namespace-controller", "other-controllers")]
    {
        let world = World::with("cm/a @ns", &[flag], |_| {});
        let (code, page) = world.daemon.page("/readyz?verbose");
        assert_eq!(code, 200, "{page}");
        assert!(page.contains(&format!("[+]{check} ok")) && !page.contains("collecting"), "{page}");
    }
}

#[test]
fn r4_dry_run_searches_for_no_dependents() {
    let world = World::with("cm/owner @ns\ncm/kept @ns owners=[cm/owner]", &["--dry-run"], |_| {});
    world.delete("cm/owner @ns", "Orphan");
    world.daemon.wait_for_log("would patch configmaps ns/owner");
    assert_eq!(world.count(Method::Get, "/api/v1/namespaces/ns/secrets"), 0);
}
