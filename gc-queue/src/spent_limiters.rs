//! The rate limiters of flows that have no items, but whose token buckets are not full again yet.
//!
//! Without them, a flow that becomes empty between its retries would get a full bucket each time.

use hashbrown::HashMap;

use crate::rate_limiter::RateLimiter;
use crate::time::Nanos;

/// With fewer limiters than this, a search for those that have refilled would free too little.
const PRUNED_LEN_MIN: usize = 64;

#[derive(Debug, Default)]
pub(crate) struct SpentLimiters {
    by_flow: HashMap<u64, RateLimiter>,
    /// The number of limiters that the last search has left. The next one runs when the number has doubled.
    kept_len: usize,
}

impl SpentLimiters {
    pub(crate) fn put(&mut self, now: Nanos, flow: u64, limiter: &RateLimiter) {
        if limiter.is_full(now) {
            return;
        }
        if self.by_flow.len() >= PRUNED_LEN_MIN.max(2 * self.kept_len) {
            self.by_flow.retain(|_, limiter| !limiter.is_full(now));
            self.by_flow.shrink_to_fit();
            self.kept_len = self.by_flow.len();
        }
        self.by_flow.insert(flow, limiter.clone());
    }

    pub(crate) fn take(&mut self, flow: u64) -> Option<RateLimiter> {
        if self.by_flow.is_empty() { None } else { self.by_flow.remove(&flow) }
    }
}

#[cfg(test)]
mod tests {
    use std::time::Duration;

    use super::*;
    use crate::time::to_nanos;

    /// Each flow takes one token, which is back after 100 ms. So 100 flows have a bucket that is not full.
    #[test]
    fn f3_only_refilled_limiters_are_dropped() {
        let mut spent = SpentLimiters::default();
        for flow in 0..2_000 {
            let now = Duration::from_millis(flow);
            let mut limiter = RateLimiter::default();
            limiter.when(now, 0);
            spent.put(to_nanos(now), flow, &limiter);
            assert!(spent.by_flow.len() <= 200);
            assert!(spent.by_flow.contains_key(&flow.saturating_sub(99)));
        }
        spent.put(0, 2_000, &RateLimiter::default());
        assert!(spent.take(2_000).is_none());
    }
}
