//! Decides whether a read is sent again, and when.

use std::time::Duration;

/// How many times a controller retries a read after a `Retry-After`.
const RETRIES_MAX: u32 = 5;

/// The maximum total wait across a controller's retries of one read, so that a worker is not blocked for minutes.
const RETRY_TOTAL_MAX: Duration = Duration::from_secs(30);

/// How many times client-go retries a read.
const KUBECTL_RETRIES_MAX: u32 = 10;

/// How long client-go waits after a closed connection.
const KUBECTL_RECONNECT_DELAY: Duration = Duration::from_secs(1);

/// The retry state of one call. The default is for controllers.
#[derive(Default)]
pub(crate) struct Retry {
    /// Whether the credentials were renewed for this call.
    pub(crate) refreshed: bool,
    is_like_kubectl: bool,
    reconnected: bool,
    waits: u32,
    waited: Duration,
}

impl Retry {
    pub(crate) fn like_kubectl() -> Retry {
        Retry { is_like_kubectl: true, ..Retry::default() }
    }

    pub(crate) fn without_waiting() -> Retry {
        Retry { waits: RETRIES_MAX, ..Retry::default() }
    }

    /// Returns the delay before a retry, or `None` if a response with this status and `Retry-After` is final.
    pub(crate) fn after_status(&mut self, code: u16, retry_after: Option<Duration>) -> Option<Duration> {
        let wait = retry_after?;
        let can_retry = if self.is_like_kubectl {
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
        (self.is_like_kubectl && self.waits < KUBECTL_RETRIES_MAX)
            .then(|| self.count(KUBECTL_RECONNECT_DELAY))
    }

    fn count(&mut self, wait: Duration) -> Duration {
        self.waits += 1;
        self.waited += wait;
        wait
    }
}
