//! Which resources are watched, and how watches recover from server errors.

use std::collections::BTreeSet;
use std::time::{Duration, Instant};

use expect_test::expect;
use gc_tests::sim::{ApiServer, Effect, FaultRule, Method};
use serde_json::json;

use crate::process::eventually;
use crate::world::{
    World, blocking_reference, define_things, delete, load_with_things, patch, path, path_of, status,
};

const CONFIG_MAPS: &str = "/api/v1/configmaps";

/// The paths of all watches so far.
fn watched(world: &World) -> BTreeSet<String> {
    let requests = world.requests();
    let watches = requests.iter().filter(|entry| entry.target.contains("watch=") && entry.code == 200);
    watches.map(|entry| path_of(entry).to_owned()).collect()
}

/// How often a resource was listed. Requests with `limit=1`, which only read the resourceVersion, do not count.
fn lists(world: &World, resource: &str) -> usize {
    let is_list = |target: &str| !target.contains("watch=") && !target.ends_with("?limit=1");
    world.count_where(|e| path_of(e) == resource && is_list(&e.target))
}

fn serve_things(server: &mut ApiServer, served: bool) {
    let version = json!([{"name": "v1", "served": served, "storage": true, "schema": {"openAPIV3Schema": {
        "type": "object", "x-kubernetes-preserve-unknown-fields": true,
    }}}]);
    patch(server, "crd/things.example.com", &json!({"spec": {"versions": version}}));
}

#[test]
fn s1_all_deletable_resources_except_ignored_are_watched() {
    let flags = ["--gc-ignored-resources", "leases.coordination.k8s.io,secrets"];
    let world = World::with("cm/a @ns", &flags, define_things);
    expect![[r#"
        {
            "/api/v1/configmaps",
            "/api/v1/namespaces",
            "/api/v1/nodes",
            "/api/v1/persistentvolumeclaims",
            "/api/v1/persistentvolumes",
            "/api/v1/pods",
            "/api/v1/serviceaccounts",
            "/api/v1/services",
            "/apis/apiextensions.k8s.io/v1/customresourcedefinitions",
            "/apis/apiregistration.k8s.io/v1/apiservices",
            "/apis/apps/v1/controllerrevisions",
            "/apis/apps/v1/daemonsets",
            "/apis/apps/v1/deployments",
            "/apis/apps/v1/replicasets",
            "/apis/apps/v1/statefulsets",
            "/apis/batch/v1/cronjobs",
            "/apis/batch/v1/jobs",
            "/apis/example.com/v1/things",
            "/apis/rbac.authorization.k8s.io/v1/clusterrolebindings",
            "/apis/rbac.authorization.k8s.io/v1/clusterroles",
        }
    "#]]
    .assert_debug_eq(&eventually("all are watched", Duration::from_secs(20), || {
        Some(watched(&world)).filter(|paths| paths.len() == 20)
    }));
}

#[test]
fn s1_ignored_resources_are_not_watched_but_can_own() {
    let flags = ["--gc-ignored-resources", "secrets"];
    let world = World::with(
        "
        secret/owner @ns
        secret/child @ns owners=[cm/nobody#u]
        cm/child @ns owners=[secret/owner]
        cm/orphan @ns owners=[secret/nobody#u]
        ",
        &flags,
        |_| {},
    );
    world.becomes(&[
        "cm/child @ns owners=[secret/owner]",
        "secret/child @ns owners=[cm/nobody~]",
        "secret/owner @ns",
    ]);
    world.fence("cm");
    assert_eq!(lists(&world, "/api/v1/secrets"), 0);
}

#[test]
fn s2_definition_can_be_deleted_and_created_again() {
    let world = World::new("cm/owner @ns");
    world.server(define_things);
    world.load(
        "
        thing/child @ns owners=[cm/owner]
        thing/stays @ns
        cm/child @ns owners=[thing/stays]
        ",
    );
    world.delete("cm/owner @ns", "Background");
    world.becomes(&["cm/child @ns owners=[thing/stays]", "crd/things.example.com", "thing/stays @ns"]);
    // The daemon may collect listed objects before their watch is open. Wait until Things are watched, so that the
    // daemon gets an event when the next step deletes them.
    world.fence("thing");
    // The server deletes the custom resources before their CRD. The watch reports these deletions, so the daemon must
    // delete the dependents.
    world.delete("crd/things.example.com", "Background");
    world.becomes(&[]);

    // Delete and recreate the CRD and the owner so fast that discovery never sees the CRD missing. The daemon must
    // delete the old owner's dependent, and keep the new owner's.
    world.server(define_things);
    world.load("thing/owner @ns\ncm/old @ns owners=[thing/owner]");
    world.until("the things are watched", |world| {
        world.daemon.page("/debug/controllers/garbage-collector-controller/graph").1.contains("Thing")
    });
    world.server(|server| {
        delete(server, "crd/things.example.com", "Background");
        load_with_things(server, "thing/owner @ns\ncm/new @ns owners=[thing/owner]");
    });
    world.becomes(&["cm/new @ns owners=[thing/owner]", "crd/things.example.com", "thing/owner @ns"]);
    world.fence("thing");

    // Recreate the CRD again, but only after the daemon has noticed its deletion and stopped the watch. The new list
    // may have shown the last fence, so the watch need not be open yet. Then `cm/new` stays until Things are back.
    let stops = world.daemon.log_count("is no longer served");
    world.delete("crd/things.example.com", "Background");
    world.until("the watch has stopped", |world| stops < world.daemon.log_count("is no longer served"));
    world.server(define_things);
    world.load("thing/owner @ns owners=[cm/nobody#u]\ncm/newest @ns owners=[thing/owner]");
    world.becomes(&["crd/things.example.com"]);
}

#[test]
fn s2_unwatched_deletion_counts_when_the_kind_returns() {
    let world = World::new("");
    world.fault(FaultRule::new("*/things?*watch=*", status(500, "", "on purpose")));
    world.server(|server| load_with_things(server, "thing/owner @ns\ncm/child @ns owners=[thing/owner]"));
    world.until("the things are listed", |world| world.requests().iter().any(|entry| entry.code == 500));
    world.delete("crd/things.example.com", "Background");
    world.daemon.wait_for_log("is no longer served");
    world.fence("cm");
    assert!(world.show().contains("cm/child"), "nothing has proved that its owner is gone");

    world.no_more_faults();
    world.server(define_things);
    world.becomes(&["crd/things.example.com"]);
}

#[test]
fn s2_unserved_kind_proves_nothing() {
    let world = World::with_things("cm/seen @ns\nthing/owner @ns\ncm/child @ns owners=[thing/owner!]", &[]);
    let owner = world.server(|server| blocking_reference(server, "thing/owner @ns"));
    world.server(|server| serve_things(server, false));
    // If a CRD has no served version, the daemon stops watching its resource. The objects may still exist.
    world.daemon.wait_for_log("is no longer served");
    // This dependent gets its owner reference while the owner's kind is not served.
    world.patch("cm/seen @ns", &json!({"metadata": {"ownerReferences": [owner]}}));
    world.fence("cm");
    let before = world.requests().len();
    world.fence("cm");
    let requests = world.requests().len() - before;
    assert!(requests <= 12, "{requests} requests while a kind is not served");
    let alive = |name: &str| world.server(|server| server.object("configmaps", "ns", name).is_some());
    assert!(alive("child") && alive("seen"));

    world.server(|server| serve_things(server, true));
    world.fence("thing");
    assert!(alive("child") && alive("seen"));
    world.delete("thing/owner @ns", "Background");
    world.becomes(&["crd/things.example.com"]);
}

#[test]
fn s3_unlistable_resource_does_not_stop_collection() {
    let world = World::new("cm/owner @ns\nsecret/child @ns owners=[cm/owner]");
    world.server(|server| {
        let things =
            "thing/owner @ns\ncm/child @ns owners=[thing/owner]\ncm/dangling @ns owners=[thing/nobody#u]";
        load_with_things(server, things);
        server.switches.broken_resources.insert("things.example.com".into());
    });
    let degraded = (200, "ok, degraded: 1 kind not listed: things.example.com".into());
    world.until("it is degraded", |world| world.daemon.page("/readyz") == degraded);
    world.delete("cm/owner @ns", "Background");
    // Every read of a Thing returns 500. That does not prove an owner absent, so the dependents of Things must remain.
    world.becomes(&[
        "cm/child @ns owners=[thing/owner]",
        "cm/dangling @ns owners=[thing/nobody~]",
        "crd/things.example.com",
        "thing/owner @ns",
    ]);
    world.fence("cm");
    world.server(|server| server.switches.broken_resources.clear());
    world.until("the things are listed", |world| world.daemon.page("/readyz").1 == "ok");
    world.becomes(&["cm/child @ns owners=[thing/owner]", "crd/things.example.com", "thing/owner @ns"]);
    world.delete("thing/owner @ns", "Background");
    world.becomes(&["crd/things.example.com"]);
}

fn check_unavailable_group(aggregated_discovery: bool) {
    let world = World::with("cm/other @ns\nsecret/child @ns owners=[cm/other]", &[], |server| {
        server.switches.aggregated_discovery = aggregated_discovery;
        let world = "thing/owner @ns\ncm/child @ns owners=[thing/owner]\ncm/two @ns owners=[thing/owner, cm/nobody#u]";
        load_with_things(server, world);
    });
    world.server(|server| server.switches.groups_down.insert("example.com/v1".into()));
    world.front.cut_connections();
    // Changing the CRD triggers a discovery.
    world.patch("crd/things.example.com", &json!({"metadata": {"labels": {"a": "b"}}}));
    // The group is unavailable, but the daemon must keep watching it. Wait long enough for a bug to show: three
    // discovery runs, and more than the 3 s after which the daemon stops watching a missing resource.
    let (discovery, start) = (world.count(Method::Get, "/apis"), Instant::now());
    world.until("it has looked", |world| {
        world.count(Method::Get, "/apis") >= discovery + 3 && start.elapsed() > Duration::from_secs(4)
    });
    world.delete("cm/other @ns", "Background");
    world.becomes(&[
        "cm/child @ns owners=[thing/owner]",
        "cm/two @ns owners=[thing/owner]",
        "crd/things.example.com",
        "thing/owner @ns",
    ]);
    assert_eq!(world.daemon.log_count("is no longer served"), 0);
    world.server(|server| server.switches.groups_down.clear());
    world.fence("thing");
    world.delete("thing/owner @ns", "Background");
    world.becomes(&["crd/things.example.com"]);
}

#[test]
fn s3_unavailable_group_keeps_its_watches() {
    check_unavailable_group(true);
}

#[test]
fn s3_unavailable_group_keeps_watches_with_unaggregated_discovery() {
    check_unavailable_group(false);
}

#[test]
fn s3_empty_or_failed_discovery_changes_nothing() {
    let world = World::with("cm/owner @ns\nsecret/child @ns owners=[cm/owner]", &[], define_things);
    // Make the server return empty discovery responses, but switch only between two discovery runs. Otherwise a run
    // could get the real response from `/api` and an empty one from `/apis`, and its result would not be empty.
    world.until("discovery is empty", |world| {
        world.server(|server| {
            let count = |path| server.requests().filter(|it| path_of(it) == path).count();
            server.switches.empty_discovery = count("/api") == count("/apis");
            server.switches.empty_discovery
        })
    });
    world.patch("crd/things.example.com", &json!({"metadata": {"labels": {"a": "b"}}}));
    world.daemon.wait_for_log("discovery returned no resources");
    world.fence("thing");
    world.fault(FaultRule::new("/api", status(500, "", "on purpose")));
    world.fault(FaultRule::new("/apis", Effect::CutBefore));
    world.server(|server| server.switches.empty_discovery = false);
    world.patch("crd/things.example.com", &json!({"metadata": {"labels": {"a": "c"}}}));
    world.daemon.wait_for_log("discovery failed");
    world.fence("thing");
    world.delete("cm/owner @ns", "Background");
    world.becomes(&["crd/things.example.com"]);
    assert_eq!(world.daemon.log_count("is no longer served"), 0);
}

#[test]
fn s3_s5_server_without_aggregated_discovery_or_protobuf() {
    for (aggregated_discovery, protobuf) in [(false, true), (true, false)] {
        let world = World::with("cm/owner @ns\nsecret/child @ns owners=[cm/owner!]", &[], |server| {
            server.switches.aggregated_discovery = aggregated_discovery;
            server.switches.protobuf = protobuf;
            load_with_things(server, "thing/child @ns owners=[cm/owner]");
        });
        world.delete("cm/owner @ns", "Foreground");
        world.becomes(&["crd/things.example.com"]);
    }
}

#[test]
fn s5_expired_watch_relists_and_finds_deletions() {
    for as_status in [false, true] {
        let world =
            World::with("cm/owner @ns\nsecret/child @ns owners=[cm/owner]\ncm/other @ns", &[], |server| {
                server.switches.expired_watch_as_status = as_status;
            });
        world.fence("cm");
        // Delete the owner while no watch is open, and remove the event from the server's history.
        world.server(|server| {
            server.close_all_watches();
            delete(server, "cm/owner @ns", "Background");
            server.compact(server.resource_version());
        });
        world.becomes(&["cm/other @ns"]);
        assert_eq!(lists(&world, CONFIG_MAPS), 2, "once at the start, once after the 410");
    }
}

/// A tenant's webhook can answer 429, and ask for a long delay. That must only delay the refused object.
#[test]
fn f2_429_of_a_webhook_delays_nobody_else() {
    let world = World::new("cm/owner @tenant\nsecret/refused @tenant owners=[cm/owner]");
    let (reason, message) = ("TooManyRequests".into(), "admission webhook denied the request".into());
    let refusal = Effect::Status { code: 429, reason, message, retry_after_s: Some(32) };
    world.fault(FaultRule::new("*/secrets/refused", refusal).for_method(Method::Delete));
    world.delete("cm/owner @tenant", "Background");
    world.until("the DELETE is refused", World::is_refused);

    let refused_at = Instant::now();
    world.load("secret/garbage @other owners=[cm/nobody#u]");
    world.until("other garbage is collected", |world| world.get(&path("secret/garbage @other")).code == 404);
    assert!(refused_at.elapsed() < Duration::from_secs(30), "it has waited for the tenant's delay");
}

#[test]
fn d14_warning_has_the_number_of_failures() {
    let world = World::new("cm/owner @ns\nsecret/child @ns owners=[cm/owner]");
    let forbidden = FaultRule::new("*/secrets/child", status(403, "", "on purpose"));
    world.fault(forbidden.for_method(Method::Delete).times(8));
    world.delete("cm/owner @ns", "Background");
    world.daemon.wait_for_log_count("has failed 8 times", 1);
}
