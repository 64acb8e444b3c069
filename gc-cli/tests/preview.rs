//! `kubectl gc preview delete`.

use expect_test::expect;

use crate::world::{check, run_reading, start};

#[test]
fn x2_preview_of_a_background_deletion() {
    check(&expect![[r#"
        deploy/web @shop
        rs/web-1 @shop owners=[deploy/web*!]
        pod/web-1-a @shop owners=[rs/web-1*!]
        pod/web-1-b @shop owners=[rs/web-1*!]
        cm/only @shop owners=[deploy/web]
        cm/other @shop
        cm/shared @shop owners=[deploy/web, cm/other]
        $ preview delete deploy/web
        > DELETED      COUNT   NAMES
        > ConfigMap    1       only
        > Deployment   1       web
        > Pod          2       web-1-a, web-1-b
        > and 1 that Kubernetes derives from these; -o wide shows all
        >
        > These objects stay, and lose an owner reference: configmap/shared
        > exit status 0
    "#]]);
}

#[test]
fn x2_preview_of_an_orphaning_deletion() {
    check(&expect![[r#"
        deploy/web @shop
        rs/web-1 @shop owners=[deploy/web*!]
        pod/web-1-a @shop owners=[rs/web-1*!]
        pod/web-1-b @shop owners=[rs/web-1*!]
        cm/only @shop owners=[deploy/web]
        cm/other @shop
        cm/shared @shop owners=[deploy/web, cm/other]
        $ preview delete deployment web --cascade=orphan
        > DELETED      COUNT   NAMES
        > Deployment   1       web
        >
        > These objects stay, and lose an owner reference: configmap/only, configmap/shared, replicaset.apps/web-1
        > exit status 0
    "#]]);
}

/// Orphaning also removes the reference to the absent owner, so nothing makes `child` garbage afterwards.
#[test]
fn x2_o1_orphan_with_an_absent_owner_stays() {
    check(&expect![[r#"
        cm/owner @shop
        cm/child @shop owners=[cm/owner, cm/nobody#gone]
        $ preview delete configmap owner --cascade=orphan
        > DELETED     COUNT   NAMES
        > ConfigMap   1       owner
        >
        > These objects stay, and lose an owner reference: configmap/child
        > exit status 0
    "#]]);
}

#[test]
fn x2_preview_of_a_namespace_with_its_controller() {
    check(&expect![[r#"
        define Cluster cephclusters.ceph.rook.io
        cephclusters/main @rook-ceph finalizers=[cephcluster.ceph.rook.io]
        deploy/rook-ceph-operator @rook-ceph
        pvc/data @rook-ceph
        volume pv/disk-1 rook-ceph/data
        $ preview delete ns/rook-ceph
        > DESTROYED FOR GOOD
        >   The Ceph daemons, so that all volumes become unavailable, and the data on the disks if cleanupPolicy is confirmed:
        >     cluster.ceph.rook.io/main -n rook-ceph
        >   The volume and its data:
        >     persistentvolumeclaim/data -n rook-ceph: in persistentvolume/disk-1
        >
        > DELETED                 COUNT   NAMES
        > PersistentVolumeClaim   1       rook-ceph/data
        > PersistentVolume        1       disk-1
        > Namespace               1       rook-ceph
        > Cluster                 1       rook-ceph/main
        > Deployment              1       rook-ceph/rook-ceph-operator
        >
        > WAITS FOR FINALIZER        COUNT   CONTROLLER
        > cephcluster.ceph.rook.io   1       the Rook operator, which is deleted at the same time: delete these objects first, and wait until they are gone
        >
        > Without the word preview, this command deletes the objects before the programs that they need.
        >
        > To keep the data of the volumes, run this first:
        >   kubectl patch persistentvolume/disk-1 --type=merge -p '{"spec":{"persistentVolumeReclaimPolicy":"Retain"}}' --kubeconfig=KUBECONFIG
        > If Git or a controller manages these objects, make the change there too.
        > exit status 2
    "#]]);
}

#[test]
fn x2_preview_finds_the_workload_behind_a_lease() {
    for (holder, is_deleted) in [("op-7d9f-x_1f", true), ("op-other-7d9f-x_1f", false)] {
        let world = start(&format!(
            "deploy/op @shop
            cm/a @shop finalizers=[finalizer.keda.sh]
            lease kube-system/operator.keda.sh 5s {holder}"
        ));
        let output = run_reading(&world, "preview delete ns/shop");
        assert_eq!(output.contains("is deleted at the same time"), is_deleted, "{holder}: {output}");
    }
}

#[test]
fn preview_names_objects_that_lose_their_controller() {
    check(&expect![[r#"
        define ScaledObject scaledobjects.keda.sh
        deploy/keda-operator @keda
        deploy/web @shop
        scaledobjects/web @shop finalizers=[finalizer.keda.sh]
        scaledobjects/api @other finalizers=[finalizer.keda.sh]
        $ preview delete deploy keda-operator -n keda
        > DELETED      COUNT   NAMES
        > Deployment   1       keda-operator
        >
        > Stranded: scaledobject.keda.sh/api -n other, scaledobject.keda.sh/web -n shop
        >   Need      KEDA, for the finalizer finalizer.keda.sh
        >   Deleted   deployment.apps/keda-operator
        >   Effect    when they are deleted, they stay terminating
        > exit status 2
        $ preview delete deploy web
        > DELETED      COUNT   NAMES
        > Deployment   1       web
        > exit status 0
    "#]]);
}

#[test]
fn x2_preview_of_an_openshift_project() {
    check(&expect![[r#"
        define Project projects.project.openshift.io cluster
        projects/shop
        cm/a @shop
        $ preview delete project/shop
        > DELETED     COUNT   NAMES
        > Namespace   1       shop
        > ConfigMap   1       a
        > exit status 0
    "#]]);
}

#[test]
fn x2_preview_of_a_namespace_that_owns_objects_elsewhere() {
    check(&expect![[r#"
        ns/shop
        cm/a @shop
        node/a owners=[ns/shop]
        cm/b @other owners=[ns/shop]
        cm/c @other
        $ preview delete ns/shop
        > DELETED     COUNT   NAMES
        > Namespace   1       shop
        > ConfigMap   2       a, other/b
        > Node        1       a
        > exit status 0
    "#]]);
}

/// The preview must report `cm/child` as possibly deleted: its other owner, the widget, may turn out not to exist when
/// the widget's API recovers.
#[test]
fn x2_preview_reports_possible_deletions_for_unserved_owners() {
    check(&expect![[r#"
        define Widget widgets.example.com
        cm/owner @shop
        cm/other @shop
        cm/child @shop owners=[cm/owner, widget/w]
        cm/kept @shop owners=[cm/owner, widget/w, cm/other]
        down example.com/v1
        $ preview delete cm/owner
        > This answer is incomplete, because requests failed for example.com/v1 (the API server cannot reach this API)
        >
        > DELETED     COUNT   NAMES
        > ConfigMap   1       owner
        >
        > These objects may be deleted with their dependents, because an owner cannot be looked up: configmap/child
        >
        > Not included, because the API server cannot list them: example.com/v1
        > exit status 1
    "#]]);
}

/// The preview must report `cm/child` as possibly deleted, because the user cannot check whether its other owner, the
/// widget, exists.
#[test]
fn x2_preview_with_an_unreadable_owner() {
    check(&expect![[r#"
        define Widget widgets.example.com
        cm/owner @shop
        cm/other @shop
        cm/child @shop owners=[cm/owner, widget/gone]
        cm/grandchild @shop owners=[cm/child]
        cm/kept @shop owners=[cm/owner, widget/gone, cm/other]
        cm/terminating @shop owners=[cm/owner, cm/other] finalizers=[example.com/hold] deleting
        forbidden widgets/gone
        $ preview delete cm/owner
        > DELETED     COUNT   NAMES
        > ConfigMap   1       owner
        >
        > These objects stay, and lose an owner reference: configmap/kept
        >
        > These objects may be deleted with their dependents, because an owner cannot be looked up: configmap/child
        >
        > Not included, because you may not list them: widgets.example.com
        > exit status 0
        $ preview delete cm/owner --cascade=orphan
        > DELETED     COUNT   NAMES
        > ConfigMap   1       owner
        >
        > These objects stay, and lose an owner reference: configmap/child, configmap/kept
        >
        > Not included, because you may not list them: widgets.example.com
        > exit status 0
    "#]]);
}

#[test]
fn x3_hidden_claims_make_the_preview_fail() {
    let (front, _) = start("pvc/data @shop\nvolume pv/disk shop/data\nforbidden persistentvolumeclaims");
    let output = crate::world::run(&front, "preview delete ns/shop").0;
    assert!(output.contains("it destroys the data of persistentvolumeclaim/data -n shop"), "{output}");
    assert!(output.ends_with("exit status 1\n"), "{output}");
}
