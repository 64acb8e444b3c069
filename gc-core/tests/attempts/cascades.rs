//! The limit on mass deletion (R5). In most tests, a cascade is held if it has over three objects or any Namespace.

use std::collections::{BTreeSet, VecDeque};

use expect_test::expect;
use gc_api::{FOREGROUND_FINALIZER, Kinds, MetaRef, Outcome, Propagation, Why};
use gc_core::Options;
use gc_core::cascades::{CASCADE_LIMIT_MAX, CascadeLimit, RESTORED};
use gc_graph::{Effect, Node, OwnerReferenceRef, SourceId, Uid};
use gc_inventory::Inventory;
use proptest::prelude::*;

use super::world::{World, check_with_cascade_limits, check_with_restore_limit};

#[test]
fn r5_large_cascade_is_held_until_released() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/parent @ns uid=p owners=[cm/owner#o]
        both cm/1 @ns uid=1 owners=[cm/parent#p]
        both cm/2 @ns uid=2 owners=[cm/parent#p]
        both cm/3 @ns uid=3 owners=[cm/parent#p]
        both cm/4 @ns uid=4 owners=[cm/parent#p]
        gone cm/owner @ns uid=o
        attempt p
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        held
        > ConfigMap.v1 ns/owner (o): CascadeSize { objects: 5, by_resource: {"configmaps": 5} }; 1 in total
        held
        > 1 in total
        release ns/o:4
        effects
        release ns/o:5
        effects
        > AttemptToDelete(Uid("p")); AttemptToDelete(Uid("1")); AttemptToDelete(Uid("2")); AttemptToDelete(Uid("3"))
        > AttemptToDelete(Uid("4"))
        held
        > 0 in total
        attempt p
        > delete ns/parent p v1 Background -> ok; = deleted (Background)
        gone cm/parent @ns uid=p
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn r5_grown_cascade_needs_another_release() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/1 @ns uid=1 owners=[cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/owner#o]
        both cm/3 @ns uid=3 owners=[cm/owner#o]
        both cm/4 @ns uid=4 owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        attempt 1
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        held
        > ConfigMap.v1 ns/owner (o): CascadeSize { objects: 4, by_resource: {"configmaps": 4} }; 1 in total
        both cm/5 @ns uid=5 owners=[cm/owner#o]
        release ns/o:4
        effects
        held
        > ConfigMap.v1 ns/owner (o): CascadeSize { objects: 5, by_resource: {"configmaps": 5} }; 1 in total
        release ns/o:5
        held
        > 0 in total
    "#]]);
}

/// Objects in another namespace cannot be dependents of the owner, so they are not part of its cascade.
#[test]
fn r5_f2_cross_namespace_references_do_not_hold_a_cascade() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/1 @ns uid=1 owners=[cm/owner#o]
        both cm/2 @other uid=2 owners=[cm/owner#o]
        both cm/3 @other uid=3 owners=[cm/owner#o]
        both cm/4 @other uid=4 owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
        held
        > 0 in total
    "#]]);
}

/// The objects of a namespace were copied to another namespace with their owner references, but without their owner.
/// The copies must be held as one cascade, although the owner still exists in the original namespace.
#[test]
fn r5_copies_in_another_namespace_are_a_cascade() {
    check_with_cascade_limits(expect![[r#"
        both cm/owner @ns uid=o
        both cm/1 @copy uid=1 owners=[cm/owner#o]
        both cm/2 @copy uid=2 owners=[cm/owner#o]
        both cm/3 @copy uid=3 owners=[cm/owner#o]
        both cm/4 @copy uid=4 owners=[cm/owner#o]
        attempt 1
        > read copy/owner -> 404
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
    "#]]);
}

/// A cascade that shrinks to the limit must stay held, because a user may be rescuing the dependents one by one.
#[test]
fn r5_a_held_cascade_stays_held_when_it_shrinks() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/1 @ns uid=1 owners=[cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/owner#o]
        both cm/3 @ns uid=3 owners=[cm/owner#o]
        both cm/4 @ns uid=4 owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        attempt 1
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        held
        > ConfigMap.v1 ns/owner (o): CascadeSize { objects: 4, by_resource: {"configmaps": 4} }; 1 in total
        // It is recounted once per minute, and reported again only if its size has changed.
        later 60
        release
        both cm/4 @ns uid=4
        release
        held
        > 1 in total
        later 60
        release
        effects
        held
        > ConfigMap.v1 ns/owner (o): CascadeSize { objects: 3, by_resource: {"configmaps": 3} }; 1 in total
        attempt 1
        > read ns/owner -> 404
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        both cm/1 @ns uid=1
        both cm/2 @ns uid=2
        both cm/3 @ns uid=3
        later 60
        release
        held
        > 0 in total
    "#]]);
}

#[test]
fn r5_a_foreground_deletion_is_held_too() {
    check_with_cascade_limits(expect![[r#"
        both cm/owner @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/1 @ns uid=1 owners=[cm/owner#o!]
        both cm/2 @ns uid=2 owners=[cm/owner#o!]
        both cm/3 @ns uid=3 owners=[cm/owner#o!]
        both cm/4 @ns uid=4 owners=[cm/owner#o!]
        attempt 1
        > read ns/owner -> o v1
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        held
        > ConfigMap.v1 ns/owner (o): CascadeSize { objects: 4, by_resource: {"configmaps": 4} }; 1 in total
    "#]]);
}

#[test]
fn r5_one_large_cascade_holds_a_shared_object() {
    check_with_cascade_limits(expect![[r#"
        both cm/1 @ns uid=1 owners=[cm/a#a cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/b#b cm/owner#o]
        both cm/3 @ns uid=3 owners=[cm/c#c cm/owner#o]
        both cm/4 @ns uid=4 owners=[cm/d#d cm/owner#o]
        attempt 1
        > read ns/a -> 404; read ns/owner -> 404
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        held
        > ConfigMap.v1 ns/owner (o): CascadeSize { objects: 4, by_resource: {"configmaps": 4} }; 1 in total
    "#]]);
}

#[test]
fn r5_a_resource_can_have_a_lower_limit() {
    check_with_cascade_limits(expect![[r#"
        both node/child uid=1 owners=[node/owner#o]
        both ns/shop uid=2 owners=[node/child#1]
        attempt 1
        > read nodes owner -> 404
        > = will be tried again in 300000 ms: the cascade of Node owner (o) is held: it is too large
        held
        > Node.v1 owner (o): CascadeSize { objects: 2, by_resource: {"namespaces": 1, "nodes": 1} }; 1 in total
    "#]]);
}

/// The cascade has two objects when it is first counted, and then grows. That count allows only two deletions.
#[test]
fn r5_allowed_cascade_is_counted_again_after_its_deletions() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/1 @ns uid=1 owners=[cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
        both cm/other @ns uid=other owners=[cm/absent#a]
        attempt other
        > read ns/absent -> 404; delete ns/other other v1 Background -> ok; = deleted (Background)
        both cm/3 @ns uid=3 owners=[cm/owner#o]
        both cm/4 @ns uid=4 owners=[cm/owner#o]
        attempt 2
        > delete ns/2 2 v1 Background -> ok; = deleted (Background)
        attempt 3
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
    "#]]);
}

/// The limit is half of all objects. Owners that are only known from references do not count as objects.
#[test]
fn r5_limit_can_be_a_share_of_all_objects() {
    let cascade = "both cm/1 @ns uid=1 owners=[cm/owner#o]\nboth cm/2 @ns uid=2 owners=[cm/owner#o]\nboth cm/a @ns uid=a";
    let is_deleted = |more: &str| {
        let cascade_limits = vec![CascadeLimit { resource: None, objects: 1, percent: 50 }];
        let mut world =
            World::build(&format!("{cascade}{more}"), Options { cascade_limits, ..Options::default() });
        matches!(world.attempt("1"), Outcome::Forget(Why::Deleted(_)))
    };
    assert_eq!(["", "\nboth cm/b @ns uid=b"].map(is_deleted), [false, true]);
}

#[test]
fn r5_objects_with_another_owner_do_not_count() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        graph cm/other @ns uid=p
        both cm/1 @ns uid=1 owners=[cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/owner#o cm/other#p]
        both cm/3 @ns uid=3 owners=[cm/owner#o cm/other#p]
        both cm/4 @ns uid=4 owners=[cm/owner#o cm/other#p]
        both cm/5 @ns uid=5 owners=[cm/4#4]
        gone cm/owner @ns uid=o
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
    "#]]);
}

/// After a restore from a backup, the owners have new UIDs, but their dependents still refer to the old UIDs. These
/// dependents must be held as one group.
#[test]
fn r5e_restored_objects_of_many_owners_are_held_together() {
    check_with_restore_limit(expect![[r#"
        both cm/a @ns uid=new-a
        both cm/b @ns uid=new-b
        both cm/1 @ns uid=1 owners=[cm/a#old-a]
        both cm/2 @ns uid=2 owners=[cm/b#old-b]
        both cm/3 @ns uid=3 owners=[cm/c#old-c]
        attempt old-a
        > read ns/a -> new-a v1; = ConfigMap.v1 ns/a (old-a) does not exist
        apply
        effects
        > AttemptToDelete(Uid("1"))
        attempt 1
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (old-a) was gone before it
        attempt old-b
        > read ns/b -> new-b v1; = ConfigMap.v1 ns/b (old-b) does not exist
        apply
        attempt 2
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap b (old-b) was gone before it
        attempt old-c
        > read ns/c -> 404; = ConfigMap.v1 ns/c (old-c) does not exist
        apply
        attempt 3
        > = will be tried again in 300000 ms: it waits with other restored objects: ConfigMap c (old-c) was gone before it
        held
        > restored in ns, first 3: CascadeSize { objects: 3, by_resource: {"configmaps": 3} }; 1 in total
        attempt 1
        > = will be tried again in 300000 ms: it waits with other restored objects: ConfigMap a (old-a) was gone before it
        release 3:3
        effects
        > AttemptToDelete(Uid("3")); AttemptToDelete(Uid("2")); AttemptToDelete(Uid("1"))
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
        attempt 2
        > delete ns/2 2 v1 Background -> ok; = deleted (Background)
        attempt 3
        > delete ns/3 3 v1 Background -> ok; = deleted (Background)
        held
        > 0 in total
    "#]]);
}

/// Controllers sometimes create an object just after its owner was deleted. Such an object looks as if it was restored
/// from a backup. If the namespace has only a few of them, they must be deleted after a minute, without a user's
/// confirmation.
#[test]
fn r5e_few_late_dependents_are_deleted_after_a_minute() {
    check_with_restore_limit(expect![[r#"
        both cm/1 @ns uid=1 owners=[cm/a#a]
        attempt a
        > read ns/a -> 404; = ConfigMap.v1 ns/a (a) does not exist
        apply
        attempt 1
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        later 60
        attempt 1
        > read ns/a -> 404; delete ns/1 1 v1 Background -> ok; = deleted (Background)
        held
        > 0 in total
    "#]]);
}

/// Repeated attempts cause a count that is within the limit. The next count is due too soon after it, so the objects
/// wait out their minute, and the hold begins only then.
#[test]
fn r5e_hold_can_begin_a_minute_late() {
    check_with_restore_limit(expect![[r#"
        both cm/1 @ns uid=1 owners=[cm/a#a]
        attempt a
        > read ns/a -> 404; = ConfigMap.v1 ns/a (a) does not exist
        apply
        attempt 1
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 1
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 1
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        both cm/2 @ns uid=2 owners=[cm/a#a]
        both cm/3 @ns uid=3 owners=[cm/a#a]
        both cm/4 @ns uid=4 owners=[cm/a#a]
        attempt 2
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 3
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 4
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        held
        > 0 in total
        later 60
        attempt 1
        > read ns/a -> 404
        > = will be tried again in 300000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        held
        > restored in ns, first 1: CascadeSize { objects: 4, by_resource: {"configmaps": 4} }; 1 in total
    "#]]);
}

/// An owner is deleted and recreated with the same name. The old owner was observed, so its dependents must not be held
/// as restored objects.
#[test]
fn r5e_replaced_owners_hold_nothing() {
    check_with_restore_limit(expect![[r#"
        graph cm/a @ns uid=old
        both cm/1 @ns uid=1 owners=[cm/a#old]
        both cm/2 @ns uid=2 owners=[cm/a#old]
        both cm/3 @ns uid=3 owners=[cm/a#old]
        gone cm/a @ns uid=old
        both cm/a @ns uid=new
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
        attempt 2
        > delete ns/2 2 v1 Background -> ok; = deleted (Background)
        attempt 3
        > delete ns/3 3 v1 Background -> ok; = deleted (Background)
    "#]]);
}

/// Anybody can create objects whose owners never existed, and such objects count as restored. They must not cause
/// deletions in other namespaces to be held.
#[test]
fn r5e_restored_objects_hold_nothing_in_other_namespaces() {
    check_with_restore_limit(expect![[r#"
        both cm/1 @hostile uid=1 owners=[cm/a#a]
        both cm/2 @hostile uid=2 owners=[cm/a#a]
        both cm/3 @hostile uid=3 owners=[cm/a#a]
        attempt a
        > read hostile/a -> 404; = ConfigMap.v1 hostile/a (a) does not exist
        apply
        attempt 1
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 2
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 3
        > = will be tried again in 300000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        both cm/4 @ns uid=4 owners=[cm/b#b]
        attempt b
        > read ns/b -> 404; = ConfigMap.v1 ns/b (b) does not exist
        apply
        attempt 4
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap b (b) was gone before it
        later 60
        attempt 4
        > read ns/b -> 404; delete ns/4 4 v1 Background -> ok; = deleted (Background)
        attempt 1
        > read hostile/a -> 404
        > = will be tried again in 300000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
    "#]]);
}

/// If the same backup is restored again, its objects must be held again, despite the earlier release.
#[test]
fn r5e_release_does_not_apply_to_the_next_restore() {
    check_with_restore_limit(expect![[r#"
        both cm/1 @ns uid=1 owners=[cm/a#a]
        both cm/2 @ns uid=2 owners=[cm/a#a]
        both cm/3 @ns uid=3 owners=[cm/a#a]
        attempt a
        > read ns/a -> 404; = ConfigMap.v1 ns/a (a) does not exist
        apply
        attempt 1
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 2
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 3
        > = will be tried again in 300000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        release 3:3
        gone cm/1 @ns uid=1
        gone cm/2 @ns uid=2
        gone cm/3 @ns uid=3
        later 601
        both cm/1 @ns uid=4 owners=[cm/a#a]
        both cm/2 @ns uid=5 owners=[cm/a#a]
        both cm/3 @ns uid=6 owners=[cm/a#a]
        attempt a
        > read ns/a -> 404; = ConfigMap.v1 ns/a (a) does not exist
        apply
        attempt 4
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 5
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 6
        > = will be tried again in 300000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        release 3:3
        held
        > restored in ns, first 6: CascadeSize { objects: 3, by_resource: {"configmaps": 3} }; 1 in total
    "#]]);
}

/// When a CRD is deleted, the dependents of all its objects count as one cascade. This includes the dependents of owner
/// `b`, which still exists when the cascade is first counted.
#[test]
fn r5f_deleted_definition_is_one_cascade() {
    check_with_cascade_limits(expect![[r#"
        both w/a @ns uid=a
        both w/b @other uid=b
        both cm/1 @ns uid=1 owners=[w/a#a]
        both cm/2 @ns uid=2 owners=[w/a#a]
        both cm/3 @other uid=3 owners=[w/b#b]
        both cm/4 @other uid=4 owners=[w/b#b]
        graph crd/widgets.example.com uid=d deleting
        gone w/a @ns uid=a
        attempt 1
        > = will be tried again in 300000 ms: it is held: Widget a (a) was deleted with others of its kind
        held
        > Widget.example.com, first Kind/1: CascadeSize { objects: 4, by_resource: {"configmaps": 4} }; 1 in total
        gone w/b @other uid=b
        attempt 3
        > = will be tried again in 300000 ms: it is held: Widget b (b) was deleted with others of its kind
        release Kind/1:4
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
        attempt 3
        > delete other/3 3 v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn r5f_owners_deleted_by_users_are_not_grouped() {
    check_with_cascade_limits(expect![[r#"
        both w/a @ns uid=a
        both w/b @other uid=b
        both cm/1 @ns uid=1 owners=[w/a#a]
        both cm/2 @ns uid=2 owners=[w/a#a]
        both cm/3 @other uid=3 owners=[w/b#b]
        both cm/4 @other uid=4 owners=[w/b#b]
        graph crd/widgets.example.com uid=d
        gone w/a @ns uid=a
        gone w/b @other uid=b
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
    "#]]);
}

/// An aggregated API temporarily omits owners `a` and `b` from its list, so their dependents are held as one cascade.
/// The dependent of `c`, which a user deletes while that cascade is held, is still collected.
#[test]
fn r5f_owners_missing_in_a_list_are_one_cascade() {
    check_with_cascade_limits(expect![[r#"
        both w/a @ns uid=a
        both w/b @other uid=b
        both cm/1 @ns uid=1 owners=[w/a#a]
        both cm/2 @ns uid=2 owners=[w/a#a]
        both cm/3 @other uid=3 owners=[w/b#b]
        both cm/4 @other uid=4 owners=[w/b#b]
        both w/c @ns uid=c
        both cm/5 @ns uid=5 owners=[w/c#c]
        dead w/a @ns
        dead w/b @other
        relist
        attempt 1
        > = will be tried again in 300000 ms: it is held: Widget a (a) was deleted with others of its kind
        held
        > Widget.example.com, first Kind/1: CascadeSize { objects: 4, by_resource: {"configmaps": 4} }; 1 in total
        gone w/c @ns uid=c
        attempt 5
        > delete ns/5 5 v1 Background -> ok; = deleted (Background)
        both w/a @ns uid=a
        both w/b @other uid=b
        later 60
        release
        held
        > 0 in total
    "#]]);
}

#[test]
fn r5g_smaller_cascade_stays_held_after_a_restart() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/1 @ns uid=1 owners=[cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/owner#o]
        both cm/3 @ns uid=3 owners=[cm/owner#o]
        both cm/4 @ns uid=4 owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        attempt 1
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        both cm/4 @ns uid=4
        restart
        attempt 1
        > read ns/owner -> 404
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        held
        > ConfigMap.v1 ns/owner (o): CascadeSize { objects: 3, by_resource: {"configmaps": 3} }; 1 in total
        release ns/o:3
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn r5g_group_stays_held_after_a_restart() {
    check_with_cascade_limits(expect![[r#"
        both w/a @ns uid=a
        both w/b @other uid=b
        both cm/1 @ns uid=1 owners=[w/a#a]
        both cm/2 @ns uid=2 owners=[w/a#a]
        both cm/3 @other uid=3 owners=[w/b#b]
        both cm/4 @other uid=4 owners=[w/b#b]
        dead w/a @ns
        dead w/b @other
        relist
        attempt 1
        > = will be tried again in 300000 ms: it is held: Widget a (a) was deleted with others of its kind
        restart
        attempt 3
        > read widgets.example.com other/b -> 404
        > = will be tried again in 300000 ms: it is held: Widget b (b) was deleted with others of its kind
        held
        > Widget.example.com, first Kind/1: CascadeSize { objects: 4, by_resource: {"configmaps": 4} }; 1 in total
        // A slow list shows another dependent after the restart.
        both cm/5 @ns uid=5 owners=[w/c#c]
        attempt 5
        > read widgets.example.com ns/c -> 404
        > = will be tried again in 300000 ms: it is held: Widget c (c) was deleted with others of its kind
    "#]]);
}

#[test]
fn r1b_removed_limit_releases_nothing() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/1 @ns uid=1 owners=[cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/owner#o]
        both cm/3 @ns uid=3 owners=[cm/owner#o]
        both cm/4 @ns uid=4 owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        attempt 1
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        unlimited
        later 60
        release
        attempt 1
        > read ns/owner -> 404
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
    "#]]);
}

#[test]
fn r5_refused_release_stays_void() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/1 @ns uid=1 owners=[cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/owner#o]
        both cm/3 @ns uid=3 owners=[cm/owner#o]
        both cm/4 @ns uid=4 owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        attempt 1
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        release ns/o:3
        both cm/4 @ns uid=4
        later 60
        release ns/o:3
        restart
        release ns/o:3
        attempt 1
        > read ns/owner -> 404
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        release ns/o:4
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn r5e_deleted_definition_and_restart_release_nothing() {
    check_with_restore_limit(expect![[r#"
        both cm/1 @ns uid=1 owners=[w/a#a]
        both cm/2 @ns uid=2 owners=[w/a#a]
        both cm/3 @ns uid=3 owners=[w/a#a]
        attempt a
        > read widgets.example.com ns/a -> 404; = Widget.example.com/v1 ns/a (a) does not exist
        apply
        attempt 1
        > = will be tried again in 60000 ms: it waits with other restored objects: Widget a (a) was gone before it
        attempt 2
        > = will be tried again in 60000 ms: it waits with other restored objects: Widget a (a) was gone before it
        attempt 3
        > = will be tried again in 300000 ms: it waits with other restored objects: Widget a (a) was gone before it
        graph crd/widgets.example.com uid=d deleting
        attempt 1
        > = will be tried again in 300000 ms: it waits with other restored objects: Widget a (a) was gone before it
        restart
        attempt 1
        > read widgets.example.com ns/a -> 404
        > = will be tried again in 300000 ms: it waits with other restored objects: Widget a (a) was gone before it
    "#]]);
}

#[test]
fn r5e_release_covers_only_the_counted_objects() {
    check_with_restore_limit(expect![[r#"
        both cm/1 @ns uid=1 owners=[w/a#a]
        both cm/2 @ns uid=2 owners=[w/a#a]
        both cm/3 @ns uid=3 owners=[w/a#a]
        attempt a
        > read widgets.example.com ns/a -> 404; = Widget.example.com/v1 ns/a (a) does not exist
        apply
        attempt 1
        > = will be tried again in 60000 ms: it waits with other restored objects: Widget a (a) was gone before it
        attempt 2
        > = will be tried again in 60000 ms: it waits with other restored objects: Widget a (a) was gone before it
        attempt 3
        > = will be tried again in 300000 ms: it waits with other restored objects: Widget a (a) was gone before it
        release 3:3
        both cm/4 @ns uid=4 owners=[w/a#a]
        attempt 4
        > = will be tried again in 60000 ms: it waits with other restored objects: Widget a (a) was gone before it
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn r5f_invented_owners_do_not_join_a_group() {
    check_with_cascade_limits(expect![[r#"
        both w/a @ns uid=a
        both w/b @other uid=b
        both cm/1 @ns uid=1 owners=[w/a#a]
        both cm/2 @ns uid=2 owners=[w/a#a]
        both cm/3 @other uid=3 owners=[w/b#b]
        both cm/4 @other uid=4 owners=[w/b#b]
        dead w/a @ns
        dead w/b @other
        relist
        attempt 1
        > = will be tried again in 300000 ms: it is held: Widget a (a) was deleted with others of its kind
        both cm/5 @hostile uid=5 owners=[w/c#c]
        attempt 5
        > read widgets.example.com hostile/c -> 404; delete hostile/5 5 v1 Background -> ok; = deleted (Background)
        release Kind/1:4
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn r5f_api_that_returns_empty_is_one_cascade() {
    check_with_cascade_limits(expect![[r#"
        live w/a @ns uid=a
        live w/b @other uid=b
        both cm/1 @ns uid=1 owners=[w/a#a]
        both cm/2 @ns uid=2 owners=[w/a#a]
        both cm/3 @other uid=3 owners=[w/b#b]
        both cm/4 @other uid=4 owners=[w/b#b]
        unserve w
        dead w/a @ns
        dead w/b @other
        attempt 1
        > read widgets.example.com ns/a -> 404
        > = will be tried again in 300000 ms: it is held: Widget a (a) was deleted with others of its kind
        held
        > Widget.example.com, first Kind/1: CascadeSize { objects: 4, by_resource: {"configmaps": 4} }; 1 in total
    "#]]);
}

/// A tenant's reference has the UID of the absent owner `a` but an unserved kind, so the owner's virtual node is never
/// removed. The owner's other dependents must still count as restored objects.
#[test]
fn r5e_owner_that_stays_virtual_counts() {
    check_with_restore_limit(expect![[r#"
        both cm/1 @ns uid=1 owners=[cm/a#a]
        both cm/2 @ns uid=2 owners=[cm/a#a]
        both cm/3 @ns uid=3 owners=[cm/a#a]
        both cm/4 @hostile uid=4 owners=[late/a#a]
        attempt 1
        > read ns/a -> 404
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 2
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 3
        > = will be tried again in 300000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        held
        > restored in ns, first 3: CascadeSize { objects: 3, by_resource: {"configmaps": 3} }; 1 in total
    "#]]);
}

#[test]
fn r5_o1_held_cascade_keeps_no_orphaned_owner() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/1 @ns uid=1 owners=[cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/owner#o]
        both cm/3 @ns uid=3 owners=[cm/owner#o]
        both cm/4 @ns uid=4 owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        attempt 1
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        both node/n uid=n finalizers=[orphan] deleting
        both cm/5 @ns uid=5 owners=[cm/owner#o node/wrong#n]
        orphan n
        > read ns/5 -> 5 v1
        > patch ns/5 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"},{"$patch":"delete","uid":"n"}],"resourceVersion":"1","uid":"5"}} -> 5 v1'
        > - 5: stays; 2 owner references removed; read nodes n -> n v1; patch nodes n n v1 remove finalizers/0 -> n v1'
        > = finalizer orphan removed
    "#]]);
}

#[test]
fn r5_release_applies_to_one_namespace() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/1 @ns uid=1 owners=[cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/owner#o]
        both cm/3 @ns uid=3 owners=[cm/owner#o]
        both cm/4 @ns uid=4 owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        attempt 1
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        both cm/5 @hostile uid=5 owners=[cm/junk#o]
        both cm/6 @hostile uid=6 owners=[cm/junk#o]
        both cm/7 @hostile uid=7 owners=[cm/junk#o]
        both cm/8 @hostile uid=8 owners=[cm/junk#o]
        attempt 5
        > read hostile/junk -> 404
        > = will be tried again in 300000 ms: the cascade of ConfigMap junk (o) is held: it is too large
        release hostile/o:4
        attempt 5
        > delete hostile/5 5 v1 Background -> ok; = deleted (Background)
        attempt 1
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
    "#]]);
}

#[test]
fn r5_deletions_use_up_a_release() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/1 @ns uid=1 owners=[cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/owner#o]
        both cm/3 @ns uid=3 owners=[cm/owner#o]
        both cm/4 @ns uid=4 owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        release ns/o:4
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
        gone cm/1 @ns uid=1
        both cm/5 @ns uid=5 owners=[cm/owner#o]
        later 10
        attempt 5
        > read ns/owner -> 404
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        release ns/o:4
        effects
        attempt 5
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
        release ns/o:5
        attempt 5
        > delete ns/5 5 v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn r5e_cluster_scoped_owner_keeps_its_own_limit() {
    check_with_restore_limit(expect![[r#"
        both cm/1 @a uid=1 owners=[node/owner#o]
        both cm/2 @b uid=2 owners=[node/owner#o]
        both cm/3 @c uid=3 owners=[node/owner#o]
        both cm/4 @d uid=4 owners=[node/owner#o]
        both cm/5 @e uid=5 owners=[node/owner#o]
        both cm/6 @f uid=6 owners=[node/owner#o]
        both cm/7 @g uid=7 owners=[node/owner#o]
        both cm/8 @h uid=8 owners=[node/owner#o]
        both cm/9 @i uid=9 owners=[node/owner#o]
        both cm/10 @j uid=10 owners=[node/owner#o]
        attempt 1
        > read nodes owner -> 404
        > = will be tried again in 60000 ms: it waits with other restored objects: Node owner (o) was gone before it
        later 60
        attempt 1
        > read nodes owner -> 404
        > = will be tried again in 300000 ms: the cascade of Node owner (o) is held: it is too large
    "#]]);
}

/// Builds the script line for one object, given its index and its owner's index. The object has no owner unless the
/// owner's index is lower than its own.
fn line(verb: &str, (object, owner): (usize, usize)) -> String {
    let owners = if owner < object { format!("owners=[cm/{owner}#{owner}]") } else { "owners=[]".into() };
    format!("{verb} cm/{object} @ns uid={object} {owners}")
}

/// Runs attempts until the queue is empty, and applies each deletion to the graph.
fn collect(world: &mut World, forest: &[usize]) {
    let mut queue: VecDeque<Effect> = world.effects.drain(..).collect();
    while let Some(effect) = queue.pop_front() {
        if let Effect::AttemptToDelete(uid) = effect {
            match world.attempt(&uid.to_string()) {
                Outcome::Forget(Why::Deleted(_)) => {
                    let object: usize = uid.to_string().parse().unwrap();
                    world.line(&line("gone", (object, forest[object])));
                }
                Outcome::Found(_) => world.apply(),
                _ => {}
            }
        }
        queue.extend(world.effects.drain(..));
    }
}

proptest! {
    #![proptest_config(ProptestConfig::with_cases(64))]

    /// Each object is either a root or owned by an earlier object. Some of the roots are deleted.
    #[test]
    fn r5_only_large_cascades_are_held(
        owners in prop::collection::vec(0..24_usize, 24),
        deleted in prop::collection::btree_set(0..24_usize, 1..5),
    ) {
        let is_below = |object: usize, root: usize| {
            let mut at = object;
            while owners[at] < at && at != root {
                at = owners[at];
            }
            at == root && object != root
        };
        let mut world = World::with_cascade_limits("");
        for object in owners.iter().copied().enumerate() {
            world.line(&line("both", object));
        }
        // Delete only roots, so that cascades do not overlap.
        let roots: BTreeSet<usize> = deleted.into_iter().filter(|it| *it <= owners[*it]).collect();
        for root in &roots {
            world.line(&line("dead", (*root, owners[*root])));
            world.line(&line("gone", (*root, owners[*root])));
        }
        collect(&mut world, &owners);
        let cascade = |root: usize| (0..owners.len()).filter(move |it| is_below(*it, root));
        for root in &roots {
            let is_held = 3 < cascade(*root).count();
            for object in cascade(*root) {
                let is_there = world.state.graph().get(&object.to_string().as_str().into()).is_some();
                prop_assert_eq!(is_there, is_held, "{} below {}", object, root);
            }
        }
        let releases: Vec<String> = roots.iter().map(|it| format!("ns/{it}:{}", cascade(*it).count())).collect();
        world.line(&format!("release {}", releases.join(",")));
        collect(&mut world, &owners);
        for object in roots.iter().flat_map(|root| cascade(*root)) {
            prop_assert!(world.state.graph().get(&object.to_string().as_str().into()).is_none(), "{}", object);
        }
    }

    /// `Graph::cascade` must count the same objects that `kubectl gc preview` shows as deleted.
    #[test]
    fn r5_cascade_size_matches_the_preview(
        owners in prop::collection::vec(prop::collection::btree_set(0..12_usize, 0..3), 12),
    ) {
        let resource = crate::resource("", "configmaps", "ConfigMap");
        let mut inventory = Inventory::default();
        let source = inventory.add_resource(&resource).unwrap();
        let names: Vec<String> = (0..owners.len()).map(|it| it.to_string()).collect();
        for (name, owners) in names.iter().zip(&owners) {
            let reference = |it: &usize| OwnerReferenceRef {
                api_version: "v1",
                kind: "ConfigMap",
                name: &names[*it],
                uid: &names[*it],
                ..OwnerReferenceRef::default()
            };
            let is_deleted = name == "0";
            let references: Vec<OwnerReferenceRef<'_>> = owners.iter().map(reference).collect();
            inventory.observe(source, &MetaRef {
                namespace: "ns",
                name,
                uid: name,
                resource_version: "1",
                being_deleted: is_deleted,
                finalizers: if is_deleted { &[FOREGROUND_FINALIZER] } else { &[] },
                owner_references: &references,
                ..MetaRef::default()
            });
        }
        let root = Uid::new("0");
        let preview = inventory.preview(&Kinds::new([resource]), std::slice::from_ref(&root), Propagation::Foreground);
        let mut counted = BTreeSet::new();
        prop_assert!(inventory.graph().cascade(&root, "ns", 1_000, |node: Node<'_>| _ = counted.insert(node.uid())));
        counted.remove(&root);
        let deleted: BTreeSet<Uid> = preview.deleted.into_iter().filter(|it| *it != root).collect();
        prop_assert_eq!(counted, deleted);
    }
}

#[test]
fn r5_slow_reads_remove_no_held_reference() {
    check_with_cascade_limits(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/waits @ns uid=w finalizers=[foregroundDeletion] deleting
        both cm/1 @ns uid=1 owners=[cm/waits#w cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/owner#o]
        both cm/3 @ns uid=3 owners=[cm/owner#o]
        both cm/4 @ns uid=4 owners=[cm/owner#o]
        gone cm/owner @ns uid=o
        slow 2.1
        attempt 1
        > read ns/waits -> w v1
        > = will be tried again in 300000 ms: the cascade of ConfigMap owner (o) is held: it is too large
    "#]]);
}

/// Runs script lines that are separated by `;`.
fn play(world: &mut World, script: &str) {
    for line in script.split(';') {
        world.line(line);
    }
}

/// The script lines that create a ConfigMap in `ns` for each of the `uids`.
fn dependents(owners: &str, uids: std::ops::RangeInclusive<usize>) -> String {
    uids.map(|uid| format!("both cm/{uid} @ns uid={uid} owners=[{owners}];")).collect()
}

fn limit(resource: Option<&str>, objects: usize) -> CascadeLimit {
    CascadeLimit { resource: resource.map(Into::into), objects, percent: 0 }
}

fn options(cascade_limits: &[CascadeLimit]) -> Options {
    Options { cascade_limits: cascade_limits.into(), ..Options::default() }
}

fn is_deleted(world: &mut World, uid: &str) -> bool {
    matches!(world.attempt(uid), Outcome::Forget(Why::Deleted(_)))
}

#[test]
fn r5_suggested_release_works_after_a_refused_one() {
    let mut world = World::with_cascade_limits("");
    let suggested = |world: &World| world.state.cascades().held().next().unwrap().release().unwrap();
    play(&mut world, &(dependents("cm/o#o", 1..=4) + "release ns/o:3; attempt 1"));
    assert_eq!(suggested(&world), "ns/o:4");
    play(&mut world, "both cm/4 @ns uid=4; later 60; release ns/o:3");
    assert_eq!(suggested(&world), "ns/o:4", "three objects are left, but `ns/o:3` is void");
    play(&mut world, "release ns/o:4");
    assert!(is_deleted(&mut world, "1"));
    play(&mut world, &(dependents("cm/o#$(reboot)", 5..=8) + "attempt 5"));
    let held = world.state.cascades().held().next().unwrap();
    assert_eq!(held.release(), None, "users paste the release into a shell");
}

/// A cascade is cluster-wide only if a watch has shown its cluster-scoped owner, because a tenant can invent owners.
#[test]
fn r5g_cluster_wide_cascades_are_saved_first() {
    let mut world = World::with_cascade_limits("");
    play(&mut world, "graph node/a uid=a; graph cm/b @ns uid=b");
    play(&mut world, &(dependents("node/a#a", 1..=4) + &dependents("cm/b#b", 11..=16)));
    play(&mut world, &dependents("node/invented#c", 21..=25));
    play(&mut world, "gone node/a uid=a; gone cm/b @ns uid=b; attempt 1; attempt 11; attempt 21");
    let saved = world.state.cascades().to_save();
    let keys: Vec<_> = saved.iter().map(|it| (&*it.key, &*it.namespace, it.size.objects)).collect();
    assert_eq!(keys, [("/a", "", 4), ("ns/b", "ns", 6), ("/c", "ns", 5)]);
    assert!(saved.iter().all(|it| it.size.by_resource.is_empty()), "the Lease must stay small");
}

#[test]
fn r5_too_many_references_exceed_every_limit() {
    let mut world = World::build("", options(&[limit(None, CASCADE_LIMIT_MAX)]));
    let owners: String = (0..=CASCADE_LIMIT_MAX / 100).map(|it| format!("cm/o{it}#o{it},")).collect();
    play(&mut world, &(dependents("cm/o0#o0", 0..=0) + &dependents(&owners, 1..=100)));
    assert!(!is_deleted(&mut world, "0"));
    assert!(CASCADE_LIMIT_MAX < world.state.cascades().held().next().unwrap().size.objects);
}

#[test]
fn r5_r1b_time_or_new_limits_end_an_allowance() {
    for (seconds, objects, is_allowed) in [(4, 3, true), (5, 3, false), (0, 2, false)] {
        let mut world = World::build("", options(&[limit(None, 3)]));
        play(&mut world, &(dependents("cm/o#o", 1..=2) + "attempt 1;" + &dependents("cm/o#o", 3..=5)));
        play(&mut world, &format!("later {seconds}"));
        world.state.set_options(options(&[limit(None, objects)]));
        assert_eq!(is_deleted(&mut world, "2"), is_allowed, "{seconds} s, limit {objects}");
    }
}

/// Unless there are releases, gc-daemon calls `recheck_cascades` only while `needs_recheck` returns true. So
/// that function must return true until nothing is left to recount or to free.
#[test]
fn r5_f3_cascades_are_rechecked_until_forgotten() {
    let mut world = World::build("", options(&[limit(None, 2), limit(Some(RESTORED), 2)]));
    let mut check = |script: &str, expected: (bool, usize)| {
        play(&mut world, script);
        let entries = world.state.cache_entries();
        let (_, objects) = entries.iter().find(|(name, _)| *name == "cascade_objects").unwrap();
        assert_eq!((world.state.cascades().needs_recheck(), *objects), expected, "{script}");
    };
    let gone = "gone cm/1 @ns uid=1; gone cm/2 @ns uid=2; gone cm/3 @ns uid=3; later 60; release";
    // The cascade of one owner.
    check(&dependents("cm/a#a", 1..=3), (false, 0));
    check("both cm/a @ns uid=a finalizers=[foregroundDeletion] deleting; attempt 1", (true, 0));
    check("release ns/a:3", (false, 0));
    check(gone, (false, 0));
    // Restored objects.
    check(&(dependents("cm/b#b", 1..=3) + "attempt 1"), (true, 1));
    check("attempt b; apply; attempt 2; attempt 3; release 3:3; later 60; release", (true, 3));
    check(gone, (false, 0));
    // Owners that are deleted together.
    check(&(dependents("w/c#c", 1..=1) + &dependents("w/d#d", 2..=3)), (false, 0));
    check("live w/c @ns uid=c; live w/d @ns uid=d; unserve w", (true, 2));
    check(gone, (false, 0));
    // A single owner is not a group.
    check(&(dependents("node/e#e", 1..=1) + "live node/e uid=e; unserve node"), (false, 0));
}

#[test]
fn r5e_one_release_is_enough_for_restored_objects() {
    let mut world = World::build("", options(&[limit(None, 2), limit(Some(RESTORED), 0)]));
    play(&mut world, &dependents("cm/a#a", 1..=3));
    assert!(!is_deleted(&mut world, "1"));
    play(&mut world, "release 1:3");
    assert!(is_deleted(&mut world, "1"));
}

/// Each count of restored objects reads the whole graph, so two counts must be at least 200 ms apart.
#[test]
fn r5e_counts_are_spaced_and_old_waits_expire() {
    check_with_restore_limit(expect![[r#"
        both cm/1 @a uid=1 owners=[cm/a#a]
        both cm/2 @b uid=2 owners=[cm/b#b]
        attempt 1
        > read a/a -> 404
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        attempt 2
        > read b/b -> 404
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap b (b) was gone before it
        later 60
        attempt 1
        > read a/a -> 404; delete a/1 1 v1 Background -> ok; = deleted (Background)
        attempt 2
        > read b/b -> 404
        > = will be tried again in 200 ms: it waits with other restored objects: ConfigMap b (b) was gone before it
        later 0.2
        attempt 2
        > delete b/2 2 v1 Background -> ok; = deleted (Background)
        ---
        both cm/1 @ns uid=1 owners=[cm/a#a]
        attempt 1
        > read ns/a -> 404
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap a (a) was gone before it
        gone cm/1 @ns uid=1
        later 120
        both cm/2 @ns uid=2 owners=[cm/b#b]
        attempt 2
        > read ns/b -> 404
        > = will be tried again in 60000 ms: it waits with other restored objects: ConfigMap b (b) was gone before it
    "#]]);
}

/// A world in which the Widgets `a` and `b` have two dependents each.
fn two_widgets() -> World {
    let mut world = World::with_cascade_limits("both w/a @ns uid=a\nboth w/b @ns uid=b");
    play(&mut world, &(dependents("w/a#a", 1..=2) + &dependents("w/b#b", 3..=4)));
    world
}

#[test]
fn r5f_gone_definition_is_remembered_for_ten_minutes() {
    for (verb, seconds, is_held) in [("gone", 599, true), ("gone", 600, false), ("graph", 600, true)] {
        let mut world = two_widgets();
        play(&mut world, &format!("{verb} crd/widgets.example.com uid=d deleting; later {seconds}"));
        play(&mut world, "gone crd/others.example.com uid=e; gone w/a @ns uid=a");
        assert_eq!(!is_deleted(&mut world, "1"), is_held, "{verb}, {seconds} s");
    }
}

#[test]
fn r5f_other_kinds_cannot_pose_as_a_definition() {
    let mut world = two_widgets();
    let meta = MetaRef { name: "widgets.example.com", uid: "d", being_deleted: true, ..MetaRef::default() };
    let seen = meta.observation(SourceId(0), "hostile.example.com/v1", "CustomResourceDefinition");
    world.state.observe(&seen, &mut world.effects);
    play(&mut world, "gone w/a @ns uid=a");
    assert!(is_deleted(&mut world, "1"));
}

/// The owners `b` and `c` enter the graph after it was searched for Widgets. The next search must wait five seconds.
#[test]
fn r5f_late_owners_are_searched_every_five_seconds() {
    for (seconds, is_held) in [(4, false), (5, true)] {
        let mut world = World::with_cascade_limits("graph crd/widgets.example.com uid=d deleting");
        play(&mut world, &(dependents("w/a#a", 1..=1) + "attempt 1; both w/c @ns uid=c"));
        play(&mut world, &(dependents("w/b#b", 2..=2) + &dependents("w/c#c", 3..=5)));
        play(&mut world, &format!("later {seconds}"));
        assert_eq!(!is_deleted(&mut world, "2"), is_held, "{seconds} s");
    }
}

/// An owner with four dependents, whose cascade is held.
fn world_with_a_hold() -> World {
    let mut world = World::with_cascade_limits("");
    play(&mut world, &format!("graph cm/owner @ns uid=o; {}", dependents("cm/owner#o", 1..=4)));
    play(&mut world, "gone cm/owner @ns uid=o");
    assert!(!is_deleted(&mut world, "1"));
    world
}

#[test]
fn r5_request_confirms_no_more_than_its_number() {
    let mut world = world_with_a_hold();
    play(&mut world, "release confirm ns/o 3");
    assert!(!is_deleted(&mut world, "1"));
    play(&mut world, "both cm/4 @ns uid=4; later 61; release");
    assert!(!is_deleted(&mut world, "1"), "the refused request does not apply to the smaller cascade");
    play(&mut world, "release confirm ns/o 3");
    assert!(is_deleted(&mut world, "1"), "a new request with the same number does");
}

#[test]
fn r5_request_does_not_confirm_a_later_cascade() {
    let mut world = World::with_cascade_limits("");
    play(&mut world, &format!("graph cm/owner @ns uid=o; {}", dependents("cm/owner#o", 1..=4)));
    play(&mut world, "release confirm ns/o 100; gone cm/owner @ns uid=o");
    assert!(!is_deleted(&mut world, "1"), "nothing was held at the time of the request");
    play(&mut world, "release confirm ns/o 100");
    for uid in 1..=4 {
        assert!(is_deleted(&mut world, &uid.to_string()));
        play(&mut world, &format!("gone cm/{uid} @ns uid={uid}; release"));
    }
    play(&mut world, &dependents("cm/owner#o", 11..=14));
    assert!(!is_deleted(&mut world, "11"), "the rest of the budget ended with the cascade");
}

#[test]
fn r5_request_confirms_all_levels() {
    let mut world = World::with_cascade_limits("");
    play(&mut world, "graph cm/owner @ns uid=o; both cm/parent @ns uid=p owners=[cm/owner#o]");
    play(&mut world, &(dependents("cm/parent#p", 1..=4) + "gone cm/owner @ns uid=o; attempt p"));
    play(&mut world, "release confirm ns/o 5; release");
    assert!(is_deleted(&mut world, "p"));
    play(&mut world, "release; gone cm/parent @ns uid=p; release");
    assert!(is_deleted(&mut world, "1"));
}

/// The DELETE of `parent` was allowed, but a user removed its owner reference first.
#[test]
fn r5_confirmation_ends_for_a_saved_object() {
    let mut world = World::with_cascade_limits("");
    play(&mut world, "graph cm/owner @ns uid=o; both cm/parent @ns uid=p owners=[cm/owner#o]");
    play(&mut world, &(dependents("cm/parent#p", 1..=4) + "gone cm/owner @ns uid=o; attempt p"));
    play(&mut world, "release confirm ns/o 5; attempt p; both cm/parent @ns uid=p; release");
    play(&mut world, "gone cm/parent @ns uid=p");
    assert!(!is_deleted(&mut world, "1"));
}

#[test]
fn r5_request_leaves_a_refused_release_refused() {
    let mut world = world_with_a_hold();
    play(&mut world, "release ns/o:3; release confirm ns/o 2,ns/o:3; both cm/4 @ns uid=4; release ns/o:3");
    assert!(!is_deleted(&mut world, "1"));
}

#[test]
fn r5_keep_request_counts_again_and_deletes_nothing() {
    let mut world = world_with_a_hold();
    play(&mut world, "both cm/4 @ns uid=4; both cm/3 @ns uid=3; release keep ns/o");
    let held = world.state.hold_of(&Uid::new("1")).map(|it| it.size.objects);
    assert_eq!((held, world.state.hold_of(&Uid::new("3"))), (Some(2), None));
    assert!(!is_deleted(&mut world, "1"));
    play(&mut world, "both cm/2 @ns uid=2; both cm/1 @ns uid=1; release keep ns/o");
    assert_eq!(world.state.cascades().held().len(), 0);
}

#[test]
fn r5g_cascade_that_is_being_kept_is_saved() {
    let mut world = world_with_a_hold();
    for owner in 1..=32 {
        play(&mut world, &format!("graph cm/o{owner} @ns uid=o{owner}"));
        play(&mut world, &dependents(&format!("cm/o{owner}#o{owner}"), 10 * owner..=10 * owner + 4));
        play(&mut world, &format!("gone cm/o{owner} @ns uid=o{owner}; attempt {}", 10 * owner));
    }
    assert!(world.state.cascades().to_save().iter().all(|it| it.key != "ns/o"));
    play(&mut world, "release keep ns/o; both cm/4 @ns uid=4; restart");
    assert!(!is_deleted(&mut world, "1"));
}
