//! The controllers for claims, volumes and pods without a Node.

use gc_tests::sim::{ApiServer, Effect, FaultRule, Method, Request};
use serde_json::{Value, json};

use crate::world::{World, path, status, write};

const ALL: &[&str] =
    &["--controllers=garbagecollector,pvc-protection,pv-protection,nodeless-pod-controller", "-v=4"];
const PODS: &str = "/api/v1/namespaces/ns/pods";
const CLAIM_STAYS: &str = "persistentvolumeclaims ns/data stays for now: the pod web uses it";

/// Creates the pod `web` on the node `n`. It mounts the claim `data`.
fn create_pod(server: &mut ApiServer, owners: &Value) {
    let volumes = json!([{ "name": "v", "persistentVolumeClaim": { "claimName": "data" } }]);
    let spec = json!({ "nodeName": "n", "volumes": volumes });
    let pod = json!({ "metadata": { "name": "web", "ownerReferences": owners }, "spec": spec });
    write(server, &Request::post(PODS, &pod));
}

fn with_pod(text: &str, flags: &[&str]) -> World {
    let world = World::with(text, flags, |_| {});
    world.server(|server| create_pod(server, &json!([])));
    world
}

#[test]
fn deleted_node_ends_pod_then_claim_then_volume() {
    let world = with_pod("no/n\npvc/data @ns\npv/disk", ALL);
    let claim = json!({ "namespace": "ns", "name": "data", "uid": world.uid("pvc/data @ns") });
    world.patch("pv/disk", &json!({ "spec": { "claimRef": claim } }));
    world.patch("pv/disk/status", &json!({ "status": { "phase": "Bound" } }));
    ["pv/disk", "pvc/data @ns", "po/web @ns"].iter().for_each(|object| world.delete(object, "Background"));
    world.daemon.wait_for_log("persistentvolumes disk stays for now: it is bound to the claim ns/data");
    world.daemon.wait_for_log(CLAIM_STAYS);
    world.daemon.wait_for_log("pods ns/web stays for now: its node n exists");
    assert_eq!(world.written(), [""; 0]);

    world.delete("no/n", "Background");
    world.becomes(&[]);
    for line in [
        "deleted the terminating pods ns/web: its node n does not exist",
        "removed the finalizer kubernetes.io/pvc-protection from persistentvolumeclaims ns/data: no pod uses it",
        "from persistentvolumes disk: its claim ns/data does not exist",
    ] {
        world.daemon.wait_for_log(line);
    }
    assert_eq!(world.daemon.metric("gc_nodeless_pods_ended_total"), Some(1.0));
    assert_eq!(world.daemon.metric("gc_deletes_total{policy=\"Background\"}"), Some(0.0));
    assert_eq!(world.daemon.metric("gc_patches_total{op=\"finalizers\"}"), Some(2.0));
    assert!(world.daemon.page("/debug/journal?name=disk").1.contains("patchFinalizers"));
}

#[test]
fn r5b_ending_a_pod_keeps_its_cause() {
    let world = World::with("cm/owner @ns", ALL, |_| {});
    let owner =
        json!({ "apiVersion": "v1", "kind": "ConfigMap", "name": "owner", "uid": world.uid("cm/owner @ns") });
    world.server(|server| create_pod(server, &json!([owner])));
    world.fence("po");
    world.delete("cm/owner @ns", "Background");
    world.daemon.wait_for_log("deleted the terminating pods ns/web");
    let records = || serde_json::from_str::<Value>(&world.daemon.page("/debug/journal?name=web").1).unwrap();
    world.until("the first request has the end of the pod", |_| records()[1]["gone"].as_str() > Some(""));
    let records = records();
    let summary = |record: &Value| json!([record["action"], record["reason"], record["causes"][0]["name"]]);
    assert_eq!(summary(&records[1]), json!(["delete", "owners", "owner"]), "{records}");
    assert_eq!(summary(&records[0]), json!(["delete", "unknown", null]), "{records}");
}

#[test]
fn failed_list_of_pods_keeps_the_claim() {
    let world = World::with("pvc/data @ns", ALL, |_| {});
    world.fault(FaultRule::new(PODS, Effect::PlainNotFound));
    world.delete("pvc/data @ns", "Background");
    world.daemon.wait_for_log(
        "persistentvolumeclaims in the namespace ns cannot be processed; will retry: pods cannot",
    );
    assert_eq!(world.written(), [""; 0]);
    world.no_more_faults();
    world.becomes(&[]);
}

#[test]
fn pod_that_no_watch_shows_keeps_the_claim() {
    let world = World::starting("pvc/data @ns deleting", &["--controllers=pvc-protection"], |server| {
        create_pod(server, &json!([]));
        server.faults.push(crate::world::for_daemon(FaultRule::new(
            "/api/v1/pods",
            status(500, "InternalError", "down"),
        )));
    });
    world.daemon.wait_for_log(CLAIM_STAYS);
    world.daemon.wait_for_log("pods cannot be listed; will retry");
    assert_eq!(world.daemon.page("/readyz").0, 503);
    world.no_more_faults();
    world.until("the daemon is ready", |world| world.daemon.page("/readyz").0 == 200);
    assert_eq!(world.written(), [""; 0]);
}

#[test]
fn d16_unreadable_node_keeps_the_pod() {
    let world = with_pod("cm/a @ns", ALL);
    world.fault(FaultRule::new(&path("no/n"), Effect::PlainNotFound));
    world.delete("po/web @ns", "Background");
    world.until("the controller tries again", |world| 3 <= world.count(Method::Get, &path("no/n")));
    assert_eq!(world.written(), [""; 0]);
    world.no_more_faults();
    world.becomes(&["cm/a @ns"]);
}

#[test]
fn star_does_not_start_these_controllers() {
    let world = World::with("pvc/data @ns deleting", &["--controllers=*"], |_| {});
    let line = world.daemon.first_line_with(" runs ");
    assert!(
        line.contains("namespace-controller") && !line.contains("protection") && !line.contains("nodeless")
    );
    world.fence("cm");
    assert!(world.show().contains("pvc/data"));
}

#[test]
fn claims_outside_the_chosen_namespaces_stay() {
    let text = "pvc/a @other deleting\npv/disk deleting\npvc/b @ns deleting";
    let world = World::with(text, &[ALL, &["--namespaces=ns"]].concat(), |_| {});
    world.daemon.wait_for_log("from persistentvolumeclaims ns/b");
    assert_eq!(world.written(), ["persistentvolumeclaims/ns/b"]);
    assert_eq!(world.daemon.log_count("cannot be processed"), 0);
}

#[test]
fn r4_dry_run_only_announces_their_writes() {
    let text = "pvc/unused @ns deleting\npv/disk deleting";
    let world = with_pod(text, &[ALL, &["--dry-run"]].concat());
    world.delete("po/web @ns", "Background");
    for line in [
        "would end the grace period of pods ns/web: its node n does not exist",
        "would remove the finalizer kubernetes.io/pvc-protection from persistentvolumeclaims ns/unused: no pod uses it",
        "would remove the finalizer kubernetes.io/pv-protection from persistentvolumes disk: it is not bound",
    ] {
        world.daemon.wait_for_log(line);
    }
    assert_eq!(world.written(), [""; 0]);
    assert_eq!(world.daemon.metric("gc_nodeless_pods_ended_total"), Some(0.0));
    assert!(world.daemon.page("/debug/journal?name=disk").1.contains("not sent: this is a dry run"));
}
