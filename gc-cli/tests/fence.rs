//! `kubectl gc delete --keep-volumes` keeps the data of claims whose deletion it has not predicted.

mod random;

use expect_test::expect;
use gc_tests::sim::ApiServer;
use serde_json::{Value, json};

use crate::safe_point::way_on;
use crate::storage::{Site, VOLUMES, delete, finalize, is_terminating, patch};

const KEEP: &str = "--keep-volumes --yes --save DIR/saved.yaml";
const RESTORE: &str = "restore -f DIR --yes";
const WIDGET: &str = "define Widget widgets.example.com\nwidgets/db @shop";

fn delete_claim(server: &mut ApiServer, name: &str) {
    delete(server, &format!("/api/v1/namespaces/shop/persistentvolumeclaims/{name}"));
}

#[test]
fn x10_terminating_claim_goes_with_its_pod() {
    let site = Site::new(
        "disk shop/data-db-0 Delete
        disk shop/logs Delete
        statefulsets/db @shop
        uses pod/db-0 @shop data-db-0
        controls statefulsets.apps/db pod/db-0 @shop
        delete persistentvolumeclaim/data-db-0 @shop",
    );
    assert!(
        site.run("delete sts/db --yes").contains("would destroy the data of persistentvolumeclaim/data-db-0")
    );
    expect![[r#"
        DELETED                 COUNT   NAMES
        PersistentVolumeClaim   1       data-db-0
        Pod                     1       db-0
        StatefulSet             1       db

        KEPT VOLUMES
          The volumes of all claims in shop are set to Retain first. Claims elsewhere, and ephemeral volumes, are not covered.
          These go, and their disks stay:
            persistentvolumeclaim/data-db-0
          These get their policy back afterwards, if they are still there:
            persistentvolumeclaim/logs

        Saved 3 objects in DIR/saved.yaml, with the kept volumes and their claims. The file has no Secrets and no data of volumes.
        To undo this run: kubectl gc restore -f DIR/saved.yaml --kubeconfig=KUBECONFIG
        If earlier runs have deleted a part, add their files too.

        Set 2 volumes to Retain.
        Stage 1: deleting statefulset.apps/db
        Done.

        Put the reclaim policy back for persistentvolumeclaim/logs.

        A restore brings back the disks of persistentvolumeclaim/data-db-0. To free the storage instead, which destroys that data:
          kubectl gc undo --finish pv/disk-data-db-0 --allow-data-loss --kubeconfig=KUBECONFIG
        exit status 0
    "#]].assert_eq(&site.run(&format!("delete sts/db {KEEP}")));
    assert_eq!(site.volumes(), "disk-data-db-0 Retain Released, disk-logs Delete Bound");
    expect![[r#"
        Create 2 objects
          PersistentVolumeClaim   -n shop   data-db-0
          StatefulSet             -n shop   db
          persistentvolumeclaim/data-db-0: persistentvolume/disk-data-db-0 keeps the policy Retain until the rescue is finished
          persistentvolumeclaim/data-db-0: bound to persistentvolume/disk-data-db-0 again
          persistentvolumeclaim/data-db-0: saved while being deleted

        Already in the cluster: 3 objects

        Skip 1 object
          pod/db-0: a controller makes new ones

        Created 2 objects. Restored 1 claim with its old volume.

        The old disks stay retained. When you have checked the data, finish the rescue:
          kubectl gc undo --finish -n shop --kubeconfig=KUBECONFIG
        exit status 0
    "#]]
    .assert_eq(&site.run(RESTORE));
    site.run("undo --finish -n shop --yes");
    assert_eq!(site.volumes(), "disk-data-db-0 Delete Bound, disk-logs Delete Bound");
}

#[test]
fn x10_fence_outlasts_the_command_for_an_operator() {
    let site = Site::new(&format!("{WIDGET}\ncm/other @shop\ndisk shop/data Delete\ndisk shop/logs Delete"));
    expect![[r#"
        DELETED   COUNT   NAMES
        Widget    1       db

        KEPT VOLUMES
          The volumes of all claims in shop are set to Retain first. Claims elsewhere, and ephemeral volumes, are not covered.
          These stay retained afterwards, because an operator may still delete them:
            persistentvolumeclaim/data, persistentvolumeclaim/logs

        Saved 1 object in DIR/saved.yaml, with the kept volumes and their claims. The file has no Secrets and no data of volumes.
        To undo this run: kubectl gc restore -f DIR/saved.yaml --kubeconfig=KUBECONFIG
        If earlier runs have deleted a part, add their files too.

        Set 2 volumes to Retain.
        Stage 1: deleting widget.example.com/db
        Done.

        The volumes of persistentvolumeclaim/data, persistentvolumeclaim/logs stay set to Retain, because an operator may still delete these claims. Wait until it has cleaned up, and no other deletion runs there. Then this puts the policy back for each claim that is left:
          kubectl gc undo --finish pv/disk-data pv/disk-logs --kubeconfig=KUBECONFIG
        exit status 0
    "#]].assert_eq(&site.run(&format!("delete widget/db {KEEP} --allow-data-loss")));
    for again in ["widget/db", "cm/other"] {
        assert!(site.run(&format!("delete {again} {KEEP}")).ends_with("exit status 0\n"));
    }
    site.apply("delete persistentvolumeclaim/data @shop");
    assert_eq!(site.volumes(), "disk-data Retain Released, disk-logs Retain Bound");

    let volumes = site.front.with(|server| server.objects(VOLUMES));
    site.write("volumes.json", &json!({"apiVersion": "v1", "kind": "List", "items": volumes}));
    expect![[r#"
        Update 1 object
          Warning: persistentvolume/disk-logs: the volume keeps the policy Retain; to finish its rescue, run:
            kubectl gc undo --finish pv/disk-logs --kubeconfig=KUBECONFIG

        Already in the cluster: 1 object
          Warning: persistentvolume/disk-data: keeps the policy Retain, because persistentvolumeclaim/data is gone, or is not known to stay

        Created 0 objects, and updated 1.

        Warning: persistentvolume/disk-data: keeps the policy Retain, because persistentvolumeclaim/data is gone, or is not known to stay
        Warning: persistentvolume/disk-logs: the volume keeps the policy Retain; to finish its rescue, run:
          kubectl gc undo --finish pv/disk-logs --kubeconfig=KUBECONFIG
        exit status 2
    "#]].assert_eq(&site.run("restore -f DIR/volumes.json --yes"));
    site.run("undo --finish pv/disk-logs --yes");
    assert_eq!(site.volumes(), "disk-data Retain Released, disk-logs Delete Bound");
}

#[test]
fn x10_unexpected_deletion_is_named_and_keeps_the_fence() {
    let site = Site::new("cm/db @shop\ndisk shop/data Delete\ndisk shop/logs Delete");
    let output = site.run_beside(&format!("delete cm/db {KEEP}"), |server| {
        if server.object("configmaps", "shop", "db").is_none() {
            delete_claim(server, "data");
        }
    });
    assert!(output.contains("their volumes are kept: persistentvolumeclaim/data\n"), "{output}");
    assert_eq!(site.volumes(), "disk-data Retain Released, disk-logs Retain Bound");
}

#[test]
fn x10_fence_covers_where_an_object_deploys_to() {
    let site = Site::new(
        r#"ns/app
        ns/other
        disk app/data Delete
        disk other/logs Delete
        define Widget widgets.example.com
        post /apis/example.com/v1/namespaces/shop/widgets {"apiVersion": "example.com/v1", "kind": "Widget", "metadata": {"name": "db"}, "spec": {"targetNamespace": "app"}}"#,
    );
    let output = site.run(&format!("delete widget/db {KEEP} -o json"));
    let result: Value = serde_json::Deserializer::from_str(&output).into_iter().next().unwrap().unwrap();
    expect![[r#"{"namespaces":["app","shop"],"volumes":[{"claim":{"name":"data","namespace":"app"},"name":"disk-data","state":"StillRetained"}]}"#]].assert_eq(&result["fence"].to_string());
    assert_eq!(site.volumes(), "disk-data Retain Bound, disk-logs Delete Bound");
}

#[test]
fn x10_terminating_volume_is_saved_and_restored() {
    let site = Site::new("disk shop/data Delete\ndelete pv/disk-data");
    assert!(
        site.run("delete pvc/data --keep-volumes --yes --no-save")
            .ends_with("leave out --no-save\nexit status 3\n")
    );
    expect![[r#"
        DELETED                 COUNT   NAMES
        PersistentVolumeClaim   1       data
        PersistentVolume        1       disk-data

        KEPT VOLUMES
          The volumes of all claims in shop are set to Retain first. Claims elsewhere, and ephemeral volumes, are not covered.
          These go, and their disks stay:
            persistentvolumeclaim/data

        Saved 2 objects in DIR/saved.yaml. The file has no Secrets and no data of volumes.
        To undo this run: kubectl gc restore -f DIR/saved.yaml --kubeconfig=KUBECONFIG
        If earlier runs have deleted a part, add their files too.

        Set 1 volume to Retain.
        Stage 1: deleting persistentvolumeclaim/data
        Done.
        Warning: the PersistentVolumes of these are gone; a disk whose policy was Retain stays in the storage system, and only the saved file names it: persistentvolumeclaim/data
        exit status 0
    "#]].assert_eq(&site.run(&format!("delete pvc/data {KEEP}")));
    assert_eq!(site.volumes(), "");
    expect![[r#"
        Create 2 objects
          PersistentVolume                  disk-data
          PersistentVolumeClaim   -n shop   data
          persistentvolumeclaim/data: its volume was retained, and is created again; it has the old data unless somebody has freed the disk since
          persistentvolumeclaim/data: bound to persistentvolume/disk-data again
          persistentvolume/disk-data: saved while being deleted

        Created 2 objects. Restored 1 claim with its old volume.
          persistentvolumeclaim/data: persistentvolume/disk-data keeps the policy Retain until the rescue is finished

        The old disks stay retained. When you have checked the data, finish the rescue:
          kubectl gc undo --finish -n shop --kubeconfig=KUBECONFIG
        exit status 0
    "#]]
    .assert_eq(&site.run(RESTORE));
    site.run("undo --finish -n shop --yes");
    assert_eq!(site.volumes(), "disk-data Delete Bound");
}

#[test]
fn x10_fence_that_cannot_hold_refuses() {
    for (line, reason) in [
        (r#"patch pv/disk-data {"metadata": {"labels": {"vcluster.loft.sh/fake-pv": "true"}}}"#, "vcluster"),
        (
            r#"patch pv/disk-data {"metadata": {"labels": {"argocd.argoproj.io/instance": "disks"}}}"#,
            "Argo CD",
        ),
        ("forbidden persistentvolumes", "you may not read persistentvolumes"),
    ] {
        let site = Site::new(&format!("{WIDGET}\ndisk shop/data Delete\n{line}"));
        for object in ["pvc/data", "widget/db"] {
            let output = site.run(&format!("delete {object} {KEEP} --allow-data-loss"));
            assert!(
                output.contains(reason) && output.ends_with("leave out --keep-volumes\nexit status 3\n"),
                "{output}"
            );
            assert!(!output.contains("data stays"), "{output}");
        }
        assert_eq!(site.volumes(), "disk-data Delete Bound");
    }
}

#[test]
fn x10_second_run_puts_the_policies_back() {
    let site = Site::new("cm/db @shop\ndisk shop/logs Delete");
    site.run(&format!("delete cm/db {KEEP} --wait=false"));
    assert_eq!(site.volumes(), "disk-logs Retain Bound");
    expect![[r#"
        The objects are gone, but an earlier run of this command has left volumes set to Retain.

        Put the reclaim policy back for persistentvolumeclaim/logs.
        Warning: not found, and skipped: configmap/db
        exit status 0
    "#]]
    .assert_eq(&site.run(&format!("delete cm/db {KEEP}")));
    assert_eq!(site.volumes(), "disk-logs Delete Bound");
}

#[test]
fn x10_restore_leaves_a_fence_that_is_still_needed() {
    let site = Site::new(&format!(
        "{WIDGET} finalizers=[acme.example/storage]\ncm/other @shop\ndisk shop/data Delete"
    ));
    site.run("delete cm/other --keep-volumes --yes --save DIR/other.yaml");
    site.run(&format!("delete widget/db {KEEP} --wait=false"));
    for (file, reason) in
        [("other", "until the rescue is finished"), ("saved", "until widget.example.com/db is gone")]
    {
        let output = site.run(&format!("restore -f DIR/{file}.yaml --yes --timeout 0"));
        assert!(output.contains(reason) && !output.contains("Delete back"), "{output}");
        site.run("undo --finish -n shop --yes");
        assert_eq!(site.volumes(), "disk-data Retain Bound");
    }
    site.apply("delete persistentvolumeclaim/data @shop");
    site.front.with(|server| finalize(server, "/apis/example.com/v1/namespaces/shop/widgets/db"));
    let output = site.run(&format!("delete widget/db {KEEP} --allow-data-loss"));
    assert!(output.contains("were deleted too") && !output.contains("kubectl patch"), "{output}");
    assert!(site.run(RESTORE).ends_with("exit status 0\n"));
    site.run("undo --finish -n shop --yes");
    assert_eq!(site.volumes(), "disk-data Delete Bound");
}

#[test]
fn x10_fence_that_somebody_has_undone_is_an_error() {
    let site = Site::new("cm/db @shop\ndisk shop/data Delete");
    let output = site.run_beside(&format!("delete cm/db {KEEP}"), |server| {
        if server.object("configmaps", "shop", "db").is_none() {
            let policy = json!({"spec": {"persistentVolumeReclaimPolicy": "Delete"}});
            patch(server, "/api/v1/persistentvolumes/disk-data", &policy);
            delete_claim(server, "data");
        }
    });
    assert!(output.contains("data may be lost") && output.ends_with("exit status 1\n"), "{output}");
}

#[test]
fn x10_unknown_finalizer_may_delete_the_claims_of_its_pods() {
    let site = Site::new(
        "define Widget widgets.example.com
        widgets/db @shop finalizers=[acme.example/storage]
        widgets/scaler @shop finalizers=[finalizer.keda.sh]
        disk shop/data Delete
        disk shop/stopped Delete
        disk shop/other Delete
        uses pod/db-0 @shop data
        uses pod/web @shop other
        controls widgets.example.com/db pod/db-0 @shop
        controls widgets.example.com/scaler pod/web @shop",
    );
    let labels = json!({"metadata": {"labels": {"instance": "db"}}});
    site.front
        .with(|server| patch(server, "/api/v1/namespaces/shop/persistentvolumeclaims/stopped", &labels));
    assert!(!site.run("preview delete widget/scaler").contains("DESTROYED"));
    assert!(site.run("preview delete widget/db").contains("persistentvolumeclaim/data: in"));
    expect![[r#"
        DESTROYED FOR GOOD
          Perhaps the volume and its data (an unknown finalizer may delete the claim):
            persistentvolumeclaim/data: in persistentvolume/disk-data
            persistentvolumeclaim/stopped: in persistentvolume/disk-stopped

        NOT KNOWN
          What the finalizer acme.example/storage destroys with widget.example.com/db

        DELETED   COUNT   NAMES
        Pod       1       db-0
        Widget    1       db

        WAITS FOR FINALIZER    COUNT   CONTROLLER
        acme.example/storage   1       unknown; nothing shows who has added the finalizer, and no workload was found for it

        To keep the data of the volumes for a restore, add --keep-volumes.
        error: the deletion may destroy the data of persistentvolumeclaim/data, persistentvolumeclaim/stopped; to keep the volumes, add --keep-volumes; to accept the loss, add --allow-data-loss
        exit status 3
    "#]].assert_eq(&site.run("delete widget/db --yes"));

    let output = site.run_beside(&format!("delete widget/db {KEEP} --allow-data-loss"), |server| {
        if server.object("widgets.example.com", "shop", "db").is_some_and(|it| is_terminating(&it)) {
            delete_claim(server, "data");
            finalize(server, "/apis/example.com/v1/namespaces/shop/widgets/db");
        }
    });
    assert!(site.volumes().starts_with("disk-data Retain Released"), "{output}");
}

#[test]
fn unknown_finalizer_may_delete_the_claims_of_a_stopped_set() {
    let site = Site::new(
        "define Widget widgets.example.com
        widgets/shop @shop finalizers=[acme.example/storage]
        statefulsets/db @shop
        controls widgets.example.com/shop statefulsets.apps/db @shop
        disk shop/data-db-0 Delete
        disk shop/data-db2-0 Delete",
    );
    let output = site.run("delete widget/shop --yes");
    assert!(output.contains("may destroy the data of persistentvolumeclaim/data-db-0;"), "{output}");
}

#[test]
fn preview_fails_if_claims_are_hidden() {
    let site = Site::new("disk shop/data Delete\nforbidden persistentvolumeclaims");
    let output = site.run("preview delete ns/shop");
    assert!(output.contains("the volumes show that it destroys the data of"), "{output}");
    assert!(output.ends_with("exit status 1\n"), "{output}");
}

#[test]
fn replica_that_is_back_with_another_disk_is_named() {
    let site = Site::new("disk shop/data-0 Retain\ndisk shop/data-1 Retain\ndisk shop/data-2 Retain");
    let release = |claim: &str, time: &str| {
        site.apply(&format!("delete persistentvolumeclaim/{claim} @shop"));
        let status = json!({"status": {"lastPhaseTransitionTime": time}});
        site.front
            .with(|server| patch(server, &format!("/api/v1/persistentvolumes/disk-{claim}/status"), &status));
    };
    // The third replica was removed long before.
    release("data-2", "2020-01-01T00:00:00Z");
    for claim in ["data-0", "data-1"] {
        release(claim, "2020-01-02T00:00:00Z");
        let body = json!({"metadata": {"name": claim}, "spec": {"volumeName": format!("a-new-{claim}")}});
        site.apply(&format!(
            "post /api/v1/namespaces/shop/persistentvolumeclaims {body}\nvolume pv/a-new-{claim} shop/{claim} Retain"
        ));
    }
    assert!(site.run("restore pv/disk-data-0 --replace --yes").contains("add pv/disk-data-1\n"));
    let output = site.run("undo pvc/data-0 --replace --yes --no-snapshot");
    assert!(output.contains("still lacks its old disk: persistentvolumeclaim/data-1 -n shop."), "{output}");
    assert!(output.contains("restore pv/disk-data-0 pv/disk-data-1 --replace"), "{output}");
    assert!(output.ends_with("exit status 2\n"), "{output}");
    let output = site.run("restore pv/disk-data-0 pv/disk-data-1 --replace --yes");
    assert!(output.ends_with("exit status 3\n"), "{output}");
    let output = site.run(&format!("{} --yes", way_on(&output, "--no-snapshot")));
    assert!(output.contains("will get the only copy"), "{output}");
    assert!(site.volumes().contains("disk-data-0 Retain Bound, disk-data-1 Retain Bound"), "{output}");
}
