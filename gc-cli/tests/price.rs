//! `why`, `stuck` and `release` name the data that a deletion or their advice destroys.

use base64::Engine;
use base64::engine::general_purpose::STANDARD;
use expect_test::expect;
use serde_json::json;

use crate::world::{check, run, start};

/// The simulated server has no admission policies, so these are custom resources.
const POLICIES: &str = r#"
    define ValidatingAdmissionPolicy validatingadmissionpolicies.admissionregistration.k8s.io cluster
    define ValidatingAdmissionPolicyBinding validatingadmissionpolicybindings.admissionregistration.k8s.io cluster
    post /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicyBinding", "metadata": {"name": "gc-daemon-protection"}, "spec": {"validationActions": ["Deny"]}}
    post /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicybindings {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicyBinding", "metadata": {"name": "gc-daemon-protection-claims"}, "spec": {"validationActions": ["Deny"]}}
    post /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicy", "metadata": {"name": "gc-daemon-protection-claims"}}
    post /apis/admissionregistration.k8s.io/v1/validatingadmissionpolicies {"apiVersion": "admissionregistration.k8s.io/v1", "kind": "ValidatingAdmissionPolicy", "metadata": {"name": "gc-daemon-protection"}, "spec": {"matchConstraints": {"objectSelector": {"SELECTOR": {}}}}}"#;

#[test]
fn x1_terminating_namespace_leads_with_its_data() {
    check(&expect![[r#"
        stopped namespace-controller
        pod/db-0 @shop finalizers=[example.com/hold] deleting
        pvc/a @shop
        pvc/b @shop
        pvc/c @shop
        pvc/d @shop
        pvc/retained @shop
        pvc/unbound @shop
        secret/password @shop
        volume pv/disk-a shop/a
        volume pv/disk-b shop/b
        volume pv/disk-c shop/c
        volume pv/disk-d shop/d Recycle
        volume pv/disk-r shop/retained Retain
        delete ns/shop
        $ why ns/shop
        > namespace/shop has been terminating for 3d. If you need the data below, act now.
        >
        > Data that is lost if this deletion finishes
        >   Destroys   the data of persistentvolumeclaim/a, in persistentvolume/disk-a
        >              the data of persistentvolumeclaim/b, in persistentvolume/disk-b
        >              the data of persistentvolumeclaim/c, in persistentvolume/disk-c
        >              the data of persistentvolumeclaim/d, in persistentvolume/disk-d
        >              with secret/password: the passwords and keys in Secrets
        >   Keep       to keep the data, first retain the volumes, also in Git if they come from there:
        >                kubectl patch persistentvolume/disk-a persistentvolume/disk-b persistentvolume/disk-c persistentvolume/disk-d --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
        >              to keep the Secrets, first save the output of:
        >                kubectl get -o yaml secret/password -n shop --kubeconfig=KUBECONFIG
        >
        > Finalizer example.com/hold on pod/db-0
        >   Holds        namespace/shop
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Fix          find the program that uses this finalizer, and look at its log
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release pod/db-0 -n shop --finalizer example.com/hold --kubeconfig=KUBECONFIG
        >   If removed   whatever the controller would have cleaned up stays
        > exit status 2
        $ release pod/db-0 --finalizer example.com/hold --dry-run=client
        > Data that is lost after this change
        >   Destroys   the data of persistentvolumeclaim/a, in persistentvolume/disk-a
        >              the data of persistentvolumeclaim/b, in persistentvolume/disk-b
        >              the data of persistentvolumeclaim/c, in persistentvolume/disk-c
        >              the data of persistentvolumeclaim/d, in persistentvolume/disk-d
        >              with secret/password: the passwords and keys in Secrets
        >   Keep       to keep the data, first retain the volumes, also in Git if they come from there:
        >                kubectl patch persistentvolume/disk-a persistentvolume/disk-b persistentvolume/disk-c persistentvolume/disk-d --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
        >              to keep the Secrets, first save the output of:
        >                kubectl get -o yaml secret/password -n shop --kubeconfig=KUBECONFIG
        >
        > Remove the finalizer example.com/hold from pod/db-0
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   If removed   whatever the controller would have cleaned up stays
        >
        > To make exactly this change, replace --dry-run with --expect b9cc1c709829ea1e
        > exit status 0
    "#]]);
}

#[test]
fn x1_every_question_names_the_same_data() {
    let (front, _) = start(
        "stopped namespace-controller
         pod/db-0 @shop finalizers=[example.com/hold] deleting
         pvc/a @shop
         volume pv/disk-a shop/a
         delete ns/shop",
    );
    let destroyed = |command: &str| {
        let mut answer: serde_json::Value =
            serde_json::from_str(&run(&front, &format!("{command} -o json")).1).unwrap();
        answer["destroyed"][0].as_object_mut().unwrap().remove("isSelected");
        answer["destroyed"].take()
    };
    let expected = destroyed("preview delete ns/shop");
    assert_eq!(expected[0]["claims"][0]["volume"], "disk-a");
    let release = "release pod/db-0 --finalizer example.com/hold --dry-run";
    for command in ["why ns/shop", "why pod/db-0", "why pvc/a", "stuck", "stuck -n shop", release] {
        assert_eq!(destroyed(command), expected, "{command}");
    }
}

#[test]
fn x1_unreadable_volumes_and_claims_are_named() {
    check(&expect![[r#"
        stopped namespace-controller
        ns/shop
        post /api/v1/namespaces/shop/persistentvolumeclaims {"metadata": {"name": "a"}, "spec": {"volumeName": "disk-a"}}
        delete ns/shop
        failing 403 */persistentvolumes*
        $ why ns/shop
        > namespace/shop has been terminating for 3d. If you need the data below, act now.
        >
        > Data that is lost if this deletion finishes
        >   Destroys   perhaps the data of persistentvolumeclaim/a, in persistentvolume/disk-a (you may not read persistentvolumes)
        >   Keep       to keep the data, first retain the volumes, also in Git if they come from there:
        >                kubectl patch persistentvolume/disk-a --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
        >
        > Not deleted yet: persistentvolumeclaim/a
        >   Holds        namespace/shop
        >   Controller   the namespace controller, which may or may not run: there is no Lease kube-system/kube-controller-manager
        >   Fix          see whether the API server refuses the deletion; if it does not, delete the object yourself:
        >                  kubectl delete --dry-run=server persistentvolumeclaim/a -n shop --kubeconfig=KUBECONFIG
        > exit status 2
        ---
        cm/owner @shop finalizers=[example.com/hold] deleting
        forbidden persistentvolumeclaims
        $ why cm/owner
        > configmap/owner has been terminating for 3d.
        >
        > Data that is lost if this deletion finishes
        >   Destroys   perhaps the data of objects that cannot be listed: persistentvolumeclaims
        >
        > Finalizer example.com/hold on configmap/owner
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Fix          find the program that uses this finalizer, and look at its log
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release configmap/owner -n shop --finalizer example.com/hold --kubeconfig=KUBECONFIG
        >   If removed   whatever the controller would have cleaned up stays
        > exit status 2
    "#]]);
}

#[test]
fn x1_dependents_go_when_the_finalizer_is_removed() {
    check(&expect![[r#"
        cm/owner @shop finalizers=[example.com/hold] deleting
        cm/leaving @shop finalizers=[example.com/hold, orphan] deleting
        deploy/middle @shop owners=[cm/owner]
        cm/other @shop
        pvc/below @shop owners=[deploy/middle]
        pvc/shared @shop owners=[cm/owner, cm/other]
        pvc/orphaned @shop owners=[cm/leaving]
        volume pv/disk-b shop/below
        volume pv/disk-s shop/shared
        volume pv/disk-o shop/orphaned
        down metrics.k8s.io/v1beta1
        $ release cm/owner cm/leaving --finalizer example.com/hold --dry-run=client
        > Data that is lost after this change
        >   Destroys   the data of persistentvolumeclaim/below, in persistentvolume/disk-b
        >   Keep       to keep the data, first retain the volumes, also in Git if they come from there:
        >                kubectl patch persistentvolume/disk-b --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
        >
        > Remove the finalizer example.com/hold from configmap/owner, configmap/leaving
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   If removed   whatever the controller would have cleaned up stays
        > Then the garbage collector deletes the dependents: deployment.apps/middle, persistentvolumeclaim/below, and perhaps more among what cannot be listed (metrics.k8s.io/v1beta1).
        > To keep a dependent, first remove its owner reference, for example:
        >   kubectl gc release deployment.apps/middle -n shop --owner configmap/owner --kubeconfig=KUBECONFIG
        >
        > To make exactly this change, replace --dry-run with --expect eca6686e130db2de
        > exit status 0
    "#]]);
}

#[test]
fn x1_scaling_down_names_all_claims_of_the_set() {
    check(&expect![[r#"
        ns/shop
        post /apis/apps/v1/namespaces/shop/statefulsets {"metadata": {"name": "db"}, "spec": {"replicas": 2, "volumeClaimTemplates": [{"metadata": {"name": "data"}}], "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}}
        pvc/data-db-0 @shop finalizers=[kubernetes.io/pvc-protection] deleting
        pvc/data-db-1 @shop
        volume pv/disk-0 shop/data-db-0
        volume pv/disk-1 shop/data-db-1
        uses pod/db-0 @shop data-db-0
        controls statefulsets.apps/db pod/db-0 @shop
        $ why pvc/data-db-0
        > persistentvolumeclaim/data-db-0 has been terminating for 3d and is stuck. It needs manual action.
        >
        > Data that is lost if this deletion finishes
        >   Destroys   the data of persistentvolumeclaim/data-db-0, in persistentvolume/disk-0
        >   Keep       to keep the data, first retain the volumes, also in Git if they come from there:
        >                kubectl patch persistentvolume/disk-0 --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
        >
        > Used by pod/db-0
        >   Holds        persistentvolumeclaim/data-db-0
        >   Destroys     when nothing uses it any more: data that is named above
        >                if you stop statefulset.apps/db:
        >                  the data of persistentvolumeclaim/data-db-0, in persistentvolume/disk-0
        >                  the data of persistentvolumeclaim/data-db-1, in persistentvolume/disk-1
        >   Keep         to keep the data, first retain the volumes, also in Git if they come from there:
        >                  kubectl patch persistentvolume/disk-0 persistentvolume/disk-1 --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
        >   Fix          stop statefulset.apps/db, whose pods come back if you delete them:
        >                  kubectl scale statefulset.apps/db -n shop --replicas=0 --kubeconfig=KUBECONFIG
        >   If removed   the volume can be deleted while a pod uses it, and its data is lost
        > exit status 2
    "#]]);
}

#[test]
fn x1_controller_destroys_only_what_has_not_opted_out() {
    check(&expect![[r#"
        ns/shop
        define Bucket buckets.s3.aws.upbound.io
        post /apis/s3.aws.upbound.io/v1/namespaces/shop/buckets {"apiVersion": "s3.aws.upbound.io/v1", "kind": "Bucket", "metadata": {"name": "kept", "finalizers": ["finalizer.managedresource.crossplane.io"]}, "spec": {"managementPolicies": ["Observe"]}}
        post /apis/s3.aws.upbound.io/v1/namespaces/shop/buckets {"apiVersion": "s3.aws.upbound.io/v1", "kind": "Bucket", "metadata": {"name": "lost", "finalizers": ["finalizer.managedresource.crossplane.io"]}, "spec": {"managementPolicies": ["*"]}}
        delete buckets.s3.aws.upbound.io/kept @shop
        delete buckets.s3.aws.upbound.io/lost @shop
        $ why bucket/kept
        > bucket.s3.aws.upbound.io/kept has been terminating for 3d.
        >
        > Finalizer finalizer.managedresource.crossplane.io on bucket.s3.aws.upbound.io/kept
        >   Controller   the Crossplane provider of this kind, which may or may not run: nothing shows who has added the finalizer, and no workload was found for it
        >   Fix          check that the resource's ProviderConfig and its credentials exist
        >                if the controller has overlooked the deletion, a change makes it look again:
        >                  kubectl annotate --overwrite bucket.s3.aws.upbound.io/kept -n shop kubectl-gc/wake=1010 --kubeconfig=KUBECONFIG
        >                or, if it will never finish, clean up by hand and remove the finalizer:
        >                  kubectl gc release bucket.s3.aws.upbound.io/kept -n shop --finalizer finalizer.managedresource.crossplane.io --kubeconfig=KUBECONFIG
        >   If removed   the cloud resource stays and costs money
        > exit status 2
        $ why bucket/lost
        > bucket.s3.aws.upbound.io/lost has been terminating for 3d. If you need the data below, act now.
        >
        > Data that is lost if this deletion finishes
        >   Destroys   with bucket.s3.aws.upbound.io/lost: the cloud resource and its data, unless managementPolicies excludes Delete, or is * while deletionPolicy is Orphan
        >   Keep       to keep what the controller would delete, first run:
        >                kubectl patch bucket.s3.aws.upbound.io/lost -n shop --type=merge -p '{"spec":{"deletionPolicy":"Orphan","managementPolicies":["Observe"]}}' --kubeconfig=KUBECONFIG
        >
        > Finalizer finalizer.managedresource.crossplane.io on bucket.s3.aws.upbound.io/lost
        >   Controller   the Crossplane provider of this kind, which may or may not run: nothing shows who has added the finalizer, and no workload was found for it
        >   Destroys     when the controller finishes: data that is named above
        >   Fix          check that the resource's ProviderConfig and its credentials exist
        >                if the controller has overlooked the deletion, a change makes it look again:
        >                  kubectl annotate --overwrite bucket.s3.aws.upbound.io/lost -n shop kubectl-gc/wake=1011 --kubeconfig=KUBECONFIG
        >                or, if it will never finish, clean up by hand and remove the finalizer:
        >                  kubectl gc release bucket.s3.aws.upbound.io/lost -n shop --finalizer finalizer.managedresource.crossplane.io --kubeconfig=KUBECONFIG
        >   If removed   the cloud resource stays and costs money
        > exit status 2
        $ release bucket/lost --finalizer finalizer.managedresource.crossplane.io --dry-run=client
        > Remove the finalizer finalizer.managedresource.crossplane.io from bucket.s3.aws.upbound.io/lost
        >   Controller   the Crossplane provider of this kind, which may or may not run: nothing shows who has added the finalizer, and no workload was found for it
        >   Fix          kubectl gc why says what the controller needs to finish by itself
        >   If removed   the cloud resource stays and costs money
        >
        > To make exactly this change, replace --dry-run with --expect 8f64826605725822
        > exit status 0
        ---
        define Volume volumes.longhorn.io
        volumes/asked @shop finalizers=[longhorn.io] deleting
        volumes/elsewhere @post finalizers=[longhorn.io] deleting
        volumes/living @post finalizers=[longhorn.io]
        $ why volume/asked
        > volume.longhorn.io/asked has been terminating for 3d and is stuck. It needs manual action.
        >
        > Data that is lost if this deletion finishes
        >   Destroys   with volume.longhorn.io/asked: the data of the volume, replica, snapshot or backup that this object stands for
        >
        > Finalizer longhorn.io on volume.longhorn.io/asked
        >   Controller   Longhorn, which seems to be gone: no workload is named longhorn-manager
        >   Destroys     when the controller finishes: data that is named above
        >                when it finishes its other deletions too:
        >                  with volume.longhorn.io/elsewhere -n post: the data of the volume, replica, snapshot or backup that this object stands for
        >   Fix          install Longhorn again; it then finishes the deletion
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release volume.longhorn.io/asked -n shop --finalizer longhorn.io --kubeconfig=KUBECONFIG
        >   If removed   the replicas' data stays on the disks, or a volume can no longer be repaired
        > exit status 2
    "#]]);
}

#[test]
fn x6_volume_without_its_provisioner_keeps_the_disk() {
    let (front, _) = start(
        "pv/disk finalizers=[kubernetes.io/pv-protection, external-provisioner.volume.kubernetes.io/finalizer] deleting",
    );
    for (finalizer, is_lost) in [
        ("kubernetes.io/pv-protection", true),
        ("external-provisioner.volume.kubernetes.io/finalizer", false),
    ] {
        let output = run(&front, &format!("release pv/disk --finalizer {finalizer} --dry-run")).0;
        assert_eq!(output.starts_with("Data that is lost"), is_lost, "{output}");
    }
}

/// `why ns/shop` for a deleted namespace with three claims.
fn why_protected(selector: &str, label: &str) -> String {
    let claims =
        ["a", "b", "c"].map(|name| format!("pvc/{name} @shop\nvolume pv/disk-{name} shop/{name}\n")).concat();
    let policies = POLICIES.replace("SELECTOR", selector);
    run(
        &start(&format!("stopped namespace-controller\n{policies}\n{claims}{label}\ndelete ns/shop")).0,
        "why ns/shop",
    )
    .0
}

#[test]
fn x1_removing_one_label_names_three_disks() {
    let label = "label persistentvolumeclaim/a @shop gc-daemon/protected=True";
    expect![[r#"
        namespace/shop has been terminating for 3d and is stuck. It needs manual action.

        Data that is lost if this deletion finishes
          Destroys   the data of persistentvolumeclaim/b, in persistentvolume/disk-b
                     the data of persistentvolumeclaim/c, in persistentvolume/disk-c
          Stays      while the protection label is there: the data of persistentvolumeclaim/a
          Keep       to keep the data, first retain the volumes, also in Git if they come from there:
                       kubectl patch persistentvolume/disk-b persistentvolume/disk-c --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG

        Protected from deletion: persistentvolumeclaim/a
          Holds      namespace/shop
          Reason     the admission policy gc-daemon-protection refuses to delete objects with the label gc-daemon/protected=true
                     without the label, the pending deletion deletes it at once
          Destroys   when the protection ends:
                       the data of persistentvolumeclaim/a, in persistentvolume/disk-a
                       the data of persistentvolumeclaim/b, in persistentvolume/disk-b
                       the data of persistentvolumeclaim/c, in persistentvolume/disk-c
          Keep       to keep the data, first retain the volumes, also in Git if they come from there:
                       kubectl patch persistentvolume/disk-a persistentvolume/disk-b persistentvolume/disk-c --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
          Fix        only if it should really be deleted, remove the label:
                       kubectl label persistentvolumeclaim/a -n shop gc-daemon/protected- --kubeconfig=KUBECONFIG
        exit status 2
    "#]].assert_eq(&why_protected("matchExpressions", label));
    // The policy of earlier versions knows only the value `true`.
    let earlier = why_protected("matchLabels", label);
    assert!(!earlier.contains("Protected") && !earlier.contains("Stays"), "{earlier}");
    assert!(why_protected("matchLabels", &label.replace("True", "true")).contains("Stays"));
}

#[test]
fn x1_label_of_a_volume_protects_its_claim() {
    let label = r#"patch pv/disk-a {"metadata": {"labels": {"gc-daemon/protected": "true"}}}"#;
    expect![[r#"
        namespace/shop has been terminating for 3d and is stuck. It needs manual action.

        Data that is lost if this deletion finishes
          Destroys   the data of persistentvolumeclaim/b, in persistentvolume/disk-b
                     the data of persistentvolumeclaim/c, in persistentvolume/disk-c
          Stays      while the protection label is there: the data of persistentvolumeclaim/a
          Keep       to keep the data, first retain the volumes, also in Git if they come from there:
                       kubectl patch persistentvolume/disk-b persistentvolume/disk-c --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG

        Protected by the label of the volume: persistentvolumeclaim/a
          Holds      namespace/shop
          Reason     the admission policy gc-daemon-protection-claims refuses to delete a claim whose volume has the label gc-daemon/protected=true
                     without the label, the pending deletion deletes it at once
          Destroys   when the protection ends:
                       the data of persistentvolumeclaim/a, in persistentvolume/disk-a
                       the data of persistentvolumeclaim/b, in persistentvolume/disk-b
                       the data of persistentvolumeclaim/c, in persistentvolume/disk-c
          Keep       to keep the data, first retain the volumes, also in Git if they come from there:
                       kubectl patch persistentvolume/disk-a persistentvolume/disk-b persistentvolume/disk-c --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
          Fix        only if the claim should really be deleted, remove the label:
                       kubectl label persistentvolume/disk-a gc-daemon/protected- --kubeconfig=KUBECONFIG
        exit status 2
    "#]].assert_eq(&why_protected("matchExpressions", label));
}

/// The rows of an answer that name data, without their headings and indentation.
fn data_rows(world: &str, command: &str) -> String {
    let output = run(&start(world).0, command).0;
    let rows = output.lines().filter(|line| {
        line.contains("Destroys") || line.contains("the data of") || line.trim().starts_with("when ")
    });
    rows.map(|line| format!("{}\n", line.replace("Destroys", "").trim())).collect()
}

#[test]
fn x1_taint_names_the_claims_of_other_pods() {
    let world = r#"
        node/node-1
        status node/node-1 {"conditions": [{"type": "Ready", "status": "Unknown"}]}
        pvc/mine @shop
        pvc/theirs @post finalizers=[kubernetes.io/pvc-protection] deleting
        volume pv/disk-m shop/mine
        volume pv/disk-t post/theirs
        uses pod/asked @shop mine
        uses pod/other @post theirs
        delete pod/asked @shop"#;
    expect![[r#"
        when all pods of the node are gone:
        the data of persistentvolumeclaim/theirs -n post, in persistentvolume/disk-t
    "#]]
    .assert_eq(&data_rows(world, "why pod/asked"));
}

#[test]
fn x1_hook_advice_names_job_and_release_data() {
    let manifest = "apiVersion: v1\nkind: PersistentVolumeClaim\nmetadata: {name: data}\n";
    let stored = STANDARD.encode(STANDARD.encode(json!({"version": 1, "manifest": manifest}).to_string()));
    let labels = json!({"owner": "helm", "name": "web", "version": "1", "status": "uninstalling"});
    let world = |stored: &str| {
        let record = json!({"metadata": {"name": "record", "labels": labels}, "data": {"release": stored}});
        format!(
            r#"pvc/data @shop
            volume pv/disk-d shop/data
            post /api/v1/namespaces/shop/secrets {record}
            post /apis/batch/v1/namespaces/shop/jobs {{"metadata": {{"name": "backup", "annotations": {{"helm.sh/hook": "pre-delete"}}}}}}
            failed jobs.batch/backup @shop
            pvc/dump @shop
            volume pv/disk-b shop/dump
            controls jobs.batch/backup persistentvolumeclaim/dump @shop"#
        )
    };
    expect![[r#"
        if you delete the Job:
        the data of persistentvolumeclaim/dump, in persistentvolume/disk-b
        when Helm has uninstalled the release:
        the data of persistentvolumeclaim/data, in persistentvolume/disk-d
    "#]]
    .assert_eq(&data_rows(&world(&stored), "why secret/record"));
    let damaged = data_rows(&world("AAAA"), "why secret/record");
    assert!(damaged.contains("cannot be listed: those of the release web"), "{damaged}");

    // Helm has no --cluster, and must not fall back to the current context.
    let (front, _) = start(&world(&stored));
    let (output, _) = run(&front, "why secret/record --cluster=test");
    let helm = output.lines().find(|line| line.contains("helm uninstall --no-hooks")).expect(&output);
    assert!(helm.ends_with(" --kube-context=CONTEXT_OF_CLUSTER_test"), "{helm}");
}

#[test]
fn x1_earlier_snapshot_still_finds_protected_objects() {
    // Of twelve objects, every second one is read. The others are found by a list.
    let claims: String = (10..22).map(|number| format!("pvc/c{number} @shop\n")).collect();
    let (front, _) = start(&format!(
        "stopped namespace-controller\n{}\n{claims}label persistentvolumeclaim/c11 @shop gc-daemon/protected=true\ndelete ns/shop",
        POLICIES.replace("SELECTOR", "matchLabels")
    ));
    let directory = tempfile::tempdir().unwrap();
    let file = directory.path().join("snapshot.json");
    run(&front, &format!("why ns/shop --snapshot {}", file.display()));
    let text = std::fs::read_to_string(&file).unwrap();
    let mut snapshot: serde_json::Value = serde_json::from_str(
        &text.replace(r#""labels": "gc-daemon/protected""#, r#""labels": "gc-daemon/protected=true""#),
    )
    .unwrap();
    snapshot["facts"]["answers"].as_array_mut().unwrap().retain(|pair| pair[0]["losses"].is_null());
    // As PowerShell saves it.
    let utf16: Vec<u8> = format!("\u{feff}{snapshot}").encode_utf16().flat_map(u16::to_le_bytes).collect();
    std::fs::write(&file, utf16).unwrap();
    let output = run(&front, &format!("why --from {}", file.display())).0;
    assert!(output.starts_with("This answer is incomplete"), "{output}");
    assert!(output.contains("Protected from deletion: persistentvolumeclaim/c11"), "{output}");
}

#[test]
fn x1_creating_a_missing_namespace_names_its_data() {
    check(&expect![[r#"
        define Widget widgets.acme.io
        pvc/data @shop finalizers=[kubernetes.io/pvc-protection] deleting
        pvc/living @shop
        pvc/other @elsewhere finalizers=[kubernetes.io/pvc-protection] deleting
        volume pv/disk-d shop/data
        volume pv/disk-l shop/living
        volume pv/disk-o elsewhere/other
        post /apis/acme.io/v1/namespaces/shop/widgets {"apiVersion": "acme.io/v1", "kind": "Widget", "metadata": {"name": "blue", "finalizers": ["acme.io/off"]}}
        delete widgets.acme.io/blue @shop
        forced shop
        $ why widget/blue
        > widget.acme.io/blue has been terminating for 3d and is stuck. It needs manual action.
        >
        > No finalizer can be removed from widget.acme.io/blue, because every change is refused
        >   Reason     the namespace shop no longer exists, probably because its finalizer was removed by force; up to Kubernetes 1.36, the API server changes no object in a missing namespace
        >   Destroys   when the namespace exists again, and all deletions in it go on:
        >                the data of persistentvolumeclaim/data, in persistentvolume/disk-d
        >   Keep       to keep the data, first retain the volumes, also in Git if they come from there:
        >                kubectl patch persistentvolume/disk-d --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
        >   Fix        create the namespace again; all deletions in it then go on, and workloads that were left in it can start pods:
        >                kubectl create namespace shop --kubeconfig=KUBECONFIG
        >
        > Finalizer acme.io/off on widget.acme.io/blue
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Reason       the controller cannot remove its finalizer while changes are refused
        >   Fix          remove the cause of the refusal, and ask again if the object stays
        >   If removed   whatever the controller would have cleaned up stays
        > exit status 2
        $ release widget/blue --finalizer acme.io/off --dry-run=server
        > Remove the finalizer acme.io/off from widget.acme.io/blue
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   If removed   whatever the controller would have cleaned up stays
        > error: widget.acme.io/blue cannot be changed, because its namespace no longer exists; creating it again can destroy data, so first run kubectl gc why namespace/shop --kubeconfig=KUBECONFIG
        > exit status 1
        ---
        cm/a @shop finalizers=[acme.io/off] deleting
        forced shop
        forbidden persistentvolumeclaims
        $ why cm/a
        > configmap/a has been terminating for 3d and is stuck. It needs manual action.
        >
        > Data that is lost if this deletion finishes
        >   Destroys   perhaps the data of objects that cannot be listed: persistentvolumeclaims
        >
        > No finalizer can be removed from configmap/a, because every change is refused
        >   Reason     the namespace shop no longer exists, probably because its finalizer was removed by force; up to Kubernetes 1.36, the API server changes no object in a missing namespace
        >   Destroys   when the namespace exists again, and all deletions in it go on: perhaps the data of objects that cannot be listed: persistentvolumeclaims
        >   Fix        create the namespace again; all deletions in it then go on, and workloads that were left in it can start pods:
        >                kubectl create namespace shop --kubeconfig=KUBECONFIG
        >
        > Finalizer acme.io/off on configmap/a
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Reason       the controller cannot remove its finalizer while changes are refused
        >   Fix          remove the cause of the refusal, and ask again if the object stays
        >   If removed   whatever the controller would have cleaned up stays
        > exit status 2
    "#]]);
}

#[test]
fn x1_missing_namespace_names_its_leftovers() {
    check(&expect![[r#"
        cm/a @shop finalizers=[acme.io/off] deleting
        pvc/data @shop finalizers=[kubernetes.io/pvc-protection] deleting
        volume pv/disk-d shop/data
        forced shop
        $ why ns/shop
        > namespace/shop was deleted 3d ago. A user or a controller has deleted it, not the garbage collector. The API server's audit log says who.
        >
        > To take that back, before the API server forgets it:
        >   kubectl gc undo namespace/shop --kubeconfig=KUBECONFIG
        >
        > namespace/shop does not exist.
        >
        > Left in the missing namespace: configmap/a -n shop, persistentvolumeclaim/data -n shop
        >   Reason     the namespace shop no longer exists, probably because its finalizer was removed by force; up to Kubernetes 1.36, the API server changes no object in a missing namespace
        >   Destroys   when the namespace exists again, and all deletions in it go on:
        >                the data of persistentvolumeclaim/data -n shop, in persistentvolume/disk-d
        >   Keep       to keep the data, first retain the volumes, also in Git if they come from there:
        >                kubectl patch persistentvolume/disk-d --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
        >   Fix        create the namespace again; all deletions in it then go on, and workloads that were left in it can start pods:
        >                kubectl create namespace shop --kubeconfig=KUBECONFIG
        >              then see whether a deletion in it is still stuck:
        >                kubectl gc stuck -n shop --kubeconfig=KUBECONFIG
        > exit status 2
        $ why ns/typo
        > error: namespaces "typo" does not exist; to find out why it was deleted, add --daemon with the address of gc-daemon (no running pod of gc-daemon was found)
        > exit status 1
        ---
        cm/a @shop
        forced shop
        forbidden configmaps
        $ why ns/shop
        > namespace/shop was deleted 3d ago. A user or a controller has deleted it, not the garbage collector. The API server's audit log says who.
        >
        > To take that back, before the API server forgets it:
        >   kubectl gc undo namespace/shop --kubeconfig=KUBECONFIG
        >
        > It is unknown whether objects are left in namespace/shop
        >   Reason   objects may be left among what cannot be listed: configmaps
        > exit status 0
    "#]]);
}

#[test]
fn x1_dependents_wait_for_the_last_finalizer() {
    check(&expect![[r#"
        define Host hosts.acme.io cluster
        post /apis/acme.io/v1/hosts {"apiVersion": "acme.io/v1", "kind": "Host", "metadata": {"name": "rack", "finalizers": ["acme.io/a", "acme.io/b"]}}
        node/n1
        controls hosts.acme.io/rack node/n1 @
        delete hosts.acme.io/rack
        $ why host/rack
        > host.acme.io/rack has been terminating for 3d.
        >
        > Finalizer acme.io/a on host.acme.io/rack
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Keep         to keep a dependent that is named under Then, first remove its owner reference, for example:
        >                  kubectl gc release node/n1 --owner host.acme.io/rack --kubeconfig=KUBECONFIG
        >   Fix          find the program that uses this finalizer, and look at its log
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release host.acme.io/rack --finalizer acme.io/a --kubeconfig=KUBECONFIG
        >   If removed   whatever the controller would have cleaned up stays
        >   Then         host.acme.io/rack still waits for the finalizer acme.io/b; once their owner is gone, the garbage collector deletes the dependents: node/n1
        >
        > Finalizer acme.io/b on host.acme.io/rack
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   Keep         to keep a dependent that is named under Then, first remove its owner reference, for example:
        >                  kubectl gc release node/n1 --owner host.acme.io/rack --kubeconfig=KUBECONFIG
        >   Fix          find the program that uses this finalizer, and look at its log
        >                or, if it is gone for good, clean up by hand and remove the finalizer:
        >                  kubectl gc release host.acme.io/rack --finalizer acme.io/b --kubeconfig=KUBECONFIG
        >   If removed   whatever the controller would have cleaned up stays
        >   Then         host.acme.io/rack still waits for the finalizer acme.io/a; once their owner is gone, the garbage collector deletes the dependents: node/n1
        > exit status 2
        $ release host/rack --finalizer acme.io/a --dry-run=client
        > Remove the finalizer acme.io/a from host.acme.io/rack
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   If removed   whatever the controller would have cleaned up stays
        > Then host.acme.io/rack still waits for the finalizer acme.io/b; once their owner is gone, the garbage collector deletes the dependents: node/n1.
        > To keep a dependent, first remove its owner reference, for example:
        >   kubectl gc release node/n1 --owner host.acme.io/rack --kubeconfig=KUBECONFIG
        >
        > To make exactly this change, replace --dry-run with --expect 6d311108185da023
        > exit status 0
        $ release node/n1 --owner host.acme.io/rack --dry-run=server
        > Remove the owner host.acme.io/rack from node/n1
        >   Effect   it has no other owner, so it stays until somebody deletes it; its controller may adopt it again, so change its labels first
        >
        > To make exactly this change, replace --dry-run with --expect 4c28a35b3c663520
        > exit status 0
    "#]]);
}

#[test]
fn x1_contents_of_a_namespace_are_no_dependents() {
    check(&expect![[r#"
        define Host hosts.acme.io cluster
        post /apis/acme.io/v1/hosts {"apiVersion": "acme.io/v1", "kind": "Host", "metadata": {"name": "rack", "finalizers": ["acme.io/a"]}}
        pvc/data @tenant
        controls hosts.acme.io/rack ns/tenant @
        delete hosts.acme.io/rack
        $ release host/rack --finalizer acme.io/a --dry-run=client
        > Remove the finalizer acme.io/a from host.acme.io/rack
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   If removed   whatever the controller would have cleaned up stays
        > Then the garbage collector deletes the dependents: namespace/tenant; their contents go with them: persistentvolumeclaim/data -n tenant.
        > To keep a dependent, first remove its owner reference, for example:
        >   kubectl gc release namespace/tenant --owner host.acme.io/rack --kubeconfig=KUBECONFIG
        >
        > To make exactly this change, replace --dry-run with --expect 8c072735ac0bcda8
        > exit status 0
        $ release namespace/tenant --owner host.acme.io/rack --dry-run=server
        > Remove the owner host.acme.io/rack from namespace/tenant
        >   Effect   it has no other owner, so it stays until somebody deletes it; its controller may adopt it again, so change its labels first
        >
        > To make exactly this change, replace --dry-run with --expect 50f349870baf0f60
        > exit status 0
        ---
        stopped namespace-controller
        cm/owner @shop finalizers=[acme.io/a] deleting
        cm/child @shop owners=[cm/owner]
        delete ns/shop
        $ release cm/owner --finalizer acme.io/a --dry-run=client
        > Remove the finalizer acme.io/a from configmap/owner
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >   If removed   whatever the controller would have cleaned up stays
        > Then the garbage collector deletes the dependents: configmap/child.
        >
        > To make exactly this change, replace --dry-run with --expect 91dbd7132227c55e
        > exit status 0
    "#]]);
}
