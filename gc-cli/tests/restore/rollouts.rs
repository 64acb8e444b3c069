//! The writes for a workload that was in a rollout. The scenario `generated_rollouts` has the real controllers.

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

fn with_claims(mut set: Value) -> Value {
    set["spec"]["volumeClaimTemplates"] = json!([{"metadata": {"name": "data"}}]);
    set
}

fn rolling() -> Value {
    with_strategy(json!({"type": "RollingUpdate", "rollingUpdate": {"partition": 0}}))
}

/// `db-0` is ready on db:15, and `db-1` has this phase on db:16.
fn stalled(phase: &str) -> Vec<Value> {
    let mut objects = dependents(&[15, 16]);
    objects[3]["status"] = json!({"phase": phase});
    objects
}

/// Both revisions, and a ready pod with each of these tags.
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
        let status = json!({"phase": "Running", "conditions": [{"type": "Ready", "status": "True"}]});
        objects.push(
            json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata(ordinal, *tag), "status": status}),
        );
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
    let status = json!({"observedGeneration": generation});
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
fn x10_canary_returns_in_two_writes_without_pods() {
    let lab = lab("", set(), dependents(&[15, 16]));
    lab.says(RESTORE, 1, "until its controller has acted");
    let strategy = &set()["spec"]["updateStrategy"];
    assert_eq!(spec(&lab), json!({"replicas": 0, "template": template("db:15"), "updateStrategy": strategy}));
    observe(&lab);
    lab.says(RESTORE, 0, "pdated 1");
    assert_eq!(spec(&lab), set()["spec"]);
    assert!(lab.has("controllerrevisions.apps", "db-15") && !lab.has("pods", "db-0"));
}

#[test]
fn x10_revision_of_the_controller_gets_its_saved_number() {
    let lab = lab("", set(), dependents(&[15, 16]));
    lab.says(RESTORE, 1, "timed out");
    patch(&lab, "/apis/apps/v1/namespaces/shop/controllerrevisions/db-15", &json!({"revision": 1}));
    observe(&lab);
    lab.says(RESTORE, 0, "pdated 2");
    assert_eq!(lab.object("controllerrevisions.apps", "shop", "db-15")["revision"], 15);
}

/// As after `kubectl delete all`.
#[test]
fn x10_canary_without_pvcs_needs_no_saved_pods() {
    let lab = lab("", set(), dependents(&[]));
    lab.says(RESTORE, 1, "until its controller has acted");
    assert_eq!(spec(&lab)["template"], template("db:15"));
}

#[test]
fn x10_canary_deletes_no_pod_that_has_survived() {
    let lab = lab("pod/db-1 @shop", with_claims(set()), dependents(&[15, 16]));
    lab.says(RESTORE, 1, "held back");
    assert!(!lab.has("statefulsets.apps", "db"), "with 0 replicas, it would delete db-1");
}

#[test]
fn x10_canary_waits_for_the_garbage_collector() {
    let lab = lab("pod/db-1 @shop owners=[sts/db#s]", with_claims(set()), dependents(&[15, 16]));
    lab.says(RESTORE, 1, "waits until the garbage collector has deleted the old pod/db-1");
    assert!(!lab.has("statefulsets.apps", "db"));
}

#[test]
fn x10_stalled_set_is_rolled_back_in_one_write() {
    for (set, phase) in [(rolling(), "Running"), (with_claims(rolling()), "Pending")] {
        let lab = lab("", set.clone(), stalled(phase));
        lab.says(RESTORE, 2, "as after kubectl rollout undo");
        let mut expected = set["spec"].clone();
        expected["template"] = template("db:15");
        assert_eq!(spec(&lab), expected);
        assert!(lab.has("controllerrevisions.apps", "db-16"), "the broken revision is in the history");

        let output = lab.run(RESTORE);
        assert!(output.contains("as after kubectl rollout undo") && !output.contains("differs"), "{output}");
    }
}

#[test]
fn x10_set_is_held_back_after_its_new_image_ran() {
    let lab = lab("", with_claims(rolling()), stalled("Running"));
    lab.says(RESTORE, 1, "held back");
    assert!(!lab.has("statefulsets.apps", "db"));
}

#[test]
fn x10_set_is_not_rolled_back_to_a_broken_image() {
    let mut objects = stalled("Pending");
    objects[2]["status"] = json!({"phase": "Running"});
    let lab = lab("", rolling(), objects);
    lab.says(RESTORE, 2, "new pods start on the latest revision");
    assert_eq!(spec(&lab), rolling()["spec"]);
}

/// As after `kubectl delete all`, while the pods stop.
#[test]
fn x10_counts_alone_prove_no_rollout() {
    let mut set = with_claims(rolling());
    set["status"] = json!({"currentRevision": "db-16", "updateRevision": "db-16", "replicas": 2, "observedGeneration": 1});
    let lab = lab("pvc/data-db-0 @shop\npvc/data-db-1 @shop", set.clone(), Vec::new());
    lab.says(RESTORE, 0, "Created 1");
    assert_eq!(spec(&lab), set["spec"]);
}

fn mark(fields: &Value) -> Value {
    json!({"kubectl-gc/restore-rollout": fields.to_string()})
}

/// The release ce5c7920 has left these two states, with a strategy of its own.
#[test]
fn x10_live_workload_with_a_mark_gets_its_saved_spec() {
    let saved = rolling()["spec"].clone();
    let first = json!({"replicas": 1, "template": template("db:15"), "updateStrategy": {"type": "OnDelete"}});
    let second = set()["spec"].clone();
    for (live, postponed) in
        [(first, saved.clone()), (second, json!({"updateStrategy": saved["updateStrategy"]}))]
    {
        let object = json!({"metadata": {"name": "db", "annotations": mark(&postponed)}, "spec": live});
        let world = format!("post /apis/apps/v1/namespaces/shop/statefulsets {object}");
        let lab = lab(&world, rolling(), stalled("Pending"));
        observe(&lab);
        lab.says(RESTORE, 2, "latest revision");
        assert_eq!(spec(&lab), saved);
        assert!(!lab.object("statefulsets.apps", "shop", "db").to_string().contains("restore-rollout"));
    }
}

#[test]
fn x10_mark_in_a_saved_file_is_dropped() {
    let mut set = rolling();
    set["status"] = Value::Null;
    set["metadata"]["annotations"] = mark(&json!({"template": template("db:14")}));
    let lab = lab("", set.clone(), Vec::new());
    lab.says(RESTORE, 0, "Created 1");
    assert_eq!(spec(&lab), set["spec"]);
    assert!(!lab.object("statefulsets.apps", "shop", "db").to_string().contains("restore-rollout"));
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
    lab.says(RESTORE, 2, "differs from the saved object in spec.template");
    assert_eq!([&spec(&lab)["template"], &spec(&lab)["replicas"]], [&template("db:17"), &json!(2)]);
}

/// The release ce5c7920 has left `OnDelete`, and the user has applied a fix since.
#[test]
fn x10_newer_template_still_gets_the_saved_strategy() {
    let saved = rolling()["spec"].clone();
    let first = json!({"replicas": 2, "template": template("db:15"), "updateStrategy": {"type": "OnDelete"}});
    let object = json!({"metadata": {"name": "db", "annotations": mark(&saved)}, "spec": first});
    let lab = lab(
        &format!("post /apis/apps/v1/namespaces/shop/statefulsets {object}"),
        rolling(),
        stalled("Pending"),
    );
    patch(&lab, SET, &json!({"spec": {"template": template("db:17")}}));
    observe(&lab);
    lab.says(RESTORE, 2, "differs from the saved object in spec.template");
    assert_eq!(spec(&lab)["template"], template("db:17"));
    assert_eq!(spec(&lab)["updateStrategy"], saved["updateStrategy"]);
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
fn x10_upgrade_between_two_writes_is_named() {
    let lab = lab("", set(), dependents(&[15, 16]));
    lab.says(RESTORE, 1, "timed out");
    patch(&lab, SET, &json!({"spec": set()["spec"]}));
    observe(&lab);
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
        lab.says(
            RESTORE,
            0,
            if has_history { "Created 2 objects" } else { "is missing for kubectl rollout undo" },
        );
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

const WEB: &str = "/apis/apps/v1/namespaces/shop/deployments/web";

/// A Deployment on web:16, whose ReplicaSets for web:14, web:15 and web:16 have these replicas. Only web:15 is ready.
fn deployment(mut spec: Value, replicas: [u32; 3]) -> (Value, Vec<Value>) {
    let volumes = spec.as_object_mut().unwrap().remove("volumes");
    let template = |tag: u32| {
        let mut template = template(&format!("web:{tag}"));
        if let Some(volumes) = &volumes {
            template["spec"]["volumes"] = volumes.clone();
        }
        template
    };
    spec["template"] = template(16);
    let metadata = json!({"name": "web", "namespace": "shop", "uid": "w"});
    let owners = json!([{"apiVersion": "apps/v1", "kind": "Deployment", "name": "web", "uid": "w", "controller": true}]);
    let sets = (14..).zip(replicas).map(|(tag, replicas)| {
        let annotations = json!({"deployment.kubernetes.io/revision": tag.to_string()});
        json!({
            "apiVersion": "apps/v1", "kind": "ReplicaSet",
            "metadata": {"name": format!("web-{tag}"), "uid": tag.to_string(), "namespace": "shop", "ownerReferences": owners, "annotations": annotations},
            "spec": {"replicas": replicas, "template": template(tag)},
            "status": {"replicas": replicas, "readyReplicas": if tag == 15 { replicas } else { 0 }},
        })
    });
    let sets = sets.collect();
    (json!({"apiVersion": "apps/v1", "kind": "Deployment", "metadata": metadata, "spec": spec}), sets)
}

fn replica_set(lab: &Lab, name: &str) -> Value {
    lab.object("replicasets.apps", "shop", name)
}

#[test]
fn x10_revisions_follow_their_owner_the_largest_first() {
    let (web, sets) = deployment(json!({"paused": true}), [0, 1, 3]);
    let lab = lab("", web, sets);
    lab.says(RESTORE, 0, "Created 4");
    let owner = lab.object("deployments.apps", "shop", "web")["metadata"]["uid"].clone();
    let mut versions = Vec::new();
    for name in ["web-16", "web-15", "web-14"] {
        let metadata = &replica_set(&lab, name)["metadata"];
        assert_eq!(metadata["ownerReferences"][0]["uid"], owner);
        versions.push(metadata["resourceVersion"].as_str().unwrap().parse::<u64>().unwrap());
    }
    assert!(versions.is_sorted(), "{versions:?}");
}

#[test]
fn x10_refused_deployment_leaves_no_replica_set() {
    let (web, sets) = deployment(json!({}), [0, 3, 1]);
    let lab = lab("failing 403 */shop/deployments", web, sets);
    lab.says(RESTORE, 1, "cannot restore");
    assert!(lab.front.with(|server| server.objects("replicasets.apps")).is_empty());
}

#[test]
fn x10_old_pods_do_not_join_a_ready_deployment() {
    let (web, sets) = deployment(json!({"replicas": 3}), [0, 3, 1]);
    let applied = json!({"metadata": {"name": "web"}, "spec": web["spec"]});
    let lab = lab(&format!("post /apis/apps/v1/namespaces/shop/deployments {applied}"), web, sets);
    patch(&lab, &format!("{WEB}/status"), &json!({"status": {"readyReplicas": 3}}));
    lab.says(RESTORE, 0, "Created 3");
    assert_eq!(replica_set(&lab, "web-15")["spec"]["replicas"], 0);
}

/// A Deployment with a PVC, whose only new pod has this phase. With `None`, the files lack that pod.
fn stalled_with_pvc(phase: Option<&str>) -> Lab {
    let volumes = json!([{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]);
    let (web, mut dependents) = deployment(json!({"volumes": volumes}), [0, 1, 1]);
    if let Some(phase) = phase {
        let owners = json!([{"apiVersion": "apps/v1", "kind": "ReplicaSet", "name": "web-16", "uid": "16", "controller": true}]);
        let metadata = json!({"name": "web-16-a", "namespace": "shop", "ownerReferences": owners});
        dependents.push(
            json!({"apiVersion": "v1", "kind": "Pod", "metadata": metadata, "status": {"phase": phase}}),
        );
    }
    lab("pvc/data @shop", web, dependents)
}

#[test]
fn x10_stalled_deployment_keeps_its_new_image_off_the_pvc() {
    let lab = stalled_with_pvc(Some("Pending"));
    lab.says(RESTORE, 2, "as after kubectl rollout undo");
    let containers = &lab.object("deployments.apps", "shop", "web")["spec"]["template"]["spec"]["containers"];
    assert_eq!(containers[0]["image"], "web:15");
    assert_eq!(replica_set(&lab, "web-16")["spec"]["replicas"], 0);
}

#[test]
fn x10_deployment_is_held_back_if_its_new_image_may_have_run() {
    for phase in [Some("Running"), None] {
        let lab = stalled_with_pvc(phase);
        lab.says(RESTORE, 1, "held back");
        assert!(!lab.has("deployments.apps", "web"));
    }
}
