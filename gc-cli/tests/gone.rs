//! `why`, `deleted` and `undo` agree about an object that is gone, and lead to the volume that it has left.

use expect_test::expect;
use serde_json::json;

use crate::storage::{Site, patch};
use crate::world::{check, run, start};

#[test]
fn wrong_reference_is_the_likely_cause() {
    check(&expect![[r#"
        cm/replaced @shop
        cm/foreign @db
        secret/a @shop owners=[cm/missing#old-1]
        secret/b @shop owners=[cm/replaced#old-2]
        secret/c @shop owners=[cm/foreign]
        secret/d @shop owners=[cm/replaced]
        delete secret/a @shop
        delete secret/b @shop
        delete secret/c @shop
        delete secret/d @shop
        $ why secret/a
        > secret/a -n shop was deleted at most 3d ago. The garbage collector has probably deleted it, because its owner configmap/missing was not found.
        >
        > To take that back, before the API server forgets it:
        >   kubectl gc undo secret/a -n shop --kubeconfig=KUBECONFIG
        > exit status 0
        $ why secret/b
        > secret/b -n shop was deleted at most 3d ago. The garbage collector has probably deleted it, because its owner configmap/replaced was not found; the present one has another UID.
        >
        > To take that back, before the API server forgets it:
        >   kubectl gc undo secret/b -n shop --kubeconfig=KUBECONFIG
        > exit status 0
        $ why secret/c
        > secret/c -n shop was deleted at most 3d ago. The garbage collector has probably deleted it, because its owner configmap/foreign is in another namespace (db), and so counts as deleted.
        >
        > To take that back, before the API server forgets it:
        >   kubectl gc undo secret/c -n shop --kubeconfig=KUBECONFIG
        > exit status 0
        $ why secret/d
        > secret/d -n shop was deleted at most 3d ago. A user or a controller has deleted it, not the garbage collector. The API server's audit log says who.
        >
        > To take that back, before the API server forgets it:
        >   kubectl gc undo secret/d -n shop --kubeconfig=KUBECONFIG
        > exit status 0
        $ deleted --since 4d
        > #   WHEN             NAMESPACE   DELETED               OBJECTS   STATE
        > 1   at most 3d ago   shop        secret/a and 3 more   4         gone
        >
        > secret/c -n shop: The garbage collector has probably deleted it, because its owner configmap/foreign is in another namespace (db), and so counts as deleted.
        > secret/a -n shop: The garbage collector has probably deleted it, because its owner configmap/missing was not found.
        > secret/b -n shop: The garbage collector has probably deleted it, because its owner configmap/replaced was not found; the present one has another UID.
        >
        > To save the objects before they expire, and take a deletion back:
        >   kubectl gc undo --kubeconfig=KUBECONFIG
        >
        > Deletions from more than 3d ago may be missing; -o wide says more.
        > exit status 0
        $ __complete -- undo secret/
        > secret/a
        > secret/b
        > secret/c
        > secret/d
        > :4
        > exit status 0
        $ __complete -- undo cm/
        > :4
        > exit status 0
    "#]]);
}

#[test]
fn predecessor_is_explained_without_a_journal() {
    let site =
        Site::new("secret/key @shop owners=[cm/missing#old]\ndelete secret/key @shop\nsecret/key @shop");
    let output = site.run("why secret/key");
    assert!(output.contains("An earlier object of this name was deleted"), "{output}");
    assert!(output.contains("because its owner configmap/missing was not found."), "{output}");
}

#[test]
fn why_offers_undo_for_a_recent_deletion() {
    let site = Site::new(
        "cm/held @shop finalizers=[example.com/hold]\ndelete cm/held @shop\ndisk shop/data Delete\ndelete pv/disk-data",
    );
    let output = site.run("why cm/held");
    assert!(
        output.contains("If this deletion is a mistake:\n  kubectl gc undo configmap/held -n shop"),
        "{output}"
    );
    let output = site.run("why pv/disk-data");
    let first_command = output.lines().find(|line| line.contains("kubectl ")).unwrap();
    assert!(first_command.contains("kubectl gc undo persistentvolume/disk-data"), "{output}");
}

/// A site whose server knows nothing of the claim `data`, which a retained volume still names.
fn forgotten_claim(annotations: &serde_json::Value) -> Site {
    let volume = json!({
        "metadata": {"name": "disk", "annotations": annotations},
        "spec": {
            "claimRef": {"namespace": "shop", "name": "data", "uid": "old"}, "persistentVolumeReclaimPolicy": "Retain",
            "capacity": {"storage": "1Gi"}, "accessModes": ["ReadWriteOnce"],
            "csi": {"driver": "ebs.csi.aws.com", "volumeHandle": "vol-1"},
        },
    });
    Site::new(&format!("post /api/v1/persistentvolumes {volume}"))
}

#[test]
fn forgotten_claim_leads_to_its_volume() {
    let site = forgotten_claim(&json!({}));
    for command in ["why pvc/data", "undo pvc/data", "why pv/disk"] {
        let output = site.run(command);
        assert!(output.contains("kubectl gc restore pv/disk"), "{output}");
    }
    site.run("restore pv/disk --yes");
    assert_eq!(site.volumes(), "disk Retain Bound");
}

#[test]
fn disk_in_use_gets_no_second_claim() {
    let site = forgotten_claim(&json!({}));
    site.apply("disk shop/other Retain");
    let csi = json!({"driver": "ebs.csi.aws.com", "volumeHandle": "vol-1"});
    site.front
        .with(|server| patch(server, "/api/v1/persistentvolumes/disk-other", &json!({"spec": {"csi": csi}})));
    let output = site.run("restore pv/disk --yes");
    assert!(output.contains("the claim shop/other has the disk of pv/disk"), "{output}");
}

#[test]
fn released_volume_says_how_to_free_it() {
    let provisioned = forgotten_claim(&json!({"pv.kubernetes.io/provisioned-by": "ebs.csi.aws.com"}));
    expect![[r#"
        persistentvolume/disk has lost its claim, and stays because of its reclaim policy Retain.

        Retained: persistentvolume/disk
          Reason     it has the data of the claim shop/data
          Destroys   if you free it: the disk and its data
          Fix        to get the data back, restore the claim's saved file or manifest; without one:
                       kubectl gc restore pv/disk --kubeconfig=KUBECONFIG
                     to destroy the disk and its data now:
                       kubectl patch pv disk --type=json -p '[{"op":"test","path":"/status/phase","value":"Released"},{"op":"add","path":"/spec/persistentVolumeReclaimPolicy","value":"Delete"}]' --kubeconfig=KUBECONFIG
        exit status 0
    "#]].assert_eq(&provisioned.run("why pv/disk"));
    let output = forgotten_claim(&json!({})).run("why pv/disk");
    assert!(output.contains("no provisioner has made it") && !output.contains("kubectl patch"), "{output}");
}

#[test]
fn attachment_does_not_mean_attached() {
    let (front, _) = start(
        r#"define VolumeAttachment volumeattachments.storage.k8s.io cluster
        post /api/v1/nodes {"metadata": {"name": "n"}}
        status node/n {"conditions": [{"type": "Ready", "status": "True"}]}
        pv/disk finalizers=[external-attacher/ebs-csi-aws-com] deleting
        post /apis/storage.k8s.io/v1/volumeattachments {"apiVersion": "storage.k8s.io/v1", "kind": "VolumeAttachment", "metadata": {"name": "csi-1"}, "spec": {"nodeName": "n", "source": {"persistentVolumeName": "disk"}}}
        status volumeattachments.storage.k8s.io/csi-1 {"attached": false}"#,
    );
    let output = run(&front, "why pv/disk").0;
    assert!(
        output.contains("reports the volume as not attached") && !output.contains("is attached"),
        "{output}"
    );
    assert!(output.contains("kubectl delete volumeattachment.storage.k8s.io/csi-1"), "{output}");
}

#[test]
fn long_name_widens_only_its_own_row() {
    let volume = "pvc-6a4c1c2e-8f2b-4a55-9d3e-2f1b7c0d9e10";
    let long = "settings-of-the-payment-reconciliation-service";
    let site = Site::new(&format!(
        "pvc/data @shop\nvolume pv/{volume} shop/data\ncm/{long} @db\nsecret/key @web
         delete pv/{volume}\ndelete persistentvolumeclaim/data @shop\ndelete secret/key @web\ndelete cm/{long} @db"
    ));
    let config = crate::world::kubeconfig(&site.front);
    let line = format!("kubectl-gc deleted --kubeconfig {}", config.display());
    let mut out = Vec::new();
    gc_cli::run(
        line.split(' ').map(Into::into),
        gc_cli::Terminal { columns: Some(80), ..gc_cli::Terminal::default() },
        &mut out,
        &mut Vec::new(),
    );
    let out = String::from_utf8(out).unwrap();
    let row = |name: &str| out.lines().find(|line| line.contains(name)).expect(&out);
    assert!(row("secret/key").ends_with("gone") && row("#").ends_with("STATE"), "{out}");
    assert!(!out.contains(volume) && out.contains(long), "{out}");
}

#[test]
fn history_is_not_read_for_a_terminating_object() {
    let watches = |object: &str| {
        let site = Site::new(object);
        site.front.with(|server| server.forget_requests());
        site.run("why secret/key");
        site.front.with(|server| server.requests().filter(|it| it.target.contains("watch=")).count())
    };
    assert!(0 < watches("secret/key @shop"));
    assert_eq!(watches("secret/key @shop finalizers=[example.com/hold] deleting"), 0);
}

#[test]
fn hook_is_quoted_with_its_deletion_policy() {
    let (front, _) = start(
        r#"ns/shop
        post /api/v1/namespaces/shop/configmaps {"metadata":{"name":"setup","annotations":{"helm.sh/hook-delete-policy":"hook-succeeded"}}}
        delete cm/setup @shop"#,
    );
    let (answer, _) = run(&front, "why cm/setup");
    assert!(
        answer.contains("declared when it is to be deleted: helm.sh/hook-delete-policy=hook-succeeded."),
        "{answer}"
    );
    assert!(answer.contains("Only if it was meant to stay, take that back before"), "{answer}");
}
