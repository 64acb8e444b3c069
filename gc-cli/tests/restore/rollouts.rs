//! Rollouts that cannot come back as they were. The simulation of rescues and the scenario `undo` have the others.

use gc_tests::sim::Timestamp;
use serde_json::{Value, json};

use super::Lab;

const RESTORE: &str = "restore -f DIR --yes --timeout 1ms";
const SET: &str = "/apis/apps/v1/namespaces/shop/statefulsets/db";

fn template(image: &str) -> Value {
    json!({"spec": {"containers": [{"name": "db", "image": image}]}})
}

fn set() -> Value {
    let strategy = json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 1}});
    json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"name": "db", "namespace": "shop", "uid": "s"},
        "spec": {"replicas": 1, "template": template("db:16"), "updateStrategy": strategy},
        "status": {"currentRevision": "db-15", "updateRevision": "db-16"},
    })
}

fn dependents() -> [Value; 2] {
    let owners = json!([{"apiVersion": "apps/v1", "kind": "StatefulSet", "name": "db", "uid": "s", "controller": true}]);
    let labels = json!({"controller-revision-hash": "db-15"});
    let metadata =
        |name| json!({"name": name, "namespace": "shop", "ownerReferences": owners, "labels": labels});
    let data = json!({"spec": {"template": template("db:15")}});
    [
        json!({"apiVersion": "apps/v1", "kind": "ControllerRevision", "metadata": metadata("db-15"), "data": data}),
        json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata("db-0"), "spec": template("db:15")["spec"]}),
    ]
}

fn lab(world: &str, dependents: &[Value]) -> Lab {
    let lab = Lab::new(&format!("ns/shop\n{world}"));
    let items = [&[set()], dependents].concat();
    lab.write("saved.json", json!({"apiVersion": "v1", "kind": "List", "items": items}).to_string());
    lab
}

fn patch(lab: &Lab, path: &str, patch: &Value) {
    let request = gc_tests::sim::Request::merge_patch(path, patch);
    assert_eq!(lab.front.with(|server| server.handle(Timestamp::now(), &request).code), 200);
}

fn spec(lab: &Lab) -> Value {
    lab.object("statefulsets.apps", "shop", "db")["spec"].clone()
}

#[test]
fn x10_saved_template_waits_for_the_controller() {
    let lab = lab("", &dependents());
    lab.says(RESTORE, 1, "until its controller has recorded that revision");
    assert_eq!(spec(&lab)["template"], template("db:15"));
    patch(&lab, &format!("{SET}/status"), &json!({"status": {"currentRevision": "db-15"}}));
    lab.says(RESTORE, 0, "updated 1");
    assert_eq!(spec(&lab), set()["spec"]);
}

#[test]
fn x10_later_run_keeps_a_newer_template() {
    let lab = lab("", &dependents());
    lab.says(RESTORE, 1, "timed out");
    patch(&lab, &format!("{SET}/status"), &json!({"status": {"currentRevision": "db-15"}}));
    patch(&lab, SET, &json!({"spec": {"template": template("db:17")}}));
    lab.says(RESTORE, 2, "differs from the saved object in spec.template");
    assert_eq!(spec(&lab)["template"], template("db:17"));
    assert_eq!(spec(&lab)["updateStrategy"], set()["spec"]["updateStrategy"]);
}

#[test]
fn x10_workload_and_its_pods_fail_together() {
    for fault in ["failing 403 */statefulsets/db", "failing 403 */shop/pods*"] {
        let lab = lab(fault, &dependents());
        lab.says(RESTORE, 1, "cannot restore 2 objects");
        assert!(!lab.has("pods", "db-0") && !lab.has("statefulsets.apps", "db"), "{fault}");
    }
}

#[test]
fn x10_missing_revision_is_named() {
    lab("", &[]).says(RESTORE, 2, "new pods start on the latest revision");
}

#[test]
fn x10_pod_that_never_started_shows_no_revision() {
    let [revision, mut pod] = dependents();
    pod["metadata"]["labels"]["controller-revision-hash"] = json!("db-16");
    let mut set = set();
    set["spec"]["updateStrategy"] = json!({"type": "OnDelete"});
    for (phase, status, words) in [("Pending", 2, "start on the latest revision"), ("Running", 0, "Created")]
    {
        pod["status"] = json!({"phase": phase});
        let lab = Lab::new("ns/shop");
        let list = json!({"apiVersion": "v1", "kind": "List", "items": [set, revision, pod]});
        lab.write("saved.json", list.to_string());
        lab.says(RESTORE, status, words);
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
