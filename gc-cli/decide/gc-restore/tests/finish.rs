//! Which rescues `undo --finish` means, and whether their claims stay.

use gc_api::ObjectExt;
use gc_restore::finish::{Agreement, Facts, MayDestroy, Scope};
use serde_json::{Value, json};

/// The rescued volume `disk`, its claim `data`, and a pod of the StatefulSet `db` that mounts it.
fn facts() -> Facts {
    let mut facts = Facts::default();
    let claim = json!({"namespace": "shop", "name": "data", "uid": "claim"});
    facts.volumes = vec![json!({
        "metadata": {"name": "disk", "uid": "disk", "annotations": {"kubectl-gc/reclaim-policy": "Delete,old"}},
        "spec": {"claimRef": claim, "persistentVolumeReclaimPolicy": "Retain"}, "status": {"phase": "Bound"},
    })];
    facts.claims = vec![json!({"metadata": claim})];
    facts.pods = vec![json!({
        "metadata": {"namespace": "shop", "ownerReferences": [{"name": "db", "uid": "db"}]},
        "spec": {"volumes": [{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}]},
    })];
    facts
}

#[test]
fn claim_stays_only_with_all_owners() {
    let set = json!({"name": "db", "uid": "db"});
    let owned =
        json!({"name": "db", "uid": "db", "ownerReferences": [{"name": "operator", "uid": "operator"}]});
    let circular = json!({"name": "db", "uid": "db", "ownerReferences": [set]});
    for (case, namespace, owner, stays) in [
        ("all stay", "shop", Some(set.clone()), true),
        ("the owners form a circle", "shop", Some(circular), true),
        ("the namespace goes", "other", Some(set), false),
        ("the owner is gone", "shop", None, false),
        ("the owner is a new one", "shop", Some(json!({"name": "db", "uid": "new"})), false),
        (
            "the owner goes",
            "shop",
            Some(json!({"name": "db", "uid": "db", "deletionTimestamp": "now"})),
            false,
        ),
        ("its owner is gone", "shop", Some(owned), false),
    ] {
        let mut facts = facts();
        let disks = facts.disks();
        let owner = owner.map(|metadata| json!({"metadata": metadata}));
        let read = |reference: &Value, _: &str| {
            Ok::<_, ()>(owner.clone().filter(|it| reference["name"] == it.name()))
        };
        facts.find_endangered_claims(&[&disks[0]], &[namespace.into()].into(), &read).unwrap();
        assert_eq!(facts.endangered_claims.is_empty(), stays, "{case}");
    }
}

#[test]
fn unreadable_owner_is_an_error() {
    let mut facts = facts();
    let disks = facts.disks();
    let found = facts.find_endangered_claims(&[&disks[0]], &["shop".into()].into(), &|_, _| Err("forbidden"));
    assert_eq!(found, Err("forbidden"));
}

#[test]
fn agreement_ends_when_the_claim_begins_to_go() {
    let agreement = Agreement { facts: facts(), ending: facts().disks(), may_destroy: MayDestroy::Nothing };
    let mut later = facts();
    assert!(agreement.covers(&later, &later.disks()[0]));
    later.endangered_claims.insert("claim".into());
    assert!(!agreement.covers(&later, &later.disks()[0]));
}

#[test]
fn arguments_select_by_namespace_volume_or_claim() {
    let claim =
        |name| json!({"apiVersion": "v1", "kind": "PersistentVolumeClaim", "metadata": {"name": name}});
    for (namespace, volume, saved, is_selected) in [
        ("", None, None, true),
        ("other", None, None, false),
        ("shop", Some("disk"), None, true),
        ("shop", Some("other"), None, false),
        ("", None, Some(claim("data")), true),
        ("", None, Some(claim("other")), false),
    ] {
        let mut scope =
            Scope { namespace: namespace.into(), default_namespace: "shop".into(), ..Scope::default() };
        scope.volumes.extend(volume.map(String::from));
        scope.saved.extend(saved);
        assert_eq!(scope.disks(&facts()).len(), usize::from(is_selected), "{scope:?}");
    }
}

#[test]
fn shared_copy_of_an_own_snapshot_stays_retained() {
    use gc_restore::finish::{Facts, OwnSnapshotStep, Scope};
    let api_version = "snapshot.storage.k8s.io/v1";
    let mut facts = Facts::default();
    facts.staying_namespaces.insert("shop".into());
    for (name, annotations) in
        [("taken", json!({})), ("imported", json!({"kubectl-gc/deletion-policy": "Delete"}))]
    {
        let snapshot = json!({"namespace": "shop", "name": name, "uid": name});
        facts.snapshots.push(json!({
            "apiVersion": api_version, "kind": "VolumeSnapshotContent",
            "metadata": {"name": name, "uid": format!("content-{name}"), "annotations": annotations},
            "spec": {"deletionPolicy": "Delete", "volumeSnapshotRef": snapshot},
            "status": {"snapshotHandle": "copy", "readyToUse": true},
        }));
        let status = json!({"boundVolumeSnapshotContentName": name});
        facts.snapshots.push(json!({"apiVersion": api_version, "kind": "VolumeSnapshot", "metadata": snapshot, "status": status}));
    }
    let own = Scope::default().own_snapshots(&facts).remove(0);
    let OwnSnapshotStep::Patch { patch, .. } = own.step else { panic!("{own:?}") };
    assert_eq!([&*own.policy, patch["spec"]["deletionPolicy"].as_str().unwrap()], ["Retain", "Retain"]);
}

#[test]
fn content_with_delete_is_not_said_to_be_kept() {
    use gc_restore::finish::{Facts, OwnSnapshotStep, Scope};
    let step = |policy: &str| {
        let mut facts = Facts::default();
        facts.snapshots.push(json!({
            "apiVersion": "snapshot.storage.k8s.io/v1", "kind": "VolumeSnapshotContent",
            "metadata": {"name": "copy", "annotations": {"kubectl-gc/deletion-policy": "Delete"}},
            "spec": {"deletionPolicy": policy, "volumeSnapshotRef": {"namespace": "shop", "name": "backup", "uid": "gone"}},
        }));
        Scope::default().own_snapshots(&facts).remove(0).step
    };
    assert!(matches!(step("Delete"), OwnSnapshotStep::Exposed(content) if content == "copy"));
    assert!(matches!(step("Retain"), OwnSnapshotStep::Abandoned(contents) if contents == ["copy"]));
}
