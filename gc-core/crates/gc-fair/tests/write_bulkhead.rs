//! F1: writes that wait for a webhook cannot occupy all threads.

use std::sync::Arc;
use std::time::Duration;

use gc_api::{ApiResource, Target};
use gc_fair::WriteBulkhead;

const SLOW: Duration = Duration::from_secs(10);
const QUICK: Duration = Duration::from_millis(5);

fn target(resource: &str, namespace: &str) -> Target {
    let resource = Arc::new(ApiResource::new("", "v1", resource, resource));
    Target { resource, namespace: namespace.into(), name: "object".into() }
}

fn take_all(slots: &mut WriteBulkhead<&str>, target: &Target) -> usize {
    (0..100).take_while(|_| slots.take(target)).count()
}

#[test]
fn f1_later_namespaces_get_fewer_slots() {
    let mut slots = WriteBulkhead::new(20);
    let taken = ["a", "b", "c", "d", "e", "f", "g", "h"].map(|it| take_all(&mut slots, &target("pods", it)));
    assert_eq!(taken, [20, 10, 1, 1, 1, 1, 1, 0]);
    assert_eq!(take_all(&mut slots, &target("secrets", "a")), 1, "another resource");
}

#[test]
fn f1_webhook_for_all_resources_leaves_threads() {
    let mut slots = WriteBulkhead::new(20);
    let taken = ["pods", "secrets", "services"].map(|it| take_all(&mut slots, &target(it, "a")));
    assert_eq!(taken, [20, 10, 1]);
    let taken =
        ["b", "c", "d"].map(|it| ["pods", "secrets"].map(|kind| take_all(&mut slots, &target(kind, it))));
    assert_eq!(taken, [[1, 1], [1, 1], [0, 0]]);
}

#[test]
fn f1_single_worker_leaves_a_place_to_others() {
    let mut slots = WriteBulkhead::new(1);
    assert_eq!(["a", "b", "c"].map(|it| take_all(&mut slots, &target("pods", it))), [1, 1, 0]);
}

#[test]
fn f1_object_waits_once_until_a_place_is_free() {
    let mut slots = WriteBulkhead::new(1);
    let pod = target("pods", "a");
    take_all(&mut slots, &pod);
    for object in ["first", "second", "first", "gone"] {
        slots.add_waiting(&pod, object);
    }
    slots.retain_waiting(|object| *object != "gone");
    assert_eq!(slots.next_waiting(), None);
    slots.release(&pod, SLOW);
    assert_eq!([(); 3].map(|()| slots.next_waiting()), [Some("first"), Some("second"), None]);
}

#[test]
fn f2_only_slow_writes_end_a_turn() {
    for (took, expected) in [(SLOW, "d1"), (QUICK, "c2")] {
        let mut slots = WriteBulkhead::new(1);
        let [a, b, c, d] = ["a", "b", "c", "d"].map(|it| target("pods", it));
        assert!(slots.take(&a) && slots.take(&b));
        for (target, object) in [(&d, "d1"), (&c, "c1"), (&c, "c2")] {
            slots.add_waiting(target, object);
        }
        slots.release(&a, SLOW);
        assert_eq!(slots.next_waiting(), Some("c1"), "the newest namespace");
        assert!(slots.take(&c));
        slots.release(&c, took);
        assert_eq!(slots.next_waiting(), Some(expected));
    }
}
