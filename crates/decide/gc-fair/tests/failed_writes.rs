//! When objects are retried after failed writes.

use std::time::Duration;

use gc_fair::{BACK_OFF_MAX, BACK_OFF_MIN, FailedWrites, WriteGroup};

const START: Duration = Duration::ZERO;

fn s(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn in_namespace(namespace: u64) -> WriteGroup {
    WriteGroup { resource: 7, namespace }
}

/// The objects from 0 have failed at the start, in turns in this number of namespaces.
fn failed(objects: u64, namespaces: u64) -> FailedWrites<u64> {
    let mut writes = FailedWrites::default();
    for object in 0..objects {
        writes.add(&object, in_namespace(object % namespaces), START);
    }
    writes
}

#[test]
fn d14_lone_object_waits_as_long_as_it_has_failed() {
    let mut writes = FailedWrites::default();
    let delays = [0, 3, 3, 6, 5_000].map(|now| writes.add(&1, in_namespace(0), s(now)));
    assert_eq!(delays, [BACK_OFF_MIN, s(3), s(3), s(6), BACK_OFF_MAX]);
    assert!(writes.due_probes(s(5_001)).is_empty());
}

#[test]
fn f1_resource_gets_ten_retries_a_second() {
    for namespaces in [1, 10, 300] {
        let delay = failed(300, namespaces).add(&0, in_namespace(0), s(1));
        assert_eq!(delay, Duration::from_millis(29_900), "in {namespaces} namespaces");
    }
}

#[test]
fn f2_many_failures_hardly_delay_other_namespaces() {
    let mut writes = failed(10_000, 1);
    assert_eq!(writes.add(&20_000, in_namespace(1), s(1)), Duration::from_millis(100));
    assert_eq!(writes.add(&20_001, WriteGroup { resource: 8, namespace: 0 }, s(1)), BACK_OFF_MIN);
}

#[test]
fn f1_newest_object_is_probed_less_and_less() {
    let mut writes = failed(300, 300);
    writes.add(&1_000, in_namespace(150), s(100));
    writes.add(&7, in_namespace(7), s(100));
    let mut probed_at = Vec::new();
    for now in 101..150 {
        for probe in writes.due_probes(s(now)) {
            assert_eq!(probe, 1_000);
            probed_at.push(now - 100);
        }
    }
    assert_eq!(probed_at, [1, 2, 4, 8, 16, 26, 36, 46]);

    writes.retain(|object| ![1_000, 150].contains(object));
    assert_eq!(writes.due_probes(s(200)), [151], "another takes its place");
}

#[test]
fn f1_objects_that_keep_failing_lose_their_turn() {
    let mut writes = failed(6, 1);
    assert_eq!(writes.recover(&0), [5, 4]);
    writes.add(&5, in_namespace(0), s(1));
    assert_eq!(writes.recover(&4), [3, 2]);
    assert_eq!(writes.recover(&3), [1, 5]);
}

#[test]
fn f1_one_recovery_reaches_all_namespaces() {
    let mut writes = failed(1_000, 300);
    let mut queue = vec![123];
    while let Some(object) = queue.pop() {
        queue.extend(writes.recover(&object));
    }
    assert_eq!(writes.add(&5_000, in_namespace(0), s(1)), BACK_OFF_MIN, "no other is left");
}

#[test]
fn f1_only_a_failed_object_brings_others() {
    let mut writes = failed(3, 1);
    assert!(writes.recover(&99).is_empty());
    writes.retain(|object| *object != 2);
    assert!(writes.recover(&2).is_empty());
    assert_eq!(writes.recover(&1), [0]);
    assert!(writes.recover(&1).is_empty());
}
