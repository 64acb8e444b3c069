//! Restoring a part of a file.

use expect_test::expect;

use super::check;

#[test]
fn selected_objects_bring_their_dependents_and_their_definition() {
    check(&expect![[r#"
        define Widget widgets.example.com
        widget/a @shop
        widget/b @shop
        deploy/web @shop owners=[widget/a*]
        cm/config @shop owners=[deploy/web]
        cm/other @shop owners=[widget/b]
        cm/config @depot
        clusterrole/reader
        dump
        delete ns/shop
        delete ns/depot
        $ delete clusterrole/reader --yes --no-save -o name
        > clusterrole.rbac.authorization.k8s.io/reader
        > exit status 0
        delete crd/widgets.example.com
        $ restore -f DIR/dump.yaml widgets/a --dry-run=client -o name
        > configmap/config
        > customresourcedefinition.apiextensions.k8s.io/widgets.example.com
        > deployment.apps/web
        > namespace/shop
        > widget.example.com/a
        > exit status 0
        $ restore deploy web -f DIR/dump.yaml --dry-run=client
        > Create 3 objects
        >   Namespace              shop
        >   ConfigMap    -n shop   config
        >   Deployment   -n shop   web
        >   ConfigMap: saved without field managers; if you use Helm 4 or server-side apply, apply once without changes, or the next apply cannot remove or rename anything
        >   namespace/shop: not saved, so it gets no labels or annotations
        >   Warning: deployment.apps/web: without the owner reference to widget.example.com/a, which is saved, but not selected; select it too
        >
        > To make exactly this change, replace --dry-run with --expect DIGEST
        > exit status 2
        $ restore -f DIR/dump.yaml -n depot --dry-run=client -o name
        > configmap/config -n depot
        > namespace/depot
        > exit status 0
        $ restore -f DIR/dump.yaml clusterrole/reader cm/config -n depot --dry-run=client -o name
        > clusterrole.rbac.authorization.k8s.io/reader
        > configmap/config -n depot
        > namespace/depot
        > exit status 0
        $ restore cm -n shop -f DIR/dump.yaml --dry-run=client -o name
        > configmap/config -n shop
        > configmap/other -n shop
        > namespace/shop
        > exit status 2
        $ restore -f DIR/dump.yaml crd/widgets.example.com --yes -o name
        > configmap/config
        > configmap/other
        > customresourcedefinition.apiextensions.k8s.io/widgets.example.com
        > deployment.apps/web
        > namespace/shop
        > widget.example.com/a
        > widget.example.com/b
        > exit status 0
    "#]]);
}

#[test]
fn labels_select_and_a_stateful_set_brings_its_claims() {
    check(&expect![[r#"
        saved {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db, labels: {app: db}}, spec: {volumeClaimTemplates: [{metadata: {name: data}}], template: {spec: {containers: [{envFrom: [{secretRef: {name: password}}]}]}}}}
        saved {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-db-0}}
        saved {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-other-0}}
        saved {apiVersion: v1, kind: Secret, metadata: {name: password}}
        $ restore -f DIR -l app=db --yes
        > Create 2 objects
        >   PersistentVolumeClaim   -n shop   data-db-0
        >   StatefulSet             -n shop   db
        >   Warning: statefulset.apps/db: needs what is saved, but not selected: secret/password
        >
        > Created 2 objects.
        >
        > Warning: statefulset.apps/db: needs what is saved, but not selected: secret/password
        > exit status 2
    "#]]);
}

#[test]
fn selection_that_is_empty_or_ambiguous_changes_nothing() {
    check(&expect![[r#"
        saved {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: shop}}
        saved {apiVersion: v1, kind: ConfigMap, metadata: {name: a, namespace: depot}}
        saved {apiVersion: v1, kind: Secret, metadata: {name: b, namespace: depot}}
        $ restore -f DIR --yes cm/a
        > error: the files have cm/a in the namespaces depot, shop; choose one with -n
        > exit status 1
        $ restore -f DIR --yes secret/b cm/b
        > error: the files have no cm/b
        > exit status 1
        $ restore -f DIR --yes secret/b -n shop
        > error: the files have no secret/b in the namespace shop; objects are restored where they were: depot, shop
        > exit status 1
        $ restore -f DIR --yes gadget/b
        > error: the files have no gadget/b
        > exit status 1
        $ restore -f DIR --yes -l app=web
        > error: the files have no object with the labels app=web
        > exit status 1
        $ restore -f DIR --yes -l =
        > error: -l: "=" is not valid; write KEY=VALUE, KEY!=VALUE, KEY in (A,B), KEY or !KEY
        > exit status 1
        $ restore -f DIR --yes secret/b a
        > error: "a" is not TYPE/NAME, as the other objects are
        > exit status 1
        $ restore -f DIR backups/b.yaml --yes
        > error: backups/b.yaml: no such file; check the path
        > exit status 1
        writes
    "#]]);
}

#[test]
fn selection_says_what_else_it_takes() {
    check(&expect![[r#"
        saved {apiVersion: batch/v1, kind: CronJob, metadata: {name: backup, labels: {app: a}, annotations: {meta.helm.sh/release-name: a, meta.helm.sh/release-namespace: shop}}}
        saved {apiVersion: batch/v1, kind: Job, metadata: {name: manual, annotations: {cronjob.kubernetes.io/instantiate: manual}, ownerReferences: [{apiVersion: batch/v1, kind: CronJob, name: backup, uid: old, controller: true}]}}
        saved {apiVersion: batch/v1, kind: Job, metadata: {name: backup-1, ownerReferences: [{apiVersion: batch/v1, kind: CronJob, name: backup, uid: old, controller: true}]}}
        saved {apiVersion: v1, kind: Secret, metadata: {name: sh.helm.release.v1.a.v9}}
        saved {apiVersion: v1, kind: Secret, metadata: {name: sh.helm.release.v1.a.v10}}
        $ restore -f DIR -l app=a --yes
        > Create 2 objects
        >   CronJob   -n shop   backup
        >   Job       -n shop   manual
        >   Warning: cronjob.batch/backup: Helm does not know the release without secret/sh.helm.release.v1.a.v10; restore it too
        >
        > Skip 1 object
        >   job.batch/backup-1: a controller makes new ones
        >
        > Created 2 objects.
        >
        > Warning: cronjob.batch/backup: Helm does not know the release without secret/sh.helm.release.v1.a.v10; restore it too
        > exit status 2
        $ restore -f DIR job backup-1
        > Skip 1 object
        >   job.batch/backup-1: a controller makes new ones; to restore them, add --include-controlled
        >
        > Nothing to do.
        > exit status 0
    "#]]);
}
