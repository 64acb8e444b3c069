//! What the attempt of an orphaning owner asks of its caller.

use gc_api::{Outcome, Request, Step};
use gc_graph::Coordinate;

use super::release::ReleaseAttempt;
use super::search::DependentSearch;
use crate::cluster::Wait;

/// The next step of an [`OrphanAttempt`](crate::OrphanAttempt).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum OrphanStep {
    /// Run all of these attempts to completion, in any order or in parallel, and pass each outcome to
    /// [`OrphanAttempt::released`](crate::OrphanAttempt::released). Then step again without a reply.
    Release(Vec<ReleaseAttempt>),
    /// Search the server for dependents, pass the result to [`OrphanAttempt::searched`](crate::OrphanAttempt::searched), and step again without a
    /// reply.
    Search(DependentSearch),
    /// Send this request and step again with its reply.
    Call(Request),
    /// The attempt has ended.
    Done(Outcome),
}

impl From<Step> for OrphanStep {
    fn from(step: Step) -> OrphanStep {
        match step {
            Step::Call(request) => OrphanStep::Call(request),
            Step::Done(outcome) => OrphanStep::Done(outcome),
        }
    }
}

pub(super) fn stays(owner: &Coordinate, Wait { delay, reason }: Wait) -> OrphanStep {
    OrphanStep::Done(Outcome::RetryAfter(delay, format!("{owner} stays: {reason}")))
}
