//! The steps of an attempt.

use std::fmt;

use crate::{Outcome, Request};

/// The next step of an attempt. `T` is the outcome type, which differs between controllers.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step<T = Outcome> {
    /// Send this request once, without retries, and pass its reply to the attempt's next step.
    Call(Request),
    /// The attempt has ended. Further steps return the same outcome.
    Done(T),
}

/// Recordings store this text, and a replay compares it.
impl<T: fmt::Display> fmt::Display for Step<T> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Step::Call(request) => request.fmt(f),
            Step::Done(outcome) => write!(f, "result: {outcome}"),
        }
    }
}
