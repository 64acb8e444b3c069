//! `-o json`, `--expect` and shell completion.

use expect_test::expect;

use crate::world::check;

#[test]
fn x4_json_output_of_why() {
    check(&expect![[r#"
        deploy/web @shop finalizers=[foreground] deleting
        rs/web-1 @shop owners=[deploy/web*!] finalizers=[example.com/hold] deleting
        cm/child @shop owners=[deploy/web, cm/gone]
        $ why deploy/web -o json
        > {
        >   "causes": [
        >     {
        >       "cause": "Finalizer",
        >       "commands": ["kubectl gc release replicaset.apps/web-1 -n shop --finalizer example.com/hold --kubeconfig=KUBECONFIG"],
        >       "controller": "unknown; nothing shows who has added the finalizer, and no workload was found for it",
        >       "controllerState": "Unknown",
        >       "finalizer": "example.com/hold",
        >       "fix": "find the program that uses this finalizer, and look at its log\nor, if it is gone for good, clean up by hand and remove the finalizer: kubectl gc release replicaset.apps/web-1 -n shop --finalizer example.com/hold --kubeconfig=KUBECONFIG",
        >       "holds": "deployment.apps/web",
        >       "ifRemoved": "whatever the controller would have cleaned up stays",
        >       "objects": [
        >         {"apiVersion":"apps/v1","kind":"ReplicaSet","name":"web-1","namespace":"shop","uid":"7476cf8a-4baa-4dc0-87b3-41d690d7a28a"}
        >       ],
        >       "outlook": "Unknown",
        >       "status": []
        >     }
        >   ],
        >   "isTerminating": true,
        >   "notIncluded": [],
        >   "object": {"apiVersion":"apps/v1","kind":"Deployment","name":"web","namespace":"shop","uid":"6775dc77-0156-4f61-9afc-d44d14cf8bfe"},
        >   "outlook": "Unknown",
        >   "since": "THEN"
        > }
        > exit status 2
        $ why cm/child -o json
        > {
        >   "isTerminating": false,
        >   "notIncluded": [],
        >   "notes": [
        >     {
        >       "cause": "Status",
        >       "controller": "the garbage collector, which may or may not run: there is no Lease kube-system/kube-controller-manager or kube-system/gc-daemon",
        >       "controllerState": "Unknown",
        >       "fix": "if it stays, check that a garbage collector runs: kube-controller-manager or gc-daemon",
        >       "objects": [
        >         {"apiVersion":"v1","kind":"ConfigMap","name":"child","namespace":"shop","uid":"6f9b6dae-6f4c-47a8-aac2-ce17a5794a3b"}
        >       ],
        >       "status": []
        >     }
        >   ],
        >   "object": {"apiVersion":"v1","kind":"ConfigMap","name":"child","namespace":"shop","uid":"6f9b6dae-6f4c-47a8-aac2-ce17a5794a3b"},
        >   "owners": [
        >     {"apiVersion":"apps/v1","exists":true,"kind":"Deployment","name":"web","state":"being deleted; waits for its dependents","uid":"6775dc77-0156-4f61-9afc-d44d14cf8bfe"},
        >     {"apiVersion":"v1","exists":false,"kind":"ConfigMap","name":"gone","state":"gone","uid":"gone"}
        >   ],
        >   "shouldBeDeleted": true
        > }
        > exit status 2
    "#]]);
}

#[test]
fn x4_json_output_of_lists() {
    check(&expect![[r#"
        deploy/web @shop finalizers=[foreground] deleting
        rs/web-1 @shop owners=[deploy/web*!] finalizers=[example.com/hold] deleting
        cm/child @shop owners=[deploy/web, cm/gone]
        $ stuck -o json
        > {
        >   "causes": [
        >     {
        >       "cause": "Finalizer",
        >       "commands": ["kubectl gc release replicaset.apps/web-1 -n shop --finalizer example.com/hold --kubeconfig=KUBECONFIG"],
        >       "controller": "unknown; nothing shows who has added the finalizer, and no workload was found for it",
        >       "controllerState": "Unknown",
        >       "finalizer": "example.com/hold",
        >       "fix": "find the program that uses this finalizer, and look at its log\nor, if it is gone for good, clean up by hand and remove the finalizer: kubectl gc release replicaset.apps/web-1 -n shop --finalizer example.com/hold --kubeconfig=KUBECONFIG",
        >       "holds": "deployment.apps/web -n shop",
        >       "ifRemoved": "whatever the controller would have cleaned up stays",
        >       "objects": [
        >         {"apiVersion":"apps/v1","kind":"ReplicaSet","name":"web-1","namespace":"shop","uid":"7476cf8a-4baa-4dc0-87b3-41d690d7a28a"}
        >       ],
        >       "outlook": "Unknown",
        >       "since": "THEN",
        >       "status": []
        >     }
        >   ],
        >   "count": 2,
        >   "notIncluded": []
        > }
        > exit status 2
        $ orphans -o json
        > {
        >   "notIncluded": [],
        >   "owners": [
        >     {
        >       "dependents": [
        >         {"apiVersion":"v1","kind":"ConfigMap","name":"child","namespace":"shop","uid":"6f9b6dae-6f4c-47a8-aac2-ce17a5794a3b"}
        >       ],
        >       "owner": "configmap/gone -n shop",
        >       "problem": "gone"
        >     },
        >     {
        >       "dependents": [
        >         {"apiVersion":"v1","kind":"ConfigMap","name":"child","namespace":"shop","uid":"6f9b6dae-6f4c-47a8-aac2-ce17a5794a3b"},
        >         {"apiVersion":"apps/v1","kind":"ReplicaSet","name":"web-1","namespace":"shop","uid":"7476cf8a-4baa-4dc0-87b3-41d690d7a28a"}
        >       ],
        >       "owner": "deployment.apps/web -n shop",
        >       "problem": "being deleted; waits for its dependents"
        >     }
        >   ]
        > }
        > exit status 2
    "#]]);
}

#[test]
fn x4_json_output_of_tree() {
    check(&expect![[r#"
        deploy/web @shop finalizers=[foreground] deleting
        rs/web-1 @shop owners=[deploy/web*!] finalizers=[example.com/hold] deleting
        cm/child @shop owners=[deploy/web, cm/gone]
        $ tree rs/web-1 -o json
        > {
        >   "notIncluded": [],
        >   "object": {"apiVersion":"apps/v1","kind":"ReplicaSet","name":"web-1","namespace":"shop","uid":"7476cf8a-4baa-4dc0-87b3-41d690d7a28a"},
        >   "objects": [
        >     {
        >       "apiVersion": "apps/v1",
        >       "exists": true,
        >       "kind": "Deployment",
        >       "name": "web",
        >       "namespace": "shop",
        >       "owners": [],
        >       "uid": "6775dc77-0156-4f61-9afc-d44d14cf8bfe"
        >     },
        >     {
        >       "apiVersion": "apps/v1",
        >       "exists": true,
        >       "kind": "ReplicaSet",
        >       "name": "web-1",
        >       "namespace": "shop",
        >       "owners": ["6775dc77-0156-4f61-9afc-d44d14cf8bfe"],
        >       "uid": "7476cf8a-4baa-4dc0-87b3-41d690d7a28a"
        >     }
        >   ]
        > }
        > exit status 0
    "#]]);
}

#[test]
fn x4_json_output_of_preview() {
    check(&expect![[r#"
        deploy/web @shop finalizers=[foreground] deleting
        rs/web-1 @shop owners=[deploy/web*!] finalizers=[example.com/hold] deleting
        cm/child @shop owners=[deploy/web, cm/gone]
        $ preview delete deploy/web -o json
        > {
        >   "blocked": [],
        >   "deleted": [
        >     {"apiVersion":"v1","kind":"ConfigMap","name":"child","namespace":"shop","uid":"6f9b6dae-6f4c-47a8-aac2-ce17a5794a3b"},
        >     {"apiVersion":"apps/v1","kind":"Deployment","name":"web","namespace":"shop","uid":"6775dc77-0156-4f61-9afc-d44d14cf8bfe"},
        >     {"apiVersion":"apps/v1","kind":"ReplicaSet","name":"web-1","namespace":"shop","uid":"7476cf8a-4baa-4dc0-87b3-41d690d7a28a"}
        >   ],
        >   "destroyed": [],
        >   "digest": "ec56bd8112ab3643",
        >   "finalizers": [
        >     {
        >       "controller": "unknown controller",
        >       "destroys": null,
        >       "finalizer": "example.com/hold",
        >       "health": {"evidence":"nothing shows who has added the finalizer, and no workload was found for it","state":"Unknown"},
        >       "isControllerDeleted": false,
        >       "objects": [
        >         {"apiVersion":"apps/v1","kind":"ReplicaSet","name":"web-1","namespace":"shop","uid":"7476cf8a-4baa-4dc0-87b3-41d690d7a28a"}
        >       ]
        >     }
        >   ],
        >   "leaving": [],
        >   "notIncluded": [],
        >   "protected": [],
        >   "pruned": [],
        >   "released": [],
        >   "stages": [
        >     {
        >       "kind": "Clients",
        >       "objects": [
        >         {"apiVersion":"apps/v1","kind":"Deployment","name":"web","namespace":"shop","uid":"6775dc77-0156-4f61-9afc-d44d14cf8bfe"},
        >         {"apiVersion":"apps/v1","kind":"ReplicaSet","name":"web-1","namespace":"shop","uid":"7476cf8a-4baa-4dc0-87b3-41d690d7a28a"}
        >       ]
        >     }
        >   ],
        >   "stranded": [],
        >   "unchecked": [],
        >   "unknown": [],
        >   "unseen": [
        >     {
        >       "finalizer": "example.com/hold",
        >       "object": {"apiVersion":"apps/v1","kind":"ReplicaSet","name":"web-1","namespace":"shop","uid":"7476cf8a-4baa-4dc0-87b3-41d690d7a28a"}
        >     }
        >   ],
        >   "volumes": null
        > }
        > exit status 0
    "#]]);
}

#[test]
fn x2_expected_plan_has_changed() {
    check(&expect![[r#"
        deploy/web @shop finalizers=[foreground] deleting
        rs/web-1 @shop owners=[deploy/web*!] finalizers=[example.com/hold] deleting
        cm/child @shop owners=[deploy/web, cm/gone]
        $ preview delete cm/child --expect 0123456789abcdef
        > error: the plan has changed; run the command with --dry-run instead of --expect to see it
        > exit status 3
    "#]]);
}

#[test]
fn x5_completion_of_commands_flags_types_and_names() {
    check(&expect![[r#"
        deploy/web @shop finalizers=[foreground] deleting
        rs/web-1 @shop owners=[deploy/web*!] finalizers=[example.com/hold] deleting
        cm/child @shop owners=[deploy/web, cm/gone]
        $ __complete -- pre
        > preview
        > :4
        > exit status 0
        $ __complete -- preview delete --ca
        > --cache-dir
        > --cascade
        > :4
        > exit status 0
        $ __complete -- stuck -n sh
        > shop
        > :4
        > exit status 0
        $ __complete -- why deployments
        > deployments.apps
        > :4
        > exit status 0
        $ __complete -- why -n shop deploy/w
        > deploy/web
        > :4
        > exit status 0
        $ __complete -- why --namespace=other --all deploy/w
        > :4
        > exit status 0
        $ __complete -- why --context=other deploy/w
        > :4
        > exit status 0
        $ __complete -- why -nshop --ignore-not-found deploy w
        > web
        > :4
        > exit status 0
        $ __complete -- release cm/child --finalizer dep
        > :4
        > exit status 0
        $ __complete -- why -f dep
        > :0
        > exit status 0
        $ __complete -- why -n shop deploy w
        > web
        > :4
        > exit status 0
    "#]]);
}
