//! When attempts begin.

use std::time::Duration;

use gc_api::{Field, WatchEvent};
use gc_protection::{Answer, Attempt, Controller, Key, Outcome, Step, Tracker, Wait};
use serde_json::{Value, json};

use crate::world::{Object, claim, node, pod};

fn applied(tracker: &mut Tracker, object: &Object) -> Option<Key> {
    object.meta.lend(&[], |meta| tracker.observe(&WatchEvent::Applied(*meta)))
}

fn blocker_applied(tracker: &mut Tracker, object: &Object) -> Vec<Key> {
    object.meta.lend(&[], |meta| tracker.observe_blocker(&WatchEvent::Applied(*meta)))
}

fn blocker_deleted(tracker: &mut Tracker, object: &Object) -> Vec<Key> {
    object.meta.lend(&[], |meta| tracker.observe_blocker(&WatchEvent::Deleted(*meta)))
}

fn shop() -> Key {
    Key::new("shop", "")
}

fn named(name: &str) -> Object {
    pod(name, Some("n"), &Value::Null)
}

/// The result of an attempt that finds that the pod `web` uses the claim `data`.
fn waits_for_web(tracker: &Tracker) -> Vec<Wait> {
    let mut attempt = Attempt::new(Controller::Claims, &shop());
    attempt.step(Duration::ZERO, tracker, None);
    claim("data").deleted(0).meta.lend(&[], |meta| attempt.add_listed(meta));
    attempt.step(Duration::ZERO, tracker, Some(Answer::Listed(Ok(()))));
    let volumes = json!([{ "persistentVolumeClaim": { "claimName": "data" } }]);
    let fields = [Field::Value("n".into()), Field::Absent, Field::Value(volumes)];
    named("web").meta.lend(&fields, |meta| attempt.add_listed(meta));
    match attempt.step(Duration::ZERO, tracker, Some(Answer::Listed(Ok(())))) {
        Step::Done(Outcome::Finished(waits)) => waits,
        step => panic!("{step:?}"),
    }
}

#[test]
fn only_the_blocker_wakes_a_waiting_claim() {
    let tracker = &mut Tracker::new(Controller::Claims);
    assert_eq!(applied(tracker, &claim("data")), None);
    assert_eq!(applied(tracker, &claim("data").deleted(0)), Some(shop()));
    let waits = waits_for_web(tracker);
    for new_waits in [1, 0] {
        assert!(tracker.begin(&shop()));
        assert_eq!(tracker.finish(&shop(), waits.clone()).len(), new_waits);
    }
    assert_eq!(blocker_deleted(tracker, &named("other")), []);
    assert_eq!(blocker_applied(tracker, &named("web")), []);
    assert_eq!(blocker_applied(tracker, &named("web").deleted(0)), [shop()]);
    assert_eq!(blocker_deleted(tracker, &named("web")), [shop()]);
    assert_eq!(tracker.observe_blocker(&WatchEvent::ListDone("8".into())), [shop()]);
}

#[test]
fn blocker_that_goes_during_an_attempt_repeats_it() {
    let tracker = &mut Tracker::new(Controller::NodelessPods);
    let key = applied(tracker, &named("web").deleted(30)).unwrap();
    tracker.finish(&key, Vec::new());
    assert_eq!(blocker_deleted(tracker, &node("n")), []);
    assert!(tracker.begin(&key));
    assert_eq!(blocker_deleted(tracker, &node("n")), [key]);
}

#[test]
fn status_of_a_terminating_pod_starts_no_attempt() {
    let tracker = &mut Tracker::new(Controller::NodelessPods);
    assert_eq!(applied(tracker, &named("web")), None);
    assert!(applied(tracker, &named("web").deleted(30)).is_some());
    assert_eq!(applied(tracker, &named("web").deleted(30)), None);
}

#[test]
fn f3_tracker_forgets_objects_that_are_gone() {
    let tracker = &mut Tracker::new(Controller::Claims);
    let claims = ["a", "b"].map(|name| claim(name).deleted(0));
    claims.iter().for_each(|claim| drop(applied(tracker, claim)));
    for (claim, is_left) in claims.iter().zip([true, false]) {
        claim.meta.lend(&[], |meta| tracker.observe(&WatchEvent::Deleted(*meta)));
        assert_eq!(tracker.contains(&shop()), is_left);
    }
    applied(tracker, &claims[0]);
    tracker.observe(&WatchEvent::ListStarted);
    assert!(!tracker.begin(&shop()));
}
