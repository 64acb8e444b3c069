//! Each add is followed by a processing that begins after it, or is counted as dropped, whatever is cancelled, dropped
//! or drained.
//!
//! The test knows only what it has asked for. A processing that fails, or whose guard is dropped, asks for another one.

use std::collections::BTreeSet;
use std::future::pending;
use std::task::Poll;
use std::time::Duration;

use gc_queue::{AddOptions, Clock, Config, Delay, Drain, OwnedGuard, Queue};
use proptest::prelude::*;

use crate::task::Task;

const WORKERS: usize = 3;
const DELAY: Duration = Duration::from_millis(7);

#[derive(Clone, Copy, Debug)]
enum Step {
    Add(u8, AddOptions),
    Retain(u8),
    Forget(u8),
    /// The worker begins to wait for an item, or is polled if it was woken.
    Run(usize),
    /// Drops the worker's future or guard.
    Cancel(usize),
    End(usize, Ending),
    Pass,
    Drain,
}

#[derive(Clone, Copy, Debug)]
enum Ending {
    FinishOk,
    GiveUp,
    Retry,
    Requeue,
}

fn step() -> impl Strategy<Value = Step> {
    let delay = prop::sample::select(&[Delay::None, Delay::None, Delay::For(DELAY), Delay::RateLimited]);
    let options = (-1..=1, 0u64..3, delay).prop_map(|(priority, flow, delay)| AddOptions {
        priority,
        flow,
        delay,
        ..AddOptions::default()
    });
    let ending = prop::sample::select(&[Ending::FinishOk, Ending::GiveUp, Ending::Retry, Ending::Requeue]);
    prop_oneof![
        10 => (0u8..3, options).prop_map(|(item, options)| Step::Add(item, options)),
        1 => (0u8..3).prop_map(Step::Retain),
        2 => (0u8..3).prop_map(Step::Forget),
        12 => (0..WORKERS).prop_map(Step::Run),
        4 => (0..WORKERS).prop_map(Step::Cancel),
        6 => (0..WORKERS, ending).prop_map(|(worker, ending)| Step::End(worker, ending)),
        3 => Just(Step::Pass),
        1 => Just(Step::Drain),
    ]
}

#[derive(Default)]
enum Worker<'queue> {
    #[default]
    Free,
    Waiting(Task<'queue, Option<OwnedGuard<u8>>>),
    Processing(OwnedGuard<u8>),
    /// The queue has returned `None`.
    Ended,
}

struct World<'queue> {
    queue: &'queue Queue<u8>,
    workers: [Worker<'queue>; WORKERS],
    drain: Option<Task<'queue, Drain>>,
    /// For each item that must still be processed: how many requests for that have come since it was last handed out.
    owed: [u64; 3],
    /// The items that were added without a delay before the shutdown, so that only `retain` may drop them.
    promised: BTreeSet<u8>,
    /// How many items `retain` has dropped.
    retained_away: u64,
    /// An upper bound of the drops.
    requests: u64,
}

impl World<'_> {
    fn request(&mut self, item: u8) {
        self.owed[usize::from(item)] += 1;
        self.requests += 1;
    }

    fn take(&mut self, step: Step) {
        match step {
            Step::Add(item, options) => {
                self.request(item);
                if options.delay == Delay::None && !self.queue.is_shutting_down() {
                    self.promised.insert(item);
                }
                self.queue.add_with(item, options);
            }
            Step::Retain(item) => self.drop_item(item),
            Step::Forget(item) => self.queue.forget(&item),
            Step::Run(worker) => self.run(worker),
            Step::Cancel(worker) => match std::mem::take(&mut self.workers[worker]) {
                Worker::Processing(guard) => self.request(*guard),
                Worker::Ended => self.workers[worker] = Worker::Ended,
                Worker::Free | Worker::Waiting(_) => {}
            },
            Step::End(worker, ending) => self.end(worker, ending),
            Step::Pass => _ = self.queue.advance(DELAY),
            Step::Drain if self.drain.is_none() => {
                let drain =
                    self.drain.insert(Task::new(self.queue.shut_down_with_drain_async(pending::<()>())));
                if let Poll::Ready(result) = drain.run() {
                    *drain = Task::new(async move { result });
                }
            }
            Step::Drain => {}
        }
    }

    fn drop_item(&mut self, item: u8) {
        let items_len = self.queue.items_len();
        self.queue.retain(|other| *other != item);
        if self.queue.items_len() < items_len {
            self.owed[usize::from(item)] = 0;
            self.promised.remove(&item);
            self.retained_away += 1;
        }
    }

    fn run(&mut self, worker: usize) {
        if matches!(self.workers[worker], Worker::Free) {
            self.workers[worker] = Worker::Waiting(Task::new(self.queue.get_async(|_| pending::<()>())));
        }
        let Worker::Waiting(task) = &mut self.workers[worker] else { return };
        match task.run() {
            Poll::Pending => assert!(self.queue.is_empty(), "a worker sleeps although an item is ready"),
            Poll::Ready(None) => {
                assert!(self.promised.is_empty(), "a worker leaves before {:?}", self.promised);
                self.workers[worker] = Worker::Ended;
            }
            Poll::Ready(Some(guard)) => {
                assert!(self.owed[usize::from(*guard)] > 0, "nobody has asked for {}", *guard);
                self.owed[usize::from(*guard)] = 0;
                self.promised.remove(&*guard);
                self.workers[worker] = Worker::Processing(guard);
            }
        }
    }

    fn end(&mut self, worker: usize, ending: Ending) {
        let guard = match std::mem::take(&mut self.workers[worker]) {
            Worker::Processing(guard) => guard,
            other => return self.workers[worker] = other,
        };
        if matches!(ending, Ending::Retry | Ending::Requeue) {
            self.request(*guard);
        }
        match ending {
            Ending::FinishOk => guard.finish_ok(),
            Ending::GiveUp => guard.give_up(),
            Ending::Retry => guard.retry(),
            Ending::Requeue => guard.requeue_after(DELAY),
        }
    }

    /// Lets the workers succeed until nothing is left. Each round processes an item, or passes all delays.
    fn work_off(&mut self) {
        for _ in 0..8 {
            self.queue.advance(Duration::from_secs(3_600));
            for worker in 0..WORKERS {
                self.end(worker, Ending::FinishOk);
                self.run(worker);
            }
        }
    }
}

fn check(steps: &[Step]) {
    let queue = Queue::new(Config { clock: Clock::Manual, ..Config::default() });
    let mut world = World {
        queue: &queue,
        workers: Default::default(),
        drain: None,
        owed: [0; 3],
        promised: BTreeSet::new(),
        retained_away: 0,
        requests: 0,
    };
    for step in steps {
        world.take(*step);
    }
    world.work_off();

    assert_eq!(queue.items_len(), 0);
    assert!(world.promised.is_empty());
    let unprocessed = world.owed.iter().filter(|requests| **requests > 0).count() as u64;
    let dropped = queue.metrics().dropped_total - world.retained_away;
    let Some(drain) = &mut world.drain else { return assert_eq!((unprocessed, dropped), (0, 0)) };
    assert!((unprocessed..=world.requests).contains(&dropped), "{dropped} dropped, {:?} owed", world.owed);
    let owed: BTreeSet<u8> = (0..3).filter(|item| world.owed[usize::from(*item)] > 0).collect();
    assert!(owed.is_subset(&queue.shut_down_now().into_iter().collect()), "{owed:?} must be returned");
    assert!(world.workers.iter().all(|worker| matches!(worker, Worker::Ended)));
    assert!(matches!(drain.run(), Poll::Ready(Drain::Complete { .. })));
    assert!(matches!(queue.shut_down_with_drain(), Drain::Complete { dropped: told, .. } if told == dropped));
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 400, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn q1_each_add_is_processed_or_counted(steps in prop::collection::vec(step(), 1..60)) {
        check(&steps);
    }
}
