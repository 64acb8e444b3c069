//! Lists and watches (S2, S5).

use expect_test::expect;

use super::{apply, check, world};
use crate::fixture::Fixture;
use crate::{Effect, Graph, SourceId};

/// prometheus-operator#6298: an owner that is missing from a relist counts as deleted, and its dependent `b` is queued.
/// The dependent `a` is not queued, because it is missing from the relist too.
#[test]
fn s5_object_missing_in_new_list_is_deleted() {
    check(expect![[r#"
        cm/owner @ns
        cm/a @ns owners=[cm/owner]
        secret/b @ns owners=[cm/owner]
        cm/kept @ns
        relist cm
        cm/kept @ns rv=2
        cm/new @ns
        listed cm  => absent ConfigMap.v1 ns/owner (owner); attempt-to-delete b
        ---
        as observed: kept, new
        Secret.v1 ns/b (b) rv=1 owners=[owner absent]
    "#]]);
}

#[test]
fn s5_every_relist_deletes_missing_objects() {
    for earlier in 0..=3 {
        let lists = "relist cm\ncm/a @ns\nlisted cm\n".repeat(earlier);
        assert!(world(&format!("cm/a @ns\n{lists}relist cm\nlisted cm")).is_empty(), "{earlier}");
    }
}

/// After a restore from a backup, an object can lose its deletion timestamp.
#[test]
fn s7_restored_dependent_counts_as_idle_again() {
    let deleting = "cm/o @ns finalizers=[foreground] deleting\ncm/a @ns owners=[cm/o!] deleting";
    for (restored, is_idle) in [("", false), ("cm/a @ns owners=[cm/o!]", true)] {
        let graph = world(&format!("{deleting}\n{restored}"));
        assert_eq!(graph.get(&"o".into()).unwrap().has_idle_blocking_dependents(), is_idle);
    }
}

#[test]
fn s5_interrupted_lists_do_not_keep_an_object() {
    for interruptions in 1..=2 {
        let interrupted = "relist cm\ncm/a @ns\n".repeat(interruptions);
        assert!(world(&format!("{interrupted}relist cm\nlisted cm")).is_empty(), "{interruptions}");
    }
}

/// When widgets are no longer served, the widget that owns a ConfigMap becomes virtual, as after a restart. The other
/// widgets are removed, and so is the virtual node `never-seen`, which only a widget referred to.
#[test]
fn s2_unserved_resource_proves_no_absence() {
    check(expect![[r#"
        widget/top @ns
        widget/owner @ns owners=[cm/up!, widget/top!]  => attempt-to-delete up
        widget/leaf @ns owners=[widget/owner, cm/up!, cm/never-seen]  => attempt-to-delete never-seen
        cm/up @ns finalizers=[foreground] deleting  => attempt-to-delete owner, leaf, up
        cm/child @ns owners=[widget/owner!]
        unserve widget  => attempt-to-delete owner, up
        ---
        as observed: child
        Widget.example.com/v1 ns/owner (owner) virtual
        ConfigMap.v1 ns/up (up) rv=1 being-deleted deleting-dependents
    "#]]);
}

#[test]
fn s11_partial_list_deletes_only_in_listed_namespaces() {
    let left = |graph: &Graph| ["kept", "gone", "unknown"].map(|uid| graph.get(&uid.into()).is_some());
    let mut fixture = Fixture::new();
    apply(&mut fixture, "cm/kept @listed\ncm/gone @listed\ncm/unknown @failed\nrelist cm\ncm/kept @listed");
    fixture.graph.delete_unlisted(SourceId(0), |namespace| namespace == "listed", &mut Vec::new());
    assert_eq!(left(&fixture.graph), [true, false, true]);
    apply(&mut fixture, "relist cm\nlisted cm");
    assert_eq!(left(&fixture.graph), [false; 3]);
}

/// The dependent `listed` is in a first list, so it may be older than the deletion. `late` stays through updates and
/// relists of its owner, until another dependent is gone.
#[test]
fn g7_late_dependent_waits_for_another_dependent() {
    check(expect![[r#"
        relist cm
        cm/o @ns finalizers=[foreground] deleting  => attempt-to-delete o
        listed cm
        relist secret
        secret/listed @ns owners=[cm/o!]  => attempt-to-delete listed
        listed secret
        secret/listed @ns rv=2 owners=[cm/o!] deleting
        secret/late @ns owners=[cm/o!]
        cm/o @ns rv=2 finalizers=[foreground] deleting
        relist cm
        cm/o @ns rv=3 finalizers=[foreground] deleting
        listed cm
        delete secret/listed @ns  => attempt-to-delete o
        ---
        as observed: late
        ConfigMap.v1 ns/o (o) rv=3 being-deleted deleting-dependents
    "#]]);
}

/// The owner has blocked itself. Nothing else would queue it, because the late dependent is not being deleted.
#[test]
fn g7_owner_that_unblocks_itself_deletes_late_dependents() {
    let mut fixture = Fixture::new();
    apply(&mut fixture, "relist cm\ncm/o @ns owners=[cm/o!] finalizers=[foreground] deleting\nlisted cm");
    assert_eq!(apply(&mut fixture, "cm/late @ns owners=[cm/o!]"), []);
    let effects = apply(&mut fixture, "cm/o @ns rv=2 owners=[cm/o] finalizers=[foreground] deleting");
    assert_eq!(effects, [Effect::AttemptToDelete("o".into())]);
}

#[test]
fn g8_many_late_dependents_do_not_strand_the_owner() {
    let mut fixture = Fixture::new();
    let late: String = (0..100).map(|n| format!("cm/late-{n} @ns owners=[cm/o!]\n")).collect();
    apply(&mut fixture, "relist cm\ncm/o @ns finalizers=[foreground] deleting");
    apply(&mut fixture, "cm/pod @ns owners=[cm/o!] deleting\nlisted cm");
    assert_eq!(apply(&mut fixture, &late), []);
    assert_eq!(apply(&mut fixture, "delete cm/pod @ns"), [Effect::AttemptToDelete("o".into())]);
}

/// A relist can hide that an owner was deleted with Foreground again, which must delete its dependents.
#[test]
fn g7_relist_queues_an_owner_unless_a_dependent_will() {
    let owner = "cm/o @ns finalizers=[foreground] deleting";
    let is_queued = |dependents: &str, update: &str| {
        let mut fixture = Fixture::new();
        apply(&mut fixture, &format!("relist cm\n{owner}\nlisted cm\n{dependents}"));
        apply(&mut fixture, update).contains(&Effect::AttemptToDelete("o".into()))
    };
    let (idle, terminating) = ("secret/a @ns owners=[cm/o!]", "secret/b @ns owners=[cm/o!] deleting");
    let (update, relist) = (format!("{owner} rv=2"), format!("relist cm\n{owner} rv=2"));
    assert!(is_queued(idle, &relist));
    assert!(is_queued(terminating, &relist));
    assert!(!is_queued(&format!("{idle}\n{terminating}"), &relist));
    assert!(!is_queued(idle, &update));
    assert!(is_queued("secret/c @ns owners=[cm/o]", &update));
}

#[test]
fn s5_only_unfinished_lists_are_listing() {
    let mut graph = Graph::new();
    (0..3).for_each(|source| graph.begin_list(SourceId(source)));
    graph.end_list(SourceId(1), &mut Vec::new());
    assert_eq!(Vec::from_iter(graph.listing_sources()), [SourceId(0), SourceId(2)]);
}

#[test]
fn s2_unserved_owner_has_no_finalizers() {
    let observed = "cm/o @ns finalizers=[orphan]\nsecret/a @ns owners=[cm/o]";
    for (change, has_finalizer) in [("", true), ("unserve cm", false)] {
        let graph = world(&format!("{observed}\n{change}"));
        assert_eq!(graph.get_by_text("o").unwrap().has_policy_finalizer(), has_finalizer);
    }
}

#[test]
fn s2_unserved_owner_is_not_orphaning() {
    let graph = world("cm/o @ns finalizers=[orphan] deleting\nsecret/a @ns owners=[cm/o]\nunserve cm");
    assert!(!graph.get_by_text("o").unwrap().is_orphaning());
}

/// A recording that begins during a list restores which objects the list has shown.
#[test]
fn s5_unlisted_objects_are_known_and_can_be_restored() {
    for earlier_lists in 0..2 {
        let lists = "relist cm\nlisted cm\n".repeat(earlier_lists);
        let objects = "cm/a @ns owners=[secret/virtual]\ncm/b @ns";
        let mut graph = world(&format!("{lists}{objects}\ncm/c @ns\nrelist cm\n{objects}"));
        let source = graph.get_by_text("a").unwrap().source().unwrap();
        let unlisted = |graph: &Graph| Vec::from_iter(graph.unlisted(source).map(|it| it.name().to_owned()));
        assert_eq!(graph.was_listed(source), earlier_lists > 0);
        assert_eq!(unlisted(&graph), ["c"]);
        for uid in ["b", "c", "virtual"] {
            graph.restore_unlisted(&uid.into());
        }
        graph.check_invariants().unwrap();
        assert_eq!(unlisted(&graph), ["b", "c"]);
        graph.end_list(source, &mut Vec::new());
        assert_eq!(Vec::from_iter(graph.nodes_of_kind("v1", "ConfigMap").map(|it| it.name())), ["a"]);
        let owners = graph.get_by_text("a").unwrap().named_owners().map(|(owner, _)| owner);
        assert_eq!(Vec::from_iter(owners), [["v1", "Secret", "virtual"]]);
    }
}
