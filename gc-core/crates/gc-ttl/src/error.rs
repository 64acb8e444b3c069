//! Why a profile, or a field of an object, is invalid.

use std::fmt;

/// A problem in a [`ProfileSpec`](crate::ProfileSpec). It prints as one line that begins with the key.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
#[error("{key}: {problem}")]
pub struct SpecError {
    key: &'static str,
    problem: Problem,
}

/// What is wrong with a key of a profile.
#[derive(Clone, Debug, PartialEq, Eq, thiserror::Error)]
pub(crate) enum Problem {
    #[error("is missing, for example {example}")]
    Missing { example: &'static str },
    /// Exactly one of these two keys must be set.
    #[error("needs either {0} or {1}")]
    NeedsEither(&'static str, &'static str),
    #[error("{:?} is not {expected}", shorten(.value))]
    Invalid { value: String, expected: String },
    #[error("{value} is not a number of seconds from 0 to {max}")]
    SecondsOutOfRange { value: i64, max: i64 },
    #[error("has more than {max} entries")]
    TooManyEntries { max: usize },
    #[error("{} is listed twice", shorten(.0))]
    ListedTwice(String),
    /// The path contains the path of this other key, or is contained in it.
    #[error("is a part of {0}, or the same")]
    Overlaps(&'static str),
}

impl Problem {
    pub(crate) fn at(self, key: &'static str) -> SpecError {
        SpecError { key, problem: self }
    }
}

impl SpecError {
    /// The invalid key, for example `finished.time`.
    pub fn key(&self) -> &str {
        self.key
    }
}

/// Why a field of an object cannot be used. It prints as the rest of a sentence that begins with the field's path.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub(crate) enum FieldError<'a> {
    TooLarge,
    NotRead,
    Missing,
    NotText,
    /// The time is at or before the Unix epoch.
    NeverSet,
    NotTime(&'a str),
    NegativeTtl(i64),
    NotSeconds(&'a serde_json::Value),
}

impl fmt::Display for FieldError<'_> {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            FieldError::TooLarge => f.write_str("is too large"),
            FieldError::NotRead => f.write_str("was not read"),
            FieldError::Missing => f.write_str("is missing"),
            FieldError::NotText => f.write_str("is not a text"),
            FieldError::NeverSet => f.write_str("was never set"),
            FieldError::NotTime(text) => write!(f, "is {:?}, which is not a time", shorten(text)),
            FieldError::NegativeTtl(seconds) => write!(f, "is {seconds}, and a TTL cannot be negative"),
            FieldError::NotSeconds(value) => {
                write!(f, "is {}, which is not a whole number of seconds", shorten(&value.to_string()))
            }
        }
    }
}

/// Shortens a long text for a message.
fn shorten(text: &str) -> String {
    const BYTES_MAX: usize = 80;
    gc_api::shorten(text, BYTES_MAX)
}
