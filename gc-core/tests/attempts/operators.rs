//! Operators that undo the collector's work, or add dependents while their owner is being deleted.

use std::time::Duration;

use gc_core::{Outcome, Why};

use super::world::World;

/// Lets `create` make new garbage for each round, and returns the delays of those that wait, in half seconds.
fn delays(world: &mut World, rounds: usize, create: impl Fn(usize) -> String) -> Vec<u128> {
    let mut delays = Vec::new();
    for round in 1..=rounds {
        let object = create(round);
        let uid = format!("u{round}");
        world.line(&format!("both {object} uid={uid} rv={round}"));
        world.forget_requests();
        let mut outcome = world.attempt(&uid);
        if let Outcome::RetryAfter(delay, _) = outcome {
            delays.push(delay.as_millis() / 500);
            world.line(&format!("later {}", delay.as_secs_f64()));
            outcome = world.attempt(&uid);
        }
        assert!(matches!(outcome, Outcome::Forget(Why::Deleted(_))), "{outcome}");
        world.line(&format!("gone {object} uid={uid}"));
    }
    delays
}

#[test]
fn d19_returning_garbage_waits_longer_each_time() {
    let mut world = World::deciding_from_graph("");
    let same_name = |_| "cm/child @ns owners=[cm/o#o]".to_owned();
    assert_eq!(delays(&mut world, 22, same_name), [1, 2, 4, 8, 16, 32, 64, 128, 256, 512, 600, 600]);
    world.line("later 10");
    assert_eq!(delays(&mut world, 11, same_name), [1], "it has stayed away");
}

#[test]
fn d19_new_names_count_only_for_misnamed_owners() {
    let new_name = |round| format!("cm/child-{round} @ns owners=[cm/o#o]");
    assert!(delays(&mut World::deciding_from_graph(""), 13, new_name).is_empty());
    assert_eq!(delays(&mut World::deciding_from_graph("both cm/o @other uid=o"), 13, new_name), [1, 2, 4]);
}

#[test]
fn d19_existing_garbage_goes_at_full_speed() {
    let mut world = World::deciding_from_graph("both cm/o @other uid=o");
    for n in 1..50 {
        world.line(&format!("both cm/{n} @ns uid={n} rv={n} owners=[cm/o#o]"));
    }
    for n in 1..50 {
        assert!(matches!(world.attempt(&n.to_string()), Outcome::Forget(Why::Deleted(_))));
    }
}

#[test]
fn o1_reference_that_returns_is_removed_with_back_off() {
    let mut world = World::new("both cm/o @ns uid=o finalizers=[orphan] deleting");
    world.line("both cm/o @ns uid=o rv=2 finalizers=[x] deleting");
    world.line("both cm/d @ns uid=d owners=[cm/o#o]");
    assert_eq!(world.attempt("d"), Outcome::Forget(Why::ReferencesRemoved(1)));
    world.line("both cm/d @ns uid=d rv=3 owners=[cm/o#o]");
    assert!(matches!(world.attempt("d"), Outcome::RetryAfter(..)));
    world.line("gone cm/o @ns uid=o");
    assert_eq!(world.attempt("d"), Outcome::Forget(Why::ReferencesRemoved(1)));
}

#[test]
fn g7_late_dependents_get_twice_the_time_each() {
    let mut world = World::new(
        "both cm/o @ns uid=o finalizers=[foregroundDeletion] deleting
         both cm/claim @ns uid=c owners=[cm/o#o!] finalizers=[x] deleting",
    );
    for (uid, reference, grace) in [("a", "cm/o#o!", 60), ("b", "cm/o#o", 120)] {
        world.line(&format!("both cm/{uid} @ns uid={uid} owners=[{reference}]"));
        let shown_at = world.state.now();
        let mut effects = Vec::new();
        for (seconds, queued) in [(grace - 1, 0), (grace, 1)] {
            world.state.set_now(shown_at + Duration::from_secs(seconds));
            world.state.queue_overdue(&mut effects);
            assert_eq!(effects.len(), queued, "{uid} after {seconds} s");
        }
        world.line(&format!("later {grace}"));
        assert!(matches!(world.attempt(uid), Outcome::Forget(Why::Deleted(_))));
    }
}
