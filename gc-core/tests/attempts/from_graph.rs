//! Attempts that decide from the graph instead of reading the object and its owner (D15). A deletion then takes one
//! request instead of three.

use expect_test::expect;
use gc_graph::{Observation, OwnerReferenceRef, SourceId};

use super::world::{World, check_from_graph};

#[test]
fn d15_dependent_of_deleted_owner_costs_one_request() {
    check_from_graph(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/child @ns uid=c rv=7 owners=[cm/owner#o!]
        gone cm/owner @ns uid=o
        attempt c
        > delete ns/child c v7 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn d15_proof_must_cover_every_owner() {
    check_from_graph(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/other @ns uid=p
        both cm/child @ns uid=c rv=7 owners=[cm/owner#o! cm/other#p]
        gone cm/owner @ns uid=o
        attempt c
        > read ns/child -> c v7
        > patch ns/child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"7","uid":"c"}} -> c v7'
        > = stays; 1 owner references removed
    "#]]);
}

#[test]
fn d15_owners_are_read_but_not_the_item() {
    check_from_graph(expect![[r#"
        both cm/child @ns uid=c rv=7 owners=[cm/owner#o cm/other#p]
        attempt c
        > read ns/owner -> 404; read ns/other -> 404; delete ns/child c v7 Background -> ok; = deleted (Background)
        ---
        live cm/owner @ns uid=o
        both cm/child @ns uid=c rv=7 owners=[cm/owner#o]
        attempt c
        > read ns/owner -> o v1; = has an existing owner
    "#]]);
}

#[test]
fn d15_changed_item_is_read_and_decided_again() {
    check_from_graph(expect![[r#"
        graph cm/owner @ns uid=o
        graph cm/child @ns uid=c rv=7 owners=[cm/owner#o!]
        live cm/child @ns uid=c rv=8 owners=[cm/new#n]
        both cm/new @ns uid=n
        gone cm/owner @ns uid=o
        attempt c
        > delete ns/child c v7 Background -> 409; read ns/child -> c v8; = has an existing owner
        ---
        graph cm/owner @ns uid=o
        graph cm/child @ns uid=c rv=7 owners=[cm/owner#o!]
        live cm/child @ns uid=c rv=8 owners=[cm/owner#o!]
        gone cm/owner @ns uid=o
        attempt c
        > delete ns/child c v7 Background -> 409; read ns/child -> c v8; delete ns/child c v8 Background -> ok
        > = deleted (Background)
    "#]]);
}

#[test]
fn d15_deleted_or_recreated_item_is_left_alone() {
    check_from_graph(expect![[r#"
        graph cm/owner @ns uid=o
        graph cm/child @ns uid=c rv=7 owners=[cm/owner#o!]
        gone cm/owner @ns uid=o
        attempt c
        > delete ns/child c v7 Background -> 404; read ns/child -> 404
        > = will be tried again in 2000 ms: a read did not find configmaps ns/child, but no watch has shown its deletion
        ---
        graph cm/owner @ns uid=o
        graph cm/child @ns uid=c rv=7 owners=[cm/owner#o!]
        live cm/child @ns uid=c2 rv=9
        gone cm/owner @ns uid=o
        attempt c
        > delete ns/child c v7 Background -> 409; read ns/child -> c2 v9
        > = will be tried again in 2000 ms: a read did not find configmaps ns/child, but no watch has shown its deletion
    "#]]);
}

#[test]
fn d10_d15_item_with_policy_finalizer_is_read_first() {
    check_from_graph(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/child @ns uid=c rv=7 owners=[cm/owner#o!] finalizers=[orphan]
        gone cm/owner @ns uid=o
        attempt c
        > read ns/child -> c v7; delete ns/child c v7 Orphan -> ok; = deleted (Orphan)
    "#]]);
}

#[test]
fn d9_d15_waiting_owner_is_read_once_for_dependents() {
    check_from_graph(expect![[r#"
        both cm/owner @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/child @ns uid=c rv=7 owners=[cm/owner#o!]
        both cm/parent @ns uid=d rv=8 owners=[cm/owner#o!]
        both cm/leaf @ns uid=e rv=9 owners=[cm/parent#d!]
        both cm/late @ns uid=f rv=10 owners=[cm/owner#o!]
        attempt c
        > read ns/owner -> o v1; delete ns/child c v7 Background -> ok; = deleted (Background)
        attempt d
        > delete ns/parent d v8 Foreground -> ok; = deleted (Foreground)
        later 0.051
        attempt f
        > read ns/owner -> o v1; delete ns/late f v10 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn d15_concurrent_attempts_share_the_owner_read() {
    check_from_graph(expect![[r#"
        both cm/owner @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/child @ns uid=c rv=7 owners=[cm/owner#o!]
        both cm/other @ns uid=d rv=8 owners=[cm/owner#o!]
        both cm/stray @ns uid=e rv=9 owners=[cm/never#n]
        both cm/lost @ns uid=f rv=10 owners=[cm/never#n]
        share owner c d
        > read ns/owner -> o v1; delete ns/child c v7 Background -> ok; = deleted (Background)
        > delete ns/other d v8 Background -> ok; = deleted (Background)
        share never e f
        > read ns/never -> 404; delete ns/stray e v9 Background -> ok; = deleted (Background)
        > delete ns/lost f v10 Background -> ok; = deleted (Background)
    "#]]);
}

/// Only reads of owners are shared between attempts. The read of the dependent itself is not.
#[test]
fn d15_only_owner_reads_are_shared() {
    let mut world = World::new(
        "both cm/child @ns uid=c rv=7 owners=[cm/gone#g cm/solid#s]
         live cm/solid @ns uid=s",
    );
    world.attempt("c");
    expect![[r#"
        read ns/child -> c v7
        read ns/gone -> 404
        read ns/solid -> s v1
        patch ns/child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"g"}],"resourceVersion":"7","uid":"c"}} -> c v7'
        = stays; 1 owner references removed
    "#]]
    .assert_eq(&world.transcript());
    assert_eq!(world.reads_of_owners, [2, 3]);
}

#[test]
fn d15_earlier_reads_survive_a_shared_read() {
    check_from_graph(expect![[r#"
        live cm/solid @ns uid=s
        both cm/other @ns uid=d rv=8 owners=[cm/never#n]
        both cm/child @ns uid=c rv=7 owners=[cm/solid#s cm/never#n]
        share never d c
        > read ns/solid -> s v1; read ns/never -> 404; delete ns/other d v8 Background -> ok; = deleted (Background)
        > read ns/child -> c v7; read ns/solid -> s v1
        > patch ns/child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"n"}],"resourceVersion":"7","uid":"c"}} -> c v7'
        > = stays; 1 owner references removed
    "#]]);
}

/// The attempt for `c` waits for another attempt's read of its second owner. During this wait, the proof that its first
/// owner is absent expires, and a restore brings that owner back. The attempt must retry instead of deleting.
#[test]
fn d15_s7_proofs_expire_while_waiting_for_shared_reads() {
    check_from_graph(expect![[r#"
        graph cm/first @ns uid=f
        both cm/other @ns uid=d rv=8 owners=[cm/never#n]
        both cm/child @ns uid=c rv=7 owners=[cm/first#f cm/never#n]
        gone cm/first @ns uid=f
        after #1 later 6
        after #1 live cm/first @ns uid=f
        share never d c
        > read ns/never -> 404; delete ns/other d v8 Background -> ok; = deleted (Background); read ns/never -> 404
        > = will be tried again: the server answers so slowly that earlier reads have expired
    "#]]);
}

/// The proof that the first owner of `c` is absent is three seconds old, and a shared read of the second owner takes
/// three more. The first proof is then over the limit of five seconds, so the attempt must retry, although the second
/// proof is still valid.
#[test]
fn d15_s7_older_proof_expires_during_a_shared_read() {
    check_from_graph(expect![[r#"
        graph cm/first @ns uid=f
        both cm/other @ns uid=d rv=8 owners=[cm/never#n]
        both cm/child @ns uid=c rv=7 owners=[cm/first#f cm/never#n]
        gone cm/first @ns uid=f
        after #1 later 3
        after #1 live cm/first @ns uid=f
        later 3
        share never d c
        > read ns/never -> 404; delete ns/other d v8 Background -> ok; = deleted (Background)
        > = will be tried again: the server answers so slowly that earlier reads have expired
    "#]]);
}

#[test]
fn d15_inconclusive_shared_read_is_repeated() {
    check_from_graph(expect![[r#"
        graph cm/owner @ns uid=o finalizers=[foregroundDeletion] deleting
        live cm/owner @ns uid=o finalizers=[orphan] deleting
        both cm/child @ns uid=c rv=7 owners=[cm/owner#o!]
        both cm/other @ns uid=d rv=8 owners=[cm/owner#o!]
        share owner c d
        > read ns/owner -> o v1; = has an existing owner; read ns/owner -> o v1; = has an existing owner
    "#]]);
}

#[test]
fn d15_owner_leaving_foreground_deletion_keeps_its_dependents() {
    check_from_graph(expect![[r#"
        both cm/owner @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/first @ns uid=c rv=7 owners=[cm/owner#o!]
        both cm/child @ns uid=d rv=8 owners=[cm/owner#o!]
        attempt c
        > read ns/owner -> o v1; delete ns/first c v7 Background -> ok; = deleted (Background)
        graph cm/owner @ns uid=o rv=2 finalizers=[orphan] deleting
        attempt d
        > read ns/child -> d v8
        > patch ns/child {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"8","uid":"d"}} -> d v8'
        > = stays; 1 owner references removed
    "#]]);
}

/// Found by exhaustive search of small clusters. According to the graph and the cache, the owner is in foreground
/// deletion. A later read shows that it is not, and must take precedence.
#[test]
fn d15_later_read_overrides_cached_foreground_deletion() {
    check_from_graph(expect![[r#"
        both cm/owner @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/first @ns uid=c rv=7 owners=[cm/owner#o!]
        graph cm/child @ns uid=d rv=8 owners=[cm/owner#o!]
        live cm/child @ns uid=d rv=9 owners=[cm/owner#o!]
        attempt c
        > read ns/owner -> o v1; delete ns/first c v7 Background -> ok; = deleted (Background)
        live cm/owner @ns uid=o rv=2 finalizers=[orphan] deleting
        attempt d
        > delete ns/child d v8 Background -> 409; read ns/child -> d v9; read ns/owner -> o v2
        > = has an existing owner
        graph cm/child @ns uid=d rv=9 owners=[cm/owner#o!]
        attempt d
        > read ns/owner -> o v2; = has an existing owner
    "#]]);
}

#[test]
fn d9_d15_item_is_read_before_references_are_patched() {
    check_from_graph(expect![[r#"
        both cm/owner @ns uid=o owners=[cm/child#c!] finalizers=[foregroundDeletion] deleting
        both cm/child @ns uid=c rv=7 owners=[cm/owner#o!]
        attempt c
        > read ns/owner -> o v1; read ns/child -> c v7; read ns/owner -> o v1
        > patch ns/child {"metadata":{"ownerReferences":[{"blockOwnerDeletion":false,"uid":"o"}],"resourceVersion":"7","uid":"c"}} -> c v7'
        > read ns/owner -> o v1; delete ns/child c v7' Foreground -> ok; = deleted (Foreground)
    "#]]);
}

#[test]
fn s7_d15_proof_in_the_graph_expires() {
    check_from_graph(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/child @ns uid=c rv=7 owners=[cm/owner#o!]
        gone cm/owner @ns uid=o
        later 5.2
        attempt c
        > read ns/owner -> 404; delete ns/child c v7 Background -> ok; = deleted (Background)
    "#]]);
}

/// After a restore, and before ConfigMaps are relisted, the dependent gets a new owner. This change happens to get the
/// resourceVersion that the graph has from before the restore, so the precondition of a DELETE would not protect it.
#[test]
fn s7_d15_version_from_before_a_restore_is_not_trusted() {
    check_from_graph(expect![[r#"
        graph cm/child @ns uid=c rv=7 owners=[cm/owner#o]
        restored
        live cm/new @ns uid=n
        live cm/child @ns uid=c rv=7 owners=[cm/new#n]
        attempt c
        > read ns/child -> c v7; read ns/new -> n v1; = has an existing owner
    "#]]);
}

/// Found by simulation. The process was suspended after a watch had received an owner's deletion, but before the graph
/// had processed it. A restore during the suspension brought the owner back, so the proof's age must count from the
/// event's arrival.
#[test]
fn s7_d15_proof_age_counts_from_the_events_arrival() {
    check_from_graph(expect![[r#"
        graph cm/owner @ns uid=o
        graph cm/other @ns uid=p
        both cm/child @ns uid=c rv=7 owners=[cm/owner#o!]
        both cm/second @ns uid=d rv=8 owners=[cm/other#p!]
        later 60
        gone cm/other @ns uid=p
        received 46 ago
        gone cm/owner @ns uid=o
        live cm/owner @ns uid=o rv=2
        attempt c
        > read ns/owner -> o v2; = has an existing owner
        attempt d
        > delete ns/second d v8 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn d15_proofs_in_the_graph_outlive_cache_eviction() {
    use std::fmt::Write as _;
    let mut text = String::new();
    for i in 0..6_000 {
        writeln!(
            text,
            "graph cm/owner-{i} @ns uid=o{i}\nboth cm/child-{i} @ns uid=c{i} rv=7 owners=[cm/owner-{i}#o{i}!]"
        )
        .unwrap();
    }
    for i in 0..6_000 {
        writeln!(text, "gone cm/owner-{i} @ns uid=o{i}").unwrap();
    }
    let mut world = World::deciding_from_graph(&text);
    assert!((4_000..=5_000).contains(&world.state.absent_len()));
    world.attempt("c0");
    expect![[r#"
        delete ns/child-0 c0 v7 Background -> ok
        = deleted (Background)
    "#]]
    .assert_eq(&world.transcript());
}

/// Two watches may report one object as two kinds, with different owners but the same resourceVersion. The precondition
/// of a DELETE would not detect the difference, so the attempt must read the object first.
#[test]
fn d15_object_listed_under_two_kinds_is_read() {
    let mut world = World::deciding_from_graph(
        "
        graph cm/owner @ns uid=o
        graph cm/gone @ns uid=g
        graph cm/child @ns uid=c rv=7 owners=[cm/owner#o]
        live cm/child @ns uid=c rv=7 owners=[cm/owner#o]
        gone cm/gone @ns uid=g",
    );
    let owner = OwnerReferenceRef {
        api_version: "v1",
        kind: "ConfigMap",
        name: "gone",
        uid: "g",
        ..OwnerReferenceRef::default()
    };
    let seen = Observation {
        resource_version: "7",
        owner_references: &[owner],
        ..Observation::new(SourceId(1), "example.com/v1", "Widget", "ns", "child", "c")
    };
    world.state.observe(&seen, &mut Vec::new());
    world.attempt("c");
    expect![[r#"
        read ns/child -> c v7
        = has an existing owner
    "#]]
    .assert_eq(&world.transcript());
}

/// Found by simulation (seed 13,835). A slow response says that the owner is in foreground deletion, but the policy
/// changed to Orphan while the response was in flight. The stale response must not be reused to delete a second
/// dependent.
#[test]
fn d15_s7_foreground_state_is_as_old_as_its_request() {
    check_from_graph(expect![[r#"
        both cm/owner @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/first @ns uid=c rv=7 owners=[cm/owner#o]
        both cm/second @ns uid=d rv=8 owners=[cm/owner#o]
        after #1 live cm/owner @ns uid=o rv=2 finalizers=[orphan] deleting
        slow 0.06
        attempt c
        > read ns/owner -> o v1; delete ns/first c v7 Background -> ok; = deleted (Background)
        attempt d
        > read ns/owner -> o v2; = has an existing owner
    "#]]);
}

/// The read of the owner returns 404 after six seconds. A proof's age counts from when the request was sent, so this
/// proof has already expired. The attempt that sent the read may still use it, but the next attempt must read the owner
/// again.
#[test]
fn d15_s7_absence_is_as_old_as_its_request() {
    check_from_graph(expect![[r#"
        both cm/first @ns uid=c rv=7 owners=[cm/never#n]
        both cm/second @ns uid=d rv=8 owners=[cm/never#n]
        slow 6
        attempt c
        > read ns/never -> 404; delete ns/first c v7 Background -> ok; = deleted (Background)
        attempt d
        > read ns/never -> 404; delete ns/second d v8 Background -> ok; = deleted (Background)
    "#]]);
}
