//! The items that wait for a retry: first for the end of their back-off, and then for a token.
//!
//! A retry takes its token when it becomes ready. Nothing is reserved before that, so a retry that is cancelled has
//! nothing to give back, and retries whose back-offs end together still keep the rate.

use std::collections::BTreeSet;

use hashbrown::HashMap;

use crate::rate_limiter::{RateLimiter, Scope, TokenBucket};
use crate::time::Nanos;
use crate::timers::Deadline;

/// `Retries::lines` shrinks only if its capacity exceeds this.
const LINES_KEPT: usize = 64;

#[derive(Debug)]
pub(crate) struct Retries {
    /// The buckets with which a new line begins.
    full_buckets: Box<[TokenBucket]>,
    scope: Scope,
    /// All retries, sorted by their line and then by the end of their back-off.
    waiting: BTreeSet<Waiting>,
    by_slot: Vec<Option<Waiting>>,
    /// Each line is either in `fronts` or in `refilling`.
    lines: HashMap<u64, Line>,
    /// The first retry of each line, with the time at which it becomes ready.
    fronts: BTreeSet<Front>,
    /// The lines without a retry, by the time at which their buckets are full. Until then they must stay, or a flow
    /// that is empty between its retries would get full buckets each time.
    refilling: BTreeSet<(Nanos, u64)>,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Waiting {
    line: u64,
    back_off_end: Deadline,
    slot: u32,
}

#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
struct Front {
    ready: Deadline,
    retry: Waiting,
}

/// The state of the retries that share their token buckets.
#[derive(Debug)]
struct Line {
    buckets: Box<[TokenBucket]>,
    front: Option<Front>,
}

impl Line {
    fn full_at(&self) -> Nanos {
        self.buckets.iter().map(TokenBucket::full_at).max().unwrap_or(0)
    }

    fn next_token_at(&self) -> Nanos {
        self.buckets.iter().map(TokenBucket::next_token_at).max().unwrap_or(0)
    }
}

impl Retries {
    pub(crate) fn new(rate_limiter: &RateLimiter) -> Retries {
        Retries {
            full_buckets: rate_limiter.buckets().into(),
            scope: rate_limiter.scope,
            waiting: BTreeSet::new(),
            by_slot: Vec::new(),
            lines: HashMap::new(),
            fronts: BTreeSet::new(),
            refilling: BTreeSet::new(),
        }
    }

    /// Whether there is no retry, and no bucket that still refills.
    #[inline]
    pub(crate) fn is_idle(&self) -> bool {
        self.lines.is_empty()
    }

    #[inline]
    pub(crate) fn back_off_end(&self, slot: u32) -> Option<Deadline> {
        Some((*self.by_slot.get(slot as usize)?)?.back_off_end)
    }

    /// When the next retry becomes ready.
    pub(crate) fn first(&self) -> Option<Deadline> {
        self.fronts.first().map(|front| front.ready)
    }

    /// Replaces any earlier retry of the slot.
    pub(crate) fn set(&mut self, slot: u32, flow: u64, back_off_end: Deadline) {
        self.remove(slot);
        let retry = Waiting { line: self.line_of(flow), back_off_end, slot };
        if self.by_slot.len() <= slot as usize {
            self.by_slot.resize(slot as usize + 1, None);
        }
        self.by_slot[slot as usize] = Some(retry);
        self.waiting.insert(retry);
        let front = self.lines.get(&retry.line).and_then(|line| line.front);
        if front.is_none_or(|front| retry < front.retry) {
            self.update_line(retry.line, |_| {});
        }
    }

    /// Moves the retry of the slot, if it has one, to the line of another flow.
    pub(crate) fn move_to_flow(&mut self, slot: u32, flow: u64, now: Nanos) {
        if let Some(retry) = self.by_slot.get(slot as usize).copied().flatten()
            && retry.line != self.line_of(flow)
        {
            // It must not take a token that the new line had in the past.
            self.set(slot, flow, Deadline { at: retry.back_off_end.at.max(now), ..retry.back_off_end });
        }
    }

    pub(crate) fn remove(&mut self, slot: u32) {
        if let Some(retry) = self.by_slot.get_mut(slot as usize).and_then(Option::take) {
            self.waiting.remove(&retry);
            self.update_line(retry.line, |_| {});
        }
    }

    /// Removes the retry that [`Retries::first`] is about, which takes its tokens. Returns its slot.
    pub(crate) fn pop_first(&mut self) -> Option<u32> {
        let Front { ready, retry } = *self.fronts.first()?;
        self.by_slot[retry.slot as usize] = None;
        // With one line, this needs no search.
        if self.waiting.first() == Some(&retry) {
            self.waiting.pop_first();
        } else {
            self.waiting.remove(&retry);
        }
        self.update_line(retry.line, |bucket| _ = bucket.take(ready.at));
        Some(retry.slot)
    }

    /// Records that the last item of a flow has left the queue.
    pub(crate) fn end_flow(&mut self, flow: u64) {
        if self.scope == Scope::BusyFlow
            && let Some(line) = self.lines.remove(&flow)
        {
            self.refilling.remove(&(line.full_at(), flow));
        }
    }

    /// Drops the lines that have no retry, and whose buckets are full again.
    pub(crate) fn drop_refilled_lines(&mut self, now: Nanos) {
        while let Some(&(full_at, line)) = self.refilling.first()
            && full_at <= now
        {
            self.refilling.pop_first();
            self.lines.remove(&line);
            if self.lines.len() < self.lines.capacity() / 4 {
                self.lines.shrink_to(LINES_KEPT);
            }
        }
    }

    /// See [`Timers::renumber`](crate::timers::Timers::renumber).
    pub(crate) fn renumber(&mut self, new_slots: &[u32], len: usize) {
        let renumbered = |retry: Waiting| Waiting { slot: new_slots[retry.slot as usize], ..retry };
        self.waiting = std::mem::take(&mut self.waiting).into_iter().map(renumbered).collect();
        self.by_slot = vec![None; if self.waiting.is_empty() { 0 } else { len }];
        for retry in &self.waiting {
            self.by_slot[retry.slot as usize] = Some(*retry);
        }
        for front in self.lines.values_mut().filter_map(|line| line.front.as_mut()) {
            front.retry = renumbered(front.retry);
        }
        self.fronts = self.lines.values().filter_map(|line| line.front).collect();
    }

    fn line_of(&self, flow: u64) -> u64 {
        if self.scope == Scope::Queue || self.full_buckets.is_empty() { 0 } else { flow }
    }

    /// Calls `change` for each bucket of a line, and files the line under its new time.
    fn update_line(&mut self, key: u64, change: impl FnMut(&mut TokenBucket)) {
        let new_line = || Line { buckets: self.full_buckets.clone(), front: None };
        let line = self.lines.entry(key).or_insert_with(new_line);
        match line.front {
            Some(front) => self.fronts.remove(&front),
            None => self.refilling.remove(&(line.full_at(), key)),
        };
        line.buckets.iter_mut().for_each(change);
        let start = Waiting { line: key, back_off_end: Deadline::default(), slot: 0 };
        let first = self
            .waiting
            .first()
            .filter(|retry| start <= **retry)
            .or_else(|| self.waiting.range(start..).next());
        line.front = first.filter(|retry| retry.line == key).map(|&retry| {
            let at = retry.back_off_end.at.max(line.next_token_at());
            Front { ready: Deadline { at, ..retry.back_off_end }, retry }
        });
        match line.front {
            Some(front) => self.fronts.insert(front),
            None => self.refilling.insert((line.full_at(), key)),
        };
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    const MILLISECOND: Nanos = 1_000_000;

    /// Each flow takes one token, which is back after 100 ms.
    #[test]
    fn f3_only_refilled_lines_are_dropped() {
        let mut retries = Retries::new(&RateLimiter::default());
        for flow in 0..2_000 {
            retries.set(0, flow, Deadline::default());
            assert_eq!(retries.pop_first(), Some(0));
        }
        retries.drop_refilled_lines(100 * MILLISECOND - 1);
        assert_eq!(retries.lines.len(), 2_000);
        retries.drop_refilled_lines(100 * MILLISECOND);
        assert!(retries.is_idle());
        assert!(retries.lines.capacity() < 4 * LINES_KEPT);
    }
}
