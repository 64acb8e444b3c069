//! What a restore does in each situation.

use std::thread;
use std::time::Duration;

use expect_test::expect;
use gc_tests::sim::{Effect, FaultRule, Method, Request, Timestamp};
use serde_json::{Value, json};

use super::{Lab, check};
use crate::world::run_with;

#[test]
fn owners_come_first_and_references_get_new_uids() {
    check(&expect![[r#"
        define Widget widgets.example.com
        widget/a @shop
        cm/config @shop owners=[widget/a!*]
        secret/password @shop owners=[widget/a]
        deploy/web @shop owners=[widget/a*]
        rs/web-1 @shop owners=[deploy/web*]
        pod/web-1-x @shop owners=[rs/web-1*]
        cm/lock @shop owners=[pod/web-1-x]
        dump
        delete ns/shop
        delete crd/widgets.example.com
        $ restore -f DIR/dump.yaml --yes
        > Create 6 objects
        >   CustomResourceDefinition             widgets.example.com
        >   Namespace                            shop
        >   ConfigMap                  -n shop   config
        >   Deployment                 -n shop   web
        >   Secret                     -n shop   password
        >   Widget                     -n shop   a
        >   CustomResourceDefinition, Secret, Widget: saved without field managers; if you use Helm 4 or server-side apply, apply once without changes, or the next apply cannot remove or rename anything
        >   namespace/shop: not saved, so it gets no labels or annotations
        >
        > Skip 3 objects
        >   configmap/lock: owned by a Pod that is skipped
        >   pod/web-1-x, replicaset.apps/web-1: a controller makes new ones
        >
        > Created 6 objects.
        > exit status 0
        writes
        > Post /apis/apiextensions.k8s.io/v1/customresourcedefinitions
        > Post /api/v1/namespaces
        > Post /api/v1/secrets
        > Post /apis/example.com/v1/widgets
        > Post /api/v1/configmaps
        > Post /apis/apps/v1/deployments
        > Patch /api/v1/secrets/password
        show
        > cm/config @shop owners=[widget/a*!]
        > secret/password @shop owners=[widget/a]
        > crd/widgets.example.com
        > deploy/web @shop owners=[widget/a*]
        > widget/a @shop
        get secrets password /metadata/annotations
        > null
        $ restore -f DIR/dump.yaml
        > Already in the cluster: 5 objects
        >
        > Skip 3 objects
        >   configmap/lock: owned by a Pod that is skipped
        >   pod/web-1-x, replicaset.apps/web-1: a controller makes new ones
        >
        > Nothing to do.
        > exit status 0
    "#]]);
}

#[test]
fn pods_precede_and_revisions_follow_their_controller() {
    check(&expect![[r#"
        deploy/web @shop
        rs/web-1 @shop owners=[deploy/web*]
        pod/web-1-x @shop owners=[rs/web-1*]
        dump
        delete ns/shop
        $ restore -f DIR/dump.yaml --yes --include-controlled
        > Create 4 objects
        >   Namespace              shop
        >   Deployment   -n shop   web
        >   Pod          -n shop   web-1-x
        >   ReplicaSet   -n shop   web-1
        >   Deployment: saved without field managers; if you use Helm 4 or server-side apply, apply once without changes, or the next apply cannot remove or rename anything
        >   namespace/shop: not saved, so it gets no labels or annotations
        >
        > Created 4 objects.
        > exit status 0
        writes
        > Post /api/v1/namespaces
        > Post /api/v1/pods
        > Post /apis/apps/v1/deployments
        > Post /apis/apps/v1/replicasets
        > Patch /api/v1/pods/web-1-x
        show
        > po/web-1-x @shop owners=[rs/web-1*]
        > deploy/web @shop
        > rs/web-1 @shop owners=[deploy/web*]
    "#]]);
}

#[test]
fn replica_set_with_own_dependents_is_restored() {
    check(&expect![[r#"
        deploy/web @shop
        rs/web-1 @shop owners=[deploy/web*]
        cm/of-revision @shop owners=[rs/web-1]
        dump
        delete ns/shop
        $ restore -f DIR/dump.yaml --yes -o name
        > configmap/of-revision
        > deployment.apps/web
        > namespace/shop
        > replicaset.apps/web-1
        > exit status 0
        show
        > cm/of-revision @shop owners=[rs/web-1]
        > deploy/web @shop
        > rs/web-1 @shop owners=[deploy/web*]
    "#]]);
}

#[test]
fn no_object_gets_a_dangling_reference() {
    check(&expect![[r#"
        cm/recreated @shop
        cm/doomed @shop owners=[cm/gone]
        failing 403 */secrets/hidden
        saved {apiVersion: v1, kind: ConfigMap, metadata: {name: a, ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: gone, uid: u1}]}}
        saved {apiVersion: v1, kind: ConfigMap, metadata: {name: b, ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: recreated, uid: u2}, {apiVersion: a.io/v1, kind: App, name: app, uid: u3}]}}
        saved {apiVersion: v1, kind: ConfigMap, metadata: {name: c, ownerReferences: [{apiVersion: v1, kind: Secret, name: hidden, uid: u4}]}}
        saved {apiVersion: v1, kind: ConfigMap, metadata: {name: d, ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: doomed, uid: u5}]}}
        saved {apiVersion: rbac.authorization.k8s.io/v1, kind: ClusterRole, metadata: {name: e, ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: a, uid: u6}]}}
        $ restore -f DIR/dump.yaml --yes --timeout 0
        > Create 5 objects
        >   ClusterRole             e
        >   ConfigMap     -n shop   a, b, c and 1 more
        >   configmap/d: waits for the deletion of its owner configmap/doomed
        >   Warning: clusterrole.rbac.authorization.k8s.io/e: without the owner reference to ConfigMap "a", which cannot own this object
        >   Warning: configmap/b: without the owner reference to app.a.io/app, which is neither saved nor in the cluster
        >   Warning: configmap/a: without the owner reference to configmap/gone, which is neither saved nor in the cluster
        >   Warning: configmap/c: without the owner reference to secret/hidden, which you may not read
        >
        > Created 4 objects.
        >
        > Not restored: 1 object
        >   configmap/d: timed out: waits for the deletion of its owner configmap/doomed
        >
        > Warning: clusterrole.rbac.authorization.k8s.io/e: without the owner reference to ConfigMap "a", which cannot own this object
        > Warning: configmap/b: without the owner reference to app.a.io/app, which is neither saved nor in the cluster
        > Warning: configmap/a: without the owner reference to configmap/gone, which is neither saved nor in the cluster
        > Warning: configmap/c: without the owner reference to secret/hidden, which you may not read
        > error: cannot restore 1 object; remove the cause, and run the command again
        > exit status 1
        collect
        show
        > cm/a @shop
        > cm/b @shop owners=[cm/recreated]
        > cm/c @shop
        > cm/recreated @shop
        > clusterrole/e
    "#]]);
}

#[test]
fn cycles_of_owners_are_closed_afterwards() {
    check(&expect![[r#"
        cm/a @shop
        cm/b @shop owners=[cm/a]
        cm/self @shop
        owns cm/b cm/a @shop
        owns cm/self cm/self @shop
        dump
        delete ns/shop
        $ restore -f DIR/dump.yaml --yes -o name
        > configmap/a
        > configmap/b
        > configmap/self
        > namespace/shop
        > exit status 0
        show
        > cm/a @shop owners=[cm/b]
        > cm/b @shop owners=[cm/a]
        > cm/self @shop owners=[cm/self]
    "#]]);
}

#[test]
fn survivors_get_the_new_owner() {
    check(&expect![[r#"
        cm/owner @shop
        cm/other @shop
        cm/shared @shop owners=[cm/owner, cm/other]
        $ delete cm/owner --yes --save DIR/first.yaml -o name
        > configmap/owner
        > Warning: Saved 1 object, and 1 that only loses an owner, in DIR/first.yaml. The file has no Secrets and no data of volumes.
        > Warning: To undo this run: kubectl gc restore -f DIR/first.yaml --kubeconfig=KUBECONFIG
        > Warning: If earlier runs have deleted a part, add their files too.
        > exit status 0
        collect
        $ restore -f DIR/first.yaml --yes
        > Create 1 object
        >   ConfigMap   -n shop   owner
        >
        > Update 1 object
        >   configmap/shared: gets its owner configmap/owner back
        >
        > Created 1 object, and updated 1.
        > exit status 0
        // Now the garbage collector is slower than the restore.
        cm/child @shop owners=[cm/owner]
        $ delete cm/owner --yes --save DIR/second.yaml -o name
        > configmap/child
        > configmap/owner
        > Warning: Saved 2 objects, and 1 that only loses an owner, in DIR/second.yaml. The file has no Secrets and no data of volumes.
        > Warning: To undo this run: kubectl gc restore -f DIR/second.yaml --kubeconfig=KUBECONFIG
        > Warning: If earlier runs have deleted a part, add their files too.
        > exit status 0
        $ restore -f DIR/second.yaml --yes
        > Create 1 object
        >   ConfigMap   -n shop   owner
        >
        > Update 2 objects
        >   configmap/child, configmap/shared: not collected yet; its owner reference gets the new UID of configmap/owner
        >
        > Created 1 object, and updated 2.
        > exit status 0
        collect
        show
        > cm/child @shop owners=[cm/owner]
        > cm/other @shop
        > cm/owner @shop
        > cm/shared @shop owners=[cm/other, cm/owner]
    "#]]);
}

#[test]
fn live_objects_are_not_overwritten() {
    check(&expect![[r#"
        post /api/v1/namespaces/shop/configmaps {metadata: {name: a}, data: {key: new}}
        saved {apiVersion: v1, kind: ConfigMap, metadata: {name: a, uid: old}, data: {key: old}}
        saved {apiVersion: v1, kind: ConfigMap, metadata: {name: b, ownerReferences: [{apiVersion: v1, kind: ConfigMap, name: a, uid: old}]}}
        $ restore -f DIR/dump.yaml --yes
        > Create 1 object
        >   ConfigMap   -n shop   b
        >
        > Already in the cluster: 1 object
        >   Warning: configmap/a: differs from the saved object in data.key, and is not overwritten
        >
        > Created 1 object.
        >
        > Warning: configmap/a: differs from the saved object in data.key, and is not overwritten
        >
        > Created again with other data: configmap/a. To save that, and bring the old data back, add --replace.
        > exit status 2
        get configmaps a /data
        > {"key":"new"}
        show
        > cm/a @shop
        > cm/b @shop owners=[cm/a]
    "#]]);
}

#[test]
fn terminating_object_holds_back_only_its_dependents() {
    check(&expect![[r#"
        cm/a @shop finalizers=[example.com/hold]
        cm/b @shop owners=[cm/a]
        cm/c @shop
        dump
        delete cm/a @shop
        delete cm/b @shop
        delete cm/c @shop
        $ restore -f DIR/dump.yaml --yes --timeout 0
        > Create 3 objects
        >   ConfigMap   -n shop   a, b, c
        >   ConfigMap: saved without field managers; if you use Helm 4 or server-side apply, apply once without changes, or the next apply cannot remove or rename anything
        >   configmap/a: only the object comes back, not what its finalizer example.com/hold may remove outside the cluster; check that it works
        >   configmap/a: waits until the old object of this name is deleted, which has the finalizer example.com/hold; if that does not end, run:
        >     kubectl gc why configmap/a -n shop --kubeconfig=KUBECONFIG
        >
        > Created 1 object.
        >
        > Not restored: 2 objects
        >   configmap/b: needs configmap/a, which is not restored
        >   configmap/a: timed out: waits until the old object of this name is deleted, which has the finalizer example.com/hold; if that does not end, run:
        >     kubectl gc why configmap/a -n shop --kubeconfig=KUBECONFIG
        > error: cannot restore 2 objects; remove the cause, and run the command again
        > exit status 1
        show
        > cm/a @shop finalizers=[example.com/hold] deleting
        > cm/c @shop
    "#]]);
}

#[test]
fn restore_waits_until_the_old_object_is_gone() {
    let lab = Lab::new("cm/a @shop finalizers=[example.com/hold] deleting");
    lab.write("a.json", lab.object("configmaps", "shop", "a").to_string());
    let path = "/api/v1/namespaces/shop/configmaps/a";
    let output = thread::scope(|scope| {
        let restore = scope.spawn(|| lab.run("restore -f DIR/a.json --yes"));
        while !restore.is_finished()
            && lab.front.with(|it| it.requests().filter(|it| it.target == path).count()) < 2
        {
            thread::sleep(Duration::from_millis(10));
        }
        let release = Request::merge_patch(path, &json!({"metadata": {"finalizers": null}}));
        lab.front.with(|server| server.handle(Timestamp::now(), &release));
        restore.join().unwrap()
    });
    assert!(output.contains("saved while being deleted") && output.ends_with("exit status 0\n"), "{output}");
    assert_eq!(lab.front.with(|server| server.show()), "cm/a @shop finalizers=[example.com/hold]\n");
}

#[test]
fn fields_of_the_earlier_life_are_dropped() {
    check(&expect![[r#"
        sa/default @shop
        saved {apiVersion: batch/v1, kind: Job, metadata: {name: running, labels: {controller-uid: u, app: a}}, spec: {selector: {matchLabels: {controller-uid: u}}, template: {metadata: {labels: {batch.kubernetes.io/controller-uid: u}}}}, status: {startTime: "2026-01-01T00:00:00Z"}}
        saved {apiVersion: batch/v1, kind: Job, metadata: {name: done}, spec: {}, status: {conditions: [{type: Complete, status: "True"}]}}
        saved {apiVersion: v1, kind: Pod, metadata: {name: bare, finalizers: [foregroundDeletion], deletionTimestamp: "2026-01-01T00:00:00Z"}, spec: {nodeName: gone, priority: 0}}
        saved {apiVersion: v1, kind: ServiceAccount, metadata: {name: default, uid: u}, imagePullSecrets: [{name: registry}]}
        saved {apiVersion: v1, kind: Secret, type: kubernetes.io/service-account-token, metadata: {name: token, annotations: {kubernetes.io/service-account.name: default, kubernetes.io/service-account.uid: u}}, data: {token: dA==}}
        saved {apiVersion: v1, kind: Secret, type: kubernetes.io/service-account-token, metadata: {name: lost, annotations: {kubernetes.io/service-account.name: gone}}}
        saved {apiVersion: v1, kind: ConfigMap, metadata: {name: kube-root-ca.crt}}
        saved {apiVersion: v1, kind: Event, metadata: {name: event}}
        $ restore -f DIR/dump.yaml --yes
        > Create 3 objects
        >   Job      -n shop   running
        >   Pod      -n shop   bare
        >   Secret   -n shop   token
        >   secret/token: gets a new token
        >   job.batch/running: runs again from the beginning
        >   pod/bare: saved while being deleted
        >
        > Update 1 object
        >   serviceaccount/default: a controller made it; gets the saved settings
        >
        > Skip 4 objects
        >   job.batch/done: finished; to run them again, add --include-finished
        >   event/event: only a record of the past
        >   configmap/kube-root-ca.crt: a controller makes new ones
        >   Warning: secret/lost: Kubernetes would delete the token, because serviceaccount/gone is gone
        >
        > Created 3 objects, and updated 1.
        >
        > Warning: secret/lost: Kubernetes would delete the token, because serviceaccount/gone is gone
        > exit status 2
        get jobs.batch running /metadata/labels /spec/selector /spec/template
        > {"app":"a"}
        > null
        > {"metadata":{"labels":{}}}
        get pods bare /metadata/finalizers /spec/nodeName /spec/priority
        > null
        > null
        > null
        get secrets token /metadata/annotations /data/token
        > {"kubernetes.io/service-account.name":"default"}
        > null
        get serviceaccounts default /imagePullSecrets
        > [{"name":"registry"}]
        $ restore -f DIR/dump.yaml --yes --include-finished -o name
        > job.batch/done
        > Warning: secret/lost: Kubernetes would delete the token, because serviceaccount/gone is gone
        > exit status 2
    "#]]);
}

#[test]
fn claims_take_only_their_own_retained_volumes() {
    check(&expect![[r#"
        post /api/v1/persistentvolumes {metadata: {name: retained}, spec: {persistentVolumeReclaimPolicy: Retain, claimRef: {namespace: shop, name: data-db-0, uid: old}}}
        post /api/v1/persistentvolumes {metadata: {name: taken}, spec: {persistentVolumeReclaimPolicy: Retain, claimRef: {namespace: other, name: b, uid: other}}}
        post /api/v1/persistentvolumes {metadata: {name: doomed}, spec: {persistentVolumeReclaimPolicy: Delete, claimRef: {namespace: shop, name: c, uid: old}}}
        saved {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: data-db-0, annotations: {pv.kubernetes.io/bind-completed: "yes"}}, spec: {volumeName: retained}}
        saved {apiVersion: apps/v1, kind: StatefulSet, metadata: {name: db}, spec: {volumeClaimTemplates: [{metadata: {name: data}}]}}
        $ restore -f DIR/dump.yaml --yes
        > Create 2 objects
        >   PersistentVolumeClaim   -n shop   data-db-0
        >   StatefulSet             -n shop   db
        >   persistentvolumeclaim/data-db-0: bound to persistentvolume/retained again
        >
        > Created 2 objects. Restored 1 claim with its old volume.
        > exit status 0
        writes
        > Patch /api/v1/persistentvolumes/retained
        > Post /api/v1/persistentvolumeclaims
        > Post /apis/apps/v1/statefulsets
        get persistentvolumes retained /spec/claimRef
        > {"name":"data-db-0","namespace":"shop"}
        get persistentvolumeclaims data-db-0 /spec/volumeName /metadata/annotations
        > "retained"
        > null
        saved {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: b}, spec: {volumeName: taken}}
        saved {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: c}, spec: {volumeName: doomed}}
        saved {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: d}, spec: {volumeName: destroyed}, status: {phase: Bound}}
        saved {apiVersion: v1, kind: PersistentVolume, metadata: {name: destroyed}, spec: {persistentVolumeReclaimPolicy: Delete, claimRef: {namespace: shop, name: d, uid: old}}}
        saved {apiVersion: v1, kind: PersistentVolumeClaim, metadata: {name: e}, spec: {volumeName: saved}}
        saved {apiVersion: v1, kind: PersistentVolume, metadata: {name: saved}, spec: {persistentVolumeReclaimPolicy: Retain, claimRef: {namespace: shop, name: e, uid: old}}}
        $ restore -f DIR/dump.yaml --yes
        > The data of persistentvolumeclaim/c -n shop will be destroyed with it.
        > Retained persistentvolume/doomed.
        > Create 5 objects
        >   PersistentVolume                  saved
        >   PersistentVolumeClaim   -n shop   b, c, d and 1 more
        >   persistentvolumeclaim/c: bound to persistentvolume/doomed again
        >   persistentvolumeclaim/e: bound to persistentvolume/saved again
        >   Warning: persistentvolumeclaim/d: gets a new volume without the old data: persistentvolume/destroyed is gone
        >   Warning: persistentvolumeclaim/b: gets a new volume without the old data: persistentvolume/taken belongs to the claim other/b
        >
        > Already in the cluster: 2 objects
        >
        > Skip 1 object
        >   Warning: persistentvolume/destroyed: the reclaim policy destroys the data when the claim is deleted
        >
        > Created 5 objects. Restored 2 claims with their old volumes.
        >   persistentvolume/destroyed: the reclaim policy destroys the data when the claim is deleted
        >
        > Warning: persistentvolumeclaim/b: gets a new volume without the old data: persistentvolume/taken belongs to the claim other/b
        >
        > The old disks stay retained. When you have checked the data, finish the rescue:
        >   kubectl gc undo --finish -n shop --kubeconfig=KUBECONFIG
        >
        > Lost: persistentvolumeclaim/d: gets a new volume without the old data: persistentvolume/destroyed is gone
        > exit status 2
        get persistentvolumes taken /spec/claimRef
        > {"name":"b","namespace":"other","uid":"other"}
        get persistentvolumes doomed /spec/claimRef
        > {"name":"c","namespace":"shop"}
        get persistentvolumes saved /spec/claimRef
        > {"name":"e","namespace":"shop"}
        get persistentvolumeclaims b /spec/volumeName
        > null
        get persistentvolumeclaims e /spec/volumeName
        > "saved"
    "#]]);
}

#[test]
fn flag_turns_the_status_off_and_on() {
    check(&expect![[r#"
        define Widget widgets.example.com
        saved {apiVersion: example.com/v1, kind: Widget, metadata: {name: a}, status: {id: 1}}
        $ restore -f DIR/dump.yaml --yes -o name --include-status=false
        > widget.example.com/a
        > exit status 0
        saved {apiVersion: example.com/v1, kind: Widget, metadata: {name: b}, status: {id: 2}}
        $ restore -f DIR/dump.yaml --yes -o name --include-status
        > widget.example.com/b
        > Warning: widget.example.com/a: differs from the saved object in status.id, and is not overwritten
        > exit status 2
        get widgets.example.com a /status
        > null
        get widgets.example.com b /status /metadata/annotations/kubectl-gc~1restore-unfinished
        > {"id":2}
        > null
    "#]]);
}

#[test]
fn failure_stops_only_the_objects_that_need_it() {
    check(&expect![[r#"
        failing 422 */secrets
        saved {apiVersion: a.io/v1, kind: App, metadata: {name: app, namespace: shop}}
        saved {apiVersion: v1, kind: ConfigMap, metadata: {name: a, ownerReferences: [{apiVersion: a.io/v1, kind: App, name: app, uid: u}]}}
        saved {apiVersion: v1, kind: Secret, metadata: {name: b}}
        saved {apiVersion: v1, kind: ConfigMap, metadata: {name: c}}
        $ restore -f DIR/dump.yaml --dry-run
        > Create 2 objects
        >   ConfigMap   -n shop   c
        >   Secret      -n shop   b
        >
        > Cannot restore 2 objects
        >   configmap/a: needs app.a.io/app, which is not restored
        >   app.a.io/app: the server has no kind App in a.io/v1; install its definition first
        >
        > The server's check has changed this part of the plan:
        >
        > Cannot restore 1 object
        >   secret/b: error 422
        >
        > To make exactly this change, replace --dry-run with --expect DIGEST
        > error: cannot restore 3 objects; remove the cause, and run the command again
        > exit status 1
        show
        $ restore -f DIR/dump.yaml --yes
        > Create 2 objects
        >   ConfigMap   -n shop   c
        >   Secret      -n shop   b
        >
        > Cannot restore 2 objects
        >   configmap/a: needs app.a.io/app, which is not restored
        >   app.a.io/app: the server has no kind App in a.io/v1; install its definition first
        >
        > Created 1 object.
        >
        > Not restored: 3 objects
        >   configmap/a: needs app.a.io/app, which is not restored
        >   secret/b: error 422
        >   app.a.io/app: the server has no kind App in a.io/v1; install its definition first
        > error: cannot restore 3 objects; remove the cause, and run the command again
        > exit status 1
    "#]]);
}

fn refuse(lab: &Lab, path: &str, code: u16, message: &str, times: u32) {
    let effect =
        Effect::Status { code, reason: "Failure".into(), message: message.into(), retry_after_s: None };
    lab.front.with(|server| {
        server.faults.push(FaultRule::new(path, effect).for_method(Method::Post).times(times));
    });
}

#[test]
fn webhook_that_is_not_ready_is_tried_again() {
    let lab = Lab::new("ns/shop");
    lab.write("a.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}}");
    refuse(&lab, "*/configmaps", 500, "failed calling webhook: no endpoints available", 2);
    assert!(lab.run("restore -f DIR --yes").ends_with("Created 1 object.\nexit status 0\n"));
    assert_eq!(lab.writes().len(), 3);
}

#[test]
fn change_during_the_question_is_noticed() {
    /// Creates the object while the user thinks.
    struct Slow<'a>(&'a Lab, &'a [u8]);
    impl std::io::Read for Slow<'_> {
        fn read(&mut self, buffer: &mut [u8]) -> std::io::Result<usize> {
            self.0.front.with(|server| server.load(Timestamp::now(), "cm/a @shop")).unwrap();
            self.1.read(buffer)
        }
    }
    let lab = Lab::new("ns/shop");
    lab.write("a.yaml", "{apiVersion: v1, kind: ConfigMap, metadata: {name: a}, data: {key: saved}}");
    let args = format!("restore -f {}", lab.directory.path().display());
    let (output, _) = run_with(&lab.front, &args, Some(&mut std::io::BufReader::new(Slow(&lab, b"y\n"))));
    expect![[r#"
        Create 1 object
          ConfigMap   -n shop   a

        Do you want to restore 1 object in CLUSTER? [y/N] 
        Created 0 objects. The cluster has made 1 object again.

        Warning: configmap/a: differs from the saved object in data.key, and is not overwritten
        exit status 2
    "#]]
    .assert_eq(&output);
    assert_eq!(lab.object("configmaps", "shop", "a")["data"], Value::Null);
}

#[test]
fn nothing_changes_without_consent() {
    let lab = Lab::new("ns/shop");
    let config_map = |value: &str| {
        format!("{{apiVersion: v1, kind: ConfigMap, metadata: {{name: a}}, data: {{k: {value}}}}}")
    };
    lab.write("a.yaml", config_map("first"));
    assert!(lab.run("restore -f DIR").ends_with("add --yes\nexit status 3\n"));
    let args = format!("restore -f {}", lab.directory.path().display());
    assert!(run_with(&lab.front, &args, Some(&mut &b"n\n"[..])).0.ends_with("exit status 3\n"));
    let plan = run_with(&lab.front, &format!("{args} --dry-run=client -o json"), None).1;
    let mut plan: Value = serde_json::from_str(&plan).unwrap();
    let confirmed = format!("restore -f DIR --yes --expect {}", plan["digest"].take().as_str().unwrap());
    expect![[r#"{"digest":null,"existing":[],"failed":[],"notIncluded":[],"objects":[{"action":"Create","apiVersion":"v1","kind":"ConfigMap","name":"a","namespace":"shop","remarks":[]}],"skipped":[]}"#]].assert_eq(&plan.to_string());
    lab.write("a.yaml", config_map("second"));
    assert!(lab.run(&confirmed).contains("the plan has changed"));
    assert_eq!(lab.writes(), [""; 0]);
    lab.write("a.yaml", config_map("first"));
    assert!(lab.run(&confirmed).ends_with("Created 1 object.\nexit status 0\n"));
}
