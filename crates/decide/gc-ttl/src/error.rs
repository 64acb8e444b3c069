//! Why a profile, or a field of an object, is invalid.

use std::fmt;

/// A problem in a [`ProfileSpec`](crate::ProfileSpec). It prints as one line that begins with the key.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct SpecError {
    key: &'static str,
    problem: Problem,
}

/// What is wrong with a key of a profile.
#[derive(Clone, Debug, PartialEq, Eq)]
pub(crate) enum Problem {
    Missing {
        example: &'static str,
    },
    /// Exactly one of these two keys must be set.
    NeedsEither(&'static str, &'static str),
    Invalid {
        value: String,
        expected: String,
    },
    SecondsOutOfRange {
        value: i64,
        max: i64,
    },
    TooManyEntries {
        max: usize,
    },
    ListedTwice(String),
    /// The path contains the path of this other key, or is contained in it.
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

impl fmt::Display for SpecError {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        write!(f, "{}: ", self.key)?;
        match &self.problem {
            Problem::Missing { example } => write!(f, "is missing, for example {example}"),
            Problem::NeedsEither(one, other) => write!(f, "needs either {one} or {other}"),
            Problem::Invalid { value, expected } => write!(f, "{:?} is not {expected}", shorten(value)),
            Problem::SecondsOutOfRange { value, max } => {
                write!(f, "{value} is not a number of seconds from 0 to {max}")
            }
            Problem::TooManyEntries { max } => write!(f, "has more than {max} entries"),
            Problem::ListedTwice(value) => write!(f, "{} is listed twice", shorten(value)),
            Problem::Overlaps(other) => write!(f, "is a part of {other}, or the same"),
        }
    }
}

impl std::error::Error for SpecError {}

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
    const CHARS_MAX: usize = 80;
    if text.chars().nth(CHARS_MAX).is_none() {
        return text.into();
    }
    text.chars().take(CHARS_MAX).chain(['…']).collect()
}
