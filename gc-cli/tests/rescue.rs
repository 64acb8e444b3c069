//! StatefulSets whose pods wait for the claims of earlier pods.

use expect_test::expect;
use gc_tests::http::Front;
use gc_tests::sim::{Method, Request, Timestamp};
use serde_json::{Value, json};

use crate::world::{apply, check, run, start};

const SET: &str = "/apis/apps/v1/namespaces/shop/statefulsets/db";

#[test]
fn x1_stale_claims_block_a_stateful_set() {
    check(&expect![[r#"
        ns/shop
        post /apis/apps/v1/namespaces/shop/statefulsets {"metadata": {"name": "db"}, "spec": {"replicas": 1, "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}}
        pvc/data-db-0 @shop owners=[pod/db-0]
        pvc/data-db-1 @shop owners=[pod/db-1]
        volume pv/disk-0 shop/data-db-0
        $ why sts/db
        > statefulset.apps/db is not being deleted, but pods are missing.
        >
        > statefulset.apps/db cannot create pod/db-0
        >   Reason     with whenScaled: Delete, it creates no pod whose claim is still owned by an earlier pod: persistentvolumeclaim/data-db-0
        >   Destroys   if the claims are deleted:
        >                the data of persistentvolumeclaim/data-db-0, in persistentvolume/disk-0
        >   Keep       to keep the data, first retain the volumes, also in Git if they come from there:
        >                kubectl patch persistentvolume/disk-0 --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
        >   Fix        to start the pods with their data, release the claims:
        >                kubectl gc release persistentvolumeclaim/data-db-0 -n shop --owner pod/db-0 --kubeconfig=KUBECONFIG
        >              or, to start them without their data, let the claims be deleted; when they are gone, make the controller look again:
        >                kubectl annotate --overwrite statefulset.apps/db -n shop kubectl-gc/wake=1006 --kubeconfig=KUBECONFIG
        > exit status 2
        $ why pvc/data-db-0
        > persistentvolumeclaim/data-db-0 should be deleted, because all of its owners have been deleted.
        >
        > OWNER      STATE
        > pod/db-0   gone
        >
        > Data that is lost if this deletion finishes
        >   Destroys   the data of persistentvolumeclaim/data-db-0, in persistentvolume/disk-0
        >   Keep       to keep the data, first retain the volumes, also in Git if they come from there:
        >                kubectl patch persistentvolume/disk-0 --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
        >
        > statefulset.apps/db cannot create pod/db-0
        >   Reason     with whenScaled: Delete, it creates no pod whose claim is still owned by an earlier pod: persistentvolumeclaim/data-db-0
        >   Destroys   if the claims are deleted: data that is named above
        >   Fix        to start the pods with their data, release the claims:
        >                kubectl gc release persistentvolumeclaim/data-db-0 -n shop --owner pod/db-0 --kubeconfig=KUBECONFIG
        >              or, to start them without their data, let the claims be deleted; when they are gone, make the controller look again:
        >                kubectl annotate --overwrite statefulset.apps/db -n shop kubectl-gc/wake=1006 --kubeconfig=KUBECONFIG
        > exit status 2
        ---
        ns/shop
        post /apis/apps/v1/namespaces/shop/statefulsets {"metadata": {"name": "db"}, "spec": {"replicas": 0, "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}}
        post /apis/apps/v1/namespaces/shop/statefulsets {"metadata": {"name": "kept"}, "spec": {"replicas": 1}}
        post /apis/apps/v1/namespaces/shop/statefulsets {"metadata": {"name": "late"}, "spec": {"replicas": 1, "ordinals": {"start": 5}, "persistentVolumeClaimRetentionPolicy": {"whenScaled": "Delete"}}}
        pvc/data-db-0 @shop owners=[pod/db-0]
        pvc/data-kept-0 @shop owners=[pod/kept-0]
        $ why sts/db sts/kept sts/late
        > statefulset.apps/db is not being deleted. It has no owners, so it stays until somebody deletes it.
        >
        > If statefulset.apps/db is scaled up, it cannot create pod/db-0
        >   Reason   with whenScaled: Delete, it creates no pod whose claim is still owned by an earlier pod: persistentvolumeclaim/data-db-0
        >   Fix      to start the pods with their data, release the claims:
        >              kubectl gc release persistentvolumeclaim/data-db-0 -n shop --owner pod/db-0 --kubeconfig=KUBECONFIG
        >            or, to start them without their data, let the claims be deleted; when they are gone, make the controller look again:
        >              kubectl annotate --overwrite statefulset.apps/db -n shop kubectl-gc/wake=1006 --kubeconfig=KUBECONFIG
        >
        > statefulset.apps/kept is not being deleted. It has no owners, so it stays until somebody deletes it.
        >
        > statefulset.apps/late is not being deleted, but pods are missing.
        >
        > statefulset.apps/late has not created pod/late-5
        >   Reason   if the pod had to wait for a claim of an earlier pod, the controller does not notice that this claim was released or deleted
        >   Fix      make the controller look again, which restarts no pod:
        >              kubectl annotate --overwrite statefulset.apps/late -n shop kubectl-gc/wake=1008 --kubeconfig=KUBECONFIG
        > exit status 2
    "#]]);
}

/// Releases the claim of the pod `db-0`. Returns the output and the number of patches of the StatefulSet.
fn release(replicas: u8, policy: &str, more: &str) -> (String, usize, Front) {
    let spec = json!({"replicas": replicas, "persistentVolumeClaimRetentionPolicy": {"whenScaled": policy}});
    let set = json!({"metadata": {"name": "db"}, "spec": spec});
    let (front, _) =
        start(&format!("pvc/data-db-0 @shop owners=[pod/db-0]\npost {} {set}", SET.trim_end_matches("/db")));
    front.with(|server| more.lines().for_each(|line| apply(server, Timestamp::now(), line)));
    let output = run(&front, "release pvc/data-db-0 --owner pod/db-0 --yes").0;
    let is_patch = |request: &&gc_tests::sim::LogEntry| {
        request.method == Method::Patch && request.target.starts_with(SET)
    };
    (output, front.with(|server| server.requests().filter(is_patch).count()), front)
}

#[test]
fn x6_release_wakes_only_a_blocked_set() {
    // The simulated server has no StatefulSet controller, so no pod appears.
    let (output, patches, front) = release(1, "Delete", "");
    expect![[r#"
        Remove the owner pod/db-0 from persistentvolumeclaim/data-db-0
          Effect   it has no other owner, so it stays until somebody deletes it
          Then     if statefulset.apps/db lacks pods, annotate it for a moment, so that it creates them
        persistentvolumeclaim/data-db-0 was changed.
        Warning: statefulset.apps/db -n shop has not created its pods yet; see `kubectl gc why statefulset.apps/db -n shop --kubeconfig=KUBECONFIG`
        exit status 0
    "#]].assert_eq(&output);
    let set = front.with(|server| server.handle(Timestamp::now(), &Request::get(SET)).value());
    assert_eq!((patches, &set["metadata"]["annotations"]["kubectl-gc/wake"]), (2, &Value::Null));
    for (replicas, policy) in [(0, "Delete"), (1, "Retain")] {
        let (output, patches, _) = release(replicas, policy, "");
        assert!(patches == 0 && output.ends_with("was changed.\nexit status 0\n"), "{output}");
    }
}

#[test]
fn x6_release_prints_the_remaining_step() {
    for fault in ["refused statefulsets", "failing 403 */statefulsets/db"] {
        let (output, ..) = release(1, "Delete", fault);
        assert!(
            output.contains("kubectl annotate --overwrite statefulset.apps/db -n shop kubectl-gc/wake="),
            "{output}"
        );
        assert!(output.contains("was changed.") && output.ends_with("exit status 0\n"), "{output}");
    }
}
