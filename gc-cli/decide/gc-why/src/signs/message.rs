//! A message of a controller about an object, and what it proves.

use crate::time::SLOW_S;
use crate::words::{is_about_leftovers, is_about_users, is_pending};

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) struct Message {
    pub(crate) source: Source,
    /// The controller's own words, on one line.
    pub(crate) text: String,
    pub(crate) weight: Weight,
    /// Since when the controller says this, if that is known.
    pub(crate) since_s: Option<i64>,
    /// Whether it can be about the deletion, and the controller has not gone on to something else.
    pub(crate) is_current: bool,
}

#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Source {
    Condition {
        name: String,
        status: String,
        reason: String,
    },
    /// Another field of the status.
    Field(String),
    /// The progress of a handler that a framework calls again and again.
    Handler {
        name: String,
        retries: i64,
    },
    Event {
        reason: String,
        last_s: i64,
        count: i64,
    },
    Log {
        last_s: Option<i64>,
        /// The object that the line is about.
        subject_uid: Option<String>,
    },
}

/// What a message says about a deletion.
#[derive(Clone, Copy, Debug, Default, PartialEq, Eq, PartialOrd, Ord)]
pub(crate) enum Weight {
    /// The message reports progress, or is not about the deletion.
    #[default]
    None,
    /// An attempt has failed, but the next one may succeed.
    Failure,
    /// Attempts have failed for so long that the cause will not go away by itself.
    LastingFailure,
}

impl Weight {
    pub(crate) fn new(is_failure: bool, is_lasting: bool) -> Weight {
        match (is_failure, is_lasting) {
            (false, _) => Weight::None,
            (true, false) => Weight::Failure,
            (true, true) => Weight::LastingFailure,
        }
    }
}

impl Message {
    /// The reason of a condition or an event, or the name of a field or a handler.
    fn key(&self) -> &str {
        match &self.source {
            Source::Condition { reason: key, .. }
            | Source::Event { reason: key, .. }
            | Source::Handler { name: key, .. }
            | Source::Field(key) => key,
            Source::Log { .. } => "",
        }
    }

    /// Whether the controller says that something is under way.
    pub(crate) fn is_pending(&self) -> bool {
        is_pending(self.key()) || is_pending(&self.text)
    }

    /// Whether the controller says that something has to go first.
    pub(crate) fn is_about_others(&self) -> bool {
        self.is_about_users() || (self.is_current && is_about_leftovers(&self.text))
    }

    /// Whether the controller says that other objects use this one.
    pub(crate) fn is_about_users(&self) -> bool {
        self.is_current && (is_about_users(self.key()) || is_about_users(&self.text))
    }

    /// Whether it is an event that has occurred before. Events expire, so its first time need not be its beginning.
    pub(crate) fn is_repeated(&self) -> bool {
        matches!(self.source, Source::Event { count: 2.., .. })
    }

    /// Whether two messages differ only in their times.
    pub(crate) fn repeats(&self, other: &Message) -> bool {
        self.text == other.text && self.key() == other.key()
    }
}

/// What the messages prove about a deletion that began `age_s` seconds ago.
pub(crate) fn heaviest<'a>(messages: impl IntoIterator<Item = &'a Message>, age_s: i64) -> Weight {
    let weight = |it: &Message| if age_s < SLOW_S && it.is_pending() { Weight::None } else { it.weight };
    messages.into_iter().map(weight).max().unwrap_or_default()
}
