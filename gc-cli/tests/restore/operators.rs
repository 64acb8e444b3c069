//! Restores beside operators and deployers. The end-to-end scenario `undo` has the usual cases, with data on the disks.

use gc_tests::sim::{Request, Timestamp};
use serde_json::{Value, json};

use super::Lab;

const WIDGETS: &str = "/apis/example.com/v1/namespaces/shop/widgets";
const RESTORE: &str = "restore -f DIR --yes --no-snapshot --timeout 1ms";
const RETAINED: &str = r#"post /api/v1/persistentvolumes {"metadata": {"name": "disk"}, "spec": {"persistentVolumeReclaimPolicy": "Retain", "claimRef": {"namespace": "shop", "name": "data", "uid": "c"}}}"#;
const ARGO: &str = "ns/argocd\ndefine Application applications.argoproj.io";

fn widget() -> Value {
    let metadata = json!({"name": "db", "namespace": "shop", "uid": "w"});
    let status = json!({"clusterId": "old", "observedGeneration": 7});
    json!({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": metadata, "status": status})
}

fn claim() -> Value {
    let owner = json!({"apiVersion": "example.com/v1", "kind": "Widget", "name": "db", "uid": "w", "controller": true});
    json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "spec": {"volumeName": "disk"}, "status": {"phase": "Bound"},
        "metadata": {"name": "data", "namespace": "shop", "uid": "c", "ownerReferences": [owner]},
    })
}

fn application(cluster: &str) -> Value {
    json!({
        "apiVersion": "argoproj.io/v1", "kind": "Application", "spec": {"destination": {"name": cluster}},
        "metadata": {"name": "app", "namespace": "argocd", "finalizers": ["resources-finalizer.argocd.argoproj.io"]},
    })
}

fn lab(world: &str, saved: &[Value]) -> Lab {
    let lab = Lab::new(&format!("ns/shop\ndefine Widget widgets.example.com\n{world}"));
    let list = json!({"apiVersion": "v1", "kind": "List", "items": saved});
    lab.write("saved.yaml", format!("# Objects saved by kubectl gc, format 1\n---\n{list}\n"));
    lab
}

fn status(lab: &Lab) -> Value {
    lab.object("widgets.example.com", "shop", "db")["status"].clone()
}

fn is_claim_owned(lab: &Lab) -> bool {
    let claim = lab.object("persistentvolumeclaims", "shop", "data");
    claim["metadata"].as_object().unwrap().contains_key("ownerReferences")
}

#[test]
fn claim_waits_while_the_operator_is_faster() {
    let lab = lab(&format!("{RETAINED}\nfailing 409 */db/status*"), &[widget(), claim()]);
    lab.says(RESTORE, 1, "timed out");
    assert!(!is_claim_owned(&lab));
    lab.front.with(|server| server.faults.clear());
    lab.says(RESTORE, 0, "updated 2");
    assert!(is_claim_owned(&lab));
    assert_eq!(status(&lab), json!({"clusterId": "old", "observedGeneration": 0}));
}

#[test]
fn later_run_keeps_the_status_of_the_operator() {
    let lab = lab(&format!("{RETAINED}\nfailing 409 */db/status*"), &[widget(), claim()]);
    lab.says(RESTORE, 1, "timed out");
    lab.front.with(|server| server.faults.clear());
    lab.then("condition widgets.example.com/db @shop Ready recovering");
    lab.says(RESTORE, 2, "lacks its saved status");
    assert!(!is_claim_owned(&lab) && status(&lab)["clusterId"].is_null());
}

#[test]
fn claim_gets_no_owner_that_lacks_its_status() {
    for (fault, flag) in [("failing 403 */db/status*", ""), ("", "--include-status=false")] {
        let lab = lab(&format!("{RETAINED}\n{fault}"), &[widget(), claim()]);
        lab.says(&format!("{RESTORE} {flag}"), 2, "lacks its saved status");
        assert!(!is_claim_owned(&lab));
    }
}

#[test]
fn owner_that_was_made_again_gets_no_disk() {
    let newer = json!({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "db"}});
    let lab = lab(&format!("{RETAINED}\npost {WIDGETS} {newer}"), &[widget(), claim()]);
    lab.says(RESTORE, 1, "delete --keep-volumes widget.example.com/db");
    assert!(!lab.has("persistentvolumeclaims", "data"));
}

#[test]
fn without_disks_the_operator_starts_afresh() {
    let lab = lab("", &[widget(), claim()]);
    let output = lab.says(RESTORE, 2, "because its disks are gone");
    assert!(output.lines().nth_back(1).unwrap().contains("its data is lost"), "{output}");
    assert!(status(&lab).is_null() && !lab.has("persistentvolumeclaims", "data"));
}

#[test]
fn finalizer_outdates_the_status_unless_a_disk_survives() {
    let mut widget = widget();
    widget["metadata"]["finalizers"] = json!(["kopf.zalando.org/KopfFinalizerMarker"]);
    widget["metadata"]["annotations"] = json!({"kopf.zalando.org/last-handled-configuration": "{}"});
    let diskless = lab("", &[widget.clone()]);
    diskless.says(RESTORE, 2, "what its finalizer has deleted does not come back");
    assert!(status(&diskless).is_null());
    let with_disk = lab(RETAINED, &[widget, claim()]);
    with_disk.says(RESTORE, 0, "takes it for set up");
    assert_eq!(status(&with_disk)["clusterId"], "old");
}

#[test]
fn volume_of_the_old_name_may_be_wiped() {
    let volume = json!({"metadata": {"name": "disk"}, "spec": {"persistentVolumeReclaimPolicy": "Delete"}});
    let lab = lab(&format!("post /api/v1/persistentvolumes {volume}"), &[widget(), claim()]);
    let output = lab.says(RESTORE, 2, "probably lacks the old data");
    assert!(!output.contains("bound to"), "{output}");
}

#[test]
fn wiped_volume_is_noticed_under_a_new_claim() {
    let claim = json!({
        "metadata": {"name": "data", "annotations": {"pv.kubernetes.io/bind-completed": "yes"}},
        "spec": {"volumeName": "disk"},
    });
    let bound =
        format!("post /api/v1/namespaces/shop/persistentvolumeclaims {claim}\nvolume pv/disk shop/data");
    let lab = lab(&bound, &[]);
    for path in ["/api/v1/namespaces/shop/persistentvolumeclaims/data", "/api/v1/persistentvolumes/disk"] {
        let unprotect = Request::merge_patch(path, &json!({"metadata": {"finalizers": null}}));
        lab.front.with(|server| server.handle(Timestamp::now(), &unprotect));
    }
    lab.then(&format!("delete persistentvolumeclaim/data @shop\ndelete pv/disk\n{bound}"));
    lab.says("undo pvc/data --yes", 2, "probably lacks the old data");
}

#[test]
fn deployer_of_another_cluster_waits_to_be_named() {
    let mut application = application("production");
    application["metadata"]["uid"] = "a".into();
    let lab = lab(ARGO, &[application]);
    let output = lab.says(RESTORE, 1, "undo there first");
    assert!(lab.writes().is_empty());
    lab.follow(&output, "When nothing is missing there");
    assert!(lab.object("applications.argoproj.io", "argocd", "app").is_object());
}

#[test]
fn deleted_deployer_is_found_in_its_own_namespace() {
    let mut application = application("in-cluster");
    application["metadata"]["finalizers"] = json!([]);
    let mark =
        json!({"metadata": {"annotations": {"argocd.argoproj.io/tracking-id": "app:/Namespace:/shop"}}});
    let path = "/apis/argoproj.io/v1/namespaces/argocd/applications";
    let lab = lab(&format!("{ARGO}\npost {path} {application}\npatch ns/shop {mark}"), &[]);
    lab.then("delete applications.argoproj.io/app @argocd\ndelete ns/shop");
    lab.says("undo ns/shop --yes", 2, "undo application.argoproj.io/app -n argocd");
}

#[test]
fn only_the_secret_that_a_finalizer_needs_is_held() {
    let widget = json!({
        "apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "db", "finalizers": ["example.com/drop"]},
        "spec": {"credentialsSecretRef": {"name": "key"}, "region": "other"},
    });
    let lab = lab(&format!("secret/key @shop\nsecret/other @shop\npost {WIDGETS} {widget}"), &[]);
    lab.then("delete secret/key @shop\ndelete secret/other @shop\ndelete widgets.example.com/db @shop");
    lab.says("undo secret key other --yes", 1, "Held back: secret/key");
    assert!(lab.has("secrets", "other") && !lab.has("secrets", "key"));
}

#[test]
fn binding_that_went_later_is_named() {
    let binding = json!({
        "metadata": {"name": "operator"}, "roleRef": {"kind": "ClusterRole", "name": "view"},
        "subjects": [{"kind": "ServiceAccount", "namespace": "shop", "name": "operator"}],
    });
    let lab = lab(
        &format!("cm/a @shop\npost /apis/rbac.authorization.k8s.io/v1/clusterrolebindings {binding}"),
        &[],
    );
    lab.then("delete ns/shop");
    let later = Timestamp::now() + jiff::SignedDuration::from_secs(6);
    for line in ["cm/clock @default", "delete clusterrolebindings.rbac.authorization.k8s.io/operator"] {
        lab.front.with(|server| crate::world::apply(server, later, line));
    }
    lab.says("undo ns/shop --yes", 2, "not selected: clusterrolebinding");
}

#[test]
fn neighbor_that_would_be_skipped_is_not_offered() {
    let lab = lab("cm/a @shop\nserviceaccount/default @shop", &[]);
    lab.then("delete cm/a @shop\ndelete serviceaccount/default @shop");
    lab.says("undo cm/a --yes", 0, "Created 1 object");
}

#[test]
fn status_older_than_the_disks_needs_the_flag() {
    let exported = lab(RETAINED, &[]);
    exported.write("export.yaml", format!("---\n{}\n---\n{}\n", widget(), claim()));
    let mut naming = widget();
    naming["status"]["claims"] = json!(["data"]);
    let exported_alone = lab(RETAINED, &[]);
    exported_alone.write("export.json", naming.to_string());
    let used_since = lab(&RETAINED.replace("\"c\"", "\"later\""), &[widget(), claim()]);
    let still_used = lab("persistentvolumeclaim/data @shop\nvolume pv/disk shop/data", &[widget(), claim()]);
    for lab in [exported, exported_alone, used_since, still_used] {
        lab.says(RESTORE, 1, "may be older than its disks");
        assert!(lab.writes().is_empty());
        assert!(!lab.run("restore -f DIR --dry-run=client --include-status").contains("Cannot restore"));
    }
}

fn order(name: &str, status: &Value) -> Value {
    let metadata = json!({"name": name, "namespace": "shop", "uid": name});
    json!({"apiVersion": "example.com/v1", "kind": "Widget", "metadata": metadata, "status": status})
}

fn owned_by(owner: &str, api_version: &str, kind: &str, status: &Value) -> Value {
    let reference = json!({"apiVersion": "example.com/v1", "kind": "Widget", "name": owner, "uid": owner});
    let metadata = json!({"name": owner, "namespace": "shop", "ownerReferences": [reference]});
    json!({"apiVersion": api_version, "kind": kind, "metadata": metadata, "status": status})
}

#[test]
fn x10_finished_orders_do_not_run_again() {
    let complete = json!({"conditions": [{"type": "Complete", "status": "True"}]});
    let mut schedule = order("schedule", &json!({"finished": true}));
    schedule["spec"] = json!({"schedule": "@daily"});
    let saved = [
        order("k8up", &json!({"finished": true})),
        order("tekton", &json!({"completionTime": "2026-01-01T00:00:00Z"})),
        owned_by("tekton", "v1", "PersistentVolumeClaim", &json!({})),
        order("mariadb", &complete),
        owned_by("mariadb", "batch/v1", "Job", &complete),
        order("rollout", &complete),
        owned_by("rollout", "apps/v1", "ReplicaSet", &json!({})),
        order("exported-rollout", &complete),
        order("data-volume", &json!({"phase": "Succeeded"})),
        owned_by("data-volume", "v1", "PersistentVolumeClaim", &json!({})),
        order("running", &json!({"finished": false, "endTime": "0001-01-01T00:00:00Z", "completed": 3})),
        schedule,
    ];
    let lab = lab("", &saved);
    let widgets = || lab.front.with(|server| server.objects("widgets.example.com"));
    let output = lab.run(RESTORE);
    let names: Vec<Value> = widgets().iter().map(|it| it["metadata"]["name"].clone()).collect();
    assert_eq!(names, ["data-volume", "exported-rollout", "rollout", "running", "schedule"], "{output}");
    assert!(lab.object("persistentvolumeclaims", "shop", "tekton").is_object());
    lab.run(&format!("{RESTORE} --include-finished"));
    assert_eq!(widgets().len(), 8);
}

#[test]
fn x10_final_phase_is_enough_without_workload() {
    let succeeded = json!({"phase": "Succeeded"});
    let saved = [
        order("stash", &succeeded),
        owned_by(
            "stash",
            "batch/v1",
            "Job",
            &json!({"conditions": [{"type": "Complete", "status": "True"}]}),
        ),
        order("percona", &json!({"state": "failed"})),
        order("olm", &succeeded),
        owned_by("olm", "apps/v1", "Deployment", &json!({})),
        order("pending", &json!({"phase": "Pending"})),
    ];
    let lab = lab("", &saved);
    let widgets = || {
        let widgets = lab.front.with(|server| server.objects("widgets.example.com"));
        Vec::from_iter(widgets.iter().map(|it| it["metadata"]["name"].clone()))
    };
    let command = "restore -f DIR widget.example.com/percona -n shop --include-finished";
    lab.says(RESTORE, 0, command);
    assert_eq!(widgets(), ["olm", "pending"]);
    lab.says(&format!("{command} --yes"), 0, "Created 1 object");
    assert_eq!(widgets(), ["olm", "pending", "percona"]);
}

#[test]
fn x10_named_finished_object_needs_the_flag() {
    let saved = [order("a", &json!({"state": "Succeeded"})), owned_by("a", "v1", "Secret", &json!({}))];
    let lab = lab("", &saved);
    let has_owner = || lab.object("secrets", "shop", "a")["metadata"]["ownerReferences"].is_array();
    lab.says(RESTORE, 0, "--include-finished");
    let command = "restore -f DIR widget.example.com/a -n shop --include-finished";
    lab.says("restore -f DIR widget/a --yes", 2, command);
    assert!(!lab.has("widgets.example.com", "a"));
    lab.says(&format!("{command} --yes"), 0, "runs again");
    assert!(has_owner());
    lab.then("delete widgets.example.com/a @shop");
    lab.says("undo widget/a --yes", 2, "widget.example.com/a -n shop --include-finished");
    assert!(!lab.has("widgets.example.com", "a"));
}

#[test]
fn x10_plan_says_that_a_revoked_token_returns() {
    for (is_same_account, said) in [(true, "can make its old token valid again"), (false, "gets a new token")]
    {
        let lab = Lab::new("ns/shop\nsa/ci @shop");
        let account = lab.object("serviceaccounts", "shop", "ci");
        let uid = if is_same_account { account["metadata"]["uid"].clone() } else { "earlier".into() };
        let annotations =
            json!({"kubernetes.io/service-account.name": "ci", "kubernetes.io/service-account.uid": uid});
        let metadata = json!({"name": "token", "namespace": "shop", "annotations": annotations});
        let secret = json!({"apiVersion": "v1", "kind": "Secret", "type": "kubernetes.io/service-account-token", "metadata": metadata});
        lab.write("saved.json", secret.to_string());
        lab.says("restore -f DIR --dry-run", 0, said);
    }
}

#[test]
fn x10_only_unknown_finalizers_are_named() {
    for (finalizer, is_named) in
        [("example.com/drop-role", true), ("batch.kubernetes.io/job-tracking", false)]
    {
        let mut saved = widget();
        saved["metadata"]["finalizers"] = json!([finalizer]);
        let output = lab("", &[saved]).run(RESTORE);
        assert!(output.contains(finalizer) == is_named && output.contains("exit status 0"), "{output}");
    }
}

#[test]
fn x10_second_saved_volume_is_named() {
    let mut newer = claim();
    newer["metadata"] = json!({"name": "data", "namespace": "shop", "uid": "n", "resourceVersion": "9"});
    newer["spec"]["volumeName"] = "empty".into();
    let empty = RETAINED.replace("disk", "empty").replace(r#""c""#, r#""n""#);
    let output = lab(&format!("{RETAINED}\n{empty}"), &[claim(), newer]).run(RESTORE);
    assert!(output.contains("an earlier one had persistentvolume/disk"), "{output}");
}

#[test]
fn x10_snapshot_of_a_lost_disk_is_named_first() {
    let content = json!({
        "apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshotContent", "metadata": {"name": "nightly"},
        "spec": {"source": {"volumeHandle": "zone/disk"}},
    });
    let world = format!(
        r#"define VolumeSnapshotContent volumesnapshotcontents.snapshot.storage.k8s.io cluster
        post /apis/snapshot.storage.k8s.io/v1/volumesnapshotcontents {content}
        status volumesnapshotcontents.snapshot.storage.k8s.io/nightly {{"readyToUse": true}}"#
    );
    let output = lab(&world, &[claim()]).run("restore -f DIR");
    assert!(output.contains("/nightly") && output.contains("exit status 3"), "{output}");
}

#[test]
fn x10_user_stops_at_the_safe_point_and_continues() {
    let mut labelled = claim();
    labelled["metadata"]["ownerReferences"] = json!([]);
    labelled["metadata"]["labels"] = json!({"example.com/cluster": "db"});
    let lab = lab(RETAINED, &[widget(), labelled]);
    let command = format!("restore -f {}", lab.directory.path().display());
    let output = crate::world::run_with(&lab.front, &command, Some(&mut &b"y\nn\n"[..])).0;
    assert!(output.contains("the only copy") && output.ends_with("exit status 3\n"), "{output}");
    assert!(lab.front.with(|server| server.objects("widgets.example.com")).is_empty());

    let uid = lab.object("persistentvolumeclaims", "shop", "data")["metadata"]["uid"].clone();
    let binding = json!({"spec": {"claimRef": {"uid": uid}}});
    lab.front.with(|server| crate::storage::patch(server, "/api/v1/persistentvolumes/disk", &binding));
    let output = lab.run(RESTORE);
    assert_eq!(status(&lab)["clusterId"], "old", "{output}");
    assert!(output.contains("kubectl get pods"), "{output}");
}
