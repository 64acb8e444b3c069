//! The timers of `get_async`, and the waits for a drain and for an idle queue.

use std::future::{pending, ready};
use std::sync::mpsc;
use std::task::Poll;
use std::time::Duration;

use gc_queue::{Clock, Config, Drain, Queue};

use crate::task::Task;

const HOUR: Duration = Duration::from_secs(3_600);

fn manual() -> Queue<&'static str> {
    Queue::new(Config { clock: Clock::Manual, ..Config::default() })
}

fn describe(drain: Poll<Drain>) -> Poll<String> {
    drain.map(|drain| drain.to_string())
}

#[test]
fn q1_earlier_item_replaces_the_timer() {
    let queue = Queue::default();
    let (sender, timers) = mpsc::channel();
    let mut get = Task::new(queue.get_async(move |delay| {
        sender.send(delay).unwrap();
        pending::<()>()
    }));
    assert!(get.run().is_pending());
    assert_eq!(timers.try_iter().count(), 0);

    for (item, delay) in [("first", 2 * HOUR), ("earlier", HOUR)] {
        queue.add_after(item, delay);
        assert!(get.run().is_pending());
        assert_eq!(timers.try_iter().collect::<Vec<_>>(), [Duration::from_secs(10)], "the longest sleep");
    }
    queue.add_after("later", 3 * HOUR);
    assert!(!get.is_woken());
}

#[test]
fn q1_timer_that_ends_early_is_set_again() {
    let queue = Queue::default();
    queue.add_after("item", HOUR);
    let (sender, timers) = mpsc::channel();
    let mut get = Task::new(queue.get_async(move |delay| ready(sender.send(delay))));
    for _ in 0..3 {
        assert!(get.run().is_pending());
        assert_eq!(timers.try_iter().count(), 1);
    }
}

#[test]
fn q1_timer_wakes_the_task_for_delayed_items() {
    let delay = Duration::from_millis(20);
    let queue = Queue::new(Config { timing: false, ..Config::default() });
    queue.add_after("item", delay);
    let mut get = Task::new(queue.get_async(|left| async move {
        assert!(left <= delay);
        std::thread::sleep(left);
    }));
    let guard = loop {
        match get.run() {
            Poll::Ready(guard) => break guard,
            Poll::Pending => assert!(get.is_woken()),
        }
    };
    assert_eq!(guard.as_deref(), Some(&"item"));
}

#[test]
fn q4_manual_clock_needs_no_timer() {
    let queue = manual();
    queue.add_after("item", HOUR);
    let mut get = Task::new(queue.get_async(|_| async { unreachable!("a timer was started") }));
    assert!(get.run().is_pending());
    queue.advance(HOUR);
    assert!(matches!(get.run(), Poll::Ready(Some(guard)) if *guard == "item"));
}

#[test]
fn q1_drain_says_what_is_left() {
    let queue = manual();
    for item in ["in progress", "a", "b"] {
        queue.add(item);
    }
    queue.add_after("delayed", HOUR);
    let guard = queue.get().unwrap();
    let mut drain = Task::new(queue.shut_down_with_drain_async(ready(())));
    let expected = "the drain timed out: 2 ready, 1 in progress, 1 dropped";
    assert_eq!(describe(drain.run()), Poll::Ready(expected.into()));

    let mut drain = Task::new(queue.shut_down_with_drain_async(pending::<()>()));
    assert!(drain.run().is_pending());
    guard.retry();
    queue.shut_down();
    let expected = "the drain was interrupted: 2 ready, 0 in progress, 2 dropped";
    assert_eq!(describe(drain.run()), Poll::Ready(expected.into()));

    queue.add("a");
    queue.add("new");
    queue.retain(|_| false);
    assert_eq!(queue.shut_down_with_drain().to_string(), "the drain is complete: 3 dropped");
}

#[test]
fn q1_shutdown_keeps_an_item_that_is_due() {
    let queue = Queue::new(Config { timing: false, ..Config::default() });
    queue.add_after("item", Duration::from_millis(1));
    std::thread::sleep(Duration::from_millis(1));
    queue.shut_down();
    assert_eq!(queue.get().as_deref(), Some(&"item"));
}

#[test]
fn idle_wait_includes_only_delays_that_pass() {
    for (clock, waits_for_delays) in [(Clock::System, true), (Clock::Manual, false)] {
        let queue = Queue::new(Config { clock, ..Config::default() });
        queue.add("item");
        assert!(!queue.wait_until_idle(Duration::ZERO));
        let guard = queue.get().unwrap();
        let mut idle = Task::new(queue.wait_until_idle_async(pending::<()>()));
        assert!(idle.run().is_pending());
        guard.requeue_after(HOUR);
        if waits_for_delays {
            assert!(idle.run().is_pending());
            assert_eq!(Task::new(queue.wait_until_idle_async(ready(()))).run(), Poll::Ready(false));
            queue.retain(|_| false);
        }
        assert_eq!(idle.run(), Poll::Ready(true));
        assert!(queue.wait_until_idle(Duration::ZERO) && !queue.is_shutting_down());
    }
}
