//! Operators that undo the collector's work, or add dependents while their owner is being deleted.

use std::time::Duration;

use gc_api::{ApiResource, MetaRef, Outcome, Why};
use gc_core::orphan_record::{Owners, RecordEvent, SweepList};
use gc_graph::{Effect, OwnerReference, Uid};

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
fn d19_returning_garbage_waits_only_a_second() {
    let mut world = World::deciding_from_graph("");
    let same_name = |_| "cm/child @ns owners=[cm/o#o]".to_owned();
    assert_eq!(delays(&mut world, 22, same_name), [2; 12]);
    world.line("later 10");
    assert_eq!(delays(&mut world, 11, same_name), [2], "it has stayed away");
}

#[test]
fn d19_new_names_count_only_for_misnamed_owners() {
    let new_name = |round| format!("cm/child-{round} @ns owners=[cm/o#o]");
    assert!(delays(&mut World::deciding_from_graph(""), 13, new_name).is_empty());
    assert_eq!(delays(&mut World::deciding_from_graph("both cm/o @other uid=o"), 13, new_name), [2; 3]);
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

const ORPHANING: &str = "both cm/o @ns uid=o rv=1 finalizers=[orphan] deleting
    both cm/d @ns uid=d rv=2 owners=[cm/o#o]";

#[test]
fn o2_refused_release_leads_to_no_deletion() {
    for reply in ["403", "503", "429"] {
        let mut world = World::new(&format!("{ORPHANING}\n#1 {reply}"));
        assert!(!matches!(world.orphan("o"), Outcome::Forget(_)));
        world.line("gone cm/o @ns uid=o");
        assert_eq!(world.attempt("d"), Outcome::Forget(Why::ReferencesRemoved(1)), "{reply}");
    }
}

#[test]
fn o2_foreground_deletes_no_refused_dependent() {
    let mut world = World::new(&format!("{ORPHANING}\n#1 403"));
    world.orphan("o");
    world.line("both cm/o @ns uid=o rv=4 finalizers=[foregroundDeletion] deleting");
    assert_eq!(world.attempt("d"), Outcome::Forget(Why::ReferencesRemoved(1)));
}

#[test]
fn o2_foreground_deletes_no_late_dependent() {
    // Only the read of the owner fails.
    let mut world = World::new(&format!("{ORPHANING}\n#2 503"));
    world.orphan("o");
    world.line("both cm/late @ns uid=l rv=3 owners=[cm/o#o]");
    world.line("both cm/o @ns uid=o rv=4 finalizers=[foregroundDeletion] deleting");
    assert_eq!(world.attempt("l"), Outcome::Forget(Why::ReferencesRemoved(1)));
}

#[test]
fn o2_unrecorded_owner_releases_late_dependents_despite_refusal() {
    let mut world = World::new(&format!("{ORPHANING}\n#1 403\n#2 403"));
    world.orphan("o");
    world.line("both cm/late @ns uid=l rv=3 owners=[cm/o#o]");
    assert!(matches!(world.orphan("o"), Outcome::Retry(_)));
    assert_eq!(world.attempt("l"), Outcome::Forget(Why::NoOwners));
}

#[test]
fn o1_recorded_owner_releases_late_dependents_at_retries() {
    for second_reply in ["", "#2 403"] {
        let mut world = recorded(&format!("{ORPHANING}\n#1 403\n{second_reply}"));
        assert!(matches!(world.orphan("o"), Outcome::Retry(_)));
        world.line("both cm/late @ns uid=l rv=3 owners=[cm/o#o]");
        world.orphan("o");
        assert_eq!(world.attempt("l"), Outcome::Forget(Why::NoOwners), "{second_reply}");
    }
}

#[test]
fn o2_changes_of_dependents_keep_the_back_off() {
    let mut world = recorded(&format!("{ORPHANING}\n#1 403"));
    world.orphan("o");
    world.effects();
    world.line("both cm/d @ns uid=d rv=3 owners=[cm/o#o]");
    assert!(!world.effects().contains("AttemptToOrphan"));
    world.line("both cm/late @ns uid=l rv=4 owners=[cm/o#o]");
    world.line("both cm/d @ns uid=d rv=5 owners=[cm/o#o]");
    assert!(!world.effects().contains("AttemptToOrphan"));
}

#[test]
fn o1_recorded_owner_releases_what_appears_during_releases() {
    let mut world = recorded(ORPHANING);
    let mut attempt = gc_core::OrphanAttempt::new(Uid::new("o"));
    let mut rounds = Vec::new();
    while let gc_core::OrphanStep::Release(releases) = attempt.step(&mut world.state, Duration::ZERO, None) {
        rounds.push(Vec::from_iter(releases.iter().map(|release| release.uid().to_string())));
        world.line(&format!("both cm/late-{0} @ns uid=l{0} rv=3 owners=[cm/o#o]", rounds.len()));
    }
    assert_eq!(rounds[1..], [["l1"]]);
}

#[test]
fn o2_changes_of_the_owner_keep_its_back_off() {
    let mut world = recorded(&format!("{ORPHANING}\n#1 403"));
    world.orphan("o");
    world.effects();
    world.line("both cm/o @ns uid=o rv=3 finalizers=[orphan] deleting");
    assert!(!world.effects().contains("AttemptToOrphan"));
    world.line("both cm/o @ns uid=o rv=4 finalizers=[x] deleting");
    world.line("both cm/o @ns uid=o rv=5 finalizers=[x,orphan] deleting");
    assert!(world.effects().contains("AttemptToOrphan"), "a second deletion");
}

#[test]
fn o2_late_dependents_show_an_operator() {
    let mut world = recorded(&format!("{ORPHANING}\n#1 403"));
    let owner = Uid::new("o");
    world.orphan("o");
    assert!(!world.state.has_late_dependents(&owner));
    world.line("both cm/late @ns uid=l rv=3 owners=[cm/o#o]");
    world.line("both cm/late @ns uid=l rv=4");
    assert!(world.state.has_late_dependents(&owner), "its replacement can follow at any time");
    assert_eq!(world.state.back_off_limit(&owner), None);
}

/// After a restart, nothing would keep the late dependent if somebody has removed the owner's finalizer.
#[test]
fn o2_unrecorded_owner_keeps_a_short_back_off() {
    let mut world = World::new(&format!("{ORPHANING}\n#1 403"));
    world.orphan("o");
    world.line("both cm/late @ns uid=l rv=3 owners=[cm/o#o]");
    assert_eq!(world.state.back_off_limit(&Uid::new("o")), Some(Duration::from_secs(53)));
}

#[test]
fn o4_unusable_record_ends_a_long_back_off() {
    let mut world = recorded(&format!("{ORPHANING}\n#1 403"));
    world.orphan("o");
    world.line("both cm/late @ns uid=l rv=3 owners=[cm/o#o]");
    let mut effects = Vec::new();
    world.state.apply_record_event(&RecordEvent::Unusable { generation: 1 }, &mut effects);
    assert_eq!(effects, [Effect::AttemptToOrphan(Uid::new("o"))]);
    assert_eq!(world.state.back_off_limit(&Uid::new("o")), Some(Duration::from_secs(53)));
}

fn recorded_owners() -> Owners {
    Owners::from([("ns".into(), [Uid::new("o")].into())])
}

fn recorded(script: &str) -> World {
    let mut world = World::new(script);
    let owners = recorded_owners();
    for event in [
        RecordEvent::Elected { capacity: 4 },
        RecordEvent::Read { generation: 1, owners: owners.clone() },
        RecordEvent::Written { generation: 1, owners },
    ] {
        world.state.apply_record_event(&event, &mut Vec::new());
    }
    world
}

#[test]
fn o1_failing_owner_keeps_its_reference_unless_gone() {
    for (last_seen, removed) in [("both", 1), ("gone", 2)] {
        let mut world = World::new(
            "both cm/o @ns uid=o finalizers=[orphan] deleting
            both cm/b @ns uid=b
            both cm/d @ns uid=d owners=[cm/o#o, cm/b#b]
            #2 503
            #4 503",
        );
        world.line(&format!("{last_seen} cm/b @ns uid=b"));
        world.line("later 10");
        assert!(matches!(world.attempt("d"), Outcome::Retry(_)), "one error is retried");
        world.line("later 1");
        assert_eq!(world.attempt("d"), Outcome::Forget(Why::ReferencesRemoved(removed)));
    }
}

#[test]
fn o2_finished_orphaning_outlasts_an_earlier_refusal() {
    let mut world = World::new(&format!("{ORPHANING}\n#1 403"));
    world.orphan("o");
    assert_eq!(world.orphan("o"), Outcome::Forget(Why::FinalizerRemoved("orphan")));
    world.line("gone cm/o @ns uid=o");
    world.line("both cm/missed @ns uid=m owners=[cm/o#o]");
    assert_eq!(world.attempt("m"), Outcome::Forget(Why::ReferencesRemoved(1)));
}

#[test]
fn o1_refusal_is_not_called_a_conflict() {
    let mut world = World::new(&format!("{ORPHANING}\ngone cm/o @ns uid=o\n#2 422\n#4 422"));
    let outcome = world.attempt("d").to_string();
    assert!(outcome.contains("the server refused the change: the server answered 422"), "{outcome}");
}

#[test]
fn o4_stop_waits_for_no_refused_dependent() {
    let refusals = String::from_iter((1..20).map(|request| format!("\n#{request} 403")));
    let mut world = World::new(&format!("{ORPHANING}{refusals}"));
    let owners = Owners::from([("ns".into(), [Uid::new("o")].into())]);
    let apply = |world: &mut World, event| world.state.apply_record_event(&event, &mut Vec::new());
    apply(&mut world, RecordEvent::Elected { capacity: 4 });
    apply(&mut world, RecordEvent::Read { generation: 1, owners });
    apply(&mut world, RecordEvent::Closing);
    for _ in 0..10 {
        assert!(matches!(world.orphan("o"), Outcome::Retry(_)));
    }
    world.line("gone cm/o @ns uid=o");
    world.state.set_now(Duration::from_secs(3_600));

    sweep_finds_dependent(&mut world);
    assert!(!world.state.is_record_settled(), "each sweep gets one attempt");
    world.orphan("o");
    assert!(world.state.is_record_settled());
    assert_eq!(world.state.recorded_len(), 1);
}

/// Runs a sweep whose lists show `d` with its owner `o`, and returns the effects.
fn sweep_finds_dependent(world: &mut World) -> Vec<Effect> {
    let mut sweep = world.state.due_sweep().unwrap();
    let resource = ApiResource { namespaced: true, ..ApiResource::new("", "v1", "configmaps", "ConfigMap") };
    let owner_references = &[OwnerReference { uid: "o", ..OwnerReference::default() }];
    let dependent = MetaRef { namespace: "ns", name: "d", uid: "d", owner_references, ..MetaRef::default() };
    sweep.add(&SweepList { resource: resource.into(), namespace: "ns".into() }, &dependent);
    let mut effects = Vec::new();
    world.state.apply_record_event(&RecordEvent::Swept(Box::new(sweep)), &mut effects);
    effects
}

#[test]
fn o4_sweep_leaves_known_dependents_to_their_owner() {
    let mut world = recorded(ORPHANING);
    world.state.set_now(Duration::from_secs(3_600));
    assert_eq!(sweep_finds_dependent(&mut world), []);

    world.line("gone cm/o @ns uid=o");
    world.state.set_now(Duration::from_secs(7_200));
    assert_eq!(sweep_finds_dependent(&mut world), [Effect::AttemptToOrphan(Uid::new("o"))]);
}
