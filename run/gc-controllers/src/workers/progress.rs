//! Notices workers that hang, so that `/livez` fails and the process is restarted (R2).

use std::sync::atomic::{AtomicU64, AtomicUsize, Ordering};
use std::time::Duration;

/// When a worker has last ended a request or an attempt, in any way. Each request has a timeout, so the workers also
/// make progress while the API server is down.
#[derive(Debug, Default)]
pub(super) struct Progress {
    at_s: AtomicU64,
    /// The number of workers that wait for `--kube-api-qps`, which has no timeout. A restart would not help them.
    rate_limited: AtomicUsize,
}

impl Progress {
    pub(super) fn record(&self, now: Duration) {
        self.at_s.store(now.as_secs(), Ordering::Relaxed);
    }

    /// Calls `wait`, which waits for the rate limit. That time counts as progress.
    pub(super) fn while_rate_limited<T>(&self, wait: impl FnOnce() -> T) -> T {
        self.rate_limited.fetch_add(1, Ordering::Relaxed);
        let result = wait();
        self.rate_limited.fetch_sub(1, Ordering::Relaxed);
        result
    }

    /// How long an attempt has been running without any progress. `longest_attempt` is zero if none is running. Call
    /// this once a second.
    pub(super) fn stuck_for(&self, longest_attempt: Duration, now: Duration) -> Duration {
        if 0 < self.rate_limited.load(Ordering::Relaxed) {
            self.record(now);
        }
        let progress_at = Duration::from_secs(self.at_s.load(Ordering::Relaxed));
        now.saturating_sub(progress_at).min(longest_attempt)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn r2_only_a_running_attempt_without_progress_is_stuck() {
        let s = Duration::from_secs;
        let progress = Progress::default();
        assert_eq!(progress.stuck_for(s(0), s(900)), s(0), "the workers are idle");
        assert_eq!(progress.stuck_for(s(700), s(900)), s(700));
        progress.record(s(890));
        assert_eq!(progress.stuck_for(s(700), s(900)), s(10), "a long attempt still sends requests");
        assert_eq!(progress.while_rate_limited(|| progress.stuck_for(s(2_000), s(2_000))), s(0));
    }
}
