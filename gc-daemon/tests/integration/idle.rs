//! The daemon must send no requests for objects that need no action.

use gc_tests::sim::Method;
use serde_json::json;

use crate::world::{World, path_of};

/// Ownership chains in which every owner exists. The daemon never has to read any of these objects individually.
fn healthy(count: usize) -> String {
    let chain = |i: usize| {
        format!(
            "deploy/d-{i} @ns\nrs/r-{i} @ns owners=[deploy/d-{i}*!]\npo/p-{i} @ns owners=[rs/r-{i}*!]\n\
             thing/t-{i} @ns owners=[po/p-{i}]\n"
        )
    };
    (0..count).map(chain).collect()
}

#[test]
fn d17_healthy_objects_cost_only_their_lists() {
    // Two objects that are stuck forever: a cluster-scoped object with a namespaced owner, and an object with a
    // finalizer that nobody removes. If the daemon kept retrying them, the number of requests would show it.
    let stuck =
        "clusterrole/c owners=[cm/owner]\ncm/held @ns owners=[cm/nobody#u] finalizers=[example.com/hold]";
    let world = World::with_things(&format!("cm/owner @ns\n{}{stuck}", healthy(1_000)), &[]);
    world.until("the held one is being deleted", |world| {
        // `show` would lock the server for too long with this many objects.
        let held = world.server(|server| server.object("configmaps", "ns", "held")).unwrap();
        held["metadata"]["deletionTimestamp"].is_string()
    });
    world.fence("cm");
    let reads = world.count_where(|e| e.method == Method::Get && !is_list_watch_or_discovery(&e.target));
    assert!(reads < 12, "{reads} objects were read, of which a few had to be");

    world.server(|server| server.forget_requests());
    let work =
        || ["attempt_to_delete", "attempt_to_orphan"].map(|queue| world.queue_metric(queue, "adds_total"));
    let before = work();
    // Changing a CRD triggers five discovery runs in about 7 s. Wait for them, and check that the daemon sends no other
    // requests during this time.
    world.patch("crd/things.example.com", &json!({"metadata": {"labels": {"changed": "true"}}}));
    world.until("discovery has run again", |world| 5 <= world.count(Method::Get, "/apis"));
    let requests = world.requests();
    assert!(requests.iter().all(|entry| matches!(path_of(entry), "/api" | "/apis")), "{requests:#?}");
    assert_eq!(work(), before, "nothing is processed");
}

fn is_list_watch_or_discovery(target: &str) -> bool {
    matches!(target, "/api" | "/apis") || target.contains("limit=") || target.contains("watch=")
}
