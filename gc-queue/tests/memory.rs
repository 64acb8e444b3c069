//! The memory of a burst returns, although some items stay.

use std::cell::Cell;
use std::time::{Duration, Instant};

use gc_queue::{Clock, Config, Queue};

const FLOWS: u64 = 20_000;

#[test]
fn f3_memory_of_many_flows_returns() {
    thread_local!(static NOW: Cell<Instant> = Cell::new(Instant::now()));
    // Without timing, the queue reads its clock least often.
    let queue = Queue::new(Config { clock: Clock::Custom(|| NOW.get()), timing: false, ..Config::default() });
    queue.add_to_flow(0, u64::MAX);
    let hanging = queue.try_get().unwrap();
    let memory = allocation_counter::measure(|| {
        (1..=FLOWS).for_each(|item| queue.add_to_flow(item, item));
        (1..=FLOWS).for_each(|_| queue.try_get().unwrap().retry());
        NOW.set(NOW.get() + Duration::from_millis(5));
        (1..=FLOWS).for_each(|_| queue.try_get().unwrap().finish_ok());
        NOW.set(NOW.get() + Duration::from_secs(1));
        assert!(queue.try_get().is_none());
    });
    assert!(memory.bytes_current < 200_000, "{} of {} bytes stay", memory.bytes_current, memory.bytes_max);
    hanging.retry();
    assert_eq!((queue.items_len(), queue.num_requeues(&0)), (1, 1));
}

/// The queue gives its remaining items other slots when the memory of a burst returns.
#[test]
fn f3_retries_survive_the_end_of_a_burst() {
    let queue = Queue::new(Config { clock: Clock::Manual, ..Config::default() });
    (0..FLOWS).for_each(|item| queue.add(item));
    let failing = [FLOWS / 2, FLOWS - 1];
    while let Some(guard) = queue.try_get() {
        if failing.contains(&*guard) { guard.retry() } else { guard.finish_ok() }
    }
    assert_eq!(queue.metrics().waiting, 2);
    queue.advance(Duration::from_secs(1));
    let mut retried: Vec<u64> =
        queue.try_get().into_iter().chain(queue.try_get()).map(|guard| *guard).collect();
    retried.sort_unstable();
    assert_eq!(retried, failing);
}
