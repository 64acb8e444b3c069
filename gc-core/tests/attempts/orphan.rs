//! Attempts to orphan dependents, as transcripts.

use expect_test::expect;
use gc_api::Outcome;

use super::world::{World, check, check_from_graph};

#[test]
fn o1_o2_finalizer_is_removed_after_all_dependents_are_released() {
    check(expect![[r#"
        both cm/o @ns uid=o rv=5 finalizers=[x,orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/o#o!]
        both cm/2 @ns uid=2 owners=[cm/other#p cm/o#o]
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        > - 1: stays; 1 owner references removed; read ns/2 -> 2 v1; read ns/other -> 404
        > patch ns/2 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"p"},{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"2"}} -> 2 v1'
        > - 2: stays; 2 owner references removed; read ns/o -> o v5; patch ns/o o v5 remove finalizers/1 -> o v5'
        > = finalizer orphan removed
    "#]]);
}

/// Found by simulation. The user deletes the owner with Orphan a second time, just before its finalizer is removed.
#[test]
fn o3_new_version_of_owner_gets_its_dependents_released() {
    let mut world = World::new(
        "both cm/o @ns uid=o rv=5 finalizers=[orphan] deleting
         live cm/1 @ns uid=1 owners=[cm/o#o]
         after #3 live cm/2 @ns uid=2 owners=[cm/o#o]
         after #3 live cm/o @ns uid=o rv=6 finalizers=[orphan] deleting",
    );
    assert_eq!(world.orphan("o").to_string(), "finalizer orphan removed");
    expect![[r#"
        read ns/o -> o v5
        search -> ConfigMap.v1 ns/1 (1)
        read ns/1 -> 1 v1
        patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        - 1: stays; 1 owner references removed
        patch ns/o o v5 remove finalizers/0 -> 409
        read ns/o -> o v6
        search -> ConfigMap.v1 ns/2 (2)
        read ns/2 -> 2 v1
        patch ns/2 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"2"}} -> 2 v1'
        - 2: stays; 1 owner references removed
        patch ns/o o v6 remove finalizers/0 -> o v6'
        = finalizer orphan removed
    "#]].assert_eq(&world.transcript());
}

#[test]
fn kubernetes_56348_custom_resources_are_released() {
    check(expect![[r#"
        both cm/o @ns uid=o rv=5 finalizers=[orphan] deleting
        both w/1 @ns uid=1 rv=3 owners=[cm/o#o! cm/other#p*]
        both w/2 @ns uid=2 rv=4 owners=[cm/o#o]
        orphan o
        > read widgets.example.com ns/1 -> 1 v3; read ns/other -> 404
        > patch widgets.example.com ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"},{"$patch":"delete","uid":"p"}],"resourceVersion":"3","uid":"1"}} -> 415
        > read widgets.example.com ns/1 -> 1 v3
        > patch widgets.example.com ns/1 1 v3 remove ownerReferences/1 remove ownerReferences/0 -> 1 v3'
        > - 1: stays; 2 owner references removed
        > patch widgets.example.com ns/2 2 v4 test ownerReferences/0/uid=o remove ownerReferences/0 -> 2 v4'
        > - 2: stays; 1 owner references removed; read ns/o -> o v5; patch ns/o o v5 remove finalizers/0 -> o v5'
        > = finalizer orphan removed
    "#]]);
}

/// Found by simulation. A JSON patch removes references by their index, and the graph lacks the second one.
#[test]
fn o1_release_removes_a_second_reference_that_the_graph_lacks() {
    check(expect![[r#"
        both cm/o @ns uid=o rv=5 finalizers=[orphan] deleting
        live w/1 @ns uid=1 rv=4 owners=[cm/o#o! cm/other#p cm/o#o] finalizers=[x] deleting
        after #2 graph w/1 @ns uid=1 rv=3 owners=[cm/o#o!]
        orphan o
        > read ns/o -> o v5; search -> Widget.example.com/v1 ns/1 (1); read widgets.example.com ns/1 -> 1 v4
        > patch widgets.example.com ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"uid":"1"}} -> 415
        > patch widgets.example.com ns/1 1 test ownerReferences/0/uid=o remove ownerReferences/0 -> 1 v4'
        > patch widgets.example.com ns/1 1 v4' remove ownerReferences/1 -> 1 v4''
        > - 1: stays; 1 owner references removed; patch ns/o o v5 remove finalizers/0 -> o v5'
        > = finalizer orphan removed
    "#]]);
}

#[test]
fn o1_unconfirmed_absence_of_a_dependent_is_retried() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        graph cm/1 @ns uid=1 owners=[cm/o#o]
        graph cm/2 @ns uid=2 owners=[cm/o#o]
        live cm/2 @ns uid=other
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 404
        > read ns/1 -> 404
        > - 1: will be tried again in 2000 ms: a read did not find configmaps ns/1, but no watch has shown its deletion
        > patch ns/2 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"2"}} -> 422
        > read ns/2 -> other v1
        > - 2: will be tried again in 2000 ms: a read did not find configmaps ns/2, but no watch has shown its deletion
        > = will be tried again in 2000 ms: a read did not find configmaps ns/1, but no watch has shown its deletion
    "#]]);
}

/// A cross-namespace reference is invalid. If it counted, anybody could block an owner's deletion by adding such
/// references repeatedly.
#[test]
fn o1_f2_cross_namespace_reference_does_not_keep_the_owner() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/hostile @other uid=h owners=[cm/o#o]
        orphan o
        > read ns/o -> o v1; patch ns/o o v1 remove finalizers/0 -> o v1'; = finalizer orphan removed
    "#]]);
}

/// No request can change or delete an object whose name is too long for a URL, so it need not be orphaned. Such names
/// can occur, because the API server accepts almost any name for a Role.
#[test]
fn o1_f2_overlong_dependent_name_does_not_keep_the_owner() {
    let name = "n".repeat(30_000);
    let mut world = World::new(&format!(
        "both cm/o @ns uid=o finalizers=[orphan] deleting
         both cm/{name} @ns uid=long owners=[cm/o#o]"
    ));
    assert_eq!(world.orphan("o").to_string(), "finalizer orphan removed");
}

/// Two owners were deleted while no garbage collector ran, one of them with Orphan. Both references must be removed, or
/// the remaining dangling reference would get the dependent deleted.
#[test]
fn o1_dependent_that_has_lost_another_owner_stays() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/gone#g cm/o#o]
        orphan o
        > read ns/1 -> 1 v1; read ns/gone -> 404
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"g"},{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        > - 1: stays; 2 owner references removed; read ns/o -> o v1; patch ns/o o v1 remove finalizers/0 -> o v1'
        > = finalizer orphan removed
        attempt 1
        > read ns/1 -> 1 v1'; = has no owners
    "#]]);
}

/// The server refuses the read of the dependent's other owner, as it would if that owner were a TokenReview. This must
/// not block the Orphan deletion of `o`.
#[test]
fn o1_an_unreadable_owner_does_not_keep_another() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/odd#x cm/o#o]
        #2 415
        orphan o
        > read ns/1 -> 1 v1; read ns/odd -> 415
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        > - 1: stays; 1 owner references removed; read ns/o -> o v1; patch ns/o o v1 remove finalizers/0 -> o v1'
        > = finalizer orphan removed
    "#]]);
}

#[test]
fn o1_stale_dependent_hides_no_lost_owner() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        graph cm/1 @ns uid=1 rv=5 owners=[cm/o#o]
        live cm/1 @ns uid=1 rv=6 owners=[cm/o#o cm/gone#g]
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"5","uid":"1"}} -> 409
        > read ns/1 -> 1 v6; read ns/gone -> 404
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"},{"$patch":"delete","uid":"g"}],"resourceVersion":"6","uid":"1"}} -> 1 v6'
        > - 1: stays; 2 owner references removed; read ns/o -> o v1; patch ns/o o v1 remove finalizers/0 -> o v1'
        > = finalizer orphan removed
    "#]]);
}

#[test]
fn o1_owner_waits_only_for_watched_kinds() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cs/odd#x cm/o#o]
        #2 plain 404
        orphan o
        > read ns/1 -> 1 v1; read componentstatuses odd -> plain 404
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        > - 1: stays; 1 owner references removed; read ns/o -> o v1; patch ns/o o v1 remove finalizers/0 -> o v1'
        > = finalizer orphan removed
        ---
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/odd#x cm/o#o]
        #2 plain 404
        orphan o
        > read ns/1 -> 1 v1; read ns/odd -> plain 404
        > - 1: will be tried again: owner ConfigMap odd: 404 without naming the object: the path is not served, which proves nothing
        > = will be tried again: a dependent was not orphaned: owner ConfigMap odd: 404 without naming the object: the path is not served, which proves nothing
    "#]]);
}

#[test]
fn o2_one_failure_keeps_the_finalizer() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/o#o]
        both cm/2 @ns uid=2 owners=[cm/o#o]
        #1 503
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> the server answered 503
        > - 1: will be tried again: owner references of configmaps ns/1 not changed: the server answered 503
        > patch ns/2 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"2"}} -> 2 v1'
        > - 2: stays; 1 owner references removed
        > = will be tried again: a dependent was not orphaned: owner references of configmaps ns/1 not changed: the server answered 503
    "#]]);
}

#[test]
fn o2_retry_after_is_honoured() {
    for n in 1..=4 {
        let mut world = World::new(&format!(
            "both cm/o @ns uid=o finalizers=[orphan] deleting
             both cm/1 @ns uid=1 owners=[cm/o#o]
             both cm/2 @ns uid=2 owners=[cm/o#o]
             #{n} 429"
        ));
        let end = world.orphan("o");
        assert!(matches!(end, Outcome::RetryAfter(delay, _) if delay.as_secs() == 7), "{end}");
        // The second dependent is processed even if the first one fails.
        assert_eq!(world.transcript().matches(" -> ").count(), n.max(2));
    }
}

/// The patch of `2` fails temporarily, and the kind of `1` is not served. The owner must be retried for `2` without
/// waiting for that kind, which may never be served again.
#[test]
fn o2_failed_dependent_does_not_wait_for_unserved_kind() {
    let mut world = World::new(
        "both cm/o @ns uid=o finalizers=[orphan] deleting
         graph late/1 @ns uid=1 owners=[cm/o#o]
         both cm/2 @ns uid=2 owners=[cm/o#o]
         #1 503",
    );
    let ends = [world.orphan("o"), world.orphan("o")];
    assert!(matches!(ends, [Outcome::Retry(_), Outcome::WaitForKind { .. }]), "{ends:?}");
}

#[test]
fn o1_dependent_added_during_release_is_released_too() {
    check(expect![[r#"
        both cm/o @ns uid=o rv=5 finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/o#o]
        after #1 both cm/2 @ns uid=2 owners=[cm/o#o]
        after #2 both cm/3 @ns uid=3 owners=[cm/o#o]
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        > - 1: stays; 1 owner references removed; read ns/o -> o v5
        > search -> ConfigMap.v1 ns/2 (2), ConfigMap.v1 ns/3 (3)
        > patch ns/2 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"2"}} -> 2 v1'
        > - 2: stays; 1 owner references removed
        > patch ns/3 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"3"}} -> 3 v1'
        > - 3: stays; 1 owner references removed; patch ns/o o v5 remove finalizers/0 -> o v5'
        > = finalizer orphan removed
    "#]]);
}

#[test]
fn o1_dependent_is_read_again_after_a_conflict() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/1 @ns uid=1 rv=2 owners=[cm/o#o]
        #1 conflict
        #3 conflict
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"2","uid":"1"}} -> 409
        > read ns/1 -> 1 v2
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"2","uid":"1"}} -> 409
        > read ns/1 -> 1 v2
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"2","uid":"1"}} -> 1 v2'
        > - 1: stays; 1 owner references removed; read ns/o -> o v1; patch ns/o o v1 remove finalizers/0 -> o v1'
        > = finalizer orphan removed
    "#]]);
}

#[test]
fn owner_not_being_orphaned_is_left_alone() {
    check(expect![[r#"
        both cm/o @ns uid=o deleting
        orphan o
        > = is already being deleted
        ---
        orphan o
        > = has left the graph
        ---
        both cm/o @ns uid=o finalizers=[orphan]
        orphan o
        > = is already being deleted
    "#]]);
}

#[test]
fn o2_owner_is_queued_when_its_waiting_dependent_disappears() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        graph late/1 @ns uid=1 owners=[cm/o#o]
        orphan o
        > - 1: waits until the kind Late of late.example.com/v1 is served
        > = waits until the kind Late of late.example.com/v1 is served
        // The definition is deleted permanently, and its objects leave the graph.
        gone late/1 @ns uid=1
        discovery
        effects
        > AttemptToOrphan(Uid("o"))
    "#]]);
}

#[test]
fn d12_no_patch_without_uid_or_resource_version() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both w/1 @ns uid=1 owners=[cm/o#o]
        both w/2 @ns uid=2 owners=[cm/o#o]
        live w/1 @ns uid=1 rv= owners=[cm/o#o]
        live w/2 @ns owners=[cm/o#o]
        orphan o
        > patch widgets.example.com ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 415
        > patch widgets.example.com ns/1 1 v1 test ownerReferences/0/uid=o remove ownerReferences/0 -> 409
        > read widgets.example.com ns/1 -> 1 v
        > - 1: will be tried again: widgets.example.com ns/1 was read without a resourceVersion, so it is not changed
        > patch widgets.example.com ns/2 2 v1 test ownerReferences/0/uid=o remove ownerReferences/0 -> 422
        > read widgets.example.com ns/2 ->  v1
        > - 2: will be tried again: the answer is an object without a UID, which proves nothing
        > = will be tried again: a dependent was not orphaned: widgets.example.com ns/1 was read without a resourceVersion, so it is not changed
    "#]]);
}

/// Found by simulation. A dependent was orphaned and then got the owner reference again. It must be orphaned again as
/// long as the owner has the `orphan` finalizer.
#[test]
fn o2_dependent_that_regains_the_reference_is_released_again() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/o#o!]
        after #1 both cm/1 @ns uid=1 rv=5 owners=[cm/o#o!]
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        > - 1: stays; 1 owner references removed; read ns/o -> o v1; search -> ConfigMap.v1 ns/1 (1)
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"5","uid":"1"}} -> 1 v5'
        > - 1: stays; 1 owner references removed; patch ns/o o v1 remove finalizers/0 -> o v1'
        > = finalizer orphan removed
    "#]]);
}

/// Found by simulation. A CRD was deleted together with its objects, while other dependents were being orphaned. Before
/// the fix, the owner still waited for the kind until the next discovery.
#[test]
fn o2_owner_ignores_kinds_without_remaining_dependents() {
    check(expect![[r#"
        both cm/o @ns uid=o rv=5 finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/o#o]
        graph late/2 @ns uid=2 owners=[cm/o#o]
        after #1 gone late/2 @ns uid=2
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        > - 1: stays; 1 owner references removed; - 2: waits until the kind Late of late.example.com/v1 is served
        > = will be tried again: a dependent was not orphaned: it waits until the kind Late of late.example.com/v1 is served
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 409
        > read ns/1 -> 1 v1'
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"uid":"1"}} -> 1 v1''
        > - 1: stays; 1 owner references removed; read ns/o -> o v5; patch ns/o o v5 remove finalizers/0 -> o v5'
        > = finalizer orphan removed
    "#]]);
}

/// The API version of dependent `2` is not served. During the attempt, `2` is deleted, and a dependent appears in a
/// served version of the same kind. The owner must be retried instead of waiting for the unserved version.
#[test]
fn o2_owner_waits_for_no_unserved_version_without_dependents() {
    check(expect![[r#"
        both cm/o @ns uid=o rv=5 finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/o#o]
        graph v0/2 @ns uid=2 owners=[cm/o#o]
        after #1 gone v0/2 @ns uid=2
        after #1 both w/3 @ns uid=3 owners=[cm/o#o]
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        > - 1: stays; 1 owner references removed; - 2: waits until the kind Widget of example.com/v0 is served
        > patch widgets.example.com ns/3 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"3"}} -> 415
        > patch widgets.example.com ns/3 3 v1 test ownerReferences/0/uid=o remove ownerReferences/0 -> 3 v1'
        > - 3: stays; 1 owner references removed
        > = will be tried again: a dependent was not orphaned: it waits until the kind Widget of example.com/v0 is served
    "#]]);
}

/// The widget watch is behind, so a dependent is missing from the graph and must be found by a search. Otherwise it
/// would keep its reference, and the collector would delete it after a restart.
#[test]
fn o3_dependents_are_searched_before_the_finalizer_is_removed() {
    check(expect![[r#"
        both cm/o @ns uid=o rv=5 finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/o#o]
        live w/late @ns uid=l owners=[cm/o#o]
        live w/elsewhere @other uid=e owners=[cm/o#o]
        unlisted w
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        > - 1: stays; 1 owner references removed; read ns/o -> o v5; search ->  widgets.example.com: 500
        > = will be tried again in 1000 ms: ConfigMap.v1 ns/o (o) stays: it may have dependents in widgets.example.com, which cannot be listed: 500
        graph cm/1 @ns uid=1 rv=2
        later 100
        orphan o
        > read ns/o -> o v5; search ->  widgets.example.com: 500
        > = will be tried again in 12500 ms: ConfigMap.v1 ns/o (o) stays: it may have dependents in widgets.example.com, which cannot be listed: 500
        listed w
        orphan o
        > read ns/o -> o v5; search -> Widget.example.com/v1 ns/late (l); read widgets.example.com ns/late -> l v1
        > patch widgets.example.com ns/late {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"l"}} -> 415
        > read widgets.example.com ns/late -> l v1
        > patch widgets.example.com ns/late l v1 remove ownerReferences/0 -> l v1'
        > - l: stays; 1 owner references removed; patch ns/o o v5 remove finalizers/0 -> o v5'
        > = finalizer orphan removed
    "#]]);
}

/// After a restore, the resourceVersion that was read may identify a different state of the owner, so it must not be
/// used to remove the finalizer.
#[test]
fn s7_owner_read_before_restore_keeps_its_finalizer() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        after #1 restored
        orphan o
        > read ns/o -> o v1
        > = will be tried again: the server was restored from a backup: earlier reads no longer count
    "#]]);
}

#[test]
fn o1_late_watches_hide_no_lost_owner() {
    check_from_graph(expect![[r#"
        // No watch has shown that the other owner is gone.
        graph cm/lost @ns uid=l
        both cm/child @ns uid=c owners=[cm/lost#l cm/owner#o]
        both cm/owner @ns uid=o finalizers=[orphan] deleting
        orphan o
        > read ns/child -> c v1; read ns/lost -> 404
        > - c: will be tried again in 2000 ms: a read did not find owner ConfigMap.v1 ns/lost (l); another read must confirm this
        > = will be tried again in 2000 ms: a read did not find owner ConfigMap.v1 ns/lost (l); another read must confirm this
        later 2
        orphan o
        > read ns/child -> c v1; read ns/lost -> 404
        > patch ns/child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"l"},{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"c"}} -> c v1'
        > - c: stays; 2 owner references removed; read ns/owner -> o v1
        > patch ns/owner o v1 remove finalizers/0 -> o v1'; = finalizer orphan removed
        ---
        // No watch has shown the dependent.
        live cm/child @ns uid=c owners=[cm/lost#l cm/owner#o]
        both cm/owner @ns uid=o finalizers=[orphan] deleting
        orphan o
        > read ns/owner -> o v1; search -> ConfigMap.v1 ns/child (c); read ns/child -> c v1; read ns/lost -> 404
        > patch ns/child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"l"},{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"c"}} -> c v1'
        > - c: stays; 2 owner references removed; patch ns/owner o v1 remove finalizers/0 -> o v1'
        > = finalizer orphan removed
    "#]]);
}

#[test]
fn o1_unresolvable_duplicate_hides_no_lost_owner() {
    check_from_graph(expect![[r#"
        both node/child uid=c owners=[cm/owner#o node/lost#l node/owner#o]
        both node/owner uid=o finalizers=[orphan] deleting
        orphan o
        > read nodes child -> c v1; read nodes lost -> 404
        > patch nodes child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"},{"$patch":"delete","uid":"l"},{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"c"}} -> c v1'
        > - c: stays; 3 owner references removed; read nodes owner -> o v1
        > patch nodes owner o v1 remove finalizers/0 -> o v1'; = finalizer orphan removed
    "#]]);
}

/// The two reads take six seconds in total, which is longer than a proof of absence is valid. The patch must still be
/// sent, because it removes only the reference to the orphaning owner, and so relies on no such proof.
#[test]
fn o1_slow_reads_do_not_prevent_orphaning() {
    check_from_graph(expect![[r#"
        both cm/child @ns uid=c owners=[cm/owner#o cm/other#p]
        both cm/other @ns uid=p
        both cm/owner @ns uid=o finalizers=[orphan] deleting
        slow 3
        orphan o
        > read ns/child -> c v1; read ns/other -> p v1
        > patch ns/child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"c"}} -> c v1'
        > - c: stays; 1 owner references removed; read ns/owner -> o v1
        > patch ns/owner o v1 remove finalizers/0 -> o v1'; = finalizer orphan removed
    "#]]);
}

#[test]
fn o1_slow_read_of_unwatched_owner_allows_orphaning() {
    check_from_graph(expect![[r#"
        both cm/child @ns uid=c owners=[cm/owner#o cm/other#p]
        live cm/other @ns uid=p
        both cm/owner @ns uid=o finalizers=[orphan] deleting
        slow 3
        orphan o
        > read ns/child -> c v1; read ns/other -> p v1; read ns/other -> p v1
        > patch ns/child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"c"}} -> c v1'
        > - c: stays; 1 owner references removed; read ns/owner -> o v1
        > patch ns/owner o v1 remove finalizers/0 -> o v1'; = finalizer orphan removed
    "#]]);
}

/// While dependent `2` waits for its turn to be orphaned, its other owner `p` changes from Orphan to Foreground. The
/// attempt must notice the change, read `p`, and remove both references from `2`.
#[test]
fn o1_other_owners_are_checked_after_waiting() {
    check_from_graph(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/p @ns uid=p finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/o#o cm/p#p]
        both cm/2 @ns uid=2 owners=[cm/o#o cm/p#p]
        after #1 both cm/p @ns uid=p rv=2 finalizers=[foregroundDeletion] deleting
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"},{"$patch":"delete","uid":"p"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        > - 1: stays; 1 owner references removed; read ns/2 -> 2 v1; read ns/p -> p v2
        > patch ns/2 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"},{"$patch":"delete","uid":"p"}],"resourceVersion":"1","uid":"2"}} -> 2 v1'
        > - 2: stays; 2 owner references removed; read ns/o -> o v1; patch ns/o o v1 remove finalizers/0 -> o v1'
        > = finalizer orphan removed
    "#]]);
}

#[test]
fn o1_patch_after_415_removes_the_same_owners() {
    check_from_graph(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/p @ns uid=p finalizers=[orphan] deleting
        both w/1 @ns uid=1 owners=[cm/o#o cm/p#p]
        after #1 both cm/p @ns uid=p rv=2 finalizers=[foregroundDeletion] deleting
        orphan o
        > patch widgets.example.com ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"},{"$patch":"delete","uid":"p"}],"resourceVersion":"1","uid":"1"}} -> 415
        > patch widgets.example.com ns/1 1 v1 test ownerReferences/1/uid=p remove ownerReferences/1 test ownerReferences/0/uid=o remove ownerReferences/0 -> 1 v1'
        > - 1: stays; 1 owner references removed; read ns/o -> o v1; patch ns/o o v1 remove finalizers/0 -> o v1'
        > = finalizer orphan removed
    "#]]);
}

/// A stale watch event says that the policy of `o` is Foreground, but on the server the policy is Orphan. The attempt
/// must stop. Otherwise it would read `o`, count it as an owner that keeps `d` alive, and not notice that `x` is gone.
#[test]
fn o1_release_stops_after_a_change_of_policy() {
    check_from_graph(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        graph cm/x @ns uid=x
        both cm/d @ns uid=d owners=[cm/o#o cm/x#x]
        after #1 graph cm/o @ns uid=o rv=2 finalizers=[foregroundDeletion] deleting
        orphan o
        > read ns/d -> d v1; - d: will be tried again: its owner is no longer being orphaned
        > = will be tried again: a dependent was not orphaned: its owner is no longer being orphaned
    "#]]);
}

#[test]
fn o2_owner_that_left_the_graph_gets_no_patch() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        after #1 gone cm/o @ns uid=o
        orphan o
        > read ns/o -> o v1; = has left the graph
    "#]]);
}

#[test]
fn o2_retry_after_outranks_other_failures() {
    for replies in ["#1 503\n#2 429", "#1 429\n#2 503"] {
        let mut world = World::new(&format!(
            "both cm/o @ns uid=o finalizers=[orphan] deleting
             both cm/1 @ns uid=1 owners=[cm/o#o]
             both cm/2 @ns uid=2 owners=[cm/o#o]
             {replies}"
        ));
        assert_eq!(world.orphan("o").to_string(), "will be tried again in 7000 ms: the server answered 429");
    }
}

#[test]
fn o3_finished_owner_is_not_reported_as_waiting() {
    let mut world = World::new("both cm/o @ns uid=o finalizers=[orphan] deleting");
    for (line, waiting) in [("unlisted w", 1), ("listed w", 0)] {
        world.line(line);
        world.orphan("o");
        assert_eq!(world.state.waiting_orphaning(9).len(), waiting);
    }
}

#[test]
fn o3_policy_change_during_the_search_releases_nothing() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        live cm/d @ns uid=d owners=[cm/o#o]
        after #1 both cm/o @ns uid=o rv=2 finalizers=[foregroundDeletion] deleting
        orphan o
        > read ns/o -> o v1; search -> ConfigMap.v1 ns/d (d); = is already being deleted
    "#]]);
}

#[test]
fn o1_reference_that_is_already_removed_blocks_nothing() {
    check(expect![[r#"
        // The watch shows the removal while `2` waits for its turn, so `2` needs no request.
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/o#o]
        both cm/2 @ns uid=2 owners=[cm/o#o]
        after #1 both cm/2 @ns uid=2 rv=2
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        > - 1: stays; 1 owner references removed; - 2: stays; 0 owner references removed; read ns/o -> o v1
        > patch ns/o o v1 remove finalizers/0 -> o v1'; = finalizer orphan removed
        ---
        // Only a read shows the removal. The owner must not wait for the kind of the remaining reference.
        both cm/o @ns uid=o finalizers=[orphan] deleting
        graph cm/d @ns uid=d owners=[cm/o#o late/x#x]
        live cm/d @ns uid=d rv=2 owners=[late/x#x]
        orphan o
        > read ns/d -> d v2
        > patch ns/d {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"uid":"d"}} -> d v2'
        > - d: stays; 1 owner references removed; read ns/o -> o v1; patch ns/o o v1 remove finalizers/0 -> o v1'
        > = finalizer orphan removed
    "#]]);
}

#[test]
fn o1_patch_after_a_reread_keeps_other_references() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/d @ns uid=d owners=[cm/o#o cm/p#p] finalizers=[hold] deleting
        #1 404
        orphan o
        > patch ns/d {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"d"}} -> 404
        > read ns/d -> d v1
        > patch ns/d {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"d"}} -> d v1'
        > - d: stays; 1 owner references removed; read ns/o -> o v1; patch ns/o o v1 remove finalizers/0 -> o v1'
        > = finalizer orphan removed
    "#]]);
}

/// The patch removes all references with the UID of `o`, so the one with an unserved kind cannot keep `d` alive.
#[test]
fn o1_references_with_an_orphaned_uid_are_all_removed() {
    check(expect![[r#"
        graph cm/o @ns uid=o finalizers=[orphan] deleting
        gone cm/o @ns uid=o
        both cm/d @ns uid=d owners=[late/o#o cm/o#o]
        attempt d
        > read ns/d -> d v1
        > patch ns/d {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"},{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"d"}} -> d v1'
        > = stays; 2 owner references removed
    "#]]);
}

/// The owner `unseen` is read in another version than its references name, and the server answers 404. This is enough
/// to remove the reference from the orphaned dependent `d`. It does not prove absence, so `e` must stay (D7).
#[test]
fn o1_d7_404_in_another_version_deletes_nothing() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/d @ns uid=d owners=[cm/o#o v0/unseen#v]
        both cm/e @ns uid=e owners=[v0/unseen#v]
        attempt d
        > read ns/d -> d v1; read widgets.example.com ns/unseen -> 404
        > patch ns/d {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"},{"$patch":"delete","uid":"v"}],"resourceVersion":"1","uid":"d"}} -> d v1'
        > = stays; 2 owner references removed
        attempt e
        > read ns/e -> e v1; = waits until the kind Widget of example.com/v0 is served
    "#]]);
}

#[test]
fn o1_s7_other_owners_are_checked_after_a_restore() {
    let mut world = World::new(
        "restored
         both cm/o @ns uid=o finalizers=[orphan] deleting
         both cm/d @ns uid=d owners=[cm/o#o cm/absent#x]",
    );
    assert_eq!(world.orphan("o").to_string(), "finalizer orphan removed");
    let transcript = world.transcript();
    assert!(transcript.contains("read ns/absent"), "{transcript}");
    assert!(transcript.contains("2 owner references removed"), "{transcript}");
}
