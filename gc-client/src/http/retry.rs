//! Decides whether a read is sent again, and when.

use std::time::{Duration, Instant};

/// How many times a controller retries a read after a `Retry-After`.
const RETRIES_MAX: u32 = 5;

/// The maximum total wait across a controller's retries of one read, so that a worker is not blocked for minutes.
const RETRY_TOTAL_MAX: Duration = Duration::from_secs(30);

/// How many times client-go retries a read.
const KUBECTL_RETRIES_MAX: u32 = 10;

/// How long client-go waits after a closed connection.
const KUBECTL_RECONNECT_DELAY: Duration = Duration::from_secs(1);

/// The pauses before a command repeats a read that has failed without a `Retry-After`. They are short, because a rescue
/// can be in a race with a provisioner.
const QUICK_RETRY_DELAYS: [Duration; 2] = [Duration::from_millis(25), Duration::from_millis(100)];

/// A read that has taken longer is not repeated without a `Retry-After`. It has probably waited for a webhook in vain.
const QUICK_RETRY_WITHIN: Duration = Duration::from_secs(5);

/// The retry state of one call. The default is for controllers.
#[derive(Default)]
pub(crate) struct Retry {
    /// Whether the credentials were renewed for this call.
    pub(crate) refreshed: bool,
    /// When the read of a command began. `None` for a controller.
    command_began: Option<Instant>,
    quick_retries: usize,
    reconnected: bool,
    waits: u32,
    waited: Duration,
}

impl Retry {
    pub(crate) fn like_kubectl() -> Retry {
        Retry { command_began: Some(Instant::now()), ..Retry::default() }
    }

    pub(crate) fn without_waiting() -> Retry {
        Retry { waits: RETRIES_MAX, ..Retry::default() }
    }

    /// Returns the delay before a retry, or `None` if a response with this status and `Retry-After` is final.
    pub(crate) fn after_status(&mut self, code: u16, retry_after: Option<Duration>) -> Option<Duration> {
        let Some(wait) = retry_after else { return self.quick_retry(code) };
        let can_retry = if self.command_began.is_some() {
            matches!(code, 429 | 500..) && self.waits < KUBECTL_RETRIES_MAX
        } else {
            matches!(code, 429 | 503) && self.waits < RETRIES_MAX && self.waited + wait <= RETRY_TOTAL_MAX
        };
        can_retry.then(|| self.count(wait))
    }

    /// Returns the delay before a retry after a closed connection, or `None` to give up. The first retry has no delay,
    /// because the server has usually just closed an idle connection.
    pub(crate) fn after_closed(&mut self) -> Option<Duration> {
        if !std::mem::replace(&mut self.reconnected, true) {
            return Some(Duration::ZERO);
        }
        (self.command_began.is_some() && self.waits < KUBECTL_RETRIES_MAX)
            .then(|| self.count(KUBECTL_RECONNECT_DELAY))
    }

    fn quick_retry(&mut self, code: u16) -> Option<Duration> {
        let can_pass =
            matches!(code, 429 | 500 | 502 | 503) && self.command_began?.elapsed() < QUICK_RETRY_WITHIN;
        self.quick_retries += 1;
        QUICK_RETRY_DELAYS.get(self.quick_retries - 1).copied().filter(|_| can_pass)
    }

    fn count(&mut self, wait: Duration) -> Duration {
        self.waits += 1;
        self.waited += wait;
        wait
    }
}
