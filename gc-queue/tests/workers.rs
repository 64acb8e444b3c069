//! Workers that wait for the limit of a flow, for a clock of the user, or for a shutdown.

use std::cell::Cell;
use std::future::{pending, ready};
use std::sync::LazyLock;
use std::task::Poll;
use std::thread;
use std::time::{Duration, Instant};

use gc_queue::{Clock, Config, Drain, Queue};

use crate::task::Task;

fn one_worker_per_flow() -> Queue<&'static str> {
    let queue = Queue::new(Config { max_workers_per_flow: 1, ..Config::default() });
    queue.add_to_flow("hangs", 1);
    queue.add_to_flow("waits", 1);
    queue
}

#[test]
fn f2_flow_at_its_limit_leaves_the_worker_to_another() {
    let queue = one_worker_per_flow();
    let hanging = queue.get().unwrap();
    let mut worker = Task::new(queue.get_async(|_| pending::<()>()));
    assert!(worker.run().is_pending());
    queue.add_to_flow("waits too", 1);
    assert!(!worker.is_woken());
    queue.add_to_flow("healthy", 2);
    assert!(matches!(worker.run(), Poll::Ready(Some(guard)) if *guard == "healthy"));
    hanging.finish_ok();
}

#[test]
fn drain_includes_the_items_of_a_flow_at_its_limit() {
    let queue = one_worker_per_flow();
    let hanging = queue.get().unwrap();
    queue.shut_down();
    let mut worker = Task::new(queue.get_async(|_| pending::<()>()));
    assert!(worker.run().is_pending());
    hanging.finish_ok();
    assert!(matches!(worker.run(), Poll::Ready(Some(guard)) if *guard == "waits"));
}

#[test]
fn threads_keep_the_limit_and_finish_all_items() {
    let queue = Queue::new(Config { max_workers_per_flow: 2, ..Config::default() });
    (0..2_000).for_each(|item| queue.add_to_flow(item, 1));
    queue.shut_down();
    thread::scope(|scope| {
        for _ in 0..6 {
            scope.spawn(|| {
                while let Some(guard) = queue.get() {
                    let processing = queue.metrics().processing;
                    guard.finish_ok();
                    assert!(processing <= 2);
                }
            });
        }
    });
    assert_eq!((queue.items_len(), queue.metrics().dropped_total), (0, 0));
}

#[test]
fn shutting_down_now_ends_the_workers_and_the_drain() {
    let queue = one_worker_per_flow();
    let hanging = queue.get().unwrap();
    let mut worker = Task::new(queue.get_async(|_| pending::<()>()));
    let mut drain = Task::new(queue.shut_down_with_drain_async(pending::<()>()));
    assert!(worker.run().is_pending() && drain.run().is_pending());

    assert_eq!(queue.shut_down_now(), ["waits"]);
    assert!(matches!(worker.run(), Poll::Ready(None)));
    assert!(matches!(
        drain.run(),
        Poll::Ready(Drain::Interrupted { ready: 0, processing: 1, dropped: 1, .. })
    ));
    hanging.retry();
    assert_eq!(queue.shut_down_now(), ["hangs"]);
}

#[test]
fn drain_is_only_complete_if_it_was_before_shutting_down_now() {
    for is_done in [false, true] {
        let queue = Queue::default();
        queue.add("item");
        let mut drain = Task::new(queue.shut_down_with_drain_async(pending::<()>()));
        assert!(drain.run().is_pending());
        if is_done {
            queue.get().unwrap().finish_ok();
        }
        assert_eq!(queue.shut_down_now().is_empty(), is_done);
        assert_eq!(matches!(drain.run(), Poll::Ready(Drain::Complete { .. })), is_done);
        assert!(
            matches!(queue.shut_down_with_drain(), Drain::Complete { .. }),
            "a later drain has nothing to wait for"
        );
    }
}

#[test]
fn removed_item_is_not_handed_out() {
    let queue = Queue::<String>::default();
    queue.add("obsolete".to_owned());
    assert_eq!([queue.remove("obsolete"), queue.remove("obsolete")], [true, false]);
    assert!(queue.try_get().is_none());
}

/// Like tokio's paused time, this clock moves only when a timer is set.
#[test]
fn q4_custom_clock_needs_one_timer_for_a_delay() {
    static START: LazyLock<Instant> = LazyLock::new(Instant::now);
    thread_local!(static SLEPT: Cell<Duration> = const { Cell::new(Duration::ZERO) });
    let queue = Queue::new(Config { clock: Clock::Custom(|| *START + SLEPT.get()), ..Config::default() });
    queue.add_after("item", Duration::from_secs(3));
    assert!(!queue.wait_until_idle(Duration::ZERO));
    let mut worker = Task::new(queue.get_async(|time| {
        SLEPT.set(SLEPT.get() + time);
        ready(())
    }));
    assert!(worker.run().is_pending());
    assert!(matches!(worker.run(), Poll::Ready(Some(_))));
    assert_eq!(SLEPT.get(), Duration::from_secs(3));
}
