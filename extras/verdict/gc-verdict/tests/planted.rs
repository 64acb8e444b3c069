//! Random histories, with and without a planted difference.

use gc_verdict::Conclusion;
use proptest::prelude::*;

use crate::world::World;

/// Histories in which others delete what gc-daemon would, or delete something as a user. `#` is a unique number.
const AGREEMENTS: [&str; 10] = [
    "put secret/o#\nput cm/d# owner=secret/o#\ngone secret/o#\ngone cm/d#",
    "put secret/o#\nput cm/d# owner=secret/o#\ngone secret/o#\nlater 25\ndeleting cm/d# finalizer=a.b/c",
    "put secret/o#\nput cm/d# owner=secret/o#\ndeleting secret/o# finalizer=foregroundDeletion\ngone cm/d#\ngone secret/o#",
    "put secret/o#\nput cm/d# owner=secret/o#\ndeleting secret/o# finalizer=orphan\nput cm/d#\ngone secret/o#\ngone cm/d#",
    // A user deletes a dependent, and then its owner.
    "put secret/o#\nput cm/d# owner=secret/o#\ngone cm/d#\ndeleting secret/o# finalizer=orphan\ngone secret/o#",
    "put secret/o#\nput pvc/d# owner=secret/o#\ngone pvc/d#\ngone secret/o#",
    // An operator deletes a dependent before it is released.
    "put secret/o#\nput cm/d# owner=secret/o#\ndeleting secret/o# finalizer=orphan\ngone cm/d#\ngone secret/o#",
    // The namespace controller deletes a dependent.
    "put ns/n#\nput secret/o# @n#\nput pvc/d# @n# owner=secret/o#\ndeleting ns/n#\ngone secret/o#\ngone pvc/d#\ngone ns/n#",
    // Two objects of a backlog wait for more than a minute.
    "put secret/o#\nput cm/a# owner=secret/o#\nput cm/b# owner=secret/o#\nput cm/c# owner=secret/o#\ngone secret/o#\n\
     later 40\ngone cm/a#\nlater 40\ngone cm/b#\nlater 40\ngone cm/c#",
    // A reference crosses namespaces.
    "put secret/o# @other\nput cm/d# owner=secret/o#\nlater 3\ngone cm/d#",
];

/// Histories in which they differ. The last needs `--cascade-limit=data`.
const DIFFERENCES: [&str; 5] = [
    "put secret/o#\nput cm/d# owner=secret/o#\ngone secret/o#",
    // gc-daemon deletes this dependent only if it has seen it before the owner goes.
    "put secret/o#\nput cm/d# owner=secret/o# version=v1beta1\nlater 1\ngone secret/o#",
    "put secret/o# @other\nput cm/d# owner=secret/o#",
    // A dry run has no orphan record, so it leaves the dependent only if a watch has shown the owner's deletion.
    "put secret/o#\ndeleting secret/o# finalizer=orphan\ngone secret/o#\nlater 1\nput cm/d# owner=secret/o#\ngone cm/d#",
    "put secret/o#\nput pvc/d# owner=secret/o#\ngone secret/o#\ngone pvc/d#",
];

/// Runs a history while the watch of one type lags. Each wait ends the lag, so it is never longer than seconds.
fn run(world: &mut World, number: usize, history: &str, lagging: &str, mut check: impl FnMut(&mut World)) {
    world.run(&format!("lag {lagging}"));
    for line in history.replace('#', &number.to_string()).lines() {
        if line.starts_with("later") {
            world.run("catch-up");
        }
        world.run(line);
        check(world);
    }
    world.run("later 2\ncatch-up");
}

fn lagging() -> impl Strategy<Value = &'static str> {
    prop::sample::select(vec!["none", "cm", "secret", "pvc", "ns"])
}

fn agreements() -> impl Strategy<Value = Vec<(&'static str, &'static str)>> {
    prop::collection::vec((prop::sample::select(AGREEMENTS.to_vec()), lagging()), 0..5)
}

proptest! {
    #![proptest_config(ProptestConfig { failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn r4b_verdict_never_differs_without_a_difference(histories in agreements(), holds_data: bool) {
        let mut world = World::new(holds_data);
        for (number, (history, lagging)) in histories.into_iter().enumerate() {
            run(&mut world, number, history, lagging, |world| {
                assert_ne!(world.verdict().conclusion(), Conclusion::Differs, "{}", world.text());
            });
        }
        world.run("later 61");
        let conclusion = world.verdict().conclusion();
        let is_right = conclusion == Conclusion::Agrees || (holds_data && conclusion == Conclusion::AgreesInPart);
        prop_assert!(is_right, "{}", world.text());
    }

    #[test]
    fn r4b_verdict_never_agrees_beside_a_difference(
        before in agreements(),
        (planted, planted_lag) in (0..DIFFERENCES.len(), lagging()),
        after in agreements(),
        holds_data: bool,
    ) {
        let is_hold = planted == DIFFERENCES.len() - 1;
        let mut world = World::new(holds_data || is_hold);
        for (number, (history, lagging)) in before.into_iter().enumerate() {
            run(&mut world, number, history, lagging, |_| {});
        }
        run(&mut world, 10, DIFFERENCES[planted], planted_lag, |_| {});
        let check = |world: &mut World| assert_ne!(world.verdict().conclusion(), Conclusion::Agrees, "{}", world.text());
        check(&mut world);
        for (number, (history, lagging)) in after.into_iter().enumerate() {
            run(&mut world, 20 + number, history, lagging, check);
        }
        world.run("later 3\nlater 61");
        // A hold is missed if the dependent goes before a watch has shown that it is garbage.
        let may_be_missed = is_hold && planted_lag != "none";
        let conclusion = world.verdict().conclusion();
        let is_right = conclusion == Conclusion::Differs || (may_be_missed && conclusion == Conclusion::AgreesInPart);
        prop_assert!(is_right, "{}", world.text());
    }
}
