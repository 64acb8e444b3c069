//! A rate limiter that the user writes.

use std::sync::mpsc;
use std::time::Duration;

use gc_queue::{Clock, Config, Queue};

const SECOND: Duration = Duration::from_secs(1);

fn manual() -> Config {
    Config { clock: Clock::Manual, ..Config::default() }
}

#[test]
fn limiter_sees_each_retry_and_each_reset() {
    let (sender, seen) = mpsc::channel();
    let queue = Queue::with_custom_limiter(manual(), move |retry| {
        let suggested_ms = retry.suggested_delay.as_millis();
        sender.send((*retry.item, retry.flow, retry.requeues, retry.now.as_secs(), suggested_ms)).unwrap();
        SECOND
    });
    queue.add_to_flow("a", 7);
    for _ in 0..2 {
        queue.try_get().unwrap().retry();
        queue.advance(SECOND / 2);
        assert!(queue.is_empty());
        queue.advance(SECOND / 2);
    }
    queue.try_get().unwrap().finish_ok();
    queue.add_rate_limited("a");
    let seen: Vec<_> = seen.try_iter().collect();
    assert_eq!(seen, [("a", 7, 0, 0, 5), ("a", 7, 1, 1, 10), ("a", 0, 0, 2, 5)]);
}

#[test]
fn limiter_can_remove_the_delay() {
    let queue = Queue::with_custom_limiter(manual(), |_| Duration::ZERO);
    queue.add("a");
    queue.try_get().unwrap().retry();
    assert_eq!(queue.try_get().unwrap().num_requeues(), 1);
}

#[test]
fn panic_of_the_limiter_loses_no_item() {
    let queue = Queue::with_custom_limiter(manual(), |_| panic!("a fault in the limiter"));
    queue.add("a");
    queue.try_get().unwrap().retry();
    assert_eq!((queue.metrics().processing, queue.metrics().waiting), (0, 1));
    queue.advance(Duration::from_millis(5));
    assert_eq!(queue.len(), 1);
}
