//! `kubectl gc stuck` and `kubectl gc orphans`.

use std::sync::Mutex;
use std::time::Duration;

use expect_test::expect;
use gc_cli::{Progress, Terminal};
use gc_tests::sim::{Effect, FaultRule};

use crate::world::{check, run, run_on, start};

#[test]
fn x2_stuck_groups_objects_by_what_holds_them() {
    check(&expect![[r#"
        cm/a @shop finalizers=[example.com/hold] deleting
        cm/b @other finalizers=[example.com/hold] deleting
        svc/web @shop finalizers=[service.kubernetes.io/load-balancer-cleanup] deleting
        pvc/data @shop deleting
        uses pod/db-0 @shop data
        cm/living @shop finalizers=[example.com/hold]
        $ stuck
        > Objects that are being deleted: 4
        >
        > Stuck, 3d: Used by pod/db-0 -n shop
        >   Holds   persistentvolumeclaim/data -n shop
        >
        > Unclear, 3d: Finalizer example.com/hold on configmap/a -n shop, configmap/b -n other
        >   Controller   unknown; nothing shows who has added the finalizer, and no workload was found for it
        >
        > Unclear, 3d: Finalizer service.kubernetes.io/load-balancer-cleanup on service/web -n shop
        >   Controller   the cloud controller manager, which may or may not run: no workload is named cloud-controller-manager, but it can run outside of the cluster
        >   Destroys     when the controller finishes: the load balancer, and its address unless that is reserved
        >
        > For the fixes, ask why about a terminating object, or add -o wide.
        > exit status 2
    "#]]);
}

#[test]
fn x2_stuck_without_terminating_objects() {
    check(&expect![[r#"
        cm/a @shop
        $ stuck
        > Objects that are being deleted: 0
        > exit status 0
    "#]]);
}

#[test]
fn x2_orphans_lists_unresolvable_references() {
    check(&expect![[r#"
        cm/owner @shop
        cm/elsewhere @other
        cm/fine @shop owners=[cm/owner]
        cm/a @shop owners=[cm/gone]
        cm/b @shop owners=[cm/gone, cm/owner]
        cm/c @shop owners=[cm/elsewhere]
        $ orphans
        > OWNER                         PROBLEM                                 DEPENDENTS
        > configmap/elsewhere -n shop   invalid: it is in the namespace other   configmap/c -n shop
        > configmap/gone -n shop        gone                                    configmap/a -n shop, configmap/b -n shop
        > exit status 2
    "#]]);
}

#[test]
fn x2_orphans_lists_dependents_of_foreground_deletions() {
    check(&expect![[r#"
        deploy/web @shop finalizers=[foreground] deleting
        rs/web-1 @shop owners=[deploy/web*!]
        $ orphans
        > OWNER                         PROBLEM                                   DEPENDENTS
        > deployment.apps/web -n shop   being deleted; waits for its dependents   replicaset.apps/web-1 -n shop
        > exit status 2
    "#]]);
}

#[test]
fn x2_orphans_in_a_namespace_without_orphans() {
    check(&expect![[r#"
        cm/a @shop
        cm/b @shop owners=[cm/a]
        $ orphans -n shop
        > No missing owners were found.
        > exit status 0
    "#]]);
}

#[test]
fn x3_searching_without_any_permission_fails() {
    check(&expect![[r#"
        cm/a @shop deleting finalizers=[example.com/hold]
        forbidden *?limit=*
        $ stuck
        > error: you may not list these objects in the namespace "shop"; add -n with your own namespace
        > exit status 1
        $ orphans -n shop
        > error: you may not list these objects in the namespace "shop"
        > exit status 1
    "#]]);
}

#[test]
fn x3_searching_fails_if_every_list_fails() {
    let (front, _) = start("cm/a @shop deleting finalizers=[example.com/hold]");
    let message = "etcdserver: no leader".to_owned();
    let effect = Effect::Status { code: 500, reason: "InternalError".into(), message, retry_after_s: None };
    front.with(|server| server.faults.push(FaultRule::new("*/*?limit=*", effect)));
    let output = ["stuck", "jobs"].map(|command| run(&front, command).0).concat();
    expect![[r#"
        error: the API server cannot list these objects: etcdserver: no leader
        exit status 1
        error: the API server cannot list these objects: etcdserver: no leader
        exit status 1
    "#]]
    .assert_eq(&output);
}

#[test]
fn x3_lists_that_fail_are_named() {
    check(&expect![[r#"
        cm/a @shop
        broken configmaps
        forbidden secrets
        $ stuck -A
        > This answer is incomplete, because requests failed for configmaps (conversion webhook for ConfigMap failed)
        >
        > No object that you can see is being deleted.
        >
        > Not included, because you may not list them: secrets
        >
        > Not included, because the API server cannot list them: configmaps
        > exit status 1
    "#]]);
}

#[test]
fn x3_searching_in_a_missing_namespace_fails() {
    check(&expect![[r#"
        cm/a @shop
        $ jobs -n shpo
        > Error from server (NotFound): namespaces "shpo" not found
        > exit status 1
        $ stuck -n shpo
        > Error from server (NotFound): namespaces "shpo" not found
        > exit status 1
    "#]]);
}

#[test]
fn x3_jobs_without_the_permission_to_list_them_fails() {
    check(&expect![[r#"
        cm/a @shop
        forbidden jobs
        $ jobs
        > error: you may not list these objects in the namespace "shop"; add -n with your own namespace
        > exit status 1
    "#]]);
}

#[test]
fn x3_unknown_resource_may_belong_to_a_missing_api() {
    check(&expect![[r#"
        down metrics.k8s.io/v1beta1
        $ tree podmetrics/a
        > error: the server doesn't have a resource type "podmetrics"; these APIs are not available: metrics.k8s.io/v1beta1
        > exit status 1
    "#]]);
}

#[test]
fn x2_owners_in_an_unavailable_api_are_unknown() {
    check(&expect![[r#"
        define Widget widgets.example.com
        widgets/w @shop
        cm/a @shop owners=[widget/w]
        down example.com/v1
        $ orphans
        > This answer is incomplete, because requests failed for example.com/v1 (the API server cannot reach this API)
        >
        > No missing owners were found.
        >
        > Not included, because the API server cannot list them: example.com/v1
        > exit status 1
        $ lint -o json
        > {
        >   "incomplete": [
        >     {"reason":"the API server cannot reach this API","resource":"example.com/v1"}
        >   ],
        >   "notIncluded": ["example.com/v1"],
        >   "problems": []
        > }
        > This answer is incomplete, because requests failed for example.com/v1 (the API server cannot reach this API)
        > exit status 1
        $ preview delete cm/a
        > This answer is incomplete, because requests failed for example.com/v1 (the API server cannot reach this API)
        >
        > DELETED     COUNT   NAMES
        > ConfigMap   1       a
        >
        > Not included, because the API server cannot list them: example.com/v1
        > exit status 1
    "#]]);
}

#[test]
fn x3_a_list_that_is_not_found_is_named() {
    let world = "define Widget widgets.example.com
        cm/a @shop
        stopped namespace-controller
        delete ns/shop";
    let (front, _) = start(world);
    front.with(|server| server.faults.push(FaultRule::new("*/widgets", Effect::PlainNotFound)));
    expect![[r#"
        This answer is incomplete, because requests failed for widgets.example.com (not found: 404)

        Objects that are being deleted: 1

        Unclear, 3d: Not deleted yet: configmap/a -n shop
          Holds        namespace/shop
          Controller   the namespace controller, which may or may not run: there is no Lease kube-system/kube-controller-manager

        For the fixes, ask why about a terminating object, or add -o wide.

        Not included, because the API server cannot list them: widgets.example.com
        exit status 2
        This answer is incomplete, because requests failed for widgets.example.com (not found: 404)

        namespace/shop has been terminating for 3d.

        Not deleted yet: configmap/a
          Holds        namespace/shop
          Controller   the namespace controller, which may or may not run: there is no Lease kube-system/kube-controller-manager
          Fix          see whether the API server refuses the deletion; if it does not, delete the object yourself:
                         kubectl delete --dry-run=server configmap/a -n shop --kubeconfig=KUBECONFIG

        Not included, because the API server cannot list them: widgets.example.com
        exit status 2
    "#]]
    .assert_eq(&["stuck", "why ns/shop"].map(|command| run(&front, command).0).concat());
}

/// `cm/a` is owned by a widget that the user cannot read. `cm/b` has a forged owner reference, with the widget's UID
/// but a different kind and name. `orphans` must report `cm/b`, but not `cm/a`.
#[test]
fn x2_orphans_with_a_forged_uid() {
    check(&expect![[r#"
        define Widget widgets.example.com
        cm/a @shop owners=[widget/w#u]
        cm/b @shop owners=[cm/nope#u]
        forbidden widgets
        forbidden widgets/w
        $ orphans
        > OWNER                    PROBLEM   DEPENDENTS
        > configmap/nope -n shop   gone      configmap/b -n shop
        >
        > Not included, because you may not list them: widgets.example.com
        > exit status 2
    "#]]);
}

#[test]
fn x3_long_scans_show_their_progress() {
    static SHOWN: Mutex<String> = Mutex::new(String::new());
    let (front, _) = start("cm/a @shop\ncm/b @shop");
    let write = |text: &str| SHOWN.lock().unwrap().push_str(text);
    let run = |after| {
        run_on(
            &front,
            "stuck",
            Terminal { progress: Some(Progress { after, write }), ..Terminal::default() },
        );
        std::mem::take(&mut *SHOWN.lock().unwrap())
    };
    let shown = run(Duration::ZERO);
    assert!(shown.starts_with("\rListed ") || shown.starts_with("\rWorking for "), "{shown:?}");
    // The last write clears the line.
    assert!(shown.ends_with(" \r"), "{shown:?}");
    assert_eq!(run(Duration::from_secs(3_600)), "");
}
