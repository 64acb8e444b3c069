//! The steps of attempts as plain data, for those who observe the collector. No decision depends on this module.

use std::fmt;
use std::time::Duration;

use gc_api::Reply;
use gc_graph::Uid;
use serde::{Deserialize, Serialize};

use crate::collect::{FoundDependents, OrphanStep};

/// A step of an attempt: its input and its decision.
#[derive(Clone, Debug, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub struct AttemptStep {
    /// Which attempt makes the step.
    pub attempt: AttemptId,
    /// Whether this is the attempt's first step.
    pub is_new: bool,
    /// The parameter of [`DeleteAttempt::was_sent_at`](crate::DeleteAttempt::was_sent_at), if that was called.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub sent_at: Option<Duration>,
    /// The parameter of [`OrphanAttempt::searched`](crate::OrphanAttempt::searched), if that was called.
    #[serde(skip_serializing_if = "Option::is_none")]
    pub found: Option<FoundDependents>,
    /// The answer to the last request.
    pub reply: Option<Reply>,
    /// The text of the returned [`Step`](crate::Step) or [`OrphanStep`].
    pub decision: String,
}

/// Identifies an attempt. Two attempts with the same ID never run at the same time.
#[derive(Clone, Debug, PartialEq, Eq, Hash, Serialize, Deserialize)]
#[serde(rename_all = "camelCase")]
pub enum AttemptId {
    /// A [`DeleteAttempt`](crate::DeleteAttempt) for this object.
    Delete(Uid),
    /// An [`OrphanAttempt`](crate::OrphanAttempt) for this owner.
    Orphan(Uid),
    /// A [`ReleaseAttempt`](crate::ReleaseAttempt) for this owner and this dependent.
    Release(Uid, Uid),
}

impl AttemptStep {
    /// The first step of an attempt.
    pub fn first(attempt: AttemptId) -> AttemptStep {
        AttemptStep { is_new: true, ..AttemptStep::next(attempt) }
    }

    /// A later step.
    pub fn next(attempt: AttemptId) -> AttemptStep {
        AttemptStep {
            attempt,
            is_new: false,
            sent_at: None,
            found: None,
            reply: None,
            decision: String::new(),
        }
    }
}

impl fmt::Display for OrphanStep {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            OrphanStep::Call(request) => request.fmt(f),
            OrphanStep::Done(outcome) => write!(f, "result: {outcome}"),
            OrphanStep::Release(releases) => {
                write!(f, "dependents that lose this owner first: {}", releases.len())
            }
            OrphanStep::Search(search) => {
                write!(f, "search for other dependents in {} resources", search.resources.len())
            }
        }
    }
}
