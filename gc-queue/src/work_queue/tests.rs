//! Tests that need the private state of the queue, or flows.

use super::*;

const START: Duration = Duration::ZERO;

fn work_off<T: Eq + Hash + Clone>(queue: &mut WorkQueue<T>, items: usize) {
    for _ in 0..items {
        let item = queue.get(START).unwrap();
        queue.done(START, &item);
    }
}

/// Items must be compared, not only their hashes. Otherwise an add could be ignored because of another item with
/// the same hash.
#[test]
fn pending_items_are_compared_by_value() {
    let hash = Hash32(7);
    let mut queue = WorkQueue::default();
    assert!(!queue.is_pending(&"a", hash, 0, 0), "the queue is empty");
    queue.add_hashed(START, "a", hash, 0, 0);
    assert!(queue.is_pending(&"a", hash, 0, 0));
    assert!(!queue.is_pending(&"b", hash, 0, 0), "another item has this hash");
    queue.add_hashed(START, "b", hash, 0, 0);
    assert_eq!(queue.get(START), Some("a"));
    assert!(!queue.is_pending(&"a", hash, 0, 0), "a worker holds the item");
    queue.add_hashed(START, "a", hash, 0, 0);
    assert!(queue.is_pending(&"a", hash, 0, 0), "the item was added again");
}

#[test]
fn f2_slow_flow_does_not_take_all_workers() {
    let mut queue = WorkQueue::default();
    for item in ["slow 1", "slow 2", "slow 3", "slow 4"] {
        queue.add_to_flow(START, item, 1);
    }
    for item in ["fast 1", "fast 2", "fast 3"] {
        queue.add_to_flow(START, item, 2);
    }
    assert_eq!(queue.get(START), Some("slow 1"));
    for item in ["fast 1", "fast 2"] {
        assert_eq!(queue.get(START), Some(item));
        queue.done(START, &item);
    }
    assert_eq!([queue.get(START), queue.get(START)], [Some("fast 3"), Some("slow 2")]);
}

#[test]
fn f2_moved_item_counts_for_its_new_flow() {
    let mut queue = WorkQueue::default();
    queue.add_to_flow(START, "moves", 1);
    assert_eq!(queue.get(START), Some("moves"));
    queue.add_to_flow(START, "new flow", 2);
    queue.add_to_flow(START, "old flow", 1);
    queue.add_to_flow(START, "moves", 2);
    assert_eq!([queue.get(START), queue.get(START)], [Some("old flow"), Some("new flow")]);
}

#[test]
fn f2_item_moves_to_its_new_flow() {
    let mut queue = WorkQueue::default();
    (0..4).for_each(|item| _ = queue.add_to_flow(START, item, 1));
    queue.add_to_flow(START, 10, 3);
    queue.add_to_flow(START, 3, 2);
    queue.add_to_flow(START, 10, 2);
    queue.add(START, 2);
    assert_eq!(queue.len(), 5);
    let order: Vec<u32> = std::iter::from_fn(|| queue.get(START)).collect();
    assert_eq!(order, [0, 3, 1, 10, 2]);

    (20..23).for_each(|item| _ = queue.add_to_flow(START, item, 1));
    queue.add_to_flow(START, 0, 2);
    queue.done(START, &0);
    let order: Vec<u32> = std::iter::from_fn(|| queue.get(START)).collect();
    assert_eq!(order, [20, 0, 21, 22], "an item that is being processed moves, too");
}

#[test]
fn kubernetes_138743_finished_items_use_no_memory() {
    let mut queue = WorkQueue::default();
    for item in 0..10_000 {
        queue.add(START, item);
        work_off(&mut queue, 1);
    }
    assert_eq!((queue.table.len(), queue.entries.len(), queue.free.len()), (0, 1, 1));
}

#[test]
fn f3_memory_is_freed_after_most_items_finish() {
    let mut queue = WorkQueue::default();
    (0..20_000).for_each(|item| _ = queue.add(START, item));
    (20_000..20_010).for_each(|item| _ = queue.add_after(START, item, Duration::from_secs(item)));
    work_off(&mut queue, 10_000);
    assert!(queue.entries.capacity() >= 20_000);
    work_off(&mut queue, 10_000);
    assert!(queue.entries.capacity() <= ENTRIES_KEPT, "{} entries", queue.entries.capacity());
    let end = Duration::from_secs(30_000);
    let rest: Vec<u64> = std::iter::from_fn(|| queue.get(end)).collect();
    assert_eq!(rest, (20_000..20_010).collect::<Vec<u64>>());
    rest.iter().for_each(|item| _ = queue.done(end, item));
    // A queue with a capacity of at most `ENTRIES_KEPT` must not shrink, even when it becomes empty.
    (0..).take(ENTRIES_KEPT).for_each(|item| _ = queue.add(START, item));
    queue.entries.shrink_to_fit();
    assert_eq!(queue.entries.capacity(), ENTRIES_KEPT);
    work_off(&mut queue, ENTRIES_KEPT);
    assert_eq!(queue.entries.capacity(), ENTRIES_KEPT);
}

#[test]
fn f3_retain_frees_memory_below_a_quarter() {
    let mut queue = WorkQueue::default();
    (0..20_000).for_each(|item| _ = queue.add(START, item));
    for (kept, entries_len) in [(5_000, 20_000), (100, 100)] {
        queue.retain(|item| *item < kept);
        assert_eq!(queue.entries.len(), entries_len);
    }
}

#[test]
fn f3_retain_keeps_items_in_processing() {
    let mut queue = WorkQueue::default();
    let second = Duration::from_secs(1);
    (0..10).for_each(|item| _ = queue.add(START, item));
    (10..20).for_each(|item| _ = queue.add_after(START, item, second));
    assert_eq!(queue.get(START), Some(0));
    queue.retain(|item| item % 5 == 1);
    assert_eq!((queue.items_len(), queue.len(), queue.waiting_len()), (5, 2, 2));
    queue.done(START, &0);
    let rest: Vec<u32> = std::iter::from_fn(|| queue.get(second)).collect();
    assert_eq!(rest, [1, 6, 11, 16]);
}

/// All values have the same hash.
#[derive(Clone, Debug, PartialEq, Eq)]
struct EqualHash(u32);

impl Hash for EqualHash {
    fn hash<H: std::hash::Hasher>(&self, _: &mut H) {}
}

#[test]
fn q1_items_with_equal_hashes_are_distinct() {
    let mut queue = WorkQueue::default();
    (0..100).for_each(|item| _ = queue.add(START, EqualHash(item)));
    let handed_out: Vec<u32> = std::iter::from_fn(|| queue.get(START)).map(|item| item.0).collect();
    assert_eq!(handed_out, (0..100).collect::<Vec<u32>>());
    assert!(queue.done(START, &EqualHash(50)) && !queue.done(START, &EqualHash(50)));
}
