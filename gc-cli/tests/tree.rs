//! `kubectl gc tree`.

use expect_test::expect;

use crate::world::{check, run_reading, start};

#[test]
fn x2_tree_shows_owners_and_dependents() {
    check(&expect![[r#"
        deploy/web @shop
        rs/web-1 @shop owners=[deploy/web*!] finalizers=[example.com/hold] deleting
        rs/web-2 @shop owners=[deploy/web*!]
        pod/web-1-a @shop owners=[rs/web-1*!]
        pod/web-2-a @shop owners=[rs/web-2*!]
        pod/web-2-b @shop owners=[rs/web-2*!, cm/gone]
        $ tree rs/web-2
        > NAME                                     STATUS    AGE
        > deployment.apps/web                                3d
        > └─ replicaset.apps/web-2 (this object)             3d
        >    ├─ pod/web-2-a                        Pending   3d
        >    └─ pod/web-2-b                        Pending   3d
        > exit status 0
    "#]]);
}

#[test]
fn x2_tree_shows_ancestors_above_cluster_scoped_owners() {
    check(&expect![[r#"
        node/top
        node/mid owners=[node/top]
        node/low owners=[node/mid]
        cm/child @shop owners=[node/low]
        $ tree cm/child
        > NAME                                     STATUS   AGE
        > node/top                                          3d
        > └─ node/mid                                       3d
        >    └─ node/low                                    3d
        >       └─ configmap/child (this object)            3d
        > exit status 0
    "#]]);
}

#[test]
fn x2_tree_groups_equal_dependents_and_ends_cycles() {
    let pods: String = (10..90).map(|i| format!("pod/web-{i} @shop owners=[rs/web*!]\n")).collect();
    let world = format!(
        "rs/web @shop\n{pods}cm/a @shop owners=[rs/web]\ncm/b @shop owners=[cm/a]\ncm/c @shop owners=[cm/a, cm/b]"
    );
    expect![[r#"
        NAME                        STATUS    AGE
        replicaset.apps/web                   3d
        ├─ configmap/a                        3d
        │  ├─ configmap/b                     3d
        │  │  └─ configmap/c                  3d
        │  └─ configmap/c                     3d
        └─ pod/web-10 and 79 more   Pending   3d
        exit status 0
    "#]]
    .assert_eq(&run_reading(&start(&world), "tree rs/web"));
}

#[test]
fn x2_tree_of_objects_that_own_each_other() {
    check(&expect![[r#"
        cm/a @shop
        cm/b @shop owners=[cm/a]
        owns cm/b cm/a @shop
        $ tree cm/b
        > NAME                            STATUS   AGE
        > configmap/b (this object)                3d
        > └─ configmap/a                           3d
        >    └─ configmap/b (see above)            3d
        > exit status 0
        ---
        cm/a @shop
        cm/b @shop owners=[cm/a]
        owns cm/b cm/a @shop
        cm/root @shop
        cm/c @shop owners=[cm/b, cm/root]
        $ tree cm/c
        > NAME                            STATUS   AGE
        > configmap/root                           3d
        > └─ configmap/c (this object)             3d
        > configmap/a                              3d
        > └─ configmap/b                           3d
        >    ├─ configmap/a (see above)            3d
        >    └─ configmap/c                        3d
        > exit status 0
    "#]]);
}
