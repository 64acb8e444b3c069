//! With leader election, an owner that is deleted with Orphan is recorded and goes at once (O4).

use std::time::Duration;

use gc_tests::sim::{Effect, FaultRule, Method, Request};
use serde_json::{Value, json};

use crate::process::{DEADLINE, Daemon, command};
use crate::world::{
    World, blocking_reference, define_things, for_daemon, inconclusive_replies, path, status,
};

const ELECTION: [&str; 4] = [
    "--leader-elect",
    "--leader-elect-lease-duration=4s",
    "--leader-elect-renew-deadline=3s",
    "--leader-elect-retry-period=500ms",
];
const LEASES: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases";
const RECORD: &str = "/apis/coordination.k8s.io/v1/namespaces/kube-system/leases/gc-daemon-orphans";
const ANNOTATION: &str = "gc-daemon/orphaned-owners";
/// The watches, and the lists that follow failed watches. A search or a sweep lists one namespace, which still works.
const WATCHES: &str = "/apis/example.com/v1/things";
const ALL_REQUESTS: &str = "/apis/example.com/v1/*";

fn record(world: &World) -> String {
    world.get(RECORD).value()["metadata"]["annotations"][ANNOTATION].as_str().unwrap_or_default().into()
}

fn lease_with(record: &str) -> Request {
    let metadata = json!({ "name": "gc-daemon-orphans", "annotations": { ANNOTATION: record } });
    Request::post(
        LEASES,
        &json!({ "apiVersion": "coordination.k8s.io/v1", "kind": "Lease", "metadata": metadata }),
    )
}

/// The owner has a dependent that no watch shows, because the requests that match `refused` fail.
fn with_unseen_dependent(refused: &str, flags: &[&str]) -> World {
    let flags = [&ELECTION[..], &["-v", "4"], flags].concat();
    let world = World::with("cm/first @ns\ncm/owner @ns", &flags, define_things);
    world.fence("thing");
    world.fault(FaultRule::new(refused, status(503, "ServiceUnavailable", "try again")));
    world.server(|server| server.close_all_watches());
    world.daemon.wait_for_log("things.example.com failed");
    world.load("thing/unseen @ns owners=[cm/owner]");
    world
}

fn orphan(world: &World, owner: &str) {
    world.delete(owner, "Orphan");
    world.until("the owner is gone", |world| world.get(&path(owner)).code == 404);
}

/// On a busy machine, the first sweep can begin before the owner has gone. The second comes a minute later.
fn complete_a_sweep(world: &World) {
    orphan(world, "cm/first @ns");
    let deadline = Duration::from_secs(180);
    crate::process::eventually("the record is cleared", deadline, || (record(world) == "{}").then_some(()));
}

fn has_no_owner(world: &World, object: &str) -> bool {
    let read = world.get(&path(object));
    assert_eq!(read.code, 200, "{object} is lost");
    read.value()["metadata"]["ownerReferences"].as_array().is_none_or(Vec::is_empty)
}

#[test]
fn o4_next_leader_keeps_what_a_crash_hid() {
    let mut world = with_unseen_dependent(ALL_REQUESTS, &[]);
    let uid = world.uid("cm/owner @ns");
    orphan(&world, "cm/owner @ns");
    assert_eq!(record(&world), format!(r#"{{"ns":["{uid}"]}}"#));

    world.daemon.kill();
    world.no_more_faults();
    world.restart();
    world.until("it is released", |world| has_no_owner(world, "thing/unseen @ns"));
    world.daemon.terminate();
    assert_eq!(record(&world), "{}");
}

#[test]
fn o4_orderly_stop_releases_missed_dependents() {
    let directory = tempfile::tempdir().unwrap();
    let recording = directory.path().to_str().unwrap();
    let mut world = with_unseen_dependent(WATCHES, &["--record", recording]);
    // After this sweep, the next one is a minute away.
    complete_a_sweep(&world);
    orphan(&world, "cm/owner @ns");
    assert!(!has_no_owner(&world, "thing/unseen @ns"));

    world.daemon.terminate();
    assert!(has_no_owner(&world, "thing/unseen @ns"));
    assert_eq!(record(&world), "{}");
    let replay = String::from_utf8(command().args(["replay", recording]).output().unwrap().stdout).unwrap();
    assert!(replay.contains(": 0 differ, 0 cannot be compared"), "{replay}");
}

#[test]
fn o4_stop_names_a_record_that_stays() {
    let mut world = with_unseen_dependent(ALL_REQUESTS, &[]);
    orphan(&world, "cm/owner @ns");
    world.daemon.terminate();
    world.daemon.wait_for_log("kube-system/gc-daemon-orphans still has orphaned owners (1)");
}

#[test]
fn o4_deleted_record_is_written_again() {
    let world = with_unseen_dependent(ALL_REQUESTS, &[]);
    orphan(&world, "cm/owner @ns");
    let before = record(&world);
    world.write(&Request::delete(RECORD));
    world.until("the record is back", |world| record(world) == before);
}

#[test]
fn o4_unwritten_record_means_searching_first() {
    let without_annotation = json!({ "metadata": { "name": "gc-daemon-orphans", "resourceVersion": "1" } });
    for effect in inconclusive_replies().into_iter().chain([Effect::Json(without_annotation)]) {
        let world = with_unseen_dependent(WATCHES, &[]);
        world.fault(FaultRule::new(LEASES, effect.clone()).for_method(Method::Post));
        orphan(&world, "cm/owner @ns");
        // A sweep would release the dependent too, but only after the owner has gone.
        let mut written = world.written();
        written.retain(|object| object.contains("/ns/") && !object.starts_with("events"));
        assert_eq!(written, ["things.example.com/ns/unseen", "configmaps/ns/owner"], "{effect:?}");
        world.daemon.wait_for_log("cannot write the orphan record");
    }
}

#[test]
fn o4_invalid_record_is_reported_and_left_alone() {
    let world = with_unseen_dependent(WATCHES, &[]);
    world.write(&lease_with("[oops"));
    world.daemon.wait_for_log("gc-daemon/orphaned-owners is invalid");
    orphan(&world, "cm/owner @ns");
    assert!(has_no_owner(&world, "thing/unseen @ns"));
    assert_eq!(record(&world), "[oops");
}

#[test]
fn o4_nothing_is_deleted_before_reading_the_record() {
    let objects = "cm/garbage @ns owners=[cm/a#u1]\ncm/orphan @ns owners=[cm/b#u2]";
    let world = World::starting(objects, &[&ELECTION[..], &["-v", "4"]].concat(), |server| {
        crate::world::write(server, &lease_with(r#"{"ns":["u2"]}"#));
        // None of these replies shows an empty record.
        for effect in inconclusive_replies() {
            server.faults.push(for_daemon(FaultRule::new(RECORD, effect).times(1)));
        }
        server.faults.push(for_daemon(FaultRule::new(RECORD, status(500, "InternalError", "down"))));
    });
    world.until("it says why", |world| world.daemon.page("/readyz?verbose").1.contains("gc-daemon-orphans"));
    world.until("it has got each reply", |world| {
        inconclusive_replies().len() < world.count(Method::Get, RECORD)
    });
    // The outage must last until an attempt has come to its decision.
    world.daemon.wait_for_log("the orphan record, which has not been read yet");
    assert_eq!(world.count_where(|request| request.method == Method::Delete), 0);

    world.no_more_faults();
    world.until("the garbage is gone", |world| !world.show().contains("cm/garbage"));
    world.until("the orphan is released", |world| has_no_owner(world, "cm/orphan @ns"));
}

#[test]
fn o1_claim_that_was_put_back_survives_restarts() {
    for flags in [&ELECTION[..], &[]] {
        let objects = "cm/owner @ns finalizers=[example.com/hold]\npvc/data @ns owners=[cm/owner]";
        let mut world = World::with(objects, flags, |_| {});
        // A watch counts as caught up when it has been open for a second.
        std::thread::sleep(Duration::from_millis(1_500));
        world.delete("cm/owner @ns", "Orphan");
        world
            .until("it is orphaned", |world| world.show().contains("finalizers=[example.com/hold] deleting"));
        world.fence("cm");
        let reference: Value = world.server(|server| blocking_reference(server, "cm/owner @ns"));
        world.patch("pvc/data @ns", &json!({ "metadata": { "ownerReferences": [reference] } }));
        if flags.is_empty() {
            world.until("it is released again", |world| has_no_owner(world, "pvc/data @ns"));
        }

        world.daemon.kill();
        world.release("cm/owner @ns");
        world.daemon = Daemon::start(&world.front.url(), flags);
        world.fence("cm");
        world.until("it has no owner", |world| has_no_owner(world, "pvc/data @ns"));
        assert_eq!(world.count(Method::Delete, &path("pvc/data @ns")), 0);
    }
}

#[test]
fn o4_later_foreground_deletion_spares_missed_dependents() {
    let world = with_unseen_dependent(ALL_REQUESTS, &[]);
    world.patch("cm/owner @ns", &json!({ "metadata": { "finalizers": ["example.com/hold"] } }));
    world.delete("cm/owner @ns", "Orphan");
    world.until("it is orphaned", |world| world.show().contains("finalizers=[example.com/hold] deleting"));
    world.delete("cm/owner @ns", "Foreground");
    world.fence("cm");
    world.no_more_faults();
    world.until("it is released", |world| has_no_owner(world, "thing/unseen @ns"));
}

#[test]
fn o4_stop_waits_for_a_slow_sweep() {
    let mut world = with_unseen_dependent(WATCHES, &[]);
    complete_a_sweep(&world);
    orphan(&world, "cm/owner @ns");
    world.fault(FaultRule::new("/api/v1/namespaces/ns/secrets?*", Effect::Delay(Duration::from_secs(60))));

    world.daemon.signal("TERM");
    assert!(world.daemon.wait(DEADLINE).success());
    assert!(has_no_owner(&world, "thing/unseen @ns"));
    world.daemon.wait_for_log("still has orphaned owners");
    assert_eq!(world.get(&format!("{LEASES}/gc-daemon")).value()["spec"]["holderIdentity"], "");
}

#[test]
fn o4_spoiled_record_is_swept_at_once() {
    let world = with_unseen_dependent(WATCHES, &[]);
    complete_a_sweep(&world);
    orphan(&world, "cm/owner @ns");
    world.write(&Request::merge_patch(
        RECORD,
        &json!({ "metadata": { "annotations": { ANNOTATION: "oops" } } }),
    ));
    world.until("it is released", |world| has_no_owner(world, "thing/unseen @ns"));
}

#[test]
fn o2_refused_dependent_and_late_claim_survive_restart() {
    let mut world = World::with("cm/owner @ns\ncm/frozen @ns owners=[cm/owner]", &ELECTION, |_| {});
    let frozen = path("cm/frozen @ns");
    world.fault(FaultRule::new(&frozen, status(403, "Forbidden", "no")).for_method(Method::Patch));
    world.delete("cm/owner @ns", "Orphan");
    world.until("the release is refused", |world| 1 < world.count(Method::Patch, &frozen));
    world.load("pvc/late @ns owners=[cm/owner]");
    world.delete("cm/owner @ns", "Background");
    world.until("the claim is released", |world| has_no_owner(world, "pvc/late @ns"));

    world.daemon.terminate();
    world.no_more_faults();
    world.restart();
    world.until("it is released", |world| has_no_owner(world, "cm/frozen @ns"));
}
