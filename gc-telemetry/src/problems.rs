//! The problems with objects and kinds that `/status` lists.

use std::fmt;

use jiff::Timestamp;
use serde::Serialize;

/// The maximum number of items in each section of `/status`. `Failures` also tracks at most this many objects.
pub(crate) const NAMED_MAX: usize = 100;

/// One section of the page: the total number of problems, and up to `NAMED_MAX` of them.
#[derive(Debug, Default, Serialize)]
pub(crate) struct Problems {
    pub count: usize,
    pub items: Vec<Problem>,
}

/// A problem with an object or a kind.
#[derive(Clone, Debug, Default, Serialize)]
pub(crate) struct Problem {
    /// The name of the object or the kind.
    pub name: String,
    /// When the problem began; empty if that is not known.
    pub since: String,
    /// What is wrong, and what to do.
    pub message: String,
    /// The command that `message` suggests; empty if there is none.
    #[serde(skip_serializing_if = "String::is_empty")]
    pub command: String,
}

impl Problems {
    pub(crate) fn new(count: usize, items: impl IntoIterator<Item = Problem>) -> Problems {
        Problems { count, items: items.into_iter().take(NAMED_MAX).collect() }
    }
}

impl Problem {
    pub(crate) fn of(object: &impl fmt::Display, message: String) -> Problem {
        Problem { name: object.to_string(), message, ..Problem::default() }
    }
}

/// The current time in RFC 3339 format, without fractional seconds.
pub(crate) fn current_time() -> String {
    format!("{:.0}", Timestamp::now())
}
