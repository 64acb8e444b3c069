//! The retry times of postponed items.

use std::time::Duration;

/// The window over which the retries of postponed items are spread. It caps the delay if there are many items.
const DELAY_SPREAD: Duration = Duration::from_secs(10);

/// Spreads out the times at which postponed items are retried. If a hundred thousand items were retried at the same
/// time, they would keep a CPU busy only to be postponed again.
#[derive(Clone, Debug, Default)]
pub(crate) struct Postponed {
    /// The retry time of the most recently postponed item.
    last: Duration,
}

impl Postponed {
    /// Returns the retry time of the next item: `step` after the previous item, and not before `earliest`. If that
    /// would be ten seconds or more after `earliest`, the times start again at `earliest`.
    pub fn next(&mut self, earliest: Duration, step: Duration) -> Duration {
        let next = earliest.max(self.last + step);
        self.last = if next < earliest + DELAY_SPREAD { next } else { earliest };
        self.last
    }

    /// The delay of an item that is postponed `now` for at least `delay_min`.
    pub(crate) fn delay(&mut self, now: Duration, delay_min: Duration, step: Duration) -> Duration {
        self.next(now + delay_min, step).saturating_sub(now)
    }
}
