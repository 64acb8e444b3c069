//! Objects that other programs create, change and guard while they are being deleted.

use std::time::{Duration, Instant};

use gc_tests::sim::{Effect, FaultRule, Method};
use serde_json::json;

use crate::world::{World, define_things, path, status};

const GARBAGE: &str = "cm/child @ns owners=[cm/nobody#u]";

fn event_messages(world: &World) -> String {
    world.server(|server| server.objects("events").iter().map(|it| it["message"].to_string()).collect())
}

#[test]
fn g7_cleanup_job_lives_until_another_dependent_goes() {
    let world = World::new("cm/owner @ns\npo/pod @ns owners=[cm/owner!] finalizers=[example.com/hold]");
    world.delete("cm/owner @ns", "Foreground");
    world.until("the pod is terminating", |world| world.show().contains("hold] deleting"));
    world.fence("po");
    world.load("job/cleanup @ns owners=[cm/owner!]");
    world.fence("job");
    world.patch("cm/owner @ns", &json!({"metadata": {"labels": {"phase": "cleaning"}}}));
    world.fence("cm");
    assert_eq!(world.count(Method::Delete, &path("job/cleanup @ns")), 0);

    world.release("po/pod @ns");
    world.becomes(&[]);
}

#[test]
fn o3_reference_written_after_orphaning_stays_with_owner() {
    let world = World::new("cm/owner @ns finalizers=[example.com/hold]");
    // A watch counts as caught up when it has been open for a second.
    std::thread::sleep(Duration::from_millis(1_500));
    world.delete("cm/owner @ns", "Orphan");
    world.becomes(&["cm/owner @ns finalizers=[example.com/hold] deleting"]);
    world.fence("cm");
    world.load("cm/late @ns owners=[cm/owner]");
    world.fence("cm");
    assert_eq!(world.count(Method::Patch, &path("cm/late @ns")), 0);

    world.release("cm/owner @ns");
    world.becomes(&["cm/late @ns"]);
}

#[test]
fn d11_object_that_keeps_changing_is_reported() {
    let world = World::new("");
    world.fault(FaultRule::new(&path("cm/child @ns"), Effect::ChangeBefore).for_method(Method::Delete));
    world.load(GARBAGE);
    world.until("the event is there", |world| !world.events().is_empty());
    assert_eq!(world.events(), ["Warning DeleteConflicts on ConfigMap child"]);
    let command = "run: kubectl delete --cascade=background configmaps/child -n ns";
    assert!(event_messages(&world).contains(command));
    world.until("the status has the command", |world| world.daemon.page("/status").1.contains(command));
}

#[test]
fn r7_refusal_by_admission_names_the_built_in_account() {
    let world = World::new("");
    let refusal = status(403, "Forbidden", r#"admission webhook "a.example" denied the request: not you"#);
    world.fault(FaultRule::new(&path("cm/child @ns"), refusal).for_method(Method::Delete));
    world.load(GARBAGE);
    world.daemon.wait_for_log("useBuiltInServiceAccount");
    world.until("the event names it", |world| event_messages(world).contains("useBuiltInServiceAccount"));
}

#[test]
fn r9_intended_deletions_are_no_warnings() {
    let world = World::new("deploy/db @ns\npvc/data @ns owners=[deploy/db]");
    let warnings = world.daemon.log_count("WARN");
    world.delete("deploy/db @ns", "Background");
    world.daemon.wait_for_log("observed the deletion of the claim");
    world.daemon.wait_for_log("has taken 1 object along");
    assert_eq!(world.daemon.log_count("WARN"), warnings);
}

#[test]
fn s2_slow_discovery_does_not_hide_new_kinds() {
    const SLOW: Duration = Duration::from_secs(3);
    let slow = FaultRule::new("/apis", Effect::Delay(SLOW)).times(1);
    let world = World::with("", &[], |server| server.faults.push(crate::world::for_daemon(slow)));
    let start = Instant::now();
    world.server(define_things);
    world.load("thing/child @ns owners=[cm/nobody#u]");
    world.becomes(&["crd/things.example.com"]);
    assert!(start.elapsed() < 3 * SLOW, "{:?}", start.elapsed());
}

#[test]
fn r7_refused_orphaning_names_the_account() {
    let world = World::new("cm/owner @ns\nsecret/child @ns owners=[cm/owner]");
    let refusal =
        status(403, "Forbidden", "ValidatingAdmissionPolicy 'a' with binding 'b' denied request: no");
    world.fault(FaultRule::new(&path("secret/child @ns"), refusal).for_method(Method::Patch));
    world.delete("cm/owner @ns", "Orphan");
    world.until("there is an event", |world| event_messages(world).contains("useBuiltInServiceAccount"));
    assert_eq!(world.events()[0], "Warning OrphaningFails on ConfigMap owner");
}

#[test]
fn d19_garbage_that_keeps_coming_back_is_reported_once() {
    let world = World::new("cm/owner @other");
    let uid = world.uid("cm/owner @other");
    for round in 0..12 {
        world.load(&format!("cm/child-{round} @ns owners=[cm/owner#{uid}]"));
        world.becomes(&["cm/owner @other"]);
    }
    world.until("the event is there", |world| event_messages(world).contains("created again"));
    assert_eq!(world.events().iter().filter(|it| it.contains("GarbageReturns")).count(), 1);
}

/// No request for Things succeeds from now on.
fn break_things(world: &World) {
    world.fence("thing");
    world.fault(FaultRule::new("/apis/example.com/v1/*", status(503, "ServiceUnavailable", "down")));
}

#[test]
fn o3_replaced_dependents_stay_owned_during_the_wait() {
    let world = World::with("cm/owner @ns\npo/pod-0 @ns owners=[cm/owner]", &[], define_things);
    break_things(&world);
    world.delete("cm/owner @ns", "Orphan");
    world.until("the pod is released", |world| world.show().contains("po/pod-0 @ns\n"));
    world.load("po/pod-1 @ns owners=[cm/owner]");
    let lists = |world: &World| world.count(Method::Get, "/apis/example.com/v1/namespaces/ns/things");
    let before = lists(&world);
    world.patch("cm/owner @ns", &json!({"metadata": {"labels": {"replicas": "1"}}}));
    world.until("the owner was tried again", |world| before + 4 < lists(world));
    assert_eq!(world.count(Method::Patch, &path("po/pod-1 @ns")), 0);

    world.no_more_faults();
    world.becomes(&["po/pod-0 @ns", "po/pod-1 @ns", "crd/things.example.com"]);
}
