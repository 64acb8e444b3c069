//! All tests of gc-fence. Those of gc-cli run the whole command beside controllers.
#![allow(clippy::unwrap_used, clippy::expect_used, clippy::panic, reason = "a test fails by panicking")]

use gc_fence::{KeepVolumes, Reach, Storage};
use gc_graph::{Graph, Observation, OwnerReferenceRef, SourceId, Uid};
use serde_json::{Value, json};

fn fence(id: &str) -> KeepVolumes {
    let mut reach = Reach::default();
    reach.namespaces.insert("shop".into());
    KeepVolumes { id: id.into(), reach }
}

/// Bound claims in `shop`, whose volumes `disk-NAME` have the policy Delete.
fn storage(names: &[&str]) -> Storage {
    let claim = |name: &&str| json!({"namespace": "shop", "name": name, "uid": name});
    let volume = |name| {
        let spec = json!({"claimRef": claim(name), "persistentVolumeReclaimPolicy": "Delete"});
        json!({"metadata": {"uid": format!("disk-{name}"), "resourceVersion": "7"}, "spec": spec, "status": {"phase": "Bound"}})
    };
    let claims =
        names.iter().map(|name| json!({"metadata": claim(name), "status": {"phase": "Bound"}})).collect();
    Storage { volumes: names.iter().map(volume).collect(), claims, ..Storage::default() }
}

/// A graph with one object in `shop`. Both arguments are `API-VERSION KIND NAME`.
fn graph(object: &str, owner: &str) -> Graph {
    let [api_version, kind, name] = owner.split(' ').collect::<Vec<_>>()[..] else { panic!("{owner}") };
    let owners = [OwnerReferenceRef {
        api_version,
        kind,
        name,
        uid: name,
        controller: None,
        block_owner_deletion: None,
    }];
    let [api_version, kind, name] = object.split(' ').collect::<Vec<_>>()[..] else { panic!("{object}") };
    let seen = Observation {
        resource_version: "1",
        owner_references: &owners,
        ..Observation::new(SourceId(0), api_version, kind, "shop", name, name)
    };
    let mut graph = Graph::new();
    graph.observe(&seen, &mut Vec::new());
    graph
}

fn apply(storage: &mut Storage, patch: &Value) {
    assert_eq!(patch["metadata"]["resourceVersion"], "7");
    json_patch::merge(
        storage.volumes.iter_mut().find(|it| it["metadata"]["uid"] == patch["metadata"]["uid"]).unwrap(),
        patch,
    );
}

/// Returns the number of patches.
fn raise(fence: &KeepVolumes, storage: &mut Storage) -> usize {
    let pairs = fence.plan(storage, &Graph::new()).unwrap();
    let patches: Vec<Value> =
        pairs.into_iter().filter_map(|pair| fence.retain_patch(storage, pair)).collect();
    patches.iter().for_each(|patch| apply(storage, patch));
    patches.len()
}

/// Returns the outcomes, and the policy of the first volume.
fn finish(fence: &KeepVolumes, storage: &mut Storage, has_finished: bool) -> String {
    let mut words = String::new();
    for review in fence.review(&storage.clone(), has_finished) {
        review.patch.iter().for_each(|patch| apply(storage, patch));
        words += &format!("{:?} ", review.outcome);
    }
    words + storage.volumes[0]["spec"]["persistentVolumeReclaimPolicy"].as_str().unwrap()
}

#[test]
fn last_command_to_finish_puts_the_policy_back() {
    let (storage, first, second) = (&mut storage(&["a"]), fence("1"), fence("2"));
    assert_eq!([&first, &first, &second].map(|fence| raise(fence, storage)), [1, 0, 1]);
    let annotations = json!({"kubectl-gc/reclaim-policy": "Delete,a", "kubectl-gc/fence": "1,2"});
    assert_eq!(storage.volumes[0]["metadata"]["annotations"], annotations);
    assert_eq!(finish(&first, storage, false), "Standing Retain");
    assert_eq!(finish(&first, storage, true), "Standing Retain");
    assert_eq!([&first, &second].map(|fence| fence.has_marked(&storage.volumes[0])), [false, true]);
    let without_reach =
        |id: &str| KeepVolumes { id: id.into(), reach: Reach::default() }.concerns(&storage.volumes[0]);
    assert_eq!(["1", "2"].map(without_reach), [false, true]);
    assert_eq!(finish(&second, storage, true), "Standing Delete");
    assert_eq!(storage.volumes[0]["metadata"]["annotations"], json!({}));
}

#[test]
fn later_run_remembers_an_operator_or_a_deleted_claim() {
    for (has_operator, deleted, outcome) in
        [(true, "", "Standing Retain"), (false, "a", "Kept Retain"), (false, "disk-a", "Kept Retain")]
    {
        let (storage, mut first) = (&mut storage(&["a"]), fence("1"));
        raise(&first, storage);
        (first.reach.has_operator, first.reach.deleted) = (has_operator, [Uid::new(deleted)].into());
        assert_eq!((raise(&first, storage), &*finish(&first, storage, true)), (1, outcome));
        assert_eq!(
            (raise(&fence("1"), storage), &*finish(&fence("1"), storage, true)),
            (0, "Standing Retain")
        );
    }
}

#[test]
fn no_policy_returns_while_claims_go() {
    let after = |change: fn(&mut Storage)| {
        let storage = &mut storage(&["a", "b"]);
        raise(&fence("1"), storage);
        change(storage);
        finish(&fence("1"), storage, true)
    };
    assert_eq!(after(|it| it.claims[1]["metadata"]["uid"] = "new".into()), "Standing Caught Retain");
    assert_eq!(
        after(|it| it.claims[0]["metadata"]["deletionTimestamp"] = "now".into()),
        "Caught Standing Retain"
    );
    assert_eq!(after(|it| it.terminating_namespaces = ["shop".into()].into()), "Caught Caught Retain");
    assert_eq!(after(|it| it.volumes[0]["status"]["phase"] = "Released".into()), "Standing Standing Retain");
    assert_eq!(
        after(|it| it.volumes[0]["metadata"]["annotations"]["kubectl-gc/reclaim-policy"] = Value::Null),
        "Standing Retain"
    );
}

#[test]
fn volume_that_somebody_else_retains_stays_so() {
    for (annotations, expected) in [
        (json!({"meta.helm.sh/release-name": "disks"}), (0, "Retain")),
        (json!({"kubectl-gc/reclaim-policy": "Delete,a"}), (1, "Standing Retain")),
    ] {
        let storage = &mut storage(&["a"]);
        storage.volumes[0]["metadata"]["annotations"] = annotations;
        storage.volumes[0]["spec"]["persistentVolumeReclaimPolicy"] = "Retain".into();
        assert_eq!((raise(&fence("1"), storage), &*finish(&fence("1"), storage, true)), expected);
    }
}

#[test]
fn each_lost_claim_is_reported_once_as_what_it_was() {
    let (storage, fence) = (&mut storage(&["stays", "caught", "shown"]), fence("1"));
    for terminating in [2, 1] {
        storage.claims[terminating]["metadata"]["deletionTimestamp"] = "now".into();
        raise(&fence, storage);
    }
    storage.claims.truncate(1);
    assert_eq!(finish(&fence, storage, true), "Standing Caught Kept Retain");
    assert_eq!(finish(&fence, storage, true), "Standing Retain");
}

#[test]
fn plan_has_the_claims_with_data_in_reach() {
    let (mut storage, mut fence) = (storage(&["a", "web-cache", "far", "gone"]), fence("1"));
    let graph = graph("v1 PersistentVolumeClaim web-cache", "v1 Pod web");
    storage.volumes[2]["spec"]["claimRef"]["namespace"] = "other".into();
    storage.claims[3] = json!({"metadata": {"namespace": "shop", "uid": "pending"}});
    fence.reach.deleted.insert(Uid::new("a"));
    let [pair] = fence.plan(&storage, &graph).unwrap()[..] else { panic!("not one volume") };
    let copies = fence.saved_copies(pair);
    let annotations = json!({"kubectl-gc/reclaim-policy": "Delete,a", "kubectl-gc/fence": "1:kept", "kubectl-gc/saved-as-precaution": "true"});
    assert_eq!((&copies[0]["metadata"]["annotations"], &copies[1]), (&annotations, &storage.claims[0]));
    assert_eq!(copies[0]["spec"]["persistentVolumeReclaimPolicy"], "Retain");

    storage.volumes[0]["metadata"]["labels"] = json!({"vcluster.loft.sh/fake-pv": "true"});
    assert!(fence.plan(&storage, &graph).unwrap_err().reason.contains("vcluster"));
    storage.volumes.remove(0);
    assert_eq!(fence.plan(&storage, &graph).unwrap_err().object, &storage.claims[0]);
}

#[test]
fn reach_needs_no_table_of_vendors() {
    for (object, owner, finalizer, expected) in [
        ("v1 Pod x", "batch/v1 Job y", "batch.kubernetes.io/job-tracking", ("shop", false)),
        ("v1 Namespace x", "v1 Node y", "foregroundDeletion", ("x", false)),
        ("v1 Pod x", "v1 Node y", "acme.example/clean", ("shop", true)),
        ("v1 Pod x", "acme.example/v1 Database y", "orphan", ("shop", true)),
        ("acme.example/v1 Database x", "v1 Node y", "orphan", ("shop", true)),
    ] {
        let mut reach = Reach::default();
        for _ in 0..2 {
            reach.add(graph(object, owner).get(&Uid::new("x")).unwrap(), &[finalizer.into()]);
        }
        assert_eq!((&*String::from_iter(reach.namespaces), reach.has_operator), expected);
    }
    let mut reach = Reach::default();
    let targets = json!([{"namespaces": ["b", "*", ""]}, {"namespace": {"name": "c"}}]);
    reach.add_destinations(
        &json!({"spec": {"targetNamespace": "a", "project": "default", "targets": targets}}),
    );
    assert_eq!(String::from_iter(reach.namespaces), "abc");
}

#[test]
fn protected_volume_leaves_the_trash() {
    let storage = &mut storage(&["a"]);
    let annotations = json!({"gc-daemon/keep-for": "600,disk-a", "pv.kubernetes.io/provisioned-by": "csi"});
    let metadata = json!({"labels": {"gc-daemon/protected": "true"}, "annotations": annotations});
    let in_trash = json!({"metadata": metadata, "spec": {"persistentVolumeReclaimPolicy": "Retain"}});
    json_patch::merge(&mut storage.volumes[0], &in_trash);
    assert_eq!(raise(&fence("1"), storage), 1);
    storage.volumes[0]["metadata"]["labels"] = json!({});
    assert_eq!(gc_volumes::Volume::new(&storage.volumes[0]).policy, gc_volumes::Reclaim::Retain);
}
