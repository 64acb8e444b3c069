//! Requests that this program postpones or drops by itself.
//!
//! Such a request has no [`Reply`](gc_api::Reply), because the API server has not seen it. The worker ends the attempt
//! without another step, so no journal entry, metric or recording shows an answer.

use std::time::Duration;

use gc_api::{Outcome, Request};

/// The retry delay of a request without a seat. It is the shortest one that API servers ask for.
const NO_SEAT_DELAY: Duration = Duration::from_secs(1);

/// Why a request was not sent. Each `Duration` is the retry delay.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum NotSent {
    /// The circuit breaker postpones the request.
    Unanswered(Duration),
    /// Another worker's read of the same owner is late.
    OwnerIsBeingRead(Duration),
    /// Another worker reads the same name, for another UID.
    NameIsBeingRead(Duration),
    /// The attempt needs a slot, and none is free.
    NoSlot(Duration),
    /// The API server is overloaded, and too many requests are ahead of this one.
    NoSeat,
    /// The owner has got a blocking dependent after the decision to remove its finalizer.
    BlockedAgain,
    /// The workers were paused after the decision to write.
    Paused,
    Stopping,
}

impl NotSent {
    /// The outcome of the attempt that has returned `request`.
    pub(crate) fn outcome(self, request: &Request) -> Outcome {
        let target = request.target();
        let resource = &target.resource;
        let retry = |why: &str| {
            let effect = match request {
                Request::Read(_) => "read",
                Request::Delete { .. } => "deleted",
                Request::Patch { .. } => "changed",
            };
            Outcome::Retry(format!("{target} not {effect}: not sent: {why}"))
        };
        match self {
            NotSent::Unanswered(delay) => {
                Outcome::RetryAfter(delay, format!("requests for {resource} are not answered in time"))
            }
            NotSent::OwnerIsBeingRead(delay) => {
                Outcome::RetryAfter(delay, format!("another worker is still reading its owner in {resource}"))
            }
            NotSent::NameIsBeingRead(delay) => {
                Outcome::RetryAfter(delay, format!("{target} is being read for another UID"))
            }
            NotSent::NoSlot(delay) => wait_for_slot(delay),
            NotSent::NoSeat => Outcome::RetryAfter(NO_SEAT_DELAY, "the API server is overloaded".into()),
            NotSent::BlockedAgain => retry("a new dependent appeared"),
            NotSent::Paused => retry("collection is paused"),
            NotSent::Stopping => retry("the program stops"),
        }
    }
}

/// The outcome of an attempt that gets no slot.
pub(crate) fn wait_for_slot(delay: Duration) -> Outcome {
    Outcome::RetryAfter(delay, "other objects with many owners are being processed".into())
}
