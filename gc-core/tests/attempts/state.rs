//! What `State` queues, reports and remembers between attempts.

use std::collections::BTreeSet;

use expect_test::expect;
use gc_api::Outcome;
use gc_core::Options;
use gc_core::cascades::CascadeLimit;
use gc_graph::{Coordinate, Uid};

use super::world::{World, check, check_from_graph};

#[test]
fn r3_new_leader_queues_only_unfinished_objects() {
    let mut world = World::new(
        "graph cm/alive @ns uid=alive
         graph cm/kept @ns uid=kept owners=[cm/alive#alive]
         graph cm/dangling @ns uid=dangling owners=[cm/virtual#virtual]
         graph cm/foreground @ns uid=foreground finalizers=[foregroundDeletion] deleting
         graph cm/orphaning @ns uid=orphaning finalizers=[orphan] deleting",
    );
    world.effects.clear();
    world.state.unfinished(&mut world.effects);
    expect![[r#"
        AttemptToDelete(Uid("dangling"))
        AttemptToDelete(Uid("foreground"))
        AttemptToDelete(Uid("virtual"))
        AttemptToOrphan(Uid("orphaning"))"#]]
    .assert_eq(&Vec::from_iter(world.effects().lines().collect::<BTreeSet<_>>()).join("\n"));
}

#[test]
fn o3_only_late_dependents_of_orphaning_are_queued() {
    check(expect![[r#"
        graph cm/o @ns uid=o finalizers=[x,orphan] deleting
        graph cm/1 @ns uid=1 owners=[cm/o#o]
        effects
        > AttemptToOrphan(Uid("o"))
        graph cm/1 @ns uid=1 rv=2 owners=[cm/o#o]
        effects
        graph cm/o @ns uid=o rv=2 finalizers=[x] deleting
        graph cm/2 @ns uid=2 owners=[cm/o#o]
        effects
        > AttemptToDelete(Uid("2"))
        // This owner is terminating too, but never had the Orphan policy.
        graph cm/p @ns uid=p finalizers=[x] deleting
        graph cm/3 @ns uid=3 owners=[cm/p#p]
        effects
    "#]]);
}

#[test]
fn o3_long_wait_is_reported_once() {
    let mut world = World::new("both cm/o @ns uid=o finalizers=[orphan] deleting\nunlisted w");
    let names = |owners: Vec<Coordinate>| owners.into_iter().map(|it| it.name).collect::<Vec<_>>();
    for second in 0..12 {
        world.orphan("o");
        assert_eq!(names(world.state.waiting_orphaning(9)), ["o"]);
        assert_eq!(names(world.state.take_long_waits(9)).concat(), if second == 10 { "o" } else { "" });
        world.line("later 1");
    }
    assert_eq!(world.state.watches().waited_for(), ["widgets.example.com"]);
}

#[test]
fn r1b_lower_limit_applies_to_a_running_cascade() {
    let mut world = World::with_cascade_limits(
        "graph cm/owner @ns uid=o
         both cm/1 @ns uid=1 owners=[cm/owner#o]
         both cm/2 @ns uid=2 owners=[cm/owner#o]
         both cm/3 @ns uid=3 owners=[cm/owner#o]
         gone cm/owner @ns uid=o",
    );
    assert_eq!(world.attempt("1").to_string(), "deleted (Background)");
    let cascade_limits = vec![CascadeLimit { resource: None, objects: 1, percent: 0 }];
    world.state.set_options(Options { cascade_limits, ..Options::default() });
    assert!(matches!(world.attempt("2"), Outcome::RetryAfter(_, why) if why.contains("is held")));
}

#[test]
fn d15_proof_in_graph_expires_after_five_seconds() {
    check_from_graph(expect![[r#"
        graph cm/owner @ns uid=o
        both cm/1 @ns uid=1 owners=[cm/owner#o]
        both cm/2 @ns uid=2 owners=[cm/owner#o]
        later 0.25
        gone cm/owner @ns uid=o
        // This clears the cache of absent owners, but the graph keeps its proof.
        restored example.org
        later 4.9
        attempt 1
        > delete ns/1 1 v1 Background -> ok; = deleted (Background)
        later 0.11
        attempt 2
        > read ns/owner -> 404; delete ns/2 2 v1 Background -> ok; = deleted (Background)
    "#]]);
}

#[test]
fn d17_item_waits_for_one_version_and_kind() {
    check(expect![[r#"
        both cm/child @ns uid=c owners=[old/owner#o]
        attempt c
        > read ns/child -> c v1; = waits until the kind Old of old.example.com/v0 is served
        // Another kind is removed permanently.
        missing late
        discovery
        effects
        graph cm/child @ns uid=c owners=[old1/owner#o]
        discovery
        effects
        > AttemptToDelete(Uid("c"))
        ---
        both w/child @ns uid=c owners=[v0/owner#o]
        attempt c
        > read widgets.example.com ns/child -> c v1; = waits until the kind Widget of example.com/v0 is served
        graph w/child @ns uid=c
        discovery
        effects
        > AttemptToDelete(Uid("c"))
    "#]]);
}

#[test]
fn d7_state_has_the_kinds_of_latest_discovery() {
    let served = ["discovery", "discovery of everything"]
        .map(|line| World::new(line).state.kinds().resolve("late.example.com/v1", "Late").is_some());
    assert_eq!(served, [false, true]);
}

/// The exhaustive simulation skips a state that prints like an earlier one, so it would miss bugs behind a cache that
/// is not printed.
#[test]
fn cached_facts_change_the_printed_state() {
    let mut world = World::deciding_from_graph(
        "both cm/f @ns uid=f finalizers=[foregroundDeletion] deleting
         both cm/1 @ns uid=1 owners=[cm/f#f]
         both cm/2 @ns uid=2 owners=[late/l#l]",
    );
    assert!(!world.state.has_found_waiting(&Uid::new("f")));
    for line in ["attempt 1", "attempt 2", "graph cm/o @ns uid=o finalizers=[orphan] deleting"] {
        let before = world.state.print_memory();
        world.line(line);
        assert_ne!(world.state.print_memory(), before, "{line}");
    }
    assert!(world.state.has_found_waiting(&Uid::new("f")));
}
