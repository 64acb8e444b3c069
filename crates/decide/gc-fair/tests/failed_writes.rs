//! The order in which objects are retried early after failed writes.

use std::time::Duration;

use gc_fair::{BACK_OFF_MAX, BACK_OFF_MIN, FailedWrites};

const GROUP: u64 = 7;

fn failed(objects: u32) -> FailedWrites<u32> {
    let mut writes = FailedWrites::default();
    for object in 0..objects {
        writes.add(GROUP, &object, 0);
    }
    writes
}

#[test]
fn f1_newest_of_each_group_is_the_probe() {
    let mut writes = failed(300);
    assert_eq!(writes.add(GROUP, &0, 1), None);
    assert_eq!(writes.add(GROUP, &299, 3), Some(BACK_OFF_MIN * 8));
    assert_eq!(writes.add(GROUP + 1, &1_000, 0), Some(BACK_OFF_MIN));
    assert!(writes.add(GROUP, &299, 4).is_some(), "another group takes nothing away");
    assert_eq!(writes.add(GROUP, &300, 0), Some(BACK_OFF_MIN));
    assert_eq!(writes.add(GROUP, &299, 5), None);
}

#[test]
fn d14_probe_of_more_objects_backs_off_less() {
    let longest = |objects| failed(objects).add(GROUP, &(objects - 1), u32::MAX);
    assert_eq!(longest(1), Some(BACK_OFF_MAX));
    assert_eq!(longest(50), Some(Duration::from_secs(20)));
    assert_eq!(longest(5_000), Some(Duration::from_secs(10)));
}

#[test]
fn f1_objects_that_keep_failing_lose_their_turn() {
    let mut writes = failed(6);
    assert_eq!(writes.recover(&0), [5, 4]);
    assert_eq!(writes.add(GROUP, &5, 1), None);
    assert_eq!(writes.recover(&4), [3, 2]);
    assert_eq!(writes.recover(&3), [1, 5]);
}

#[test]
fn f1_only_a_failed_object_brings_others() {
    let mut writes = failed(3);
    assert!(writes.recover(&99).is_empty());
    writes.retain(|object| *object != 2);
    assert!(writes.recover(&2).is_empty());
    assert_eq!(writes.recover(&1), [0]);
    assert!(writes.recover(&1).is_empty());
}
