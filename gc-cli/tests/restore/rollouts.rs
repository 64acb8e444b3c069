//! Rollouts that cannot come back as they were. The simulation of rescues and the scenario `undo` have the others.

use gc_tests::sim::Timestamp;
use serde_json::{Value, json};

use super::Lab;

const RESTORE: &str = "restore -f DIR --yes --timeout 1ms";
const SET: &str = "/apis/apps/v1/namespaces/shop/statefulsets/db";

fn template(image: &str) -> Value {
    json!({"spec": {"containers": [{"name": "db", "image": image}]}})
}

/// A canary: `db-0` runs db:15, and `db-1` db:16.
fn set() -> Value {
    let strategy = json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 1}});
    json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db", "namespace": "shop", "uid": "s"},
        "spec": {"replicas": 2, "template": template("db:16"), "updateStrategy": strategy},
        "status": {
            "currentRevision": "db-15", "updateRevision": "db-16", "replicas": 2, "updatedReplicas": 1, "observedGeneration": 2,
        },
    })
}

fn with_strategy(strategy: Value) -> Value {
    let mut set = set();
    set["spec"]["updateStrategy"] = strategy;
    set
}

/// Both revisions, and a pod with each of these tags.
fn dependents(tags: &[u32]) -> Vec<Value> {
    let owners = json!([{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": "s", "controller": true}]);
    let metadata = |name: usize, tag: u32| {
        let labels = json!({"controller-revision-hash": format!("db-{tag}")});
        json!({"name": format!("db-{name}"), "namespace": "shop", "ownerReferences": owners, "labels": labels})
    };
    let mut objects = Vec::new();
    for tag in [15, 16] {
        let data = json!({"spec": {"template": template(&format!("db:{tag}"))}});
        let metadata = metadata(tag as usize, tag);
        objects.push(json!({"apiVersion": "apps/v1", "kind": "ControllerRevision", "metadata": metadata, "data": data, "revision": tag}));
    }
    for (ordinal, tag) in tags.iter().enumerate() {
        objects.push(json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata(ordinal, *tag)}));
    }
    objects
}

fn lab(world: &str, set: Value, dependents: Vec<Value>) -> Lab {
    let lab = Lab::new(&format!("ns/shop\n{world}"));
    let items = [vec![set], dependents].concat();
    lab.write("saved.json", json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string());
    lab
}

/// Does what the controller does to the status.
fn observe(lab: &Lab) {
    let generation = lab.object("statefulsets.apps", "shop", "db")["metadata"]["generation"].clone();
    let status = json!({"observedGeneration": generation, "replicas": 1});
    patch(lab, &format!("{SET}/status"), &json!({ "status": status }));
}

fn patch(lab: &Lab, path: &str, patch: &Value) {
    let request = gc_tests::sim::Request::merge_patch(path, patch);
    assert_eq!(lab.front.with(|server| server.handle(Timestamp::now(), &request).code), 200);
}

fn spec(lab: &Lab) -> Value {
    lab.object("statefulsets.apps", "shop", "db")["spec"].clone()
}

#[test]
fn x10_canary_returns_in_two_steps_without_pods() {
    let lab = lab("failing 403 */shop/pods", set(), dependents(&[15, 16]));
    lab.says(RESTORE, 1, "waits for its controller");
    assert_eq!([&spec(&lab)["template"], &spec(&lab)["replicas"]], [&template("db:15"), &json!(1)]);
    observe(&lab);
    lab.says(RESTORE, 0, "updated 1");
    assert_eq!(spec(&lab), set()["spec"]);
    assert!(lab.has("controllerrevisions.apps", "db-15") && !lab.has("pods", "db-0"));
}

#[test]
fn x10_stalled_set_is_held_until_ready() {
    let set = with_strategy(json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}));
    let lab = lab("", set.clone(), dependents(&[15, 16]));
    lab.says(RESTORE, 1, "timed out");
    observe(&lab);
    lab.says(RESTORE, 1, "timed out");
    observe(&lab);
    lab.says(RESTORE, 1, r#""spec":{"updateStrategy":{"rollingUpdate":{"partition":0}}}"#);
    assert_eq!(spec(&lab)["updateStrategy"]["rollingUpdate"]["partition"], 1);
    lab.then("pod/db-0 @shop");
    let ready = json!({"status": {"conditions": [{"type": "Ready", "status": "True"}]}});
    patch(&lab, "/api/v1/namespaces/shop/pods/db-0/status", &ready);
    lab.says(RESTORE, 0, "updated 1");
    assert_eq!(spec(&lab), set["spec"]);
}

/// The release 37c2e349 has created the pods first, and then the StatefulSet with all its replicas.
#[test]
fn x10_rescue_with_created_pods_still_finishes() {
    let pods = "pod/db-0 @shop\npod/db-1 @shop";
    let postponed = json!({"template": template("db:16"), "updateStrategy": set()["spec"]["updateStrategy"]});
    let metadata =
        json!({"name": "db", "annotations": {"kubectl-gc/restore-rollout": postponed.to_string()}});
    let first = json!({"replicas": 2, "template": template("db:15"), "updateStrategy": {"type": "OnDelete"}});
    let created = format!(
        "post /apis/apps/v1/namespaces/shop/statefulsets {}",
        json!({"metadata": metadata, "spec": first})
    );
    for world in [pods.to_owned(), format!("{pods}\n{created}")] {
        let lab = lab(&world, set(), dependents(&[15, 16]));
        lab.says(RESTORE, 1, "waits for its controller");
        assert_eq!(spec(&lab), first, "fewer replicas would delete db-1");
        observe(&lab);
        lab.says(RESTORE, 0, "updated 1");
        assert_eq!(spec(&lab), set()["spec"]);
    }
}

#[test]
fn x10_scaled_set_still_gets_its_template() {
    let lab = lab("", set(), dependents(&[15, 16]));
    lab.says(RESTORE, 1, "timed out");
    patch(&lab, SET, &json!({"spec": {"replicas": 3}}));
    observe(&lab);
    lab.says(RESTORE, 2, "differs from the saved object in spec.replicas");
    assert_eq!(spec(&lab)["template"], template("db:16"));
}

#[test]
fn x10_later_run_keeps_a_newer_template() {
    let lab = lab("", set(), dependents(&[15, 16]));
    lab.says(RESTORE, 1, "timed out");
    patch(&lab, SET, &json!({"spec": {"template": template("db:17")}}));
    observe(&lab);
    let before = spec(&lab);
    lab.says(RESTORE, 1, "has got another template");
    assert_eq!(spec(&lab), before);
}

#[test]
fn x10_other_mix_with_claims_is_held_back() {
    let mut never_started = dependents(&[16, 16]);
    never_started[2..].iter_mut().for_each(|pod| pod["status"] = json!({"phase": "Pending"}));
    for dependents in [dependents(&[16, 15]), dependents(&[15]), Vec::new(), never_started] {
        let mut set = with_strategy(json!({"type": "OnDelete"}));
        lab("", set.clone(), dependents.clone()).says(RESTORE, 2, "new pods start on the latest revision");
        set["spec"]["volumeClaimTemplates"] = json!([{"metadata": {"name": "data"}}]);
        let lab = lab("", set, dependents);
        let command = "restore -f DIR statefulset.apps/db -n shop";
        lab.says(RESTORE, 1, command);
        assert!(!lab.has("statefulsets.apps", "db"));
        lab.says(&format!("{command} --yes"), 2, "new pods start on the latest revision");
        assert!(lab.has("statefulsets.apps", "db"));
    }
}

#[test]
fn x10_upgrade_by_a_sync_is_named() {
    let applied = json!({"metadata": {"name": "db"}, "spec": set()["spec"]});
    let world = format!("post /apis/apps/v1/namespaces/shop/statefulsets {applied}");
    lab(&world, set(), dependents(&[15, 16])).says(RESTORE, 2, "with all pods on the latest revision");
}

#[test]
fn x10_upgrade_between_two_steps_is_named() {
    let strategy = json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 0}});
    let lab = lab("", with_strategy(strategy.clone()), dependents(&[15, 16]));
    lab.says(RESTORE, 1, "timed out");
    observe(&lab);
    lab.says(RESTORE, 1, "timed out");
    patch(&lab, SET, &json!({"spec": {"updateStrategy": strategy}}));
    observe(&lab);
    patch(&lab, &format!("{SET}/status"), &json!({"status": {"updatedReplicas": 1}}));
    lab.says(RESTORE, 2, "with all pods on the latest revision");
}

/// As after `kubectl delete all`.
#[test]
fn x10_pods_that_never_started_show_no_revision() {
    let pending = |tags: &[u32]| {
        let mut objects = dependents(tags);
        objects[2..].iter_mut().for_each(|pod| pod["status"] = json!({"phase": "Pending"}));
        objects
    };
    let mut canary = set();
    canary["spec"]["volumeClaimTemplates"] = json!([{"metadata": {"name": "data"}}]);
    lab("", canary, pending(&[15, 16])).says(RESTORE, 1, "restore -f DIR statefulset.apps/db -n shop");

    let mut daemons = with_strategy(json!({"type": "OnDelete"}));
    daemons["kind"] = "DaemonSet".into();
    daemons["status"] =
        json!({"currentNumberScheduled": 1, "updatedNumberScheduled": 1, "observedGeneration": 2});
    let mut members = pending(&[16]);
    members.iter_mut().for_each(|it| it["metadata"]["ownerReferences"][0]["kind"] = "DaemonSet".into());
    lab("", daemons, members).says(RESTORE, 2, "new pods start on the latest revision");
}

#[test]
fn x10_history_returns_if_the_user_may() {
    let mut set = set();
    set["status"] = json!({"currentRevision": "db-16", "updateRevision": "db-16"});
    for (fault, has_history) in [("", true), ("failing 403 */controllerrevisions", false)] {
        let lab = lab(fault, set.clone(), dependents(&[16, 16]));
        lab.says(RESTORE, 0, if has_history { "Created 2 objects" } else { "if you may create it" });
        assert!(lab.has("statefulsets.apps", "db"));
        assert_eq!(lab.has("controllerrevisions.apps", "db-15"), has_history);
    }
}

#[test]
fn x10_paused_deployment_gets_its_replica_set_back() {
    for (is_paused, revision, is_restored) in [(true, "1", true), (true, "2", false), (false, "1", false)] {
        let lab = Lab::new("ns/shop");
        let annotations = |revision| json!({"deployment.kubernetes.io/revision": revision});
        let metadata = json!({"name": "web", "namespace": "shop", "annotations": annotations(revision)});
        let deployment = json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": {"paused": is_paused}});
        lab.write("saved.json", deployment.to_string());
        lab.says(RESTORE, 0, "Created 1");
        let uid = lab.object("deployments.apps", "shop", "web")["metadata"]["uid"].clone();
        let owners = json!([{"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": uid, "controller": true}]);
        let metadata = json!({"name": "web-15", "namespace": "shop", "annotations": annotations("1"), "ownerReferences": owners});
        let saved = json!({"apiVersion": "apps/v1", "kind": "ReplicaSet", "metadata": metadata, "spec": {"replicas": 3}});
        lab.write("saved.json", saved.to_string());
        lab.says(RESTORE, 0, if is_restored { "Created 1" } else { "Nothing to do" });
        assert_eq!(lab.has("replicasets.apps", "web-15"), is_restored);
    }
}
