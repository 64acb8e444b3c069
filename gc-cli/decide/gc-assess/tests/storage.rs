//! Claims, volumes, the objects of drivers, snapshots, Secrets and nodes.

use gc_graph::Uid;
use gc_loss::claim_uid_of_volume;
use gc_volumes::{Change, Reclaim, Volume};
use serde_json::{Value, json};

use crate::world::{World, object, owned_by, with};

pub fn claim(name: &str) -> Value {
    object(&format!("v1 PersistentVolumeClaim shop/{name}"), json!({"spec": {"volumeName": "disk"}}))
}

pub fn volume(claim: &str, policy: &str) -> Value {
    let spec = json!({
        "claimRef": {"namespace": "shop", "name": claim, "uid": claim},
        "persistentVolumeReclaimPolicy": policy,
        "csi": {"driver": "driver.longhorn.io", "volumeHandle": "replicated"},
    });
    object("v1 PersistentVolume disk", json!({ "spec": spec }))
}

fn longhorn(policy: &str) -> World {
    let replicated = object(
        "longhorn.io/v1beta2 Volume longhorn/replicated",
        json!({"metadata": {"finalizers": ["longhorn.io"]}}),
    );
    World::of([claim("data"), volume("data", policy), replicated])
}

#[test]
fn volume_follows_its_reclaim_policy() {
    for (policy, deleted, losses) in [
        ("Delete", "data disk replicated shop", "disk:Volume:data!"),
        ("Recycle", "data shop", "disk:Volume:data!"),
        ("Retain", "data shop", ""),
    ] {
        assert_eq!(
            (&*longhorn(policy).deleted("shop"), &*longhorn(policy).losses("shop")),
            (deleted, losses)
        );
    }
}

#[test]
fn volume_of_a_selected_claim_is_selected() {
    assert_eq!(longhorn("Delete").losses("data"), "disk:Volume:data");
    assert_eq!(
        Vec::from_iter(longhorn("Delete").assess("data").storage),
        ["disk", "replicated"].map(Uid::new)
    );
}

#[test]
fn retain_does_not_keep_data_without_the_driver_object() {
    for (policy, keeps_volumes) in [("Retain", false), ("Delete", false), ("Delete", true)] {
        let mut world = World { keeps_volumes, ..longhorn(policy) };
        let replica = object(
            "longhorn.io/v1beta2 Replica longhorn/copy",
            json!({"metadata": {"finalizers": ["longhorn.io"]}}),
        );
        world.objects.push(owned_by(replica, &world.objects[2]));
        assert_eq!(world.deleted("longhorn"), "copy data disk longhorn replicated");
        assert!(world.assess("longhorn").storage.contains(&Uid::new("disk")));
        assert_eq!(world.losses("longhorn"), "replicated:Volume:data!");
        let assessment = world.assess("longhorn");
        assert!(assessment.retained.is_empty() && assessment.to_retain.is_empty(), "{assessment:?}");
    }
}

#[test]
fn kept_volume_is_no_loss() {
    let assessment = World { keeps_volumes: true, ..longhorn("Delete") }.assess("shop");
    assert_eq!((assessment.losses, assessment.to_retain), (Vec::new(), vec![Uid::new("disk")]));
}

#[test]
fn bound_claim_is_in_doubt_without_its_volume() {
    let mut world = World { forbidden: "PersistentVolume", ..longhorn("Retain") };
    world.objects.push(with(claim("pending"), &["spec"], json!({})));
    assert_eq!(world.losses("shop"), "data:Volume:data?!");
}

#[test]
fn node_takes_pods_whose_ephemeral_volumes_are_no_data() {
    let pod = object("v1 Pod shop/web", json!({"spec": {"nodeName": "worker"}}));
    let elsewhere = object("v1 Pod shop/api", json!({"spec": {"nodeName": "another"}}));
    let scratch = owned_by(claim("web-scratch"), &pod);
    let world = World::of([
        object("v1 Node worker", json!({})),
        pod,
        elsewhere,
        scratch,
        volume("web-scratch", "Delete"),
    ]);
    assert_eq!((&*world.deleted("worker"), &*world.losses("worker")), ("disk web web-scratch worker", ""));
}

#[test]
fn snapshot_follows_the_policy_of_its_content() {
    let finalizer = |kind: &str| json!({"finalizers": [format!("snapshot.storage.kubernetes.io/{kind}-bound-protection")]});
    let rest = json!({"metadata": finalizer("volumesnapshot"), "status": {"boundVolumeSnapshotContentName": "content"}});
    let snapshot = object("snapshot.storage.k8s.io/v1 VolumeSnapshot shop/nightly", rest);
    for (policy, target, losses) in [
        ("Delete", "shop", "content:Backup!"),
        ("Delete", "nightly", "content:Backup"),
        ("Retain", "shop", ""),
    ] {
        let rest =
            json!({"metadata": finalizer("volumesnapshotcontent"), "spec": {"deletionPolicy": policy}});
        let content = object("snapshot.storage.k8s.io/v1 VolumeSnapshotContent content", rest);
        assert_eq!(World::of([snapshot.clone(), content]).losses(target), losses);
    }
}

#[test]
fn only_secrets_that_nobody_makes_again_are_data() {
    let source = object("external-secrets.io/v1 ExternalSecret shop/source", json!({}));
    let secret = |name: &str| object(&format!("v1 Secret shop/{name}"), json!({}));
    let world = World::of([
        owned_by(secret("copy"), &source),
        source,
        secret("sh.helm.release.v1.web.v1"),
        secret("password"),
    ]);
    assert_eq!(world.losses("shop"), "password:Secret");
    assert!(world.assess("shop").losses[0].needs_consent(false));
}

#[test]
fn policy_returns_only_for_the_same_claim() {
    let mut kept = volume("data", "Retain");
    kept["metadata"]["annotations"] =
        Volume::new(&volume("data", "Delete")).patch(Change::Retain)["metadata"]["annotations"].clone();
    assert_eq!(Volume::new(&kept).policy_before_retain("data"), Some(Reclaim::Delete));
    assert_eq!(Volume::new(&kept).policy_before_retain("a-later-claim"), None);
    assert_eq!(Volume::new(&volume("data", "Retain")).policy_before_retain("data"), None);
}

#[test]
fn provisioned_volume_is_named_after_its_claim() {
    let uid = "7476cf8a-4baa-4dc0-87b3-41d690d7a28a";
    assert_eq!(claim_uid_of_volume(&format!("pvc-{uid}")), Some(Uid::new(uid)));
    assert_eq!([uid, "disk-1", &"x".repeat(40)].map(claim_uid_of_volume), [None, None, None]);
}

#[test]
fn volume_from_git_cannot_be_kept() {
    let mut world = World { keeps_volumes: true, ..longhorn("Delete") };
    world.objects[1]["metadata"]["labels"] = json!({"kustomize.toolkit.fluxcd.io/name": "infra"});
    world.objects.push(object("kustomize.toolkit.fluxcd.io/v1 Kustomization flux/infra", json!({})));
    assert_eq!((&*world.losses("shop"), world.assess("shop").to_retain.len()), ("disk:Volume:data?!", 0));
    assert_eq!((&*world.losses("shop infra"), world.assess("shop infra").to_retain.len()), ("", 1));
}

#[test]
fn policy_of_the_trash_holds_deleted_claims() {
    let policy =
        object("admissionregistration.k8s.io/v1 ValidatingAdmissionPolicy gc-daemon-trash", json!({}));
    for (claim_name, forbidden, losses) in [
        ("data", "", ""),
        ("gone", "", "disk:Volume:gone!"),
        ("gone", "PersistentVolumeClaim", "gc-daemon-trash:Volume?!"),
        ("gone", "PersistentVolume", "gc-daemon-trash:Volume?!"),
    ] {
        let marked = with(volume(claim_name, "Delete"), &["metadata", "labels", "gc-daemon/trash"], "true");
        let world = World { forbidden, ..World::of([policy.clone(), claim("data"), marked]) };
        assert_eq!(world.losses("gc-daemon-trash"), losses);
    }
}
