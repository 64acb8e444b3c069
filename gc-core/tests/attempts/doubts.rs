//! Servers that answer 404 for objects that exist (D16).

use std::time::Duration;

use expect_test::expect;

use super::world::{World, check};

/// The server answers 404 once for an object that is in the graph. The object's finalizer must still be removed.
#[test]
fn d16_kubernetes_98471_one_404_does_not_skip_finalizer_removal() {
    check(expect![[r#"
        both cm/o @ns uid=o rv=5 finalizers=[foregroundDeletion] deleting
        #1 404
        attempt o
        > read ns/o -> 404
        > = will be tried again in 2000 ms: a read did not find configmaps ns/o, but no watch has shown its deletion
        later 2
        attempt o
        > read ns/o -> o v5; patch ns/o o v5 remove finalizers/0 -> o v5'; = finalizer foregroundDeletion removed
    "#]]);
}

/// The watch's deletion event must clear the record of an unconfirmed 404. Otherwise, an entry would leak whenever a
/// read sees a deletion before the watch does.
#[test]
fn d16_unconfirmed_absence_is_forgotten_after_the_deletion() {
    let mut world = World::new("graph cm/c @ns uid=c owners=[cm/gone#g]");
    let unconfirmed = |world: &World| {
        let entries = world.state.cache_entries();
        entries.iter().find(|(name, _)| *name == "unconfirmed_absences").map(|(_, count)| *count)
    };
    world.attempt("c");
    assert_eq!(unconfirmed(&world), Some(1));
    world.line("gone cm/c @ns uid=c");
    assert_eq!(unconfirmed(&world), Some(0));
}

#[test]
fn d16_kubernetes_98471_one_404_does_not_keep_a_cycle_blocked() {
    check(expect![[r#"
        both cm/o @ns uid=o rv=5 finalizers=[foregroundDeletion] owners=[cm/o#o!] deleting
        #1 404
        attempt o
        > read ns/o -> 404
        > = will be tried again in 2000 ms: a read did not find configmaps ns/o, but no watch has shown its deletion
        later 2
        attempt o
        > read ns/o -> o v5
        > patch ns/o {"metadata":{"ownerReferences":[{"blockOwnerDeletion":false,"uid":"o"}],"resourceVersion":"5","uid":"o"}} -> o v5'
        > = was in a blocking cycle; 1 owner references made non-blocking
    "#]]);
}

/// A single 404 must not make the attempt skip a dependent. A skipped dependent would keep its reference, and be
/// deleted after its owner.
#[test]
fn d16_o2_kubernetes_98471_one_404_for_a_dependent_keeps_its_owner() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        both cm/1 @ns uid=1 owners=[cm/o#o]
        #1 404
        orphan o
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 404
        > read ns/1 -> 1 v1
        > patch ns/1 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"1"}} -> 1 v1'
        > - 1: stays; 1 owner references removed; read ns/o -> o v1; patch ns/o o v1 remove finalizers/0 -> o v1'
        > = finalizer orphan removed
    "#]]);
}

/// The reference uses another API version than the watch. The owner in the graph still proves that the owner exists, so
/// the attempt sends no read that could get a wrong 404.
#[test]
fn d16_kubernetes_98471_owner_in_another_version_needs_no_read() {
    check(expect![[r#"
        both cm/c @ns uid=c owners=[v0/o#o]
        both w/o @ns uid=o
        #1 404
        attempt c
        > = has an existing owner
    "#]]);
}

/// A second 404 confirms the first one only if neither a read nor the watch has seen the object in between.
#[test]
fn d16_observed_object_resets_the_confirmations() {
    for shown_by in ["read", "watch"] {
        let mut world = World::new(
            "both  cm/c @ns uid=c rv=3 owners=[cm/o#o]
             graph cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
             live  cm/o @ns uid=o
             #1 404",
        );
        world.attempt("c");
        world.now += Duration::from_secs(60);
        match shown_by {
            "read" => _ = world.attempt("c"),
            _ => world.line("graph cm/c @ns uid=c rv=4 owners=[cm/o#o]"),
        }
        world.line("dead cm/c @ns");
        let last = world.attempt("c").to_string();
        assert!(
            last.ends_with("a read did not find configmaps ns/c, but no watch has shown its deletion"),
            "{shown_by}: {last}"
        );
    }
}
