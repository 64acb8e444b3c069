//! What `undo` and `restore` say about a disk whose volume does not tell its fate.

use gc_tests::sim::{Effect, FaultRule, Method};
use serde_json::{Value, json};

use crate::storage::{Site, VOLUMES, delete, patch};

fn fault(code: u16, message: &str) -> Effect {
    Effect::Status { code, reason: "Refused".into(), message: message.into(), retry_after_s: None }
}

fn with_handle(site: &Site) {
    let source = json!({"spec": {"csi": {"driver": "disks.example", "volumeHandle": "vol-1"}}});
    site.apply(&format!("patch pv/disk-data {source}"));
}

fn delete_held_claim(site: &Site) {
    let path = "/api/v1/namespaces/shop/persistentvolumeclaims/data";
    site.front.with(|server| {
        patch(server, path, &json!({"metadata": {"finalizers": ["kubernetes.io/pvc-protection"]}}));
        delete(server, path);
    });
}

fn saved_claim() -> Value {
    json!({
        "apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": "data", "namespace": "shop"},
        "spec": {"volumeName": "disk-data"}, "status": {"phase": "Bound"},
    })
}

#[test]
fn x10_disk_can_outlive_its_deleted_volume() {
    let site = Site::new("disk shop/data Delete");
    with_handle(&site);
    let status = "/api/v1/namespaces/shop/persistentvolumeclaims/data/status";
    site.front.with(|server| patch(server, status, &json!({"status": {"phase": "Bound"}})));
    let finalizers = json!({"metadata": {"finalizers": ["kubernetes.io/pv-protection"]}});
    site.apply(&format!("patch pv/disk-data {finalizers}\ndelete pv/disk-data"));
    assert!(site.run("deleted pv/disk-data").contains("the disk vol-1 may stay behind"));
    site.apply("delete persistentvolumeclaim/data @shop");

    let output = site.run("undo pvc/data --yes --save DIR/saved.yaml");
    assert!(output.contains("its disk vol-1 may still exist") && !output.contains("Lost:"), "{output}");
    assert!(
        output.contains("held back") && output.contains("restore -f DIR/saved.yaml pv/disk-data"),
        "{output}"
    );

    site.run("restore -f DIR/saved.yaml pv/disk-data --yes");
    let output = site.run("restore -f DIR/saved.yaml --replace --yes");
    assert!(output.contains("nothing shows whether the disk still exists"), "{output}");
    assert!(!output.contains("Lost:") && output.ends_with("exit status 2\n"), "{output}");
    assert!(site.volumes().starts_with("disk-data Retain Bound"), "{output}");
}

#[test]
fn x10_missing_snapshot_stops_each_run() {
    let spec = json!({"replicas": 0, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]});
    let set = json!({"metadata": {"name": "db"}, "spec": spec});
    let site = Site::new(&format!(
        "disk shop/data-db-0 Retain\ndisk shop/data-db-1 Retain\npost /apis/apps/v1/namespaces/shop/statefulsets {set}"
    ));
    site.run("delete pvc --all --yes --save DIR");
    for _ in 0..2 {
        let output = site.run("restore -f DIR --yes");
        assert!(output.contains("No VolumeSnapshotClass") && output.ends_with("exit status 3\n"), "{output}");
        assert!(!output.contains("kubectl scale"), "{output}");
    }
    let output = site.run("restore -f DIR --yes --no-snapshot");
    assert!(output.contains("kubectl scale statefulset db --replicas=2"), "{output}");
    assert!(output.ends_with("exit status 0\n"), "{output}");
}

#[test]
fn x10_late_patch_by_hand_is_a_doubt() {
    for (patched_at, is_late) in [("2020-01-01T00:00:00Z", false), ("2020-01-01T00:00:09Z", true)] {
        let patch = json!({
            "manager": "kubectl-patch", "operation": "Update", "apiVersion": "v1", "time": patched_at,
            "fieldsType": "FieldsV1", "fieldsV1": {"f:spec": {"f:persistentVolumeReclaimPolicy": {}}},
        });
        let volume = json!({
            "metadata": {"annotations": {"pv.kubernetes.io/provisioned-by": "disks.example"}, "managedFields": [patch]},
            "spec": {"persistentVolumeReclaimPolicy": "Retain"},
            "status": {"phase": "Released", "lastPhaseTransitionTime": "2020-01-01T00:00:05Z"},
        });
        assert_eq!(gc_volumes::Volume::new(&volume).was_retained_late(), is_late);
    }
}

#[test]
fn x10_failed_last_read_leaves_a_doubt() {
    let site = Site::new("disk shop/data Retain\ndelete persistentvolumeclaim/data @shop");
    site.write("claim.json", &saved_claim());
    site.front.before_each_request(|server, request| {
        if request.method == Method::Post && request.path().ends_with("persistentvolumeclaims") {
            server.faults.push(FaultRule::new(&format!("/api/v1/{VOLUMES}"), fault(500, "etcd is down")));
        }
    });
    let output = site.run("restore -f DIR/claim.json --yes");
    assert!(output.contains("the state of its disk is unknown: etcd is down"), "{output}");
    assert!(!output.contains("Restored 1") && output.ends_with("exit status 2\n"), "{output}");
}

#[test]
fn x10_no_pod_stops_beside_an_unreadable_claim() {
    let site = Site::new("disk shop/data Retain\ndisk shop/other Delete");
    let volumes =
        ["data", "other"].map(|name| json!({"name": name, "persistentVolumeClaim": {"claimName": name}}));
    let pod = json!({"metadata": {"name": "db"}, "spec": {"nodeName": "node", "volumes": volumes}});
    site.apply(&format!("post /api/v1/namespaces/shop/pods {pod}"));
    delete_held_claim(&site);
    let undo = "undo pvc/data --yes --timeout=0 --save DIR";
    assert!(site.run(undo).contains("kubectl delete pod db"));

    let other = "/api/v1/namespaces/shop/persistentvolumeclaims/other";
    site.front.with(|server| server.faults.push(FaultRule::new(other, fault(500, "etcd is down"))));
    let output = site.run(undo);
    assert!(output.contains("Do not stop pod/db") && !output.contains("kubectl delete pod"), "{output}");
}

#[test]
fn x1_why_says_what_the_trash_keeps() {
    let site = Site::new("disk shop/data Delete");
    let marks =
        json!({"labels": {"gc-daemon/trash": "true"}, "annotations": {"gc-daemon/trash-period": "600"}});
    site.apply(&format!("patch pv/disk-data {}", json!({ "metadata": marks })));
    delete_held_claim(&site);
    site.front.with(|server| {
        server.faults.push(FaultRule::new("*/disk-data/status", fault(422, "has the label gc-daemon/trash")));
    });
    let (output, _) = crate::world::run(&site.front, "why pvc/data");
    assert!(output.contains("Data that goes into the trash if"), "{output}");
    assert!(output.contains("after the trash has kept it until"), "{output}");
}

#[test]
fn x10_volume_returns_to_the_claim_that_has_outlived_it() {
    return_to_lost_claim("Retain");
    return_to_lost_claim("Delete");
}

fn return_to_lost_claim(policy: &str) {
    let site = Site::new(&format!("disk shop/data {policy}"));
    site.front.with(|server| {
        let status = "/api/v1/namespaces/shop/persistentvolumeclaims/data/status";
        patch(server, status, &json!({"status": {"phase": "Lost"}}));
        delete(server, "/api/v1/persistentvolumes/disk-data");
        crate::storage::finalize(server, "/api/v1/persistentvolumes/disk-data");
    });
    assert!(site.run("why pvc/data").contains("kubectl gc undo pv/disk-data"));

    let created = std::sync::Arc::new(std::sync::Mutex::new(Value::Null));
    let seen = std::sync::Arc::clone(&created);
    site.front.before_each_request(move |_, request| {
        if request.method == Method::Post && request.path().ends_with(VOLUMES) {
            *seen.lock().unwrap() = serde_json::from_slice(&request.body).unwrap();
        }
    });
    let output = site.run("undo pv/disk-data --yes --save DIR");
    let claim = site.front.with(|server| server.object(crate::storage::CLAIMS, "shop", "data")).unwrap();
    assert_eq!(created.lock().unwrap()["spec"]["claimRef"]["uid"], claim["metadata"]["uid"], "{output}");
    assert_eq!(site.volumes(), "disk-data Retain Bound", "{output}");
}

#[test]
fn x10_owner_returns_with_the_dependents_that_its_namespace_deleted_first() {
    let site = Site::new(
        "deploy/db @shop
        cm/replaced @shop
        cm/current @shop
        owns deployments.apps/db cm/replaced @shop
        owns deployments.apps/db cm/current @shop
        delete cm/replaced @shop
        stopped namespace-controller
        delete namespace/shop
        delete cm/current @shop
        delete deployments.apps/db @shop",
    );
    let output = site.run("undo deployment/db --yes --timeout=0 --save DIR");
    let (plan, _) = output.split_once("Created ").expect(&output);
    assert!(plan.contains("current") && !plan.contains("replaced"), "{output}");
}

#[test]
fn x10_finish_repeats_the_doubt_that_it_ends() {
    let marks = json!({"metadata": {"annotations": {
        "kubectl-gc/reclaim-policy": "Delete,gone", "kubectl-gc/fence": "rescue:kept", "kubectl-gc/retained-late": "true",
    }}});
    let site = Site::new(&format!("disk shop/data Retain\npatch pv/disk-data {marks}"));
    let output = site.run("undo --finish -n shop --dry-run");
    assert!(
        output.contains("Warning: persistentvolumeclaim/data -n shop: its disk may be destroyed"),
        "{output}"
    );
}

#[test]
fn x10_steps_for_a_blocked_ceph_cluster_keep_its_status() {
    let site = Site::new(
        "define CephCluster cephclusters.ceph.rook.io
        cephclusters/main @shop finalizers=[cephcluster.ceph.rook.io]",
    );
    site.front.with(|server| {
        let path = "/apis/ceph.rook.io/v1/namespaces/shop/cephclusters/main";
        patch(server, &format!("{path}/status"), &json!({"status": {"phase": "Ready"}}));
        delete(server, path);
    });
    let output = site.run("undo cephcluster/main --yes --timeout=0 --save DIR");
    let (_, steps) = output.split_once("Scale the operator down").expect(&output);
    assert!(steps.contains("--include-status"), "{output}");
    let output = site.run("release cephcluster/main --finalizer cephcluster.ceph.rook.io --dry-run");
    assert!(output.contains("daemons that it still owns"), "{output}");
}

#[test]
fn x10_workload_returns_with_the_claims_that_its_namespace_has_deleted() {
    let site = Site::new(
        "disk shop/data Delete
        disk shop/unrelated Delete
        uses pod/db @shop data
        stopped namespace-controller
        delete namespace/shop
        delete pod/db @shop
        delete persistentvolumeclaim/data @shop
        delete persistentvolumeclaim/unrelated @shop",
    );
    let output = site.run("undo pod/db --dry-run --save DIR");
    let (_, plan) = output.split_once("Create ").expect(&output);
    assert!(plan.contains("PersistentVolumeClaim   -n shop   data\n"), "{output}");
}
