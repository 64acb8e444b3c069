//! Objects with malformed metadata (S9), and kinds that are served by more than one resource (D18).

use expect_test::expect;
use gc_api::Kinds;
use gc_graph::SourceId;

use super::world::{World, check, check_from_graph};

#[test]
fn s9_a_malformed_object_is_never_deleted() {
    check_from_graph(expect![[r#"
        both cm/bad @ns uid=b owners=[cm/gone#g] malformed
        attempt b
        > = is malformed, and is never deleted or changed
        ---
        graph cm/bad @ns uid=b owners=[cm/gone#g] finalizers=[orphan]
        live cm/bad @ns uid=b rv=2 owners=[cm/gone#g] malformed
        attempt b
        > read ns/bad -> b malformed
        > = will be tried again: configmaps ns/bad is malformed, and its watch has not shown that yet
        // A malformed object with another UID counts as a read that did not find the item.
        live cm/bad @ns uid=other malformed
        attempt b
        > read ns/bad -> other malformed
        > = will be tried again in 2000 ms: a read did not find configmaps ns/bad, but no watch has shown its deletion
    "#]]);
}

#[test]
fn s9_a_malformed_object_keeps_its_finalizers() {
    check_from_graph(expect![[r#"
        both cm/bad @ns uid=b finalizers=[foregroundDeletion] deleting malformed
        attempt b
        > = is malformed, and is never deleted or changed
        ---
        graph cm/bad @ns uid=b finalizers=[foregroundDeletion] deleting
        live cm/bad @ns uid=b rv=2 finalizers=[foregroundDeletion] deleting malformed
        attempt b
        > read ns/bad -> b malformed
        > = will be tried again: finalizer foregroundDeletion of configmaps ns/bad not removed: it is malformed, and is never changed
    "#]]);
}

#[test]
fn s9_a_malformed_dependent_blocks_its_owner() {
    check_from_graph(expect![[r#"
        both cm/owner @ns uid=o finalizers=[foregroundDeletion] deleting
        both cm/bad @ns uid=b owners=[cm/owner#o!] malformed
        attempt o
        > = waits for 1 blocking dependents
    "#]]);
}

#[test]
fn s9_d16_a_malformed_owner_is_identified_by_its_uid() {
    check_from_graph(expect![[r#"
        live cm/owner @ns uid=o malformed
        both cm/child @ns uid=c owners=[cm/owner#o]
        attempt c
        > read ns/owner -> o malformed; = has an existing owner
        ---
        live cm/owner @ns uid=other malformed
        both cm/child @ns uid=c owners=[cm/owner#o]
        attempt c
        > read ns/owner -> other malformed; delete ns/child c v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn s9_o1_an_owner_waits_for_its_malformed_dependent() {
    check(expect![[r#"
        both cm/owner @ns uid=o rv=5 finalizers=[orphan] deleting
        both cm/bad @ns uid=b owners=[cm/owner#o] malformed
        both cm/good @ns uid=g owners=[cm/owner#o]
        orphan o
        > - b: will be tried again in 10000 ms: ConfigMap.v1 ns/bad (b) is malformed and keeps its owner
        > patch ns/good {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"g"}} -> g v1'
        > - g: stays; 1 owner references removed
        > = will be tried again in 10000 ms: ConfigMap.v1 ns/bad (b) is malformed and keeps its owner
        orphan o
        > - b: will be tried again in 10000 ms: ConfigMap.v1 ns/bad (b) is malformed and keeps its owner
        > patch ns/good {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"g"}} -> 409
        > read ns/good -> g v1'
        > patch ns/good {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"uid":"g"}} -> g v1''
        > - g: stays; 1 owner references removed
        > = will be tried again in 10000 ms: ConfigMap.v1 ns/bad (b) is malformed and keeps its owner
        gone cm/bad @ns uid=b
        orphan o
        > patch ns/good {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"g"}} -> 409
        > read ns/good -> g v1''
        > patch ns/good {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"uid":"g"}} -> g v1'''
        > - g: stays; 1 owner references removed; read ns/owner -> o v5; search ->  malformed: ConfigMap.v1 ns/bad (b)
        > = will be tried again in 10000 ms: ConfigMap.v1 ns/owner (o) stays: ConfigMap.v1 ns/bad (b) is malformed and keeps its owner
        dead cm/bad @ns
        orphan o
        > patch ns/good {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"g"}} -> 409
        > read ns/good -> g v1'''
        > patch ns/good {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"uid":"g"}} -> g v1''''
        > - g: stays; 1 owner references removed; read ns/owner -> o v5
        > patch ns/owner o v5 remove finalizers/0 -> o v5'; = finalizer orphan removed
    "#]]);
}

/// OpenShift serves Template objects as `templates`, and also as `processedtemplates`, which can only be created. An
/// object must be read through the resource that listed it.
#[test]
fn d18_object_is_read_through_its_listed_resource() {
    let mut world = World::new("");
    let resource = |name: &str| crate::resource("template.openshift.io", name, "Template");
    let kinds = ["processedtemplates", "templates"].map(resource);
    world.state.set_kinds(Kinds::new(kinds), &mut world.effects);
    world.state.begin_watch(SourceId(0), resource("templates"));
    world.line("both template/child @ns uid=c owners=[template/owner#o]");
    world.line("both template/owner @ns uid=o finalizers=[foregroundDeletion] deleting");
    world.attempt("c");
    expect![[r#"
        read templates.template.openshift.io ns/child -> c v1
        read templates.template.openshift.io ns/owner -> o v1
        delete templates.template.openshift.io ns/child c v1 Background -> ok
        = deleted (Background)
    "#]]
    .assert_eq(&world.transcript());
}

#[test]
fn f2_orphaning_tries_only_one_malformed_dependent() {
    check(expect![[r#"
        both cm/o @ns uid=o finalizers=[orphan] deleting
        // A dependent with an impossible name does not block the owner, so it must not be the one that is tried.
        both cm/.. @ns uid=0 owners=[cm/o#o] malformed
        both cm/1 @ns uid=1 owners=[cm/o#o] malformed
        both cm/2 @ns uid=2 owners=[cm/o#o] malformed
        both cm/3 @ns uid=3 owners=[cm/o#o]
        orphan o
        > - 1: will be tried again in 10000 ms: ConfigMap.v1 ns/1 (1) is malformed and keeps its owner
        > patch ns/3 {"metadata":{"ownerReferences":[{"$patch":"delete","uid":"o"}],"resourceVersion":"1","uid":"3"}} -> 3 v1'
        > - 3: stays; 1 owner references removed
        > = will be tried again in 10000 ms: ConfigMap.v1 ns/1 (1) is malformed and keeps its owner
    "#]]);
}
