//! Prepares restores against a cluster in memory.

use std::collections::BTreeSet;

use gc_api::ApiResource;
use gc_fixtures::cluster::FakeCluster;
use gc_fixtures::resource;
use gc_restore::{Options, PrepareError, Prepared, prepare};
use serde_json::{Value, json};

const CLAIMS: [&str; 2] = ["data-db-0", "data-db-1"];
const CLASSES: &str = "/apis/snapshot.storage.k8s.io/v1/volumesnapshotclasses";
const PODS: &str = "/api/v1/namespaces/shop/pods";

pub fn resources() -> Vec<ApiResource> {
    let snapshots = "snapshot.storage.k8s.io";
    let cluster_scoped = [
        resource("", "namespaces", "Namespace"),
        resource("", "persistentvolumes", "PersistentVolume"),
        resource(snapshots, "volumesnapshotcontents", "VolumeSnapshotContent"),
        resource(snapshots, "volumesnapshotclasses", "VolumeSnapshotClass"),
    ];
    let mut resources = Vec::from(cluster_scoped.map(|it| ApiResource { namespaced: false, ..it }));
    resources.extend([
        resource("", "configmaps", "ConfigMap"),
        resource("", "pods", "Pod"),
        resource("", "persistentvolumeclaims", "PersistentVolumeClaim"),
        resource("apps", "statefulsets", "StatefulSet"),
        resource(snapshots, "volumesnapshots", "VolumeSnapshot"),
    ]);
    resources
}

/// A StatefulSet and its two PVCs.
fn database() -> Vec<Value> {
    let mut objects = vec![json!({
        "apiVersion": "apps/v1", "kind": "StatefulSet", "metadata": {"namespace": "shop", "name": "db", "uid": "set"},
        "spec": {"replicas": 2, "volumeClaimTemplates": [{"metadata": {"name": "data"}}]},
    })];
    objects.extend(CLAIMS.map(|name| {
        json!({
            "apiVersion": "v1", "kind": "PersistentVolumeClaim",
            "metadata": {"namespace": "shop", "name": name, "uid": name}, "spec": {"volumeName": format!("pv-{name}")},
        })
    }));
    objects
}

fn with_released_volumes() -> FakeCluster {
    let mut objects = vec![
        json!({"apiVersion": "v1", "kind": "Namespace", "metadata": {"name": "shop", "uid": "shop"}}),
        json!({
            "apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshotClass", "metadata": {"name": "fast"},
            "driver": "disks",
        }),
    ];
    objects.extend(CLAIMS.map(|name| {
        let claim = json!({"namespace": "shop", "name": name, "uid": name});
        json!({
            "apiVersion": "v1", "kind": "PersistentVolume",
            "metadata": {"name": format!("pv-{name}"), "uid": format!("pv-{name}")},
            "spec": {"claimRef": claim, "persistentVolumeReclaimPolicy": "Retain", "csi": {"driver": "disks"}},
            "status": {"phase": "Released"},
        })
    }));
    FakeCluster::new(objects)
}

/// Also returns the requests.
fn prepared(cluster: FakeCluster, objects: Vec<Value>) -> (Result<Prepared, PrepareError>, Vec<String>) {
    let (api, cluster) = cluster.serve(resources());
    (prepare(&api, objects, Options::default(), &BTreeSet::new()), cluster.requests())
}

#[test]
fn x10_rescued_disk_gets_a_planned_snapshot() {
    let (result, requests) = prepared(with_released_volumes(), database());
    let Prepared { restore, handovers, snapshot_classes, released, .. } = result.unwrap();
    assert!(restore.unread().is_empty());
    assert_eq!(Vec::from_iter(handovers.iter().map(|it| &it.claim.name)), CLAIMS);
    assert_eq!([snapshot_classes.len(), released.len()], [1, 2]);
    assert_eq!([&requests[0], requests.last().unwrap()], ["/api/v1/persistentvolumes", CLASSES]);
}

#[test]
fn objects_without_disks_need_no_list_of_volumes() {
    let map =
        json!({"apiVersion": "v1", "kind": "ConfigMap", "metadata": {"namespace": "shop", "name": "a"}});
    let (result, mut requests) = prepared(with_released_volumes(), vec![map]);
    assert!(result.unwrap().handovers.is_empty());
    // A terminating custom resource of any kind could need the ConfigMap.
    requests.retain(|path| path.starts_with("/api/"));
    assert_eq!(requests, ["/api/v1/namespaces/shop", "/api/v1/namespaces/shop/configmaps/a"]);
}

#[test]
fn x10_failed_list_of_a_safeguard_ends_the_restore() {
    let error = |path, code| prepared(with_released_volumes().failing(path, code), database()).0.err();
    assert!(matches!(error(PODS, 403), Some(PrepareError::Forbidden("pods"))));
    assert!(matches!(error(PODS, 500), Some(PrepareError::Unlisted("pods", _))));
    assert!(matches!(error(CLASSES, 500), Some(PrepareError::SnapshotClasses(_))));
    // A tenant can do without snapshots, and without the list of pods if no PV is at stake.
    assert!(error(CLASSES, 403).is_none());
    assert!(prepared(FakeCluster::default().failing(PODS, 403), database()).0.is_ok());
}
