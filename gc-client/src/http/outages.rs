//! Detects when the server recovers from an outage, so that all reflectors can cut their back-off short.

use std::sync::{Mutex, MutexGuard, PoisonError};
use std::time::Instant;

/// Counts the outages that the lists and watches of a client have noticed.
#[derive(Debug, Default)]
pub(crate) struct Outages(Mutex<State>);

#[derive(Debug, Default)]
struct State {
    answered_at: Option<Instant>,
    is_down: bool,
    ended: u64,
}

impl Outages {
    /// Records that the server responded to a list or watch. Any response ends an outage, even one with an error
    /// status.
    pub(crate) fn answered(&self) {
        let mut state = self.lock();
        state.ended += u64::from(std::mem::take(&mut state.is_down));
        state.answered_at = Some(Instant::now());
    }

    /// Records that the request sent at `sent_at` got no response. This counts as an outage unless another request has
    /// received a response since then.
    pub(crate) fn unanswered(&self, sent_at: Instant) {
        let mut state = self.lock();
        state.is_down |= state.answered_at.is_none_or(|answered_at| answered_at < sent_at);
    }

    /// How many outages have ended.
    pub(crate) fn ended(&self) -> u64 {
        self.lock().ended
    }

    fn lock(&self) -> MutexGuard<'_, State> {
        self.0.lock().unwrap_or_else(PoisonError::into_inner)
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn s5_an_outage_ends_with_the_next_answer() {
        let outages = Outages::default();
        outages.answered();
        outages.unanswered(Instant::now());
        outages.unanswered(Instant::now());
        assert_eq!(outages.ended(), 0);
        outages.answered();
        outages.answered();
        assert_eq!(outages.ended(), 1);
    }

    #[test]
    fn s3_one_resource_that_hangs_is_no_outage() {
        let outages = Outages::default();
        let sent_at = Instant::now();
        outages.answered();
        outages.unanswered(sent_at);
        outages.answered();
        assert_eq!(outages.ended(), 0);
    }
}
