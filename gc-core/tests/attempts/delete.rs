//! Attempts to delete, as transcripts of requests, replies and outcomes.

use std::time::Duration;

use expect_test::expect;
use gc_api::{Finding, Outcome, Reply, Status, Target, Why};
use gc_graph::{Coordinate, Uid};

use super::world::{World, check};

#[test]
fn d1_deleted_and_terminating_items_cost_no_request() {
    check(expect![[r#"
        attempt x
        > = has left the graph
        ---
        graph cm/child @ns uid=c owners=[cm/owner#o] deleting
        attempt c
        > = is already being deleted
    "#]]);
}

#[test]
fn d4_item_without_owners_costs_no_request() {
    check(expect![[r#"
        both cm/child @ns uid=c
        attempt c
        > = has no owners
    "#]]);
}

#[test]
fn d17_item_with_existing_owner_costs_no_request() {
    check(expect![[r#"
        both cm/owner @ns uid=o
        both node/n uid=n
        both cm/child @ns uid=c owners=[cm/owner#o! node/n#n]
        attempt c
        > = has an existing owner
    "#]]);
}

#[test]
fn d2_live_object_overrides_the_graph() {
    check(expect![[r#"
        // The reference was removed after the last watch event.
        graph cm/child @ns uid=c owners=[cm/owner#o]
        live cm/child @ns uid=c rv=2
        attempt c
        > read ns/child -> c v2; = has no owners
    "#]]);
}

#[test]
fn d2_kubernetes_114603_new_owner_reference_prevents_deletion() {
    check(expect![[r#"
        graph cm/child @ns uid=c rv=10 owners=[cm/gone#g]
        live cm/child @ns uid=c rv=10 owners=[cm/gone#g]
        live cm/new @ns uid=n
        after #2 live cm/child @ns uid=c rv=11 owners=[cm/new#n]
        attempt c
        > read ns/child -> c v10; read ns/gone -> 404; delete ns/child c v10 Background -> 409; read ns/child -> c v11
        > read ns/new -> n v1; = has an existing owner
    "#]]);
}

#[test]
fn d5_d10_dependent_of_absent_owner_is_deleted() {
    check(expect![[r#"
        both cm/child @ns uid=c rv=7 owners=[cm/owner#o!]
        attempt c
        > read ns/child -> c v7; read ns/owner -> 404; delete ns/child c v7 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn d5_recreated_owner_counts_as_absent() {
    check(expect![[r#"
        both cm/child @ns uid=c owners=[cm/owner#o]
        live cm/owner @ns uid=o2
        attempt c
        > read ns/child -> c v1; read ns/owner -> o2 v1; delete ns/child c v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn d5_an_absent_owner_is_read_once() {
    check(expect![[r#"
        both cm/a @ns uid=a owners=[cm/owner#o]
        both cm/b @ns uid=b owners=[cm/owner#o]
        attempt a
        > read ns/a -> a v1; read ns/owner -> 404; delete ns/a a v1 Background -> ok; = deleted (Background)
        attempt b
        > read ns/b -> b v1; delete ns/b b v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn d5_kubernetes_65200_absence_applies_to_one_namespace_only() {
    for order in [["bad", "good"], ["good", "bad"]] {
        let mut world = World::new(
            "live cm/owner @a uid=o
             both cm/good @a uid=good owners=[cm/owner#o]
             both cm/bad  @b uid=bad  owners=[cm/owner#o]",
        );
        let ends: Vec<String> = order.iter().map(|uid| format!("{uid}: {}", world.attempt(uid))).collect();
        assert!(ends.contains(&"good: has an existing owner".to_owned()), "{ends:?}");
        assert!(ends.contains(&"bad: deleted (Background)".to_owned()), "{ends:?}");
    }
}

#[test]
fn d5_kubernetes_54940_cluster_scoped_owner_is_read_without_namespace() {
    check(expect![[r#"
        live node/n uid=n
        both cm/child @ns uid=c owners=[node/n#n]
        attempt c
        > read ns/child -> c v1; read nodes n -> n v1; = has an existing owner
    "#]]);
}

#[test]
fn d6_cluster_scoped_item_with_namespaced_owner_stays() {
    check(expect![[r#"
        both node/n uid=n owners=[cm/owner#o]
        attempt n
        > read nodes n -> n v1
        > = names an owner that can never be resolved (a namespaced kind without a namespace, or an impossible name)
        ---
        // The virtual owner is not read either: without a namespace, the URL would not identify the ConfigMap.
        graph node/n uid=n owners=[cm/owner#o]
        attempt o
        > = ConfigMap.v1 owner (o) cannot be read
    "#]]);
}

#[test]
fn d6_item_with_impossible_owner_name_stays() {
    // The last name is too long for an HTTP request.
    for name in ["..", "a%2Fb", &"n".repeat(70_000)] {
        let mut world = World::new(&format!("both cm/child @ns uid=c owners=[cm/{name}#o]"));
        assert_eq!(world.attempt("c"), Outcome::Forget(Why::UnresolvableOwner));
        assert!(matches!(world.attempt("o"), Outcome::Found(Finding::Impossible(_))));
        let read = format!("read ns/{name} ");
        assert!(!world.transcript().contains(&read), "{name} must not become part of a path");
    }
}

#[test]
fn d6_unresolvable_reference_does_not_affect_other_dependents() {
    check(expect![[r#"
        // kubernetes/kubernetes#98040: a cluster-scoped dependent gives the virtual owner no namespace. The real owner
        // in namespace `a` must not count as absent because of this.
        graph node/n uid=n owners=[cm/owner#o]
        both cm/good @a uid=good owners=[cm/owner#o]
        live cm/owner @a uid=o
        attempt o
        > = ConfigMap.v1 owner (o) cannot be read
        attempt good
        > read a/good -> good v1; read a/owner -> o v1
        > = will be tried again: its owner exists, but no watch has shown it yet
    "#]]);
}

/// The owner's kind is not served. After the attempt for the virtual owner, both dependents count as waiting for that
/// kind. The attempt for `a` must not count `a` a second time.
#[test]
fn r2b_dependents_of_an_unserved_owner_are_counted() {
    let mut world =
        World::new("both cm/a @ns uid=a owners=[late/o#o]\nboth cm/b @ns uid=b owners=[late/o#o]");
    for attempt in ["o", "a"] {
        world.attempt(attempt);
        let awaited = world.state.awaited_kinds(9).into_iter().map(|(kind, objects)| (kind, objects.len()));
        assert_eq!(Vec::from_iter(awaited), [("Late.late.example.com/v1".to_owned(), 2)]);
    }
}

#[test]
fn d7_d17_items_wait_until_their_kind_is_served() {
    check(expect![[r#"
        both cm/child @ns uid=c owners=[late/owner#o]
        attempt c
        > read ns/child -> c v1; = waits until the kind Late of late.example.com/v1 is served
        attempt o
        > = waits until the kind Late of late.example.com/v1 is served
        counts
        > absent owners 0, unconfirmed reads 0, virtual nodes 1, waiting items 2, awaited kinds 1
        discovery of everything
        effects
        > AttemptToDelete(Uid("c")); AttemptToDelete(Uid("o"))
        counts
        > absent owners 0, unconfirmed reads 0, virtual nodes 1, waiting items 0, awaited kinds 0
    "#]]);
}

#[test]
fn d8_dangling_and_waiting_references_share_one_patch() {
    check(expect![[r#"
        live cm/solid @ns uid=s
        live cm/waits @ns uid=w finalizers=[foregroundDeletion] deleting
        both cm/child @ns uid=c rv=3 owners=[cm/solid#s cm/gone#g cm/waits#w!]
        attempt c
        > read ns/child -> c v3; read ns/solid -> s v1; read ns/gone -> 404; read ns/waits -> w v1
        > read ns/solid -> s v1
        > patch ns/child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"g"},{"$patch":"delete","uid":"w"}],"resourceVersion":"3","uid":"c"}} -> c v3'
        > = stays; 2 owner references removed
    "#]]);
}

#[test]
fn d8_references_of_custom_resources_are_removed() {
    check(expect![[r#"
        both cm/solid @ns uid=s
        both w/one @ns uid=1 rv=3 owners=[cm/solid#s* cm/gone#g!]
        both w/two @ns uid=2 rv=4 owners=[cm/gone#g cm/solid#s!]
        attempt 1
        > read widgets.example.com ns/one -> 1 v3; read ns/gone -> 404
        > patch widgets.example.com ns/one {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"g"}],"resourceVersion":"3","uid":"1"}} -> 415
        > read widgets.example.com ns/one -> 1 v3
        > patch widgets.example.com ns/one 1 v3 remove ownerReferences/1 -> 1 v3'; = stays; 1 owner references removed
        attempt 2
        > read widgets.example.com ns/two -> 2 v4
        > patch widgets.example.com ns/two 2 v4 remove ownerReferences/0 -> 2 v4'; = stays; 1 owner references removed
    "#]]);
}

#[test]
fn d8_references_sharing_a_uid_are_removed_individually() {
    check(expect![[r#"
        both cm/solid @ns uid=s
        both cm/child @ns uid=c rv=3 owners=[cm/solid#s cm/wrong#s]
        attempt c
        > read ns/child -> c v3; read ns/wrong -> 404; patch ns/child c v3 remove ownerReferences/1 -> c v3'
        > = stays; 1 owner references removed
    "#]]);
}

#[test]
fn d8_concurrently_corrected_reference_is_kept() {
    check(expect![[r#"
        both cm/solid @ns uid=s
        both cm/other @ns uid=o
        both cm/child @ns uid=c rv=3 owners=[cm/solid#s cm/gone#g]
        after #2 live cm/child @ns uid=c rv=4 owners=[cm/solid#s cm/other#o]
        attempt c
        > read ns/child -> c v3; read ns/gone -> 404
        > patch ns/child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"g"}],"resourceVersion":"3","uid":"c"}} -> 409
        > read ns/child -> c v4; = has an existing owner
    "#]]);
}

#[test]
fn d9_item_with_dependents_is_deleted_in_foreground() {
    check(expect![[r#"
        live cm/owner @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/child @ns uid=c rv=3 owners=[cm/owner#o!]
        both cm/grandchild @ns uid=g owners=[cm/child#c!]
        attempt c
        > read ns/child -> c v3; read ns/owner -> o v1; delete ns/child c v3 Foreground -> ok; = deleted (Foreground)
    "#]]);
}

/// Owner `a` is read in foreground deletion. While the attempt reads the other owner, a second DELETE changes the
/// policy of `a` to Background. The dependent must stay, because `a` still exists and no longer waits for it.
#[test]
fn d5_owner_that_stops_waiting_keeps_its_dependent() {
    check(expect![[r#"
        both cm/a @ns uid=a finalizers=[foregroundDeletion x] deleting
        both cm/child @ns uid=c owners=[cm/a#a cm/absent#b]
        after #3 both cm/a @ns uid=a rv=2 finalizers=[x] deleting
        after #3 later 1
        attempt c
        > read ns/child -> c v1; read ns/a -> a v1; read ns/absent -> 404
        > = will be tried again: an owner has left foreground deletion since it was read
    "#]]);
}

/// `bait` refers to `middle` from another namespace, so the attempt must ignore `bait`. The reference from `middle` to
/// `top` must stay blocking. Otherwise a tenant could make somebody else's owner disappear before its dependents.
#[test]
fn d9_dependent_in_another_namespace_unblocks_nothing() {
    check(expect![[r#"
        both cm/top @ns uid=t finalizers=[foregroundDeletion] deleting
        both cm/middle @ns uid=m owners=[cm/top#t!]
        both cm/bait @tenant uid=b owners=[cm/middle#m!] finalizers=[foregroundDeletion] deleting
        attempt m
        > read ns/middle -> m v1; read ns/top -> t v1; delete ns/middle m v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn d9_kubernetes_50047_cycle_is_unblocked_before_deletion() {
    check(expect![[r#"
        live cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/c#c!]
        graph cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/c#c!]
        both cm/b @ns uid=b owners=[cm/a#a!]
        both cm/c @ns uid=c rv=3 owners=[cm/a#a! cm/b#b]
        gone cm/b @ns uid=b
        attempt c
        > read ns/c -> c v3; read ns/a -> a v1
        > patch ns/c {"metadata":{"ownerReferences":[{"blockOwnerDeletion":false,"uid":"a"}],"resourceVersion":"3","uid":"c"}} -> c v3'
        > read ns/a -> a v1; delete ns/c c v3' Foreground -> ok; = deleted (Foreground)
        ---
        live w/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[w/c#c!]
        graph w/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[w/c#c!]
        both w/c @ns uid=c rv=3 owners=[w/a#a!*]
        attempt c
        > read widgets.example.com ns/c -> c v3; read widgets.example.com ns/a -> a v1
        > patch widgets.example.com ns/c {"metadata":{"ownerReferences":[{"blockOwnerDeletion":false,"uid":"a"}],"resourceVersion":"3","uid":"c"}} -> 415
        > read widgets.example.com ns/c -> c v3; read widgets.example.com ns/a -> a v1
        > patch widgets.example.com ns/c c v3 replace ownerReferences/0/blockOwnerDeletion=false -> c v3'
        > read widgets.example.com ns/a -> a v1; delete widgets.example.com ns/c c v3' Foreground -> ok
        > = deleted (Foreground)
    "#]]);
}

#[test]
fn d10_propagation_policy_follows_the_finalizers() {
    for (finalizers, policy) in [
        ("", "Background"),
        ("orphan", "Orphan"),
        ("foregroundDeletion", "Foreground"),
        ("foregroundDeletion,orphan", "Orphan"),
        ("other", "Background"),
    ] {
        let mut world = World::new(&format!("both cm/c @ns uid=c owners=[cm/o#o] finalizers=[{finalizers}]"));
        assert_eq!(world.attempt("c").to_string(), format!("deleted ({policy})"), "{finalizers}");
    }
}

#[test]
fn d11_busy_object_is_deleted_at_its_latest_version() {
    check(expect![[r#"
        both cm/c @ns uid=c rv=1 owners=[cm/o#o]
        after #2 live cm/c @ns uid=c rv=2 owners=[cm/o#o]
        after #4 live cm/c @ns uid=c rv=3 owners=[cm/o#o] finalizers=[orphan]
        attempt c
        > read ns/c -> c v1; read ns/o -> 404; delete ns/c c v1 Background -> 409; read ns/c -> c v2
        > delete ns/c c v2 Background -> 409; read ns/c -> c v3; delete ns/c c v3 Orphan -> ok; = deleted (Orphan)
    "#]]);
}

#[test]
fn d11_ten_conflicts_end_the_attempt() {
    let mut script = "both cm/c @ns uid=c rv=0 owners=[cm/o#o]\n".to_owned();
    for i in 1..30 {
        script.push_str(&format!("after #{} live cm/c @ns uid=c rv={i} owners=[cm/o#o]\n", i * 2));
    }
    let mut world = World::new(&script);
    let end = world.attempt("c");
    assert_eq!(world.transcript().matches("delete ").count(), 10);
    expect!["will be tried again: configmaps ns/c not deleted: another client keeps changing it"]
        .assert_eq(&end.to_string());
}

#[test]
fn d11_object_recreated_after_conflict_is_left_alone() {
    check(expect![[r#"
        both cm/c @ns uid=c rv=1 owners=[cm/o#o]
        after #2 live cm/c @ns uid=c2 rv=2
        attempt c
        > read ns/c -> c v1; read ns/o -> 404; delete ns/c c v1 Background -> 409; read ns/c -> c2 v2
        > = will be tried again in 2000 ms: a read did not find configmaps ns/c, but no watch has shown its deletion
    "#]]);
}

#[test]
fn d11_no_delete_without_resource_version() {
    check(expect![[r#"
        both cm/child @ns uid=c owners=[cm/gone#g]
        after #2 live cm/child @ns uid=c rv= owners=[cm/gone#g]
        attempt c
        > read ns/child -> c v1; read ns/gone -> 404; delete ns/child c v1 Background -> 409; read ns/child -> c v
        > = will be tried again: configmaps ns/child was read without a resourceVersion, so it is not changed
    "#]]);
}

#[test]
fn d14_existing_virtual_item_is_retried() {
    check(expect![[r#"
        graph cm/c @ns uid=c owners=[cm/o#o]
        live cm/o @ns uid=o
        attempt o
        > read ns/o -> o v1; = will be tried again: it exists, but no watch has shown it yet
    "#]]);
}

#[test]
fn g9_kubernetes_56121_absent_virtual_item_is_virtually_deleted() {
    check(expect![[r#"
        graph cm/c @ns uid=c owners=[cm/o#o]
        attempt o
        > read ns/o -> 404; = ConfigMap.v1 ns/o (o) does not exist
        apply
        effects
        > AttemptToDelete(Uid("c"))
        counts
        > absent owners 1, unconfirmed reads 0, virtual nodes 0, waiting items 0, awaited kinds 0
    "#]]);
}

#[test]
fn d16_only_404_naming_the_object_proves_absence() {
    for (reply, kubernetes) in [
        ("plain 404", "openshift#14646, kubernetes#104342"),
        ("503", "kubernetes#58577"),
        ("403", "stashed#343"),
        ("422", "an answer that does not fit"),
    ] {
        let mut world = World::new(&format!("both cm/c @ns uid=c owners=[cm/o#o]\n#2 {reply}"));
        let end = world.attempt("c");
        assert!(matches!(end, Outcome::Retry(_)), "{kubernetes}: {end}");
        assert!(!world.transcript().contains("delete "), "{kubernetes}");
        assert_eq!(world.state.absent_len(), 0, "{kubernetes}");
    }
}

#[test]
fn d16_kubernetes_98471_owner_in_the_graph_needs_a_second_404() {
    check(expect![[r#"
        // According to the graph, the owner exists and is in foreground deletion, so it has to be read.
        graph cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/c @ns uid=c owners=[cm/o#o]
        attempt c
        > read ns/c -> c v1; read ns/o -> 404
        > = will be tried again in 2000 ms: a read did not find owner ConfigMap.v1 ns/o (o); another read must confirm this
        later 0.5
        attempt c
        > read ns/c -> c v1; read ns/o -> 404
        > = will be tried again in 2000 ms: a read did not find owner ConfigMap.v1 ns/o (o); another read must confirm this
        // A second read after a delay confirms the first one. The watch is behind.
        later 2
        attempt c
        > read ns/c -> c v1; read ns/o -> 404; delete ns/c c v1 Background -> ok; = deleted (Background)
        counts
        > absent owners 1, unconfirmed reads 1, virtual nodes 0, waiting items 0, awaited kinds 0
    "#]]);
}

#[test]
fn d16_kubernetes_104342_single_404_does_not_prove_absence() {
    let mut world = World::new(
        "graph cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
         both cm/c @ns uid=c owners=[cm/o#o]",
    );
    assert!(matches!(world.attempt("c"), Outcome::RetryAfter(..)));
    assert_eq!(world.state.absence_unconfirmed_total(), 0, "the watch may still show the deletion");
    // The owner existed the whole time.
    world.now += Duration::from_secs(2);
    world.line("live cm/o @ns uid=o");
    assert_eq!(world.attempt("c").to_string(), "has an existing owner");
    assert_eq!(world.state.absence_unconfirmed_total(), 1);
}

#[test]
fn d16_item_in_the_graph_needs_a_second_404() {
    check(expect![[r#"
        graph cm/c @ns uid=c owners=[cm/o#o]
        live cm/o @ns uid=o
        attempt c
        > read ns/c -> 404
        > = will be tried again in 2000 ms: a read did not find configmaps ns/c, but no watch has shown its deletion
        later 3
        attempt c
        > read ns/c -> 404; = ConfigMap.v1 ns/c (c) does not exist
    "#]]);
}

#[test]
fn d3_blocking_dependents_are_queued_without_a_request() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/1 @ns uid=1 owners=[cm/o#o!]
        both cm/2 @ns uid=2 owners=[cm/o#o!] deleting
        both cm/3 @ns uid=3 owners=[cm/o#o]
        attempt o
        > = waits for 1 blocking dependents
        effects
        > AttemptToDelete(Uid("1"))
        gone cm/1 @ns uid=1
        attempt o
        > = waits for blocking dependents that are being deleted
    "#]]);
}

/// Found by exhaustive search of small clusters. Unless the cycle is broken, objects in foreground deletion that block
/// each other would deadlock.
#[test]
fn d3_cycle_of_blocking_references_is_broken() {
    check(expect![[r#"
        both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/c#c!]
        both cm/b @ns uid=b finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]
        both cm/c @ns uid=c rv=3 finalizers=[foregroundDeletion] deleting owners=[cm/x#x! cm/b#b!]
        both cm/x @ns uid=x finalizers=[foregroundDeletion] deleting
        attempt c
        > read ns/c -> c v3
        > patch ns/c {"metadata":{"ownerReferences":[{"blockOwnerDeletion":false,"uid":"b"}],"resourceVersion":"3","uid":"c"}} -> c v3'
        > = was in a blocking cycle; 1 owner references made non-blocking
        ---
        // On the server, the reference from `c` to `b` is already non-blocking, so no patch is needed.
        both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/c#c!]
        both cm/b @ns uid=b finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]
        both cm/c @ns uid=c rv=3 finalizers=[foregroundDeletion] deleting owners=[cm/x#x! cm/b#b!]
        both cm/x @ns uid=x finalizers=[foregroundDeletion] deleting
        live cm/c @ns uid=c rv=4 finalizers=[foregroundDeletion] deleting owners=[cm/x#x! cm/b#b]
        attempt c
        > read ns/c -> c v4; = waits for blocking dependents that are being deleted
        ---
        // On the server, `c` was deleted again with the Orphan policy, so it no longer waits for dependents.
        both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/c#c!]
        both cm/b @ns uid=b finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]
        both cm/c @ns uid=c rv=3 finalizers=[foregroundDeletion] deleting owners=[cm/x#x! cm/b#b!]
        both cm/x @ns uid=x finalizers=[foregroundDeletion] deleting
        live cm/c @ns uid=c rv=4 finalizers=[orphan] deleting owners=[cm/x#x! cm/b#b!]
        attempt c
        > read ns/c -> c v4
        > = will be tried again: owner references of configmaps ns/c not changed: its foreground deletion has ended, but no watch has shown that
        ---
        // `x` owns an object in the cycle and waits for it, but is not in the cycle itself.
        both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/c#c!]
        both cm/b @ns uid=b finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]
        both cm/c @ns uid=c rv=3 finalizers=[foregroundDeletion] deleting owners=[cm/x#x! cm/b#b!]
        both cm/x @ns uid=x finalizers=[foregroundDeletion] deleting
        attempt x
        > = waits for blocking dependents that are being deleted
        ---
        both w/a @ns uid=a rv=3 finalizers=[foregroundDeletion] deleting owners=[w/a#a!*]
        #4 conflict
        attempt a
        > read widgets.example.com ns/a -> a v3
        > patch widgets.example.com ns/a {"metadata":{"ownerReferences":[{"blockOwnerDeletion":false,"uid":"a"}],"resourceVersion":"3","uid":"a"}} -> 415
        > read widgets.example.com ns/a -> a v3
        > patch widgets.example.com ns/a a v3 replace ownerReferences/0/blockOwnerDeletion=false -> 409
        > read widgets.example.com ns/a -> a v3
        > patch widgets.example.com ns/a a v3 replace ownerReferences/0/blockOwnerDeletion=false -> a v3'
        > = was in a blocking cycle; 1 owner references made non-blocking
    "#]]);
}

#[test]
fn d3_non_blocking_reference_does_not_close_a_cycle() {
    check(expect![[r#"
        both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/b#b]
        both cm/b @ns uid=b finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]
        both cm/c @ns uid=c finalizers=[hold] deleting owners=[cm/b#b!]
        attempt a
        > = waits for blocking dependents that are being deleted
        ---
        both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting owners=[cm/b#b]
        both cm/b @ns uid=b finalizers=[foregroundDeletion] deleting owners=[cm/a#a!]
        both cm/c @ns uid=c finalizers=[hold] deleting owners=[cm/b#b!]
        attempt b
        > = waits for blocking dependents that are being deleted
    "#]]);
}

#[test]
fn d3_d13_finalizer_removal_keeps_the_other_finalizers() {
    check(expect![[r#"
        both cm/o @ns uid=o rv=5 finalizers=[b,foregroundDeletion,a] deleting
        both cm/3 @ns uid=3 owners=[cm/o#o]
        attempt o
        > read ns/o -> o v5; patch ns/o o v5 remove finalizers/1 -> o v5'; = finalizer foregroundDeletion removed
    "#]]);
}

#[test]
fn d13_conflict_and_unconfirmed_404_are_retried() {
    check(expect![[r#"
        both cm/o @ns uid=o rv=5 finalizers=[foregroundDeletion] deleting
        #2 conflict
        after #3 dead cm/o @ns
        attempt o
        > read ns/o -> o v5; patch ns/o o v5 remove finalizers/0 -> 409; read ns/o -> o v5
        > patch ns/o o v5 remove finalizers/0 -> 404; read ns/o -> 404
        > = will be tried again in 2000 ms: a read did not find configmaps ns/o, but no watch has shown its deletion
    "#]]);
}

#[test]
fn d13_recreated_object_keeps_its_finalizers() {
    check(expect![[r#"
        graph cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
        live cm/o @ns uid=o2 finalizers=[foregroundDeletion] deleting
        attempt o
        > read ns/o -> o2 v1; = is gone
    "#]]);
}

#[test]
fn d13_finalizer_is_removed_only_during_deletion() {
    check(expect![[r#"
        graph cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
        live cm/o @ns uid=o finalizers=[foregroundDeletion]
        attempt o
        > read ns/o -> o v1; = finalizer foregroundDeletion removed
    "#]]);
}

#[test]
fn d3_new_blocking_dependent_keeps_the_finalizer() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
        after #1 graph cm/1 @ns uid=1 owners=[cm/o#o!]
        attempt o
        > read ns/o -> o v1; = will be tried again: a new dependent appeared
    "#]]);
}

#[test]
fn kubernetes_131307_late_dependent_of_orphaned_owner_stays() {
    check(expect![[r#"
        // The owner was deleted with Orphan and is gone. Its dependent is observed only afterwards.
        graph cm/o @ns uid=o finalizers=[orphan] deleting
        gone cm/o @ns uid=o
        both cm/late @ns uid=l rv=9 owners=[cm/o#o! cm/gone#g]
        attempt l
        > read ns/late -> l v9; read ns/gone -> 404
        > patch ns/late {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"},{"$patch":"delete","uid":"g"}],"resourceVersion":"9","uid":"l"}} -> l v9'
        > = stays; 2 owner references removed
    "#]]);
}

#[test]
fn kubernetes_131307_late_dependent_of_cluster_scoped_owner_stays() {
    check(expect![[r#"
        graph node/o uid=o finalizers=[orphan] deleting
        gone node/o uid=o
        both cm/late @ns uid=l rv=9 owners=[node/o#o]
        attempt l
        > read ns/late -> l v9
        > patch ns/late {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"9","uid":"l"}} -> l v9'
        > = stays; 1 owner references removed
    "#]]);
}

/// Found by simulation. A dependent that is observed late must be orphaned even if its reference uses another API
/// version of the owner.
#[test]
fn kubernetes_131307_late_dependent_may_name_another_version() {
    check(expect![[r#"
        graph w/o @ns uid=o finalizers=[orphan] deleting
        gone w/o @ns uid=o
        both cm/late @ns uid=l rv=9 owners=[v0/o#o]
        attempt l
        > read ns/late -> l v9
        > patch ns/late {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"9","uid":"l"}} -> l v9'
        > = stays; 1 owner references removed
    "#]]);
}

/// Found by simulation. While the owner is read, its watch reports that it was deleted with the Orphan policy. The
/// dependent must not be deleted.
#[test]
fn kubernetes_131307_orphaning_seen_during_the_read_counts() {
    check(expect![[r#"
        both cm/c @ns uid=c rv=9 owners=[cm/o#o]
        after #2 graph cm/o @ns uid=o finalizers=[orphan] deleting
        after #2 gone cm/o @ns uid=o
        attempt c
        > read ns/c -> c v9; read ns/o -> 404
        > patch ns/c {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"9","uid":"c"}} -> c v9'
        > = stays; 1 owner references removed
    "#]]);
}

/// The attempt has decided to delete the dependent when a watch reports that the owner was deleted with the Orphan
/// policy. The dependent must stay. The event arrives while the attempt rereads the dependent after a conflict (first
/// case), or while it sets `blockOwnerDeletion: false` to break a possible cycle (second case).
#[test]
fn kubernetes_131307_orphaning_seen_after_the_decision_counts() {
    check(expect![[r#"
        both cm/c @ns uid=c rv=9 owners=[cm/o#o]
        #3 conflict
        after #3 live cm/c @ns uid=c rv=10 owners=[cm/o#o]
        after #4 graph cm/o @ns uid=o finalizers=[orphan] deleting
        after #4 gone cm/o @ns uid=o
        attempt c
        > read ns/c -> c v9; read ns/o -> 404; delete ns/c c v9 Background -> 409; read ns/c -> c v10
        > patch ns/c {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"10","uid":"c"}} -> c v10'
        > = stays; 1 owner references removed
        ---
        both cm/c @ns uid=c rv=9 owners=[cm/o#o! cm/w#w!]
        both cm/w @ns uid=w finalizers=[foregroundDeletion] deleting
        both cm/d @ns uid=d owners=[cm/c#c] finalizers=[foregroundDeletion] deleting
        after #4 graph cm/o @ns uid=o finalizers=[orphan] deleting
        after #4 gone cm/o @ns uid=o
        attempt c
        > read ns/c -> c v9; read ns/o -> 404; read ns/w -> w v1
        > patch ns/c {"metadata":{"ownerReferences":[{"blockOwnerDeletion":false,"uid":"o"},{"blockOwnerDeletion":false,"uid":"w"}],"resourceVersion":"9","uid":"c"}} -> c v9'
        > read ns/w -> w v1
        > patch ns/c {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"},{"$patch":"delete","uid":"w"}],"resourceVersion":"9'","uid":"c"}} -> c v9''
        > = stays; 2 owner references removed
    "#]]);
}

/// Found by simulation. A user deleted the owner with Orphan, then with Foreground, and then with Orphan again. The
/// worker removed the finalizer in the last of these states. The stale watch still reports the Foreground state, which
/// must not override the Orphan policy.
#[test]
fn kubernetes_131307_stale_watch_event_does_not_undo_orphaning() {
    check(expect![[r#"
        graph cm/o @ns uid=o rv=10 finalizers=[orphan] deleting
        live cm/o @ns uid=o rv=30 finalizers=[orphan] deleting
        orphan o
        > read ns/o -> o v30; patch ns/o o v30 remove finalizers/0 -> o v30'; = finalizer orphan removed
        graph cm/o @ns uid=o rv=20 finalizers=[foregroundDeletion] deleting
        gone cm/o @ns uid=o rv=31 finalizers=[foregroundDeletion] deleting
        both cm/late @ns uid=l rv=9 owners=[cm/o#o!]
        attempt l
        > read ns/late -> l v9
        > patch ns/late {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"9","uid":"l"}} -> l v9'
        > = stays; 1 owner references removed
    "#]]);
}

/// Found by simulation. An owner deleted with Orphan was blocked by another finalizer. A user then deleted it with
/// Foreground, and a restore from a backup undid the second deletion. The Orphan policy must apply again.
#[test]
fn kubernetes_131307_s7_restore_brings_back_the_orphaned_state() {
    check(expect![[r#"
        both cm/o @ns uid=o rv=10 finalizers=[orphan,x] deleting
        graph cm/c @ns uid=c rv=9 owners=[cm/o#o!]
        orphan o
        > patch ns/c {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"9","uid":"c"}} -> 404
        > read ns/c -> 404
        > - c: will be tried again in 2000 ms: a read did not find configmaps ns/c, but no watch has shown its deletion
        > = will be tried again in 2000 ms: a read did not find configmaps ns/c, but no watch has shown its deletion
        graph cm/o @ns uid=o rv=20 finalizers=[foregroundDeletion,x] deleting
        restored
        graph cm/o @ns uid=o rv=11 finalizers=[x] deleting
        both cm/c @ns uid=c rv=9 owners=[cm/o#o!]
        gone cm/o @ns uid=o rv=12 finalizers=[x] deleting
        attempt c
        > read ns/c -> c v9
        > patch ns/c {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"9","uid":"c"}} -> c v9'
        > = stays; 1 owner references removed
    "#]]);
}

#[test]
fn foreground_deletion_replaces_orphaning() {
    check(expect![[r#"
        graph cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/c @ns uid=c owners=[cm/o#o!]
        attempt c
        > read ns/c -> c v1; read ns/o -> o v1; delete ns/c c v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn s7_restore_ends_a_running_attempt() {
    check(expect![[r#"
        both cm/c @ns uid=c owners=[cm/o#o]
        after #2 restored
        attempt c
        > read ns/c -> c v1; read ns/o -> 404
        > = will be tried again: the server was restored from a backup: earlier reads no longer count
        counts
        > absent owners 0, unconfirmed reads 0, virtual nodes 1, waiting items 0, awaited kinds 0
    "#]]);
}

#[test]
fn s7_observed_owner_is_no_longer_absent() {
    check(expect![[r#"
        both cm/c @ns uid=c owners=[cm/o#o]
        live cm/o @ns uid=o
        graph cm/o @ns uid=o
        gone cm/o @ns uid=o
        counts
        > absent owners 1, unconfirmed reads 0, virtual nodes 0, waiting items 0, awaited kinds 0
        graph cm/o @ns uid=o
        counts
        > absent owners 0, unconfirmed reads 0, virtual nodes 0, waiting items 0, awaited kinds 0
        attempt c
        > = has an existing owner
    "#]]);
}

#[test]
fn d16_response_without_uid_proves_nothing() {
    // For example, a proxy answers with its login page as JSON, or an aggregated server does not set UIDs.
    for (what, uid, expected) in [
        ("live cm/owner @ns", "c", "read ns/child -> c v1\nread ns/owner ->  v1\n"),
        ("live cm/owner @ns", "o", "read ns/owner ->  v1\n"),
    ] {
        let world = format!("both cm/child @ns uid=c owners=[cm/owner#o]\n{what}");
        let mut world = World::new(&world);
        let outcome = world.attempt(uid);
        assert!(matches!(outcome, Outcome::Retry(_)), "{outcome}");
        assert!(world.transcript().starts_with(expected));
    }
}

#[test]
fn d12_thousands_of_references_are_removed_by_one_patch() {
    for absent in [10, 5_000] {
        let owners: Vec<String> = (0..absent).map(|i| format!("cm/gone-{i}#g{i}")).collect();
        let mut world = World::new(&format!(
            "both cm/owner @ns uid=o
             both cm/child @ns uid=c owners=[cm/owner#o {}]",
            owners.join(" ")
        ));
        for i in 0..absent {
            world.line(&format!("gone cm/gone-{i} @ns uid=g{i}"));
        }
        let end = world.attempt("c");
        assert_eq!(end, Outcome::Forget(Why::ReferencesRemoved(absent)));
        assert_eq!(world.transcript().matches("patch ns/").count(), 1, "{absent}");
    }
}

#[test]
fn d12_no_patch_without_resource_version() {
    check(expect![[r#"
        both cm/child @ns uid=c owners=[cm/solid#s cm/gone#g]
        live cm/child @ns uid=c rv= owners=[cm/solid#s cm/gone#g]
        live cm/solid @ns uid=s
        attempt c
        > read ns/child -> c v
        > = will be tried again: configmaps ns/child was read without a resourceVersion, so it is not changed
    "#]]);
}

#[test]
fn d13_no_finalizer_removal_without_resource_version() {
    check(expect![[r#"
        both cm/o @ns uid=o rv= finalizers=[foregroundDeletion] deleting
        attempt o
        > read ns/o -> o v
        > = will be tried again: finalizer foregroundDeletion of configmaps ns/o not removed: it was read without a version
    "#]]);
}

#[test]
fn g5b_d17_waiting_item_is_queued_after_version_change() {
    let mut world = World::new("graph old/item @ns uid=i owners=[cm/gone#g]");
    world.attempt("i");
    world.effects();
    world.line("graph w/item @ns uid=i rv=1 owners=[cm/gone#g]");
    world.repeat_discovery();
    expect![[r#"AttemptToDelete(Uid("i"))"#]].assert_eq(&world.effects());
    world.repeat_discovery();
    assert_eq!((world.effects(), world.state.waiting_for_kind_len()), (String::new(), (0, 0)));
}

#[test]
fn d17_item_waits_while_a_reference_needs_the_kind() {
    let mut world = World::new("both cm/child @ns uid=c owners=[old/owner#o]");
    world.attempt("c");
    world.attempt("o");
    world.effects();
    world.repeat_discovery();
    assert_eq!((world.effects(), world.state.waiting_for_kind_len()), (String::new(), (2, 1)));
}

#[test]
fn s7_owner_found_by_a_read_is_not_absent() {
    check(expect![[r#"
        // The server was restored from a backup, but its resourceVersions did not decrease (etcd's `--bump-revision`).
        graph cm/owner @ns uid=o
        graph cm/first @ns uid=f owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        both cm/child @ns uid=c owners=[cm/owner#o]
        live cm/owner @ns uid=o
        attempt o
        > read ns/owner -> o v1; = will be tried again: it exists, but no watch has shown it yet
        attempt c
        > read ns/child -> c v1; read ns/owner -> o v1; = has an existing owner
    "#]]);
}

#[test]
fn s7_expired_proof_is_read_again() {
    // The server was restored from a backup, and no watch has noticed it yet.
    let world = "
        both cm/owner @ns uid=o
        both cm/first @ns uid=f owners=[cm/owner#o]
        both cm/child @ns uid=c owners=[cm/owner#o]
        gone cm/owner @ns uid=o";
    let mut world = World::new(world);
    world.attempt("f");
    world.now += gc_api::PROOF_AGE_MAX + Duration::from_millis(1);
    world.attempt("c");
    expect![[r#"
        read ns/first -> f v1
        delete ns/first f v1 Background -> ok
        = deleted (Background)
        read ns/child -> c v1
        read ns/owner -> o v1
        = has an existing owner
    "#]]
    .assert_eq(&world.transcript());
}

#[test]
fn s7_proof_is_valid_until_its_maximum_age() {
    let mut world = World::new(
        "both cm/child @ns uid=c owners=[cm/owner#o]
         both cm/other @ns uid=d owners=[cm/owner#o]",
    );
    world.attempt("c");
    world.now += gc_api::PROOF_AGE_MAX;
    world.attempt("d");
    assert_eq!(world.transcript().matches("read ns/owner").count(), 1);
}

#[test]
fn d6_unresolvable_coordinates_are_not_cached_as_absent() {
    for (namespace, remembered) in [("", 0), ("ns", 1)] {
        let mut world = World::new("both cm/child @ns uid=c owners=[cm/owner#o]");
        let absent = Coordinate {
            kind: "ConfigMap".into(),
            api_version: "v1".into(),
            namespace: namespace.into(),
            name: "owner".into(),
            uid: Uid::new("o"),
        };
        world.state.apply(&Finding::Absent(absent.clone(), world.state.evidence()), &mut world.effects);
        assert_eq!(world.state.absent_len(), remembered);
    }
}

#[test]
fn d5_kubernetes_54940_virtual_cluster_scoped_owner_is_read_without_namespace() {
    check(expect![[r#"
        both cm/child @ns uid=c owners=[node/n#n]
        live node/n uid=n
        attempt n
        > read nodes n -> n v1; = will be tried again: it exists, but no watch has shown it yet
    "#]]);
}

#[test]
fn d5_absent_cluster_scoped_owner_is_read_once() {
    let mut world = World::new(
        "both cm/child @a uid=c owners=[node/gone#g]
         both cm/child @b uid=d owners=[node/gone#g]",
    );
    world.attempt("c");
    world.attempt("d");
    assert_eq!(world.transcript().matches("read nodes gone").count(), 1);
}

#[test]
fn d16_only_404_naming_the_item_proves_absence() {
    for answer in ["plain 404", "503", "403", "conflict", "422"] {
        for item in ["o", "c"] {
            let mut world = World::new(&format!(
                "graph cm/child @ns uid=c owners=[cm/owner#o]\n#1 {answer}\n#2 {answer}"
            ));
            for _ in 0..2 {
                let outcome = world.attempt(item);
                assert!(matches!(outcome, Outcome::Retry(_)), "{answer}: {outcome}");
                world.now += Duration::from_secs(10);
            }
        }
    }
}

#[test]
fn d9_references_sharing_a_uid_are_unblocked_together() {
    check(expect![[r#"
        both cm/w @ns uid=w finalizers=[foregroundDeletion] deleting
        both cm/child @ns uid=c owners=[cm/w#w! cm/other#w!]
        both cm/below @ns uid=b owners=[cm/child#c!] finalizers=[foregroundDeletion] deleting
        attempt c
        > read ns/child -> c v1; read ns/w -> w v1; read ns/other -> 404
        > patch ns/child c v1 replace ownerReferences/1/blockOwnerDeletion=false replace ownerReferences/0/blockOwnerDeletion=false -> c v1'
        > read ns/w -> w v1; delete ns/child c v1' Foreground -> ok; = deleted (Foreground)
    "#]]);
}

#[test]
fn s7_restore_voids_cached_and_stored_proofs() {
    check(expect![[r#"
        both cm/owner @ns uid=o
        both cm/child @ns uid=c owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        counts
        > absent owners 1, unconfirmed reads 0, virtual nodes 0, waiting items 0, awaited kinds 0
        restored
        effects
        > AttemptToDelete(Uid("o"))
        counts
        > absent owners 0, unconfirmed reads 0, virtual nodes 1, waiting items 0, awaited kinds 0
        attempt c
        > read ns/child -> c v1; read ns/owner -> o v1; = has an existing owner
    "#]]);
}

#[test]
fn d1_terminating_live_object_is_left_alone() {
    check(expect![[r#"
        graph cm/child @ns uid=c owners=[cm/gone#g]
        live cm/child @ns uid=c rv=2 owners=[cm/gone#g] deleting
        attempt c
        > read ns/child -> c v2; = is already being deleted
        ---
        both cm/child @ns uid=c owners=[cm/gone#g]
        after #2 live cm/child @ns uid=c rv=2 owners=[cm/gone#g] deleting
        attempt c
        > read ns/child -> c v1; read ns/gone -> 404; delete ns/child c v1 Background -> 409; read ns/child -> c v2
        > = is already being deleted
    "#]]);
}

#[test]
fn d16_kubernetes_104342_incomplete_404_status_proves_nothing() {
    let deployments = crate::resource("apps", "deployments", "Deployment");
    let target = Target { resource: deployments.into(), namespace: "ns".into(), name: "web".into() };
    let fits = Status {
        code: 404,
        is_status: true,
        reason: "NotFound".into(),
        name: "web".into(),
        kind: "deployments".into(),
        ..Status::default()
    };
    let proves = |change: &dyn Fn(&mut Status)| {
        let mut status = fits.clone();
        change(&mut status);
        Reply::from_error(&target, &status.into()) == Reply::NotFound { proof: true }
    };
    assert!(proves(&|_| {}));
    assert!(proves(&|status| status.kind = "Deployment".into()), "some servers name the kind");
    assert!(!proves(&|status| status.is_status = false));
    assert!(!proves(&|status| status.reason = "Gone".into()));
    assert!(!proves(&|status| status.name = "other".into()));
    // The 404 may refer to an object of another kind with the same name, which a webhook or an aggregated server tried
    // to read.
    assert!(!proves(&|status| status.kind = "secrets".into()));
    assert!(!proves(&|status| status.kind.clear()));
    assert!(!proves(&|status| status.code = 410) && !proves(&|status| status.code = 403));
}

#[test]
fn d11_conflict_rereads_waiting_owners() {
    check(expect![[r#"
        both cm/w @ns uid=w finalizers=[foregroundDeletion] deleting
        both cm/child @ns uid=c owners=[cm/w#w!]
        after #2 live cm/child @ns uid=c rv=2 owners=[cm/w#w!]
        after #3 live cm/w @ns uid=w finalizers=[orphan] deleting
        attempt c
        > read ns/child -> c v1; read ns/w -> w v1; delete ns/child c v1 Background -> 409; read ns/child -> c v2
        > read ns/w -> w v1; = has an existing owner
    "#]]);
}

/// Found by simulation. Two dependents, blocked by a finalizer, refer to a missing owner by different coordinates.
/// Once both coordinates are known to be absent, neither may be read again while the dependents wait.
#[test]
fn g9_d17_virtual_node_with_only_absent_coordinates_is_removed() {
    let mut world = World::new(
        "graph cm/a @ns uid=a owners=[cm/o#o] finalizers=[x] deleting
         graph cm/b @ns uid=b owners=[cm/p#o] finalizers=[x] deleting",
    );
    for (end, asks_on) in
        [("ConfigMap.v1 ns/o (o) does not exist", true), ("ConfigMap.v1 ns/p (o) does not exist", false)]
    {
        world.effects();
        let outcome = world.attempt("o");
        assert_eq!(outcome.to_string(), end);
        let Outcome::Found(Finding::Absent(coordinate, evidence)) = outcome else { panic!("{outcome}") };
        world.state.apply(&Finding::Absent(coordinate.clone(), evidence), &mut world.effects);
        let shown = world.effects();
        assert_eq!(shown.contains("RateLimited"), asks_on, "{shown}");
    }
    assert_eq!(world.state.graph().virtual_len(), 0);
}

/// Found by simulation. Cluster-scoped dependents refer to an owner of a namespaced kind by several names, none of
/// which can be read. The virtual node must not be requeued, because no attempt can succeed.
#[test]
fn d6_d17_virtual_node_with_only_impossible_coordinates_stays_idle() {
    check(expect![[r#"
        graph node/a uid=a owners=[cm/o#o]
        graph node/b uid=b owners=[cm/p#o]
        attempt o
        > = ConfigMap.v1 o (o) cannot be read
        apply
        effects
        counts
        > absent owners 0, unconfirmed reads 0, virtual nodes 1, waiting items 0, awaited kinds 0
    "#]]);
}

#[test]
fn d6_d17_virtual_node_with_one_impossible_coordinate_stays_idle() {
    check(expect![[r#"
        graph node/a uid=a owners=[cm/o#o]
        attempt o
        > = ConfigMap.v1 o (o) cannot be read
        apply
        effects
    "#]]);
}

/// Of the owner's three coordinates, only the one with a namespace is valid. The others must be skipped.
#[test]
fn d6_d17_impossible_coordinates_are_skipped() {
    check(expect![[r#"
        graph node/a uid=a owners=[cm/o#o]
        graph node/b uid=b owners=[cm/p#o]
        graph cm/c @ns uid=c owners=[cm/q#o] finalizers=[x] deleting
        attempt o
        > = ConfigMap.v1 o (o) cannot be read
        apply
        effects
        > AttemptToDeleteRateLimited(Uid("o"))
        attempt o
        > read ns/q -> 404; = ConfigMap.v1 ns/q (o) does not exist
        apply
        effects
        > AttemptToDelete(Uid("c"))
        counts
        > absent owners 1, unconfirmed reads 0, virtual nodes 1, waiting items 0, awaited kinds 0
        // A dependent that appears after the owner was found absent must be queued too.
        graph cm/e @ns uid=e owners=[cm/q#o]
        effects
        > AttemptToDelete(Uid("e"))
    "#]]);
}

/// Found by simulation. Two dependents refer to an owner that no watch has shown, one by an unserved kind and one by
/// the correct kind. The owner's virtual node must not wait for the unserved kind, or it would miss the owner's
/// deletion.
#[test]
fn d7_g9_unserved_kind_is_skipped_for_alternative_coordinates() {
    check(expect![[r#"
        graph cm/a @ns uid=a owners=[late/o#o]
        both cm/b @ns uid=b owners=[w/o#o]
        live w/o @ns uid=o
        attempt o
        > = Late.late.example.com/v1 ns/o (o) cannot be read
        apply
        effects
        > AttemptToDeleteRateLimited(Uid("o"))
        attempt o
        > read widgets.example.com ns/o -> o v1; = will be tried again: it exists, but no watch has shown it yet
    "#]]);
}

/// Creates a virtual owner that one dependent refers to by an unserved kind, and another by a served kind. Runs an
/// attempt for the owner, but does not apply its `Finding::Impossible`. Returns the world and the finding's coordinate,
/// which has the unserved kind.
fn owner_with_unserved_and_served_kind() -> (World, Coordinate) {
    let mut world = World::new(
        "graph cm/a @ns uid=a owners=[late/o#o]
         graph cm/b @ns uid=b owners=[w/o#o]",
    );
    let Outcome::Found(Finding::Impossible(late)) = world.attempt("o") else {
        panic!("another can be asked for")
    };
    (world, late)
}

/// Found by simulation. An attempt finds that a virtual owner cannot be read under an unserved kind. Before this
/// finding is applied, the only dependent that uses a served kind is deleted, so the owner must wait for the unserved
/// kind.
#[test]
fn d7_g9_unserved_kind_is_awaited_if_alternative_disappears() {
    let (mut world, late) = owner_with_unserved_and_served_kind();
    world.line("gone cm/b @ns uid=b");
    world.effects();
    world.state.apply(&Finding::Impossible(late.clone()), &mut world.effects);
    assert_eq!(world.effects(), r#"AttemptToDeleteRateLimited(Uid("o"))"#);
    let Outcome::WaitForKind { kind, .. } = world.attempt("o") else { panic!("nothing else is left") };
    assert_eq!(kind, "Late");
    world.effects();
    world.serve_everything();
    assert_eq!(world.effects(), r#"AttemptToDelete(Uid("o"))"#);
}

/// Two dependents refer to one owner, by a served and by an unserved kind. Once the owner is found absent under the
/// served kind, its virtual node must wait for the unserved kind instead of being requeued in a loop.
#[test]
fn d7_g9_unserved_kind_is_awaited_if_alternatives_are_absent() {
    let (mut world, late) = owner_with_unserved_and_served_kind();
    world.state.apply(&Finding::Impossible(late.clone()), &mut world.effects);
    world.effects();
    world.state.apply(&Finding::Impossible(late.clone()), &mut world.effects);
    assert_eq!(world.effects(), "", "the node has another coordinate now, so the finding is stale");
    let Outcome::Found(Finding::Absent(absent, evidence)) = world.attempt("o") else {
        panic!("it is absent")
    };
    world.effects();
    world.state.apply(&Finding::Absent(absent.clone(), evidence), &mut world.effects);
    assert_eq!(
        world.effects(),
        "AttemptToDelete(Uid(\"b\"))\n\
         AttemptToDeleteRateLimited(Uid(\"o\"))"
    );
    let Outcome::WaitForKind { kind, .. } = world.attempt("o") else { panic!("nothing else is left") };
    assert_eq!(kind, "Late");
}

/// If the owner is observed before the attempt's finding is applied, the finding must not requeue it.
#[test]
fn d7_g9_observed_owner_is_not_queued_again() {
    let (mut world, late) = owner_with_unserved_and_served_kind();
    world.line("graph late/o @ns uid=o");
    world.effects();
    world.state.apply(&Finding::Impossible(late.clone()), &mut world.effects);
    assert_eq!(world.effects(), "");
}

/// Two dependents refer to the same owner UID: `a` by an unserved kind, `b` by the kind Node. Nodes are cluster-scoped,
/// so the Node's absence is cached without the namespace of `b`. The last attempt must find that cache entry, and must
/// not read the Node again.
#[test]
fn d7_g9_absence_of_cluster_scoped_alternative_is_remembered() {
    check(expect![[r#"
        graph cm/a @ns uid=a owners=[late/o#o]
        both cm/b @ns uid=b owners=[node/o#o]
        attempt o
        > = Late.late.example.com/v1 ns/o (o) cannot be read
        attempt b
        > read ns/b -> b v1; read nodes o -> 404; delete ns/b b v1 Background -> ok; = deleted (Background)
        attempt o
        > = waits until the kind Late of late.example.com/v1 is served
    "#]]);
}
