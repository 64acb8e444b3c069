//! R4: a dry run decides and logs, and changes nothing.

use gc_tests::sim::Method;
use serde_json::json;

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
