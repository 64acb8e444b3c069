//! The delayed items. An item can have a timer and a retry at once, and becomes ready with the earlier of the two.

use crate::rate_limiter::RateLimiter;
use crate::retries::Retries;
use crate::time::Nanos;
use crate::timers::{Deadline, Timers};

#[derive(Debug)]
pub(crate) struct Delays {
    timers: Timers,
    retries: Retries,
    /// The number of slots that have a timer, a retry or both.
    len: usize,
    next_sequence: u64,
}

/// An item whose delay has ended.
pub(crate) struct Due {
    pub(crate) slot: u32,
    pub(crate) at: Nanos,
    /// Whether the item has waited for the whole back-off of a retry.
    pub(crate) has_backed_off: bool,
}

impl Delays {
    pub(crate) fn new(rate_limiter: &RateLimiter) -> Delays {
        Delays { timers: Timers::default(), retries: Retries::new(rate_limiter), len: 0, next_sequence: 0 }
    }

    #[inline]
    pub(crate) fn len(&self) -> usize {
        self.len
    }

    /// Whether the passing of time changes nothing.
    #[inline]
    pub(crate) fn is_idle(&self) -> bool {
        self.len == 0 && self.retries.is_idle()
    }

    #[inline]
    pub(crate) fn contains(&self, slot: u32) -> bool {
        self.timers.deadline(slot).is_some() || self.retries.back_off_end(slot).is_some()
    }

    /// When the next item becomes ready.
    pub(crate) fn first(&self) -> Option<Nanos> {
        self.timers.first().into_iter().chain(self.retries.first()).min().map(|first| first.at)
    }

    /// Sets the timer of a slot, unless it already ends at `at` or earlier.
    pub(crate) fn set_timer(&mut self, slot: u32, at: Nanos) {
        if self.timers.deadline(slot).is_none_or(|deadline| at < deadline.at) {
            let deadline = self.new_deadline(slot, at);
            self.timers.set(slot, deadline);
        }
    }

    /// Sets the retry of a slot, unless it has one whose back-off ends at `at` or earlier. Returns whether it is set.
    pub(crate) fn set_retry(&mut self, slot: u32, flow: u64, at: Nanos) -> bool {
        let is_earlier = self.retries.back_off_end(slot).is_none_or(|end| at < end.at);
        if is_earlier {
            let deadline = self.new_deadline(slot, at);
            self.retries.set(slot, flow, deadline);
        }
        is_earlier
    }

    /// Counts the slot as delayed, so the caller must give it the result.
    fn new_deadline(&mut self, slot: u32, at: Nanos) -> Deadline {
        self.len += usize::from(!self.contains(slot));
        self.next_sequence += 1;
        Deadline { at, sequence: self.next_sequence }
    }

    /// Removes the timer and the retry of a slot.
    #[inline]
    pub(crate) fn cancel(&mut self, slot: u32) {
        if self.contains(slot) {
            self.len -= 1;
            self.timers.remove(slot);
            self.retries.remove(slot);
        }
    }

    /// Removes the item that became ready first, if that was at `now` or earlier.
    pub(crate) fn pop_due(&mut self, now: Nanos) -> Option<Due> {
        let Some(at) = self.first().filter(|at| *at <= now) else {
            self.retries.drop_refilled_lines(now);
            return None;
        };
        self.len -= 1;
        let timer = self.timers.first();
        if self.retries.first().is_some_and(|retry| timer.is_none_or(|timer| retry < timer)) {
            let slot = self.retries.pop_first()?;
            self.timers.remove(slot);
            return Some(Due { slot, at, has_backed_off: true });
        }
        let slot = self.timers.pop_first()?;
        let has_backed_off = self.retries.back_off_end(slot).is_some_and(|end| end.at <= at);
        self.retries.remove(slot);
        Some(Due { slot, at, has_backed_off })
    }

    /// See [`Retries::move_to_flow`].
    pub(crate) fn move_to_flow(&mut self, slot: u32, flow: u64, now: Nanos) {
        self.retries.move_to_flow(slot, flow, now);
    }

    /// See [`Retries::end_flow`].
    pub(crate) fn end_flow(&mut self, flow: u64) {
        self.retries.end_flow(flow);
    }

    /// See [`Timers::renumber`].
    pub(crate) fn renumber(&mut self, new_slots: &[u32], len: usize) {
        self.timers.renumber(new_slots, len);
        self.retries.renumber(new_slots, len);
    }
}
