//! Earlier names, which other programs may use. The breaker no longer tells slow writes from others.

use std::time::Duration;

use gc_api::Target;

use crate::breaker::{Admission, CircuitBreaker, RequestEnd, Waiter};
use crate::write_places::WRITE_TIMEOUT;

/// The timeout of a write.
#[doc(hidden)]
#[deprecated(note = "use `WRITE_TIMEOUT`")]
pub const SLOW_WRITE_TIMEOUT: Duration = WRITE_TIMEOUT;

#[doc(hidden)]
impl CircuitBreaker {
    /// For `None`, use [`CircuitBreaker::admit`].
    #[deprecated(note = "use `admit_write` and `WritePlaces`")]
    pub fn admit_slow_write(&mut self, target: &Target, waiter: Waiter, now: Duration) -> Option<Admission> {
        (waiter == Waiter::OwnThread && !self.is_busy(target, now)).then_some(Admission::Send)
    }

    #[deprecated(note = "use `finish_write`")]
    pub fn finish_slow_write(
        &mut self,
        target: &Target,
        _waiter: Waiter,
        sent_at: Duration,
        now: Duration,
        end: RequestEnd,
    ) {
        self.finish_write(target, sent_at, now, end);
    }

    #[deprecated(note = "always false; `WritePlaces` counts the writes in flight")]
    pub fn has_slow_writes(&self, _namespace: &str, _now: Duration) -> bool {
        false
    }

    #[deprecated(note = "use `WRITE_TIMEOUT`")]
    pub fn write_timeout(&self, _target: &Target, _now: Duration) -> Duration {
        WRITE_TIMEOUT
    }
}
