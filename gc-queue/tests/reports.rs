//! Regression tests for public bug reports about work queues, and related edge cases. The name of a regression test
//! starts with the project and the issue number.

use std::time::Duration;

use crate::script::{check, check_with};
use expect_test::expect;
use gc_queue::{Limit, MAX_REMEMBERED_ITEMS, RateLimiter, TokenBucket, WorkQueue};

const START: Duration = Duration::ZERO;

fn bucket(tokens_per_second: u32, burst: u32) -> RateLimiter {
    RateLimiter::new(Limit::TokenBucket(TokenBucket::per_second(tokens_per_second, burst)))
}

/// Upstream bug: an item with a long delay created a new timer at each wake-up.
#[test]
fn kubernetes_83895_distant_item_keeps_one_timer() {
    let mut queue = WorkQueue::default();
    let far = Duration::from_secs(10 * 3600);
    queue.add_after(START, "far", far);
    for second in 0..10_000 {
        let now = Duration::from_secs(second);
        assert_eq!(queue.next_ready(now), Some(far));
        queue.add_after(now, "far", far);
        assert_eq!(queue.waiting_len(), 1);
    }
    assert_eq!(queue.get(far), Some("far"));
}

#[test]
fn kubernetes_83895_many_distant_items_need_one_timer() {
    let mut queue = WorkQueue::default();
    for item in 0..100_000_u64 {
        queue.add_after(START, item, Duration::from_secs(36_000 + item % 7));
    }
    assert_eq!(queue.next_ready(START), Some(Duration::from_secs(36_000)));
    let end = Duration::from_secs(36_006);
    assert_eq!(queue.next_ready(end), Some(end));
    let order: Vec<u64> = std::iter::from_fn(|| queue.get(end)).collect();
    assert_eq!(order.len(), 100_000);
    assert!(order.is_sorted_by_key(|item| (item % 7, *item)), "by moment, then in the order of the adds");
}

/// If a delayed item is added again without a delay, `get` returns it only once. client-go returns it a second time
/// when the delay expires.
#[test]
fn immediate_add_cancels_the_delay() {
    check(&expect![[r#"
        0ns      after foo 10s                         r0 w1 p0 next 10s
        0ns      add foo                               r1 w0 p0 next 0ns
        0ns      get                  foo              r0 w0 p1 next never
        0ns      done foo                              r0 w0 p0 next never
        10s      +10s                                  r0 w0 p0 next never
        10s      get                  nothing          r0 w0 p0 next never
        10s      after foo 10s                         r0 w1 p0 next 20s
        10s      limited foo                           r0 w1 p0 next 10.001s
        10.001s  +1ms                                  r1 w0 p0 next 10.001s
        10.001s  get                  foo              r0 w0 p1 next never
        10.001s  after foo 10s                         r0 w1 p1 next 20.001s
        10.001s  add foo                               r0 w0 p1 next never
        10.001s  done foo                              r1 w0 p0 next 10.001s
        10.001s  get                  foo              r0 w0 p1 next never
        10.001s  done foo                              r0 w0 p0 next never
    "#]]);
}

/// `add_after` can only make an item due sooner. `reschedule_after` can also postpone it, which is needed when a TTL is
/// increased.
#[test]
fn client_go_1104_kubernetes_112328_reschedule_replaces_the_deadline() {
    check(&expect![[r#"
        0ns      after foo 10s                         r0 w1 p0 next 10s
        0ns      after foo 20s                         r0 w1 p0 next 10s
        0ns      reschedule foo 30s                    r0 w1 p0 next 30s
        0ns      reschedule foo 5s                     r0 w1 p0 next 5s
        0ns      reschedule foo 15s                    r0 w1 p0 next 15s
        10s      +10s                                  r0 w1 p0 next 15s
        10s      get                  nothing          r0 w1 p0 next 15s
        15s      +5s                                   r1 w0 p0 next 15s
        15s      get                  foo              r0 w0 p1 next never
        15s      reschedule foo 1s                     r0 w1 p1 next 16s
        15s      done foo                              r0 w1 p0 next 16s
        15s      reschedule new 2s                     r0 w2 p0 next 16s
        16s      +1s                                   r1 w1 p0 next 16s
        16s      reschedule foo 1h                     r1 w1 p0 next 16s
        17s      +1s                                   r2 w0 p0 next 17s
        17s      get                  foo              r1 w0 p1 next 17s
        17s      get                  new              r0 w0 p2 next never
    "#]]);
}

/// Upstream bug: each rate-limited add took a token, even if the key was already waiting. Frequent adds therefore
/// delayed the key by hours.
#[test]
fn controller_runtime_1594_frequent_adds_do_not_use_up_tokens() {
    let mut queue = WorkQueue::new(bucket(1, 1));
    let mut handed_out_ms = Vec::new();
    for now_ms in (0..60_000).step_by(10) {
        let now = Duration::from_millis(now_ms);
        if now_ms % 250 == 0 {
            queue.add_rate_limited(now, "key");
        }
        if let Some(item) = queue.get(now) {
            handed_out_ms.push(now_ms);
            queue.done(now, &item);
        }
    }
    let gaps: Vec<u64> = handed_out_ms.windows(2).map(|pair| pair[1] - pair[0]).collect();
    assert!(gaps.iter().all(|&gap_ms| gap_ms == 1000), "{gaps:?}");
    assert_eq!(handed_out_ms.len(), 60);
}

/// Upstream bug: each failure of an item took a rate-limit token. If an event then added the item again without a
/// delay, the token was wasted (see also kubernetes#112325).
#[test]
fn controller_runtime_1594_cancelled_delay_takes_no_token() {
    let script = expect![[r#"
        0ns      limited other                         r1 w0 p0 next 0ns
        0ns      add foo                               r2 w0 p0 next 0ns
        0ns      get                  other            r1 w0 p1 next 0ns
        0ns      done other                            r1 w0 p0 next 0ns
        0ns      get                  foo              r0 w0 p1 next never
        0ns      limited foo                           r0 w1 p1 next 1s
        0ns      done foo                              r0 w1 p0 next 1s
        0ns      add foo                               r1 w0 p0 next 0ns
        0ns      get                  foo              r0 w0 p1 next never
        0ns      limited foo                           r0 w1 p1 next 1s
        0ns      done foo                              r0 w1 p0 next 1s
        0ns      add foo                               r1 w0 p0 next 0ns
        0ns      get                  foo              r0 w0 p1 next never
        0ns      limited foo                           r0 w1 p1 next 1s
        0ns      done foo                              r0 w1 p0 next 1s
        0ns      limited new                           r0 w2 p0 next 1s
        1s       +1s                                   r1 w1 p0 next 1s
    "#]];
    check_with(bucket(1, 1), &script);
}

/// `forget` resets the back-off, so the next rate-limited add makes the waiting item due sooner. The item must then
/// take only one token, not one for each add.
#[test]
fn failure_after_forget_shortens_the_delay() {
    let limiter = RateLimiter::new(Limit::MaxOf(vec![
        Limit::Exponential { base: Duration::from_millis(100), max: Duration::from_secs(1000) },
        Limit::TokenBucket(TokenBucket::per_second(1, 2)),
    ]));
    let script = expect![[r#"
        0ns      limited foo                           r0 w1 p0 next 100ms
        100ms    +100ms                                r1 w0 p0 next 100ms
        100ms    get                  foo              r0 w0 p1 next never
        100ms    limited foo                           r0 w1 p1 next 300ms
        100ms    done foo                              r0 w1 p0 next 300ms
        100ms    forget foo                            r0 w1 p0 next 300ms
        100ms    limited foo                           r0 w1 p0 next 200ms
        100ms    limited bar                           r0 w2 p0 next 200ms
        200ms    +100ms                                r1 w1 p0 next 200ms
        200ms    get                  foo              r0 w1 p1 next 1.1s
    "#]];
    check_with(limiter, &script);
}

/// Even the first rate-limited add of an item is delayed, by the base delay of the back-off. `add` is never delayed.
#[test]
fn kubernetes_108343_first_rate_limited_add_has_the_base_delay() {
    let script = expect![[r#"
        0ns      limited foo                           r0 w1 p0 next 5ms
        0ns      add bar                               r1 w1 p0 next 0ns
    "#]];
    check_with(RateLimiter::default(), &script);
}

/// Upstream bug: two queues with the same rate limiter shared their failure counts.
#[test]
fn virtual_kubelet_953_queues_count_failures_separately() {
    let limiter = RateLimiter::default();
    let (mut one, mut two) = (WorkQueue::new(limiter.clone()), WorkQueue::new(limiter));
    one.add_rate_limited(START, "item");
    one.add_rate_limited(START, "item");
    two.add_rate_limited(START, "item");
    two.forget(&"item");
    assert_eq!((one.num_requeues(&"item"), two.num_requeues(&"item")), (2, 0));
}

/// Upstream bug: the map of failures grew with each item that was never forgotten.
#[test]
fn kubernetes_138743_49764_number_of_failure_counts_is_limited() {
    let mut queue = WorkQueue::new(bucket(0, 1));
    for item in 0..400_000_u32 {
        queue.add_rate_limited(START, item);
        assert_eq!(queue.get(START), Some(item));
        queue.done(START, &item);
    }
    let remembered = queue.metrics(START).remembered;
    assert!((MAX_REMEMBERED_ITEMS / 2..=MAX_REMEMBERED_ITEMS).contains(&remembered), "{remembered}");
    assert_eq!(queue.num_requeues(&399_999), 1, "the latest are kept");
    assert_eq!(queue.num_requeues(&0), 0);
    assert_eq!(queue.metrics(Duration::from_secs(7200)).remembered, 0, "and not for ever");
}

#[test]
fn kubernetes_138743_waiting_items_keep_their_failure_counts() {
    let items = 0..2 * u32::try_from(MAX_REMEMBERED_ITEMS).unwrap();
    let mut queue = WorkQueue::default();
    for item in items.clone() {
        queue.add_rate_limited(START, item);
    }
    let month = Duration::from_secs(30 * 24 * 3600);
    while let Some(item) = queue.get(month) {
        queue.add_rate_limited(month, item);
        queue.done(month, &item);
    }
    assert!(items.into_iter().all(|item| queue.num_requeues(&item) == 2));
    assert_eq!(queue.metrics(month).remembered, 0);
}

/// If an item leaves the queue without a call of `forget`, its failure count is kept. Its back-off therefore continues
/// when it is added again.
#[test]
fn kubernetes_138743_returning_item_keeps_its_failure_count() {
    check(&expect![[r#"
        0ns      limited foo                           r0 w1 p0 next 1ms
        1ms      +1ms                                  r1 w0 p0 next 1ms
        1ms      get                  foo              r0 w0 p1 next never
        1ms      done foo                              r0 w0 p0 next never
        1ms      requeues foo         1                r0 w0 p0 next never
        1ms      limited foo                           r0 w1 p0 next 3ms
        1ms      requeues foo         2                r0 w1 p0 next 3ms
        3ms      +2ms                                  r1 w0 p0 next 3ms
        3ms      get                  foo              r0 w0 p1 next never
        3ms      done foo                              r0 w0 p0 next never
        3ms      forget foo                            r0 w0 p0 next never
        3ms      requeues foo         0                r0 w0 p0 next never
        3ms      limited foo                           r0 w1 p0 next 4ms
    "#]]);
}

/// Upstream bug: `done` for an item that was not being processed made it ready twice, or corrupted the counts.
#[test]
fn kubernetes_141079_done_for_unprocessed_item_does_nothing() {
    check(&expect![[r#"
        0ns      done foo             not processing   r0 w0 p0 next never
        0ns      add foo                               r1 w0 p0 next 0ns
        0ns      done foo             not processing   r1 w0 p0 next 0ns
        0ns      get                  foo              r0 w0 p1 next never
        0ns      add foo                               r0 w0 p1 next never
        0ns      done foo                              r1 w0 p0 next 0ns
        0ns      done foo             not processing   r1 w0 p0 next 0ns
        0ns      get                  foo              r0 w0 p1 next never
        0ns      after bar 1s                          r0 w1 p1 next 1s
        0ns      done bar             not processing   r0 w1 p1 next 1s
    "#]]);
}

/// Upstream bug: no metric showed a stuck worker.
#[test]
fn kubernetes_70884_metrics_show_a_stuck_worker() {
    let mut queue = WorkQueue::default();
    let s = Duration::from_secs;
    queue.add(START, "stuck");
    queue.add(START, "later");
    queue.get(START);
    queue.get(s(10));
    let metrics = queue.metrics(s(30));
    assert_eq!(metrics.unfinished_work_seconds, 50.0);
    assert_eq!(metrics.longest_running_processor_seconds, 30.0);
    queue.done(s(30), &"stuck");
    let metrics = queue.metrics(s(40));
    assert_eq!(metrics.unfinished_work_seconds, 30.0);
    assert_eq!(metrics.longest_running_processor_seconds, 30.0);
    assert_eq!(metrics.work_duration_seconds.counts()[10], 1, "the bucket beyond ten seconds");
}

/// Upstream bug: the depth included items that were not ready, and could be negative. `model.rs` also checks the depth.
#[test]
fn controller_runtime_3066_delayed_items_have_their_own_gauge() {
    let mut queue = WorkQueue::default();
    queue.add_after(START, "later", Duration::from_secs(5));
    queue.add(START, "now");
    let metrics = queue.metrics(START);
    assert_eq!((metrics.depth, metrics.waiting, metrics.adds_total, metrics.retries_total), (1, 1, 1, 1));
    let metrics = queue.metrics(Duration::from_secs(5));
    assert_eq!((metrics.depth, metrics.waiting, metrics.adds_total, metrics.retries_total), (2, 0, 2, 1));
}

/// Upstream bug: only the first queue of a process had metrics.
#[test]
fn datadog_operator_2772_every_queue_has_its_metrics() {
    let (mut one, mut two) = (WorkQueue::default(), WorkQueue::default());
    one.add(START, "item");
    two.add(START, "item");
    two.add(START, "other");
    assert_eq!((one.metrics(START).adds_total, two.metrics(START).adds_total), (1, 2));
}

/// A due time that overflows must saturate, so that the item is effectively never due.
#[test]
fn maximum_delay_does_not_overflow() {
    let mut queue = WorkQueue::default();
    queue.add_after(Duration::from_secs(1), "never", Duration::MAX);
    assert_eq!(queue.get(Duration::from_secs(1 << 33)), None);
    assert_eq!(queue.waiting_len(), 1);
}

/// Time can seem to go backwards, if two threads read the clock in one order and take the lock in the other.
#[test]
fn time_going_back_is_ignored() {
    let mut queue = WorkQueue::default();
    let s = Duration::from_secs;
    queue.add(s(10), "item");
    assert_eq!(queue.get(s(9)), Some("item"));
    queue.add_after(s(8), "later", s(1));
    assert_eq!(queue.next_ready(s(7)), Some(s(11)));
    assert_eq!(queue.metrics(s(6)).queue_duration_seconds.sum_seconds(), 0.0);
}

/// A rate-limited add takes no token if `add_after` has already given the item an earlier due time.
#[test]
fn controller_runtime_1594_item_due_earlier_takes_no_token() {
    let ms = Duration::from_millis;
    let limiter = RateLimiter::new(Limit::MaxOf(vec![
        Limit::Exponential { base: ms(20), max: ms(20) },
        Limit::TokenBucket(TokenBucket::per_second(1, 1)),
    ]));
    let mut queue = WorkQueue::new(limiter);
    queue.add_after(ms(0), "early", ms(10));
    queue.add_rate_limited(ms(0), "early");
    queue.add_rate_limited(ms(0), "other");
    queue.advance_to(ms(20));
    assert_eq!(queue.len(), 2, "the one token was there for the other");
}

#[test]
fn q3_every_delayed_add_counts_as_retry() {
    let second = Duration::from_secs(1);
    let mut queue = WorkQueue::default();
    queue.add_rate_limited(START, "a");
    queue.add_after(START, "b", second);
    queue.add_after(START, "b", 2 * second);
    queue.reschedule_after(START, "b", 3 * second);
    queue.add(START, "a");
    queue.add_rate_limited(START, "a");
    let metrics = queue.metrics(START);
    assert_eq!((metrics.adds_total, metrics.retries_total), (1, 5));
}

/// Adds the item, lets its attempt fail, and returns the delay until the retry.
fn fail(queue: &mut WorkQueue<&'static str>, now: Duration) -> Duration {
    queue.add(now, "item");
    assert_eq!(queue.get(now), Some("item"));
    queue.add_rate_limited(now, "item");
    queue.done(now, &"item");
    queue.next_ready(now).map_or(Duration::MAX, |at| at.saturating_sub(now))
}

#[test]
fn f2_only_elapsed_delays_lengthen_the_back_off() {
    let mut queue = WorkQueue::new(RateLimiter::default().ignoring_early_retries());
    let mut delays_ms = |times_ms: &[u64]| -> Vec<u128> {
        let delays = times_ms.iter().map(|ms| fail(&mut queue, Duration::from_millis(*ms)).as_millis());
        let delays = delays.collect();
        queue.forget(&"item");
        delays
    };
    assert_eq!(delays_ms(&[0, 5, 15, 16, 17, 37]), [5, 10, 20, 20, 20, 40]);
    assert_eq!(delays_ms(&[38, 43]), [5, 10], "`forget` resets the back-off");
}

#[test]
fn f2_delay_of_zero_counts_as_elapsed() {
    let slow = Duration::from_secs(1);
    let limit = Limit::FastSlow { fast: Duration::ZERO, slow, max_fast_attempts: 1 };
    let mut queue = WorkQueue::new(RateLimiter::new(limit).ignoring_early_retries());
    assert_eq!([fail(&mut queue, START), fail(&mut queue, START)], [Duration::ZERO, slow]);
}
