//! Decides when a silent connection sends something, so that a load balancer does not forget it.
//!
//! HTTP/1.1 has no ping, the watch of a quiet resource gets no data for minutes, and a balancer may not count a TCP
//! keep-alive. So the connection sends a key update of TLS 1.3, which the server answers without seeing a request.

use std::time::{Duration, Instant};

/// An idle watch checks this every 15 s, so it sends something every 30 s. Balancers commonly allow 50 s or more.
const SILENCE_MAX: Duration = Duration::from_secs(25);
/// Go's TLS closes a connection that gets more than 16 such messages without a request. Watches end before that.
const UPDATES_MAX: u32 = 12;

/// The keep-alives during one response.
#[derive(Debug)]
pub(super) struct KeepAlive {
    active_at: Instant,
    updates: u32,
}

impl KeepAlive {
    /// Call this when a request is sent.
    pub(super) fn new(now: Instant) -> KeepAlive {
        KeepAlive { active_at: now, updates: 0 }
    }

    pub(super) fn received(&mut self, now: Instant) {
        self.active_at = now;
    }

    /// Whether to send a key update now. If so, it counts as sent.
    pub(super) fn take_due(&mut self, now: Instant) -> bool {
        let is_due = self.active_at + SILENCE_MAX <= now && self.updates < UPDATES_MAX;
        if is_due {
            self.active_at = now;
            self.updates += 1;
        }
        is_due
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn s5_only_silence_causes_keep_alives() {
        let start = Instant::now();
        let mut keep_alive = KeepAlive::new(start);
        let mut sent_at_s = Vec::new();
        for second in (0..3_600).step_by(15) {
            let now = start + Duration::from_secs(second);
            if second == 75 {
                keep_alive.received(now);
            }
            if keep_alive.take_due(now) {
                sent_at_s.push(second);
            }
        }
        assert_eq!(sent_at_s[..4], [30, 60, 105, 135]);
        assert!(sent_at_s.len() < 16, "the server would close the connection");
    }
}
