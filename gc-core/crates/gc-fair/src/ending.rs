//! How an attempt has ended, with all the facts that decide when its object runs next.

use std::fmt;
use std::time::Duration;

use gc_api::Outcome;

use crate::failed_attempts::{BACK_OFF_MAX, RetryGroup};

/// What an attempt returns to its worker.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Ending {
    /// The object needs no further attempt until something changes. The outcome says what else the worker has to do.
    Finished(Outcome),
    /// Nothing has failed, but only further reads can show that an owner is deleted. The text is the reason.
    Polled(String),
    /// Nothing has failed, and the object has to wait for this time. The text is the reason.
    Postponed(Duration, String),
    /// Like [`Ending::Postponed`], because other objects fill a bulkhead. The object counts as backlog meanwhile.
    Blocked(Duration, String),
    /// The object is retried with a back-off.
    Failed(Failure),
}

/// Why an attempt has failed, and what limits its retry.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Failure {
    /// For the log and the status page.
    pub reason: String,
    /// `None` if the object has left the graph. It then has the back-off of its queue.
    pub retry_group: Option<RetryGroup>,
    /// The number of requests that a retry repeats, such as one for each failed release. Reads do not count.
    pub requests: usize,
    /// The longest `Retry-After` of a 429.
    pub retry_after: Option<Duration>,
    /// The limit for its back-off.
    pub back_off_max: Duration,
}

impl Ending {
    /// `retry_after` is set if a write has got a 429. That is a failure, because a webhook that keeps answering 429 must
    /// not get all writes again each second.
    pub fn new(outcome: Outcome, retry_after: Option<Duration>) -> Ending {
        let reason = match outcome {
            Outcome::Retry(reason) => reason,
            Outcome::RetryAfter(_, reason) if retry_after.is_some() => reason,
            Outcome::RetryAfter(delay, reason) => return Ending::Postponed(delay, reason),
            outcome => return Ending::Finished(outcome),
        };
        Ending::Failed(Failure {
            reason,
            retry_group: None,
            requests: 1,
            retry_after,
            back_off_max: BACK_OFF_MAX,
        })
    }
}

impl fmt::Display for Ending {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Ending::Finished(outcome) => outcome.fmt(f),
            Ending::Polled(reason) | Ending::Failed(Failure { reason, .. }) => {
                Outcome::Retry(reason.clone()).fmt(f)
            }
            Ending::Postponed(delay, reason) | Ending::Blocked(delay, reason) => {
                Outcome::RetryAfter(*delay, reason.clone()).fmt(f)
            }
        }
    }
}
