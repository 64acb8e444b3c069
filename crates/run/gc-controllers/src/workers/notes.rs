//! What an attempt tells its worker besides the outcome.

use std::time::Duration;

use gc_api::Outcome;
use gc_fair::WriteGroup;

/// The facts that decide how an object is requeued, and how it is counted meanwhile.
#[derive(Debug, Default)]
pub(super) struct Notes {
    /// See [`gc_core::DeleteAttempt::polls_owner`].
    pub polls_owner: bool,
    /// Set if a write has been sent. If the attempt then fails, [`gc_fair::FailedWrites`] decides about its retry.
    pub write_group: Option<WriteGroup>,
    /// The longest delay that the server has asked for, if a write or a release has got a 429.
    pub retry_after: Option<Duration>,
    /// The attempt has ended because other objects occupy all places for its work.
    pub lacks_place: bool,
}

impl Notes {
    /// A write that has got a 429 has failed like any other. With a fixed delay, a webhook that keeps answering 429 would
    /// get all writes again each second.
    pub(super) fn fail_after_429(&self, outcome: Outcome) -> Outcome {
        match outcome {
            Outcome::RetryAfter(_, reason) if self.retry_after.is_some() => Outcome::Retry(reason),
            outcome => outcome,
        }
    }
}
