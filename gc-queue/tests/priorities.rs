//! The rules of priorities. Unless a test says otherwise, controller-runtime's priority queue has the same rule.

use std::collections::BTreeMap;
use std::time::Duration;

use gc_queue::{AddOptions, Clock, Config, Delay, Limit, Queue, RateLimiter, TokenBucket, WorkQueue};

type Item = &'static str;

const SECOND: Duration = Duration::from_secs(1);

fn manual() -> Queue<Item> {
    Queue::new(Config { clock: Clock::Manual, ..Config::default() })
}

fn priority(priority: i32) -> AddOptions {
    AddOptions { priority, ..AddOptions::default() }
}

fn delayed(priority: i32, delay: Duration) -> AddOptions {
    AddOptions { priority, delay: Delay::For(delay), ..AddOptions::default() }
}

/// Finishes all ready items, and returns them with their priorities.
fn work_off(queue: &Queue<Item>) -> Vec<(Item, i32)> {
    let mut items = Vec::new();
    while let Some(guard) = queue.try_get() {
        items.push((*guard, guard.priority()));
        guard.finish_ok();
    }
    items
}

#[test]
fn higher_priority_goes_first_then_arrival() {
    let queue = manual();
    queue.add_with("lowest", priority(i32::MIN));
    queue.add_with("first", priority(5));
    queue.add("plain");
    queue.add_with("second", priority(5));
    queue.add_with("highest", priority(i32::MAX));
    assert_eq!(queue.len_by_priority(), BTreeMap::from([(i32::MIN, 1), (0, 1), (5, 2), (i32::MAX, 1)]));
    assert_eq!(
        work_off(&queue),
        [("highest", i32::MAX), ("first", 5), ("second", 5), ("plain", 0), ("lowest", i32::MIN)]
    );
}

#[test]
fn raised_item_is_last_in_its_new_priority() {
    let queue = manual();
    for item in ["a", "raised", "b", "c"] {
        queue.add(item);
    }
    queue.add_with("urgent", priority(1));
    queue.add_with("raised", priority(1));
    assert_eq!(queue.metrics().adds_total, 5);
    assert_eq!(work_off(&queue), [("urgent", 1), ("raised", 1), ("a", 0), ("b", 0), ("c", 0)]);
}

#[test]
fn lower_or_equal_priority_changes_nothing() {
    let queue = manual();
    queue.add_with("a", priority(5));
    queue.add_with("b", priority(5));
    queue.add_with("a", priority(5));
    queue.add("a");
    queue.add_with("a", delayed(-1, SECOND));
    assert_eq!(work_off(&queue), [("a", 5), ("b", 5)]);
    assert_eq!(queue.items_len(), 0);
}

#[test]
fn plain_add_raises_a_negative_priority() {
    let queue = manual();
    queue.add_with("listed", priority(-100));
    queue.add_with("changed", priority(-100));
    queue.add("changed");
    assert_eq!(work_off(&queue), [("changed", 0), ("listed", -100)]);
}

#[test]
fn delayed_item_does_not_block_lower_priorities() {
    let queue = manual();
    queue.add_with("later", delayed(9, SECOND));
    queue.add("a");
    assert_eq!(work_off(&queue), [("a", 0)]);
    queue.add("b");
    queue.advance(SECOND);
    assert_eq!(work_off(&queue), [("later", 9), ("b", 0)]);
}

#[test]
fn highest_priority_and_earliest_time_combine() {
    let queue = manual();
    queue.add_with("a", delayed(9, 60 * SECOND));
    queue.add_with("a", delayed(1, SECOND));
    queue.add_with("b", delayed(1, SECOND));
    queue.add_with("b", delayed(8, 60 * SECOND));
    queue.advance(SECOND);
    assert_eq!(work_off(&queue), [("a", 9), ("b", 8)]);
}

#[test]
fn delayed_add_raises_a_ready_item_at_once() {
    let queue = manual();
    queue.add("a");
    queue.add("b");
    queue.add_with("b", delayed(1, SECOND));
    assert_eq!(work_off(&queue), [("b", 1), ("a", 0)]);
}

/// controller-runtime raises the priority to 0.
#[test]
fn delayed_add_without_a_priority_keeps_it() {
    let adds: [fn(&Queue<Item>); 3] = [
        |queue| queue.add_after("a", SECOND),
        |queue| queue.add_rate_limited("a"),
        |queue| queue.reschedule_after("a", SECOND),
    ];
    for add in adds {
        let queue = manual();
        queue.add_with("a", priority(-100));
        add(&queue);
        let guard = queue.try_get().unwrap();
        assert_eq!(guard.priority(), -100, "the item was ready");
        add(&queue);
        guard.finish_ok();
        add(&queue);
        queue.advance(SECOND);
        assert_eq!(work_off(&queue), [("a", -100)], "the item was in progress, and then delayed");
    }
}

#[test]
fn item_in_progress_waits_despite_its_priority() {
    let queue = manual();
    queue.add("busy");
    let guard = queue.try_get().unwrap();
    queue.add_with("busy", priority(9));
    queue.add("other");
    assert_eq!(work_off(&queue), [("other", 0)]);
    guard.finish_ok();
    assert_eq!(work_off(&queue), [("busy", 9)]);
}

#[test]
fn add_during_processing_has_its_own_priority() {
    let queue = manual();
    queue.add_with("a", priority(9));
    let guard = queue.try_get().unwrap();
    queue.add_with("a", priority(-1));
    guard.finish_ok();
    assert_eq!(work_off(&queue), [("a", -1)]);
}

#[test]
fn retries_and_requeues_keep_the_priority() {
    for expected in [-100, 100] {
        let queue = manual();
        queue.add_with("a", priority(expected));
        for ending in 0..5 {
            let guard = queue.try_get().unwrap();
            assert_eq!(guard.priority(), expected);
            match ending {
                0 => guard.retry(),
                1 => guard.retry_capped(SECOND),
                2 => guard.retry_without_limit(SECOND),
                3 => guard.requeue_after(SECOND),
                _ => guard.finish_ok_and_requeue_after(SECOND),
            }
            queue.advance(SECOND);
        }
        assert_eq!(work_off(&queue), [("a", expected)]);
    }
}

#[test]
fn worker_can_change_the_priority_of_retries() {
    for (added_meanwhile, expected) in [(None, -5), (Some(-9), -5), (Some(3), 3)] {
        let queue = manual();
        queue.add_with("a", priority(9));
        let mut guard = queue.try_get().unwrap();
        if let Some(added) = added_meanwhile {
            queue.add_with("a", priority(added));
        }
        guard.set_priority(-5);
        guard.retry();
        queue.advance(SECOND);
        assert_eq!(work_off(&queue), [("a", expected)]);
    }
}

/// controller-runtime has no flows.
#[test]
fn flows_take_turns_within_one_priority() {
    let queue = manual();
    for (item, flow, priority) in [("c1", 3, 0), ("a1", 1, 5), ("a2", 1, 5), ("a3", 1, 5), ("b1", 2, 5)] {
        queue.add_with(item, AddOptions { flow, priority, ..AddOptions::default() });
    }
    assert_eq!(work_off(&queue), [("a1", 5), ("b1", 5), ("a2", 5), ("a3", 5), ("c1", 0)]);
}

#[test]
fn flow_has_one_bucket_for_all_priorities() {
    let rate_limiter = RateLimiter::new(Limit::TokenBucket(TokenBucket::every(SECOND, 1)));
    let queue = Queue::new(Config { rate_limiter, clock: Clock::Manual, ..Config::default() });
    for (item, flow, priority) in [("a", 1, 1), ("b", 1, 2), ("c", 2, 3)] {
        queue.add_with(
            item,
            AddOptions { flow, priority, delay: Delay::RateLimited, ..AddOptions::default() },
        );
    }
    assert_eq!(work_off(&queue), [("c", 3), ("a", 1)]);
}

#[test]
fn longest_wait_shows_a_starved_priority() {
    let queue = manual();
    queue.add_with("starved", priority(-1));
    queue.advance(7 * SECOND);
    queue.add("new");
    assert_eq!(queue.metrics().longest_wait_seconds, 7.0);
}

/// The queue compacts its entries several times during this test.
#[test]
fn priorities_survive_a_burst_and_a_shutdown() {
    let now = Duration::ZERO;
    let mut queue = WorkQueue::default();
    for item in 0..9_000 {
        queue.add_with(now, item, priority(item % 3 - 1));
        queue.add_with(now, -1 - item, delayed(7, SECOND));
    }
    queue.shut_down();
    let mut order = Vec::new();
    while let Some((priority, _)) = queue.len_by_priority().pop_last() {
        let item = queue.get(now).unwrap();
        order.push((item, priority));
        queue.done(now, &item);
    }
    let mut expected: Vec<(i32, i32)> = (0..9_000).map(|item| (item, item % 3 - 1)).collect();
    expected.sort_by_key(|(_, priority)| -priority);
    assert_eq!(order, expected);
}
