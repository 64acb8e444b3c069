//! The steps of an attempt, and their answers.

use gc_api::{ApiResource, Reply, Request, Target};

use crate::Key;

/// The fields to read besides the metadata, each as a list of keys. If there are none, the metadata is enough.
pub type FieldPaths = &'static [&'static [&'static str]];

/// The next step of an attempt. Reads and lists must be consistent: they name no resourceVersion.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Step {
    /// Read an object. The answer is [`Answer::Reply`].
    Read(Target, FieldPaths),
    /// List the resource in this namespace, and pass each object to [`Attempt::add_listed`](crate::Attempt::add_listed).
    /// The answer is [`Answer::Listed`].
    List(ApiResource, String, FieldPaths),
    /// Send this write once. The answer is [`Answer::Reply`].
    Write(Write),
    /// The attempt has ended.
    Done(Outcome),
}

/// The answer to a [`Step`].
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Answer {
    /// The reply to a read or a write.
    Reply(Reply),
    /// The list is complete, or the reason why it is not.
    Listed(Result<(), String>),
}

/// A request that changes an object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Write {
    /// The request, with the UID and the resourceVersion as preconditions.
    pub request: Request,
    /// What the request does.
    pub change: Change,
    /// Why, as a clause for the log.
    pub reason: String,
}

/// What a [`Write`] does.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Change {
    /// A patch adds this finalizer.
    AddFinalizer(&'static str),
    /// A patch removes this finalizer.
    RemoveFinalizer(&'static str),
    /// A DELETE of a terminating pod, which the caller must send with a grace period of 0.
    EndGracePeriod,
}

/// The result of an attempt.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// Nothing more can be done now. These terminating objects stay.
    Finished(Vec<Wait>),
    /// Try again after a back-off, for this reason.
    Retry(String),
}

/// A terminating object that stays.
#[derive(Clone, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub struct Wait {
    /// The object.
    pub object: Key,
    /// The object that it waits for. `None` if only a change of the object itself can help.
    pub blocker: Option<Key>,
    /// Why it stays, as a clause for the log.
    pub reason: String,
}

impl Step {
    pub(crate) const FINISHED: Step = Step::Done(Outcome::Finished(Vec::new()));

    pub(crate) fn retry(reason: impl Into<String>) -> Step {
        Step::Done(Outcome::Retry(reason.into()))
    }
}

/// Why a write has failed, if it has. A 404 counts, because it can be wrong (kubernetes#98471).
pub(crate) fn write_failure(reply: Reply) -> Option<String> {
    match reply {
        Reply::Object(_) | Reply::Malformed(_) | Reply::Deleted | Reply::DryRun => None,
        Reply::NotFound { proof: true } => Some(NOT_CONFIRMED.into()),
        reply => Some(Reply::describe(Some(reply))),
    }
}

pub(crate) const NOT_CONFIRMED: &str = "it was not found, but no watch or list has confirmed that it is gone";
pub(crate) const TOO_SLOW: &str = "the API server answers too slowly";
pub(crate) const WRONG_ANSWER: &str = "the answer does not fit the step";
