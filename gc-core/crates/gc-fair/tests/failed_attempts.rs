//! When objects are retried after failed attempts.

use std::time::Duration;

use gc_fair::{BACK_OFF_MAX, BACK_OFF_MIN, FailedAttempts, RetryGroup};

const START: Duration = Duration::ZERO;

fn s(seconds: u64) -> Duration {
    Duration::from_secs(seconds)
}

fn in_namespace(namespace: u64) -> RetryGroup {
    RetryGroup { resource: 7, namespace }
}

/// The objects from 0 have failed at the start, in turns in this number of namespaces.
fn failed(objects: u64, namespaces: u64) -> FailedAttempts<u64> {
    let mut writes = FailedAttempts::default();
    for object in 0..objects {
        writes.add(&object, in_namespace(object % namespaces), 1, BACK_OFF_MAX, START);
    }
    writes
}

/// The next `count` delays of an object that fails each time that it is due.
fn delays(
    writes: &mut FailedAttempts<u64>,
    object: u64,
    back_off_max: Duration,
    count: usize,
) -> Vec<Duration> {
    let mut now = START;
    let mut delays = Vec::new();
    for _ in 0..count {
        let delay = writes.add(&object, in_namespace(0), 1, back_off_max, now);
        now += delay;
        delays.push(delay);
    }
    delays
}

#[test]
fn d14_lone_object_has_the_delays_of_client_go() {
    let mut writes = FailedAttempts::default();
    let expected: Vec<_> =
        (0..20).map(|failures| (BACK_OFF_MIN * (1 << failures)).min(BACK_OFF_MAX)).collect();
    assert_eq!(delays(&mut writes, 1, BACK_OFF_MAX, 20), expected);
}

#[test]
fn d14_lone_object_is_probed_each_minute() {
    let probed_at = |writes: &mut FailedAttempts<u64>| -> Vec<(u64, u64)> {
        (1..200)
            .flat_map(|now| writes.due_probes(|_| true, s(now)).into_iter().map(move |it| (it, now)))
            .collect()
    };
    assert_eq!(probed_at(&mut failed(1, 1)), [(0, 64), (0, 124), (0, 184)]);

    let mut writes = failed(2, 1);
    writes.retain(|object| *object != 1);
    assert_eq!(probed_at(&mut writes), [(0, 64), (0, 124), (0, 184)], "another object replaces the probe");
}

#[test]
fn d14_object_that_keeps_failing_does_not_keep_the_probe() {
    let mut writes = failed(5, 2);
    let probes = Vec::from_iter((1..310).flat_map(|now| writes.due_probes(|object| *object != 4, s(now))));
    assert_eq!(probes, [2, 3, 0, 1, 2]);
}

#[test]
fn o2_attempt_with_many_requests_waits_longer() {
    let mut writes = FailedAttempts::default();
    assert_eq!(writes.add(&1, in_namespace(0), 200, BACK_OFF_MAX, START), Duration::from_millis(8_500));
    assert_eq!(writes.due_probes(|_| true, s(1)), [1]);
    assert_eq!(writes.add(&1, in_namespace(0), 1, BACK_OFF_MAX, s(1)), Duration::from_millis(7_500));
    assert_eq!(writes.due_probes(|_| true, s(2)), [1], "a probe with one request changes no cost");
}

#[test]
fn f5_limit_keeps_the_back_off_from_growing() {
    let mut writes = FailedAttempts::default();
    let due_at: Duration = delays(&mut writes, 1, s(1), 100).iter().sum();
    assert_eq!(writes.add(&1, in_namespace(0), 1, BACK_OFF_MAX, due_at), s(1));
}

#[test]
fn o2_back_off_can_have_a_lower_limit() {
    assert_eq!(delays(&mut FailedAttempts::default(), 1, s(53), 16)[14..], [s(53), s(53)]);

    let mut writes = FailedAttempts::default();
    let due_at: Duration = delays(&mut writes, 1, BACK_OFF_MAX, 20).iter().sum();
    assert_eq!(writes.add(&1, in_namespace(0), 1, s(53), due_at - s(900)), s(53), "it applies at once");
}

#[test]
fn d14_early_attempt_changes_no_time() {
    let mut writes = FailedAttempts::default();
    let due_at: Duration = delays(&mut writes, 1, BACK_OFF_MAX, 12).iter().sum();
    for early_by in [3, 2, 1].map(s) {
        assert_eq!(writes.add(&1, in_namespace(0), 1, BACK_OFF_MAX, due_at - early_by), early_by);
    }
    assert_eq!(writes.add(&1, in_namespace(0), 1, BACK_OFF_MAX, due_at), BACK_OFF_MIN * 4_096);
}

#[test]
fn f1_retries_do_not_grow_with_namespaces() {
    for namespaces in [1, 10, 300] {
        let delay = failed(300, namespaces).add(&0, in_namespace(0), 1, BACK_OFF_MAX, s(1));
        assert_eq!(delay.as_secs_f64().round(), 36.0, "in {namespaces} namespaces");
    }
}

#[test]
fn f1_small_namespaces_at_most_double_the_turn() {
    let mut writes = failed(300, 1);
    for namespace in 1..300 {
        writes.add(&(1_000 + namespace), in_namespace(namespace), 1, BACK_OFF_MAX, START);
    }
    assert_eq!(writes.add(&0, in_namespace(0), 1, BACK_OFF_MAX, s(1)).as_secs(), 147);
}

#[test]
fn f2_many_failures_hardly_delay_other_namespaces() {
    let mut writes = failed(10_000, 1);
    assert!(writes.add(&20_000, in_namespace(1), 1, BACK_OFF_MAX, s(1)) < 2 * BACK_OFF_MIN);
    let other_resource = RetryGroup { resource: 8, namespace: 0 };
    assert_eq!(writes.add(&20_001, other_resource, 1, BACK_OFF_MAX, s(1)), BACK_OFF_MIN);
}

#[test]
fn f1_newest_object_is_probed_less_and_less() {
    let mut writes = failed(300, 300);
    writes.add(&1_000, in_namespace(150), 1, BACK_OFF_MAX, s(100));
    writes.add(&7, in_namespace(7), 1, BACK_OFF_MAX, s(100));
    let mut probed_at = Vec::new();
    for now in 101..300 {
        for probe in writes.due_probes(|_| true, s(now)) {
            assert_eq!(probe == 1_000, now < 160);
            probed_at.push(now - 100);
        }
    }
    assert_eq!(probed_at, [1, 2, 4, 8, 16, 32, 64, 124, 184]);
}

#[test]
fn f1_recovery_shortens_a_long_back_off() {
    let mut writes = failed(1, 1);
    let due_at: Duration = delays(&mut writes, 1, BACK_OFF_MAX, 20).iter().sum();
    let mut left_waiting = writes.clone();
    assert_eq!(writes.recover(&0, |_| true), [1]);
    assert!(left_waiting.recover(&0, |_| false).is_empty());
    assert_eq!(writes.add(&1, in_namespace(0), 1, BACK_OFF_MAX, due_at - s(500)), s(10));
    assert_eq!(left_waiting.add(&1, in_namespace(0), 1, BACK_OFF_MAX, due_at), BACK_OFF_MAX);
}

#[test]
fn f1_objects_that_keep_failing_lose_their_turn() {
    let mut writes = failed(6, 1);
    assert_eq!(writes.recover(&0, |_| true), [5, 4]);
    writes.add(&5, in_namespace(0), 1, BACK_OFF_MAX, s(1));
    assert_eq!(writes.recover(&4, |_| true), [3, 2]);
    assert_eq!(writes.recover(&3, |_| true), [1, 5]);
}

#[test]
fn f1_one_recovery_reaches_all_namespaces() {
    let mut writes = failed(1_000, 300);
    let mut queue = vec![123];
    while let Some(object) = queue.pop() {
        queue.extend(writes.recover(&object, |_| true));
    }
    assert_eq!(writes.add(&5_000, in_namespace(0), 1, BACK_OFF_MAX, s(1)), BACK_OFF_MIN, "no other is left");
}

#[test]
fn f1_only_a_failed_object_brings_others() {
    let mut writes = failed(3, 1);
    assert!(writes.recover(&99, |_| true).is_empty());
    writes.retain(|object| *object != 2);
    assert!(writes.recover(&2, |_| true).is_empty());
    assert_eq!(writes.recover(&1, |_| true), [0]);
    assert!(writes.recover(&1, |_| true).is_empty());
}
