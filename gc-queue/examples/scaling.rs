//! Times each operation with 100,000 and 1,000,000 items, to show whether its cost grows with the queue.
//!
//! `cargo run --profile dist -p gc-queue --example scaling`

use std::hint::black_box;
use std::time::{Duration, Instant};

use gc_queue::{AddOptions, Clock, Config, Delay, Guard, Queue};

const SIZES: [u64; 2] = [100_000, 1_000_000];
const HOUR: Duration = Duration::from_secs(3_600);

/// Is called once for each item.
type Operation = fn(&Queue<u64>, u64);

const NOTHING: Operation = |_, _| {};
const ADD: Operation = Queue::add;
const ADD_TO_OWN_FLOW: Operation = |queue, item| queue.add_to_flow(item, item);
const ADD_AFTER: Operation = |queue, item| queue.add_after(item, HOUR + Duration::from_nanos(item));
const RETRY_IN_OWN_FLOW: Operation = |queue, item| {
    queue.add_with(item, AddOptions { flow: item, delay: Delay::RateLimited, ..AddOptions::default() });
};
const ADD_WITH_PRIORITY: Operation = |queue, item| {
    queue.add_with(
        item,
        AddOptions { priority: (item % 1_000) as i32, flow: item % 7, ..AddOptions::default() },
    );
};
const FINISH: Operation = |queue, _| end(queue, |guard| guard.finish_ok());
const REMOVE: Operation = |queue, item| _ = queue.remove(&item);
const ADVANCE: Operation = |queue, _| _ = queue.advance(Duration::from_millis(100));

/// The name of each row, what fills the queue, and what is timed.
const ROWS: [(&str, Operation, Operation); 23] = [
    ("add", NOTHING, ADD),
    ("add, a duplicate", ADD, ADD),
    ("add, cancelling a retry", Queue::add_rate_limited, ADD),
    ("add_to_flow, each its own", NOTHING, ADD_TO_OWN_FLOW),
    ("add_to_flow, moving", ADD, ADD_TO_OWN_FLOW),
    ("add_with a priority", ADD, ADD_WITH_PRIORITY),
    ("add_after", NOTHING, ADD_AFTER),
    ("reschedule_after", ADD_AFTER, |queue, item| queue.reschedule_after(item, HOUR)),
    ("add_rate_limited", NOTHING, Queue::add_rate_limited),
    ("add_rate_limited, each its own flow", NOTHING, RETRY_IN_OWN_FLOW),
    ("advance, to one retry", Queue::add_rate_limited, ADVANCE),
    ("advance, to all retries", RETRY_IN_OWN_FLOW, ADVANCE),
    ("get and finish_ok", ADD, FINISH),
    ("get and finish_ok, each its own flow", ADD_TO_OWN_FLOW, FINISH),
    ("get and finish_ok, with priorities", ADD_WITH_PRIORITY, FINISH),
    ("get and retry", ADD, |queue, _| end(queue, |guard| guard.retry())),
    ("get and requeue_after", ADD, |queue, _| end(queue, |guard| guard.requeue_after(HOUR))),
    ("forget and num_requeues", Queue::add_rate_limited, |queue, item| {
        queue.forget(&item);
        black_box(queue.num_requeues(&item));
    }),
    ("remove, ready", ADD, REMOVE),
    ("remove, delayed", RETRY_IN_OWN_FLOW, REMOVE),
    ("retain, once", ADD_TO_OWN_FLOW, |queue, item| once(item, || queue.retain(|item| item % 8 == 0))),
    ("metrics, once", ADD_TO_OWN_FLOW, |queue, item| {
        once(item, || (queue.metrics(), queue.len_by_priority()));
    }),
    ("shut_down_now, once", ADD_AFTER, |queue, item| once(item, || queue.shut_down_now())),
];

fn main() {
    println!("{:>10} {:>10}  nanoseconds per item", SIZES[0], SIZES[1]);
    for (name, fill, operation) in ROWS {
        let [small, large] = SIZES.map(|len| {
            let queue =
                Queue::new(Config { clock: Clock::Manual, max_workers_per_flow: 4, ..Config::default() });
            (0..len).for_each(|item| fill(&queue, item));
            let start = Instant::now();
            // The factor is a prime, so this visits each item once, in another order than above.
            (0..len).for_each(|step| operation(&queue, step * 7_919 % len));
            start.elapsed().as_nanos() / u128::from(len)
        });
        println!("{small:>10} {large:>10}  {name}");
    }
}

fn end(queue: &Queue<u64>, ending: fn(Guard<'_, u64>)) {
    if let Some(guard) = queue.try_get() {
        ending(guard);
    }
}

fn once<R>(item: u64, call: impl FnOnce() -> R) {
    if item == 0 {
        black_box(call());
    }
}
