//! The retries that become ready keep the burst and the rate, and wait no longer than these require.
//!
//! The test knows nothing about tokens. It only looks at the times at which earlier retries became ready.

use std::collections::{BTreeMap, BTreeSet};
use std::time::Duration;

use gc_queue::{AddOptions, Clock, Config, Delay, Limit, Queue, RateLimiter, TokenBucket, WorkQueue};
use proptest::prelude::*;

const BURST: u64 = 2;
const INTERVAL_MS: u64 = 10;
const BACK_OFF_MAX_MS: u64 = 16;

#[derive(Clone, Copy, Debug)]
enum Step {
    Retry { item: u8, flow: u64 },
    Add(u8),
    Forget(u8),
    Drop(u8),
    Pass { millis: u64 },
}

fn step() -> impl Strategy<Value = Step> {
    let item = 0u8..10;
    prop_oneof![
        10 => (item.clone(), 1u64..3).prop_map(|(item, flow)| Step::Retry { item, flow }),
        3 => item.clone().prop_map(Step::Add),
        1 => item.clone().prop_map(Step::Forget),
        1 => item.prop_map(Step::Drop),
        2 => (1u64..25).prop_map(|millis| Step::Pass { millis }),
    ]
}

struct World {
    queue: WorkQueue<u8>,
    is_shared: bool,
    now_ms: u64,
    /// For each item that waits for a retry: its bucket, and the end of its back-off.
    retries: BTreeMap<u8, (u64, u64)>,
    /// For each bucket: when its retries became ready.
    ready_at: BTreeMap<u64, Vec<u64>>,
}

impl World {
    fn now(&self) -> Duration {
        Duration::from_millis(self.now_ms)
    }

    fn take(&mut self, step: Step) {
        match step {
            Step::Retry { item, flow } => {
                let back_off_ms = (1 << self.queue.num_requeues(&item).min(10)).min(BACK_OFF_MAX_MS);
                let earlier_ms = self.retries.get(&item).map_or(u64::MAX, |(_, due_ms)| *due_ms);
                let bucket = if self.is_shared { 0 } else { flow };
                self.retries.insert(item, (bucket, earlier_ms.min(self.now_ms + back_off_ms)));
                let options = AddOptions { flow, delay: Delay::RateLimited, ..AddOptions::default() };
                self.queue.add_with(self.now(), item, options);
            }
            Step::Add(item) => {
                self.retries.remove(&item);
                self.queue.add(self.now(), item);
            }
            Step::Forget(item) => self.queue.forget(&item),
            Step::Drop(item) => {
                self.retries.remove(&item);
                self.queue.retain(|other| *other != item);
            }
            Step::Pass { millis } => {
                for _ in 0..millis {
                    self.now_ms += 1;
                    self.check();
                }
            }
        }
        self.check();
    }

    /// Whether one more retry at this time keeps the limit in every window of time.
    fn is_allowed(&self, bucket: u64) -> bool {
        let earlier = self.ready_at.get(&bucket).into_iter().flatten().rev();
        earlier.zip(2..).all(|(start_ms, count)| count <= BURST + (self.now_ms - start_ms) / INTERVAL_MS)
    }

    fn check(&mut self) {
        while let Some(item) = self.queue.get(self.now()) {
            self.queue.done(self.now(), &item);
            let Some((bucket, due_ms)) = self.retries.remove(&item) else { continue };
            assert!(due_ms <= self.now_ms, "{item} has not waited for its back-off");
            assert!(self.is_allowed(bucket), "{item} exceeds the rate");
            self.ready_at.entry(bucket).or_default().push(self.now_ms);
        }
        for (item, (bucket, due_ms)) in &self.retries {
            assert!(self.now_ms < *due_ms || !self.is_allowed(*bucket), "{item} waits for nothing");
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 300, failure_persistence: None, ..ProptestConfig::default() })]

    #[test]
    fn q2_retries_use_the_rate_but_never_exceed_it(steps in prop::collection::vec(step(), 1..80), is_shared: bool) {
        let [base, max, interval] = [1, BACK_OFF_MAX_MS, INTERVAL_MS].map(Duration::from_millis);
        let bucket = Limit::TokenBucket(TokenBucket::every(interval, BURST as u32));
        let limiter = RateLimiter::new(Limit::MaxOf(vec![Limit::Exponential { base, max }, bucket]));
        let queue = WorkQueue::new(if is_shared { limiter.shared_by_flows() } else { limiter });
        let mut world = World { queue, is_shared, now_ms: 0, retries: BTreeMap::new(), ready_at: BTreeMap::new() };
        for step in steps {
            world.take(step);
        }
        world.take(Step::Pass { millis: 150 });
        prop_assert_eq!(world.queue.items_len(), 0);
    }
}

#[test]
fn q2_events_on_failing_items_keep_the_rate() {
    let queue = Queue::new(Config { clock: Clock::Manual, ..Config::default() });
    for item in (0..5_000).chain(0..5_000) {
        queue.add(item);
        queue.try_get().unwrap().retry();
    }
    let ready = [1, 1, 98].map(|seconds| {
        queue.advance(Duration::from_secs(seconds) + Duration::from_millis(10));
        queue.len()
    });
    assert_eq!(ready, [110, 120, 1_100]);
}

#[test]
fn q2_each_flow_has_another_jitter() {
    let mut queue = WorkQueue::new(RateLimiter::default().with_jitter(50, 7));
    for flow in 1..=1_000 {
        let options = AddOptions { flow, delay: Delay::RateLimited, ..AddOptions::default() };
        queue.add_with(Duration::ZERO, flow, options);
    }
    let mut times = BTreeSet::new();
    let mut now = Duration::ZERO;
    while let Some(next) = queue.next_ready(now) {
        now = next;
        times.insert(now);
        let item = queue.get(now).unwrap();
        queue.done(now, &item);
    }
    assert!(times.len() > 990, "{} different times", times.len());
}

#[test]
fn q2_max_delay_also_ends_the_wait_for_a_token() {
    let [second, hour] = [1, 3_600].map(Duration::from_secs);
    let limiter = RateLimiter::new(Limit::TokenBucket(TokenBucket::every(hour, 1))).with_max_delay(second);
    let mut queue = WorkQueue::new(limiter);
    assert_eq!([1, 2, 3].map(|item| queue.add_rate_limited(Duration::ZERO, item)), [true, false, false]);
    queue.advance_to(second);
    assert_eq!((queue.len(), queue.waiting_len()), (3, 0));
}

#[test]
fn q2_retry_needs_a_token_of_each_bucket() {
    let [second, minute] = [1, 60].map(Duration::from_secs);
    let buckets = [TokenBucket::every(second, 1), TokenBucket::every(minute, 3)];
    let mut queue = WorkQueue::new(RateLimiter::new(Limit::MaxOf(buckets.map(Limit::TokenBucket).into())));
    (0..10).for_each(|item| _ = queue.add_rate_limited(Duration::ZERO, item));
    let ready = [0, 1, 2, 59, 60].map(|seconds| queue.metrics(Duration::from_secs(seconds)).depth);
    assert_eq!(ready, [1, 2, 3, 3, 4]);
}

#[test]
fn q1_item_keeps_its_place_if_its_due_time_stays() {
    let second = Duration::from_secs(1);
    for delay in [Delay::For(second), Delay::RateLimited] {
        let mut queue = WorkQueue::new(RateLimiter::new(Limit::Exponential { base: second, max: second }));
        for item in ["a", "b", "a"] {
            queue.add_with(Duration::ZERO, item, AddOptions { delay, ..AddOptions::default() });
        }
        assert_eq!([queue.get(second), queue.get(second)], [Some("a"), Some("b")]);
    }
}

#[test]
fn f2_timer_lengthens_the_back_off_only_if_that_has_ended() {
    let [second, hour] = [1, 3_600].map(Duration::from_secs);
    let limit = Limit::MaxOf(vec![
        Limit::Exponential { base: 10 * second, max: hour },
        Limit::TokenBucket(TokenBucket::every(hour, 1)),
    ]);
    for (timer, next_back_off) in [(9 * second, 10 * second), (11 * second, 20 * second)] {
        let mut queue = WorkQueue::new(RateLimiter::new(limit.clone()).ignoring_early_retries());
        queue.add_rate_limited(Duration::ZERO, "takes the token");
        queue.add_rate_limited(Duration::ZERO, "item");
        queue.add_after(Duration::ZERO, "item", timer);
        // Both items are in progress, and the bucket is full again.
        let now = 2 * hour;
        assert!(queue.get(now).is_some() && queue.get(now).is_some());
        queue.add_rate_limited(now, "item");
        assert_eq!(queue.next_ready(now), Some(now + next_back_off));
    }
}

#[test]
fn q2_very_slow_buckets_still_limit() {
    let wait_after_the_burst = |interval| {
        let mut limiter = RateLimiter::new(Limit::TokenBucket(TokenBucket::every(interval, 100)));
        (0..100).for_each(|_| assert_eq!(limiter.when(Duration::ZERO, 0), Duration::ZERO));
        limiter.when(Duration::ZERO, 0)
    };
    let year = Duration::from_secs(365 * 24 * 3600);
    assert_eq!(wait_after_the_burst(year / 2), year / 2);
    // A bucket is full again within a hundred years.
    assert_eq!(wait_after_the_burst(Duration::MAX), year);
}
