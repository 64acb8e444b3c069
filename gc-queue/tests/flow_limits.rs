//! Which retries take their tokens from the same bucket.

use std::time::Duration;

use gc_queue::{AddOptions, Clock, Config, Delay, Limit, Queue, RateLimiter, TokenBucket};

fn manual(rate_limiter: RateLimiter) -> Queue<u64> {
    Queue::new(Config { rate_limiter, clock: Clock::Manual, ..Config::default() })
}

fn retry_in(flow: u64) -> AddOptions {
    AddOptions { flow, delay: Delay::RateLimited, ..AddOptions::default() }
}

#[test]
fn q2_limit_holds_for_a_flow_that_empties() {
    let limiter = RateLimiter::new(Limit::TokenBucket(TokenBucket::every(Duration::from_secs(60), 10)));
    for (limiter, allowed) in [(limiter.clone(), 10), (limiter.refilling_empty_flows(), 600)] {
        let queue = manual(limiter);
        let mut retries = 0;
        for item in 0..600 {
            queue.add_with(item, retry_in(7));
            if let Some(guard) = queue.try_get() {
                retries += 1;
                guard.finish_ok();
            }
        }
        assert_eq!(retries, allowed);
    }
}

#[test]
fn q2_client_go_has_one_bucket_for_flows() {
    for (limiter, allowed) in [(RateLimiter::client_go(), 110), (RateLimiter::default(), 1_000)] {
        let queue = manual(limiter);
        for item in 0..1_000 {
            queue.add_with(item, retry_in(item));
        }
        // The burst begins when the back-off has ended.
        queue.advance(Duration::from_millis(5 + 1_000));
        assert_eq!(queue.len(), allowed);
    }
}

#[test]
fn q2_cancelled_retries_take_no_shared_tokens() {
    let queue = manual(RateLimiter::client_go());
    for _ in 0..3_000 {
        queue.add_to_flow(1, 1);
        queue.try_get().unwrap().retry();
    }
    queue.add_with(2, retry_in(2));
    queue.advance(Duration::from_millis(5));
    assert_eq!(queue.try_get().as_deref(), Some(&2));
}
