//! The benchmark workloads. `tests/suites/go/queue` runs the same workloads on client-go's work queue. Items have 16 bytes,
//! like a UID.

use std::time::Duration;

use gc_queue::{Config, Limit, Queue, RateLimiter};

const MILLION: u64 = 1_000_000;
/// The number of items in the workloads `rate-limited` and `after`.
const DELAYED: u64 = 200_000;

/// Runs a workload, with or without timing metrics, and returns the number of items.
pub type Work = fn(timing: bool) -> u64;

/// All workloads, with their names.
pub const ALL: [(&str, Work); 6] = [
    ("alone", alone),
    ("duplicates", duplicates),
    ("million", fill_and_drain),
    ("contended", contended),
    ("rate-limited", rate_limited),
    ("after", after),
];

/// Maps a number to a pseudo-random item, so that sequential keys do not affect the results.
fn item(number: u64) -> u128 {
    (u128::from(number) + 1).wrapping_mul(0x9e37_79b9_7f4a_7c15_f39c_c060_5ced_c835)
}

fn queue(timing: bool) -> Queue<u128> {
    let exponential = Limit::Exponential { base: Duration::from_millis(1), max: Duration::from_secs(1) };
    Queue::new(Config { rate_limiter: RateLimiter::new(exponential), timing, ..Config::default() })
}

fn finish_next(queue: &Queue<u128>) {
    if let Some(guard) = queue.get() {
        guard.finish_ok();
    }
}

/// One thread processes the same hundred items again and again.
fn alone(timing: bool) -> u64 {
    let queue = queue(timing);
    for number in 0..MILLION {
        queue.add(item(number % 100));
        finish_next(&queue);
    }
    MILLION
}

/// Each item is added ten times before it is handed out. Every second item that is handed out is added again while it
/// is being processed.
fn duplicates(timing: bool) -> u64 {
    let queue = queue(timing);
    for _ in 0..MILLION / 1_000 {
        (0..1_000).for_each(|number| queue.add(item(number % 100)));
        while !queue.is_empty() {
            if let Some(guard) = queue.get() {
                queue.add(*guard);
                guard.finish_ok();
            }
            finish_next(&queue);
        }
    }
    MILLION
}

/// Adds a million items, then drains the queue.
fn fill_and_drain(timing: bool) -> u64 {
    let queue = queue(timing);
    (0..MILLION).for_each(|number| queue.add(item(number)));
    while let Some(guard) = queue.try_get() {
        guard.finish_ok();
    }
    MILLION
}

/// Twenty threads share the queue. Each repeatedly adds an item, gets one and finishes it.
fn contended(timing: bool) -> u64 {
    const EACH: u64 = MILLION / 20;
    let queue = queue(timing);
    std::thread::scope(|scope| {
        for worker in 0..20 {
            let queue = &queue;
            scope.spawn(move || {
                for number in 0..EACH {
                    queue.add(item(worker * EACH + number));
                    finish_next(queue);
                }
            });
        }
    });
    MILLION
}

/// Each item is added with a rate limit, which delays it by a millisecond.
fn rate_limited(timing: bool) -> u64 {
    let queue = queue(timing);
    (0..DELAYED).for_each(|number| queue.add_rate_limited(item(number)));
    for _ in 0..DELAYED {
        finish_next(&queue);
    }
    DELAYED
}

/// Each item is added with a delay of one to five milliseconds.
fn after(timing: bool) -> u64 {
    let queue = queue(timing);
    for number in 0..DELAYED {
        let item = item(number);
        // Derive the delay from the item's low 64 bits, as `tests/suites/go/queue` does.
        let nanos = 1_000_000 + item as u64 % 4_000_000;
        queue.add_after(item, Duration::from_nanos(nanos));
    }
    for _ in 0..DELAYED {
        finish_next(&queue);
    }
    DELAYED
}
