//! Guards that move into other threads, or are dropped without an ending.

use std::thread;
use std::time::Duration;

use gc_queue::{AddOptions, Clock, Config, Queue};

#[test]
fn owned_guard_excludes_other_workers_until_it_ends() {
    let queue = Queue::default();
    queue.add("a");
    let guard = queue.get_owned().unwrap();
    queue.add("a");
    assert!(queue.try_get_owned().is_none());
    thread::Builder::new().spawn(move || guard.finish_ok()).unwrap().join().unwrap();
    let guard = queue.try_get_owned().unwrap();
    drop(queue);
    assert_eq!((*guard, guard.num_requeues()), ("a", 0));
}

#[test]
fn panic_in_a_spawned_thread_retries_the_item() {
    let queue = Queue::new(Config { clock: Clock::Manual, ..Config::default() });
    queue.add_with("a", AddOptions { priority: 3, ..AddOptions::default() });
    let guard = queue.get_owned().unwrap();
    let worker = thread::Builder::new().spawn(move || panic!("failed to process {guard:?}")).unwrap();
    assert!(worker.join().is_err());
    queue.advance(Duration::from_millis(5));
    let guard = queue.try_get().unwrap();
    assert_eq!((guard.num_requeues(), guard.priority()), (1, 3));
}

#[test]
fn giving_up_resets_the_back_off() {
    let queue = Queue::new(Config { clock: Clock::Manual, ..Config::default() });
    queue.add_rate_limited("a");
    queue.add("a");
    queue.get().unwrap().give_up();
    assert_eq!((queue.items_len(), queue.num_requeues(&"a")), (0, 0));
}

#[test]
fn forget_does_not_disarm_a_guard() {
    let queue = Queue::new(Config { clock: Clock::Manual, ..Config::default() });
    queue.add("a");
    let guard = queue.get().unwrap();
    queue.forget(&"a");
    drop(guard);
    assert_eq!(queue.metrics().waiting, 1);
}
