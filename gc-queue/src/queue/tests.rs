//! Tests of the blocking queue with threads. Instead of sleeping for a fixed time, they poll the queue's state to see
//! which threads are blocked. If a wake-up is lost, a test hangs or its drain times out.

use std::panic::{AssertUnwindSafe, catch_unwind};
use std::sync::atomic::{AtomicBool, AtomicU64, AtomicUsize, Ordering};
use std::sync::{Barrier, mpsc};
use std::thread;

use super::*;
use crate::rate_limiter::Limit;

const HOUR: Duration = Duration::from_secs(3600);

/// Much longer than any test takes. A drain that reaches this timeout has lost a wake-up.
const DEADLINE: Duration = Duration::from_secs(60);

fn manual<T: Eq + Hash + Clone>() -> Queue<T> {
    Queue::new(Config { clock: Clock::Manual, ..Config::default() })
}

/// Yields until the queue's state meets the condition.
fn wait_until<T: Eq + Hash + Clone>(queue: &Queue<T>, condition: impl Fn(&State<T>) -> bool) {
    while !condition(&queue.lock()) {
        thread::yield_now();
    }
}

/// Counts the threads that sleep in `get`: `(followers, timekeepers)`. The timekeeper is the one thread that waits for
/// the next due time. The followers sleep until they are woken.
fn sleeping_getters<T>(state: &State<T>) -> (usize, usize) {
    let keeps_time = state.timekeeper.as_ref().is_some_and(|keeper| !keeper.woken);
    (state.sleeping_followers, usize::from(keeps_time))
}

/// Without timing metrics, the queue's time is stale until a call reads the clock.
#[test]
fn retry_without_limit_reads_the_clock() {
    let queue = Queue::new(Config { timing: false, ..Config::default() });
    queue.add("a");
    let guard = queue.get().unwrap();
    let before = queue.shared.start.elapsed();
    guard.retry_without_limit(HOUR);
    assert!(queue.lock().queue.next_waiting() >= Some(before + HOUR));
}

/// client-go: `TestBasic`, `TestAddWhileProcessing`. Many threads add and process items, and none is lost.
///
/// Before each add, a producer increments the item's version. Workers record the version they see. In the end, a worker
/// must have seen the last version of every item, and no item may be processed by two workers at once.
fn stress(queue: &Queue<usize>, retry_one_in: usize) {
    const ITEMS: usize = 50;
    let versions: Vec<AtomicU64> = (0..ITEMS).map(|_| AtomicU64::new(0)).collect();
    let found: Vec<AtomicU64> = (0..ITEMS).map(|_| AtomicU64::new(0)).collect();
    let busy: Vec<AtomicBool> = (0..ITEMS).map(|_| AtomicBool::new(false)).collect();
    let handed_out = AtomicUsize::new(0);
    let retried = AtomicUsize::new(0);
    let work = || {
        while let Some(guard) = queue.get() {
            let item = *guard;
            assert!(!busy[item].swap(true, Ordering::SeqCst), "item {item} is with two workers");
            let version = versions[item].load(Ordering::SeqCst);
            let turn = handed_out.fetch_add(1, Ordering::SeqCst);
            thread::yield_now();
            found[item].store(version, Ordering::SeqCst);
            busy[item].store(false, Ordering::SeqCst);
            if turn % retry_one_in == retry_one_in - 1 {
                retried.fetch_add(1, Ordering::SeqCst);
                guard.retry();
            } else {
                guard.finish_ok();
            }
        }
    };
    let produce = |producer: usize| {
        for turn in 0..2000 {
            let item = (producer * 7 + turn * 13) % ITEMS;
            versions[item].fetch_add(1, Ordering::SeqCst);
            match turn % 5 {
                0 => queue.add_after(item, Duration::from_micros(turn as u64 % 300)),
                _ => queue.add(item),
            }
        }
    };
    thread::scope(|scope| {
        (0..10).for_each(|_| _ = scope.spawn(work));
        let producers: Vec<_> = (0..8).map(|producer| scope.spawn(move || produce(producer))).collect();
        producers.into_iter().for_each(|producer| producer.join().unwrap());
        // The shutdown would drop delayed items and retries.
        assert!(queue.wait_until_idle(DEADLINE));
        assert_eq!(queue.shut_down_with_drain_timeout(DEADLINE), Drain::Complete { dropped: 0 });
        queue.add(usize::MAX); // Ignored; a worker would index out of bounds.
    });
    for item in 0..ITEMS {
        let (last, found) = (versions[item].load(Ordering::SeqCst), found[item].load(Ordering::SeqCst));
        assert_eq!(found, last, "the last add of item {item} was not followed by a hand-out");
    }
    assert_eq!((queue.len(), queue.metrics().processing), (0, 0));
    assert_eq!(queue.metrics().work_duration_seconds.count(), handed_out.into_inner() as u64);
    assert_eq!(retried.into_inner() > 0, retry_one_in < usize::MAX);
}

#[test]
fn q1_many_threads_process_each_item_once() {
    stress(&Queue::default(), usize::MAX);
}

#[test]
fn q1_many_threads_lose_no_failed_item() {
    let no_delay = RateLimiter::new(Limit::MaxOf(vec![]));
    stress(&Queue::new(Config { rate_limiter: no_delay, ..Config::default() }), 5);
}

/// client-go: `TestCollapseWhileProcessing`.
#[test]
fn q1_an_item_added_while_processing_waits_for_done() {
    let queue = manual();
    queue.add("foo");
    let guard = queue.get().unwrap();
    queue.add("foo");
    queue.add("foo");
    let done = AtomicBool::new(false);
    thread::scope(|scope| {
        scope.spawn(|| {
            let guard = queue.get().unwrap();
            assert!(done.load(Ordering::SeqCst), "handed out before it was done");
            assert_eq!(*guard, "foo");
        });
        wait_until(&queue, |state| sleeping_getters(state) == (1, 0));
        done.store(true, Ordering::SeqCst);
        drop(guard);
    });
    assert!(queue.is_empty());
}

/// Even with many delayed items, only one getter (the timekeeper) waits for a due time. The other 19 sleep until they
/// are woken.
#[test]
fn kubernetes_83895_one_getter_waits_for_all_delayed_items() {
    let queue = manual();
    for item in 0..1_000 {
        queue.add_after(item, HOUR);
    }
    let handed_out = AtomicUsize::new(0);
    thread::scope(|scope| {
        for _ in 0..20 {
            scope.spawn(|| {
                while let Some(guard) = queue.get() {
                    handed_out.fetch_add(1, Ordering::SeqCst);
                    guard.finish_ok();
                }
            });
        }
        wait_until(&queue, |state| sleeping_getters(state) == (19, 1));
        queue.advance(HOUR / 2);
        wait_until(&queue, |state| sleeping_getters(state) == (19, 1));
        assert_eq!(handed_out.load(Ordering::SeqCst), 0);
        queue.advance(HOUR / 2);
        wait_until(&queue, |state| sleeping_getters(state) == (20, 0));
        assert_eq!(handed_out.load(Ordering::SeqCst), 1_000);
        queue.shut_down();
    });
}

#[test]
fn q1_follower_replaces_the_leaving_timekeeper() {
    let queue = manual();
    queue.add_after("first", HOUR);
    queue.add_after("second", 2 * HOUR);
    let (sender, receiver) = mpsc::channel();
    let both_handed_out = Barrier::new(3);
    thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                let guard = queue.get().unwrap();
                sender.send(*guard).unwrap();
                // Keep the guard, because dropping it calls `done`, which could wake the other getter. The `get` above
                // must be enough to make that getter the timekeeper for the second item.
                both_handed_out.wait();
            });
        }
        wait_until(&queue, |state| sleeping_getters(state) == (1, 1));
        queue.advance(HOUR);
        assert_eq!(receiver.recv(), Ok("first"));
        wait_until(&queue, |state| sleeping_getters(state) == (0, 1));
        queue.advance(HOUR);
        assert_eq!(receiver.recv(), Ok("second"));
        both_handed_out.wait();
    });
}

/// Uses the system clock. `get` must return the new item before `LONGEST_SLEEP` has passed, because after that time the
/// timekeeper wakes even without a notification.
#[test]
fn q1_earlier_deadline_wakes_the_timekeeper() {
    let queue = Queue::default();
    queue.add_after("late", HOUR);
    let start = Instant::now();
    thread::scope(|scope| {
        scope.spawn(|| assert_eq!(*queue.get().unwrap(), "early"));
        wait_until(&queue, |state| sleeping_getters(state) == (0, 1));
        queue.add_after("early", Duration::from_millis(1));
    });
    assert!((Duration::from_millis(1)..LONGEST_SLEEP).contains(&start.elapsed()));
}

/// The timekeeper's sleep times out, and its `get` returns the first item. A follower must then become the timekeeper
/// for the second item.
#[test]
fn q1_follower_replaces_a_timekeeper_that_wakes_itself() {
    let queue = Queue::default();
    queue.add_after(1, Duration::from_millis(20));
    queue.add_after(2, Duration::from_millis(21));
    let inside = Barrier::new(2);
    thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| {
                let guard = queue.get().unwrap();
                inside.wait(); // Keep the guard until both threads have an item.
                guard.finish_ok();
            });
        }
    });
    assert_eq!(queue.metrics().work_duration_seconds.count(), 2);
}

/// Calls `change` while five getters sleep. Hangs unless all five then hold an item at the same time.
fn five_sleepers_are_woken(change: impl FnOnce(&Queue<u32>)) {
    let queue = manual();
    (0..5).for_each(|item| queue.add_after(item, HOUR));
    let inside = Barrier::new(5);
    thread::scope(|scope| {
        for _ in 0..5 {
            scope.spawn(|| {
                let _guard = queue.get().unwrap();
                inside.wait();
            });
        }
        wait_until(&queue, |state| sleeping_getters(state) == (4, 1));
        change(&queue);
    });
    assert_eq!(queue.metrics().work_duration_seconds.count(), 5);
}

#[test]
fn q1_five_adds_wake_five_getters() {
    five_sleepers_are_woken(|queue| (0..5).for_each(|item| queue.add(item)));
}

/// Advancing the clock wakes only one getter, although five items become due. Each getter that leaves with an item
/// wakes the next one.
#[test]
fn q1_each_due_item_wakes_one_getter() {
    five_sleepers_are_woken(|queue| assert!(queue.advance(HOUR)));
}

/// client-go: `TestNoQueueDrainageUsingShutDown`. After the shutdown, every blocked `get` returns `None`.
#[test]
fn q1_shut_down_wakes_every_getter() {
    let queue: Queue<&str> = manual();
    queue.add("in flight");
    let _guard = queue.get().unwrap();
    queue.add_after("waiting", HOUR);
    thread::scope(|scope| {
        let getters: Vec<_> = (0..5).map(|_| scope.spawn(|| queue.get().is_none())).collect();
        wait_until(&queue, |state| sleeping_getters(state) == (4, 1));
        queue.shut_down();
        assert!(getters.into_iter().all(|getter| getter.join().unwrap()));
    });
}

/// client-go: `TestQueueDrainageUsingShutDownWithDrain`. In client-go, the drain returned while items were still
/// queued.
#[test]
fn kubernetes_101928_drain_waits_for_queued_and_running_items() {
    let queue = manual();
    queue.add(0);
    let in_flight = queue.get().unwrap();
    (1..=3).for_each(|item| queue.add(item));
    let finished = AtomicUsize::new(0);
    thread::scope(|scope| {
        let drain = scope.spawn(|| {
            let drain = queue.shut_down_with_drain();
            (drain, finished.load(Ordering::SeqCst))
        });
        wait_until(&queue, |state| state.drainers == 1);
        while let Some(guard) = queue.get() {
            finished.fetch_add(1, Ordering::SeqCst);
            guard.finish_ok();
        }
        wait_until(&queue, |state| state.drainers == 1);
        finished.fetch_add(1, Ordering::SeqCst);
        in_flight.finish_ok();
        assert_eq!(drain.join().unwrap(), (Drain::Complete { dropped: 0 }, 4));
    });
}

/// client-go: `TestForceQueueShutdownUsingShutDown`.
#[test]
fn kubernetes_101928_shut_down_during_a_drain_wins() {
    let queue = manual();
    queue.add("stuck");
    let _stuck = queue.get().unwrap();
    thread::scope(|scope| {
        let drain = scope.spawn(|| queue.shut_down_with_drain());
        wait_until(&queue, |state| state.drainers == 1);
        queue.shut_down();
        assert_eq!(drain.join().unwrap(), Drain::Interrupted { ready: 0, processing: 1, dropped: 0 });
    });
    assert_eq!(queue.lock().drainers, 0);
    // The earlier `shut_down` must not interrupt a drain that starts after it.
    let again = queue.shut_down_with_drain_timeout(Duration::ZERO);
    assert_eq!(again, Drain::TimedOut { ready: 0, processing: 1, dropped: 0 });
}

#[test]
fn q1_dropping_the_last_item_ends_a_drain() {
    let queue = manual();
    queue.add("item");
    thread::scope(|scope| {
        let drain = scope.spawn(|| queue.shut_down_with_drain());
        wait_until(&queue, |state| state.drainers == 1);
        queue.retain(|_| false);
        assert_eq!(drain.join().unwrap(), Drain::Complete { dropped: 0 });
    });
}

#[test]
fn kubernetes_119554_every_drainer_wakes() {
    let queue = manual();
    queue.add("item");
    let guard = queue.get().unwrap();
    thread::scope(|scope| {
        let drains: Vec<_> = (0..3).map(|_| scope.spawn(|| queue.shut_down_with_drain())).collect();
        wait_until(&queue, |state| state.drainers == 3);
        guard.finish_ok();
        assert!(drains.into_iter().all(|drain| drain.join().unwrap() == Drain::Complete { dropped: 0 }));
    });
    assert_eq!(
        queue.shut_down_with_drain(),
        Drain::Complete { dropped: 0 },
        "and one that comes late does not wait"
    );
}

#[test]
fn kubernetes_101928_a_drain_has_a_deadline() {
    let queue = manual();
    (0..3).for_each(|item| queue.add(item));
    let _stuck = queue.get();
    let drain = queue.shut_down_with_drain_timeout(Duration::from_millis(1));
    assert_eq!(drain, Drain::TimedOut { ready: 2, processing: 1, dropped: 0 });
}

/// client-go: `TestQueueDrainageUsingShutDownWithDrainWithDirtyItem`.
#[test]
fn q1_drain_waits_for_items_added_while_processing() {
    let queue = manual();
    queue.add("foo");
    let guard = queue.get().unwrap();
    queue.add("foo");
    thread::scope(|scope| {
        let drain = scope.spawn(|| queue.shut_down_with_drain());
        wait_until(&queue, |state| state.drainers == 1);
        // One getter must stay for the second processing, and the others must then be told to leave.
        let getters: Vec<_> = (0..3).map(|_| scope.spawn(|| queue.get_owned())).collect();
        wait_until(&queue, |state| sleeping_getters(state) == (3, 0));
        guard.finish_ok();
        let mut again: Vec<_> = getters.into_iter().filter_map(|getter| getter.join().unwrap()).collect();
        assert_eq!((again.len(), queue.lock().drainers), (1, 1));
        again.remove(0).finish_ok();
        assert!(queue.get().is_none());
        assert_eq!(drain.join().unwrap(), Drain::Complete { dropped: 0 });
    });
}

/// Upstream bug: a worker that panicked never called `done`, so its item was never handed out again.
#[test]
fn kubernetes_52657_kube_batch_809_panic_ends_processing_and_retries_the_item() {
    let queue = manual();
    queue.add("poison");
    let worker = AssertUnwindSafe(|| {
        let guard = queue.get().unwrap();
        std::panic::resume_unwind(Box::new(*guard)); // Panics without printing a message.
    });
    assert_eq!(catch_unwind(worker).unwrap_err().downcast_ref(), Some(&"poison"));
    let metrics = queue.metrics();
    assert_eq!((metrics.processing, metrics.waiting, metrics.work_duration_seconds.count()), (0, 1, 1));
    assert_eq!(queue.num_requeues(&"poison"), 1);
    queue.advance(Duration::from_millis(5));
    assert_eq!(queue.try_get().as_deref(), Some(&"poison"));
}

/// Calls each `Guard` method that ends the processing, and checks the resulting numbers of ready items, delayed items
/// and requeues.
#[test]
fn q1_guard_methods_finish_or_retry_the_item() {
    let after = |end: fn(Guard<'_, &'static str>)| {
        let queue = manual();
        queue.add_rate_limited("item");
        queue.advance(Duration::from_millis(5));
        end(queue.get().unwrap());
        let metrics = queue.metrics();
        assert_eq!(metrics.processing, 0);
        (metrics.depth, metrics.waiting, queue.num_requeues(&"item"))
    };
    assert_eq!(after(|guard| guard.finish_ok()), (0, 0, 0));
    assert_eq!(after(|guard| guard.finish_without_retry()), (0, 0, 1));
    assert_eq!(after(|guard| drop(guard)), (0, 1, 2));
    assert_eq!(after(|guard| guard.retry()), (0, 1, 2));
    assert_eq!(after(|guard| guard.requeue_after(Duration::ZERO)), (1, 0, 1));
    assert_eq!(after(|guard| guard.requeue_after(HOUR)), (0, 1, 1));
    assert_eq!(after(|guard| guard.finish_ok_and_requeue_after(Duration::ZERO)), (1, 0, 0));
    assert_eq!(after(|guard| guard.finish_ok_and_requeue_after(HOUR)), (0, 1, 0));
}

#[test]
fn q1_isolated_failures_do_not_add_up() {
    let base_delay = Duration::from_millis(5);
    let queue = manual();
    queue.add("periodic");
    for _ in 0..20 {
        queue.try_get().expect("the period is over").retry();
        queue.advance(base_delay);
        let guard = queue.try_get().expect("each retry has the base delay");
        queue.advance(HOUR);
        guard.finish_ok_and_requeue_after(HOUR);
        queue.advance(HOUR - base_delay);
        assert!(queue.try_get().is_none(), "the period begins when the work ends");
        queue.advance(base_delay);
    }
}

#[test]
fn q1_period_delays_no_add_during_the_work() {
    let queue = manual();
    queue.add("periodic");
    let guard = queue.get().unwrap();
    queue.add("periodic");
    guard.finish_ok_and_requeue_after(HOUR);
    assert_eq!(queue.len(), 1);
}

#[test]
fn q1_retry_during_shutdown_only_finishes_the_item() {
    let queue = manual();
    let [limited, delayed, periodic] = ["limited", "delayed", "periodic"].map(|item| {
        queue.add(item);
        queue.get().unwrap()
    });
    queue.shut_down();
    assert_eq!((queue.items_len(), queue.metrics().processing), (3, 3));
    limited.retry();
    delayed.requeue_after(HOUR);
    periodic.finish_ok_and_requeue_after(HOUR);
    assert_eq!(queue.items_len(), 0);
    assert_eq!(queue.shut_down_with_drain(), Drain::Complete { dropped: 3 });
}

/// An item whose `clone` panics while the queue is locked.
#[derive(PartialEq, Eq, Hash)]
struct Fragile;

static FRAGILE_BREAKS: AtomicBool = AtomicBool::new(false);

impl Clone for Fragile {
    fn clone(&self) -> Self {
        if FRAGILE_BREAKS.load(Ordering::SeqCst) {
            std::panic::resume_unwind(Box::new("clone"));
        }
        Self
    }
}

#[test]
fn q1_queue_works_after_a_poisoned_lock() {
    let queue = manual();
    queue.add(Fragile);
    FRAGILE_BREAKS.store(true, Ordering::SeqCst);
    assert!(catch_unwind(AssertUnwindSafe(|| queue.get().is_some())).is_err());
    assert!(queue.shared.state.is_poisoned());
    FRAGILE_BREAKS.store(false, Ordering::SeqCst);
    queue.get().unwrap().finish_ok();
    assert_eq!(queue.shut_down_with_drain(), Drain::Complete { dropped: 0 });
}

#[test]
fn q1_panic_in_eq_leaves_the_queue_consistent() {
    #[derive(Clone, Eq)]
    struct Incomparable;
    impl PartialEq for Incomparable {
        fn eq(&self, _: &Self) -> bool {
            std::panic::resume_unwind(Box::new("eq"))
        }
    }
    impl Hash for Incomparable {
        fn hash<H: std::hash::Hasher>(&self, _: &mut H) {}
    }
    let queue = manual();
    queue.add_rate_limited(Incomparable);
    queue.advance(HOUR / 2);
    queue.try_get().unwrap().finish_without_retry();
    // The item has left the queue, but its retry count is still stored. `add` looks up that count, which calls `eq`
    // and panics.
    assert!(catch_unwind(AssertUnwindSafe(|| queue.add(Incomparable))).is_err());
    assert_eq!(queue.items_len(), 0);
}

#[test]
fn f2_delayed_item_waits_in_its_flow() {
    let queue = manual();
    queue.add_to_flow("first", 1);
    queue.add_to_flow("second", 1);
    queue.add_with("delayed", AddOptions { flow: 1, delay: Delay::For(HOUR), ..AddOptions::default() });
    queue.add_with("limited", AddOptions { flow: 1, delay: Delay::RateLimited, ..AddOptions::default() });
    queue.advance(HOUR);
    let items: Vec<_> = std::iter::from_fn(|| queue.try_get().map(|item| *item)).collect();
    assert_eq!(items, ["first", "second", "limited", "delayed"]);
}

#[test]
fn q4_delays_work_without_timing_metrics() {
    let queue = Queue::new(Config { timing: false, ..Config::default() });
    let start = Instant::now();
    queue.add_after("item", Duration::from_millis(2));
    queue.get().unwrap().finish_ok();
    assert!(start.elapsed() >= Duration::from_millis(2));
    let metrics = queue.metrics();
    assert_eq!((metrics.adds_total, metrics.queue_duration_seconds.count()), (1, 0));
}

#[test]
fn q4_system_clock_cannot_be_advanced() {
    let queue = Queue::<&str>::default();
    assert!(!queue.advance(HOUR));
    assert!(queue.lock().queue.now() < HOUR);
}

/// An idle queue has no timekeeper, so its first delayed item must wake a follower.
#[test]
fn q1_first_delayed_item_wakes_an_idle_getter() {
    let queue = Queue::default();
    thread::scope(|scope| {
        scope.spawn(|| assert_eq!(*queue.get().unwrap(), "item"));
        wait_until(&queue, |state| sleeping_getters(state) == (1, 0));
        queue.add_after("item", Duration::from_millis(1));
    });
}

/// After a spurious wake-up, a getter must block again, and the counts of sleeping and waking followers must stay
/// correct.
#[test]
fn q1_spurious_wake_up_does_not_end_the_wait() {
    let queue = manual::<u32>();
    thread::scope(|scope| {
        for _ in 0..2 {
            scope.spawn(|| queue.get().unwrap().finish_ok());
        }
        wait_until(&queue, |state| sleeping_getters(state) == (2, 0));
        for _ in 0..1_000 {
            queue.shared.followers.notify_all();
            thread::yield_now();
        }
        queue.add(1);
        queue.add(2);
    });
    let state = queue.lock();
    assert_eq!((state.sleeping_followers, state.waking_followers), (0, 0));
}

#[test]
fn kubernetes_83895_no_getter_is_woken_without_work() {
    let queue = manual();
    let wakes = |timekeeper| {
        let mut state = queue.lock();
        (state.sleeping_followers, state.timekeeper) = (1, timekeeper);
        state.wake(&queue.shared).is_some()
    };
    assert!(!wakes(None));
    queue.add_after("item", HOUR);
    assert!(!wakes(Some(Timekeeper { until: HOUR, woken: false })));
}

#[test]
fn burst_wakes_one_follower_at_a_time() {
    let queue = manual();
    let mut state = queue.lock();
    state.sleeping_followers = 2;
    state.timekeeper = Some(Timekeeper { until: HOUR, woken: false });
    for item in 0..3 {
        state.queue.add(Duration::ZERO, item);
        assert_eq!(state.wake(&queue.shared).is_some(), item == 0);
    }
    // The follower will not check the deadline of the timekeeper.
    state.queue.add_after(Duration::ZERO, 3, HOUR / 2);
    assert!(state.wake(&queue.shared).is_some());
    assert_eq!(sleeping_getters(&state), (1, 0));
    // The follower runs, and wakes the next one.
    state.waking_followers = 0;
    assert!(state.wake(&queue.shared).is_some());
    assert_eq!(sleeping_getters(&state), (0, 0));
}

#[test]
fn q3_longest_wait_is_taken_from_all_flows() {
    let queue = manual();
    for flow in [1, 2] {
        queue.advance(HOUR);
        queue.add_to_flow(flow, flow);
    }
    assert_eq!(Duration::from_secs_f64(queue.metrics().longest_wait_seconds), HOUR);
}

#[test]
fn q3_durations_are_measured_with_the_system_clock() {
    let queue = Queue::default();
    let pause = Duration::from_millis(2);
    queue.add("item");
    thread::sleep(pause);
    let guard = queue.get().unwrap();
    thread::sleep(pause);
    drop(guard);
    let metrics = queue.metrics();
    for histogram in [metrics.queue_duration_seconds, metrics.work_duration_seconds] {
        assert!(histogram.sum_seconds() >= pause.as_secs_f64(), "{histogram:?}");
    }
}

#[test]
fn q1_queue_reports_its_length_and_state() {
    let queue = manual();
    assert!(queue.is_empty() && !queue.is_shutting_down());
    queue.add_rate_limited("item");
    queue.reschedule_after("item", HOUR);
    queue.advance(HOUR / 2);
    assert_eq!((queue.len(), queue.metrics().waiting), (0, 1), "the later moment counts");
    queue.add("item");
    queue.add("other");
    assert_eq!((queue.len(), queue.is_empty()), (2, false));
    let guard = queue.get().unwrap();
    assert_eq!((guard.num_requeues(), queue.num_requeues(&"item")), (1, 1));
    queue.add_rate_limited("item");
    assert_eq!(guard.num_requeues(), 2);
    queue.forget(&"item");
    assert_eq!(guard.num_requeues(), 0);
    let texts = (format!("{queue:?}"), format!("{guard:?}"));
    assert_eq!(texts, ("Queue { clock: Manual, .. }".into(), "Guard(\"item\")".into()));
    queue.shut_down();
    assert!(queue.is_shutting_down());
}

#[test]
fn capped_delays_do_not_double_the_back_off() {
    let second = Duration::from_secs(1);
    let limit = Limit::Exponential { base: second, max: Duration::MAX };
    let rate_limiter = RateLimiter::new(limit).ignoring_early_retries();
    let queue = Queue::new(Config { rate_limiter, clock: Clock::Manual, ..Config::default() });
    queue.add("stuck");
    let mut delays = Vec::new();
    for cap in [3, 3, 3, 3, 3, 100, 100] {
        queue.get().unwrap().retry_capped(second * cap);
        let mut delay = 0;
        while queue.is_empty() {
            queue.advance(second);
            delay += 1;
        }
        delays.push(delay);
    }
    assert_eq!(delays, [1, 2, 3, 3, 3, 4, 8]);
}

#[test]
fn q1_cancelled_futures_leave_no_waker() {
    let queue = Queue::<u32>::default();
    queue.add_after(1, HOUR);
    let mut context = std::task::Context::from_waker(Waker::noop());
    {
        let mut get = std::pin::pin!(queue.get_async(|_| std::future::pending::<()>()));
        let mut idle = std::pin::pin!(queue.wait_until_idle_async(std::future::pending::<()>()));
        for _ in 0..2 {
            assert!(get.as_mut().poll(&mut context).is_pending());
            assert!(idle.as_mut().poll(&mut context).is_pending());
        }
        assert!(queue.lock().has_waiters());
    }
    assert!(!queue.lock().has_waiters());
}
