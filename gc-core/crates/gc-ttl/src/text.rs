//! Verdicts and outcomes as text. Recordings store this text, and a replay compares it.

use std::fmt;

use jiff::Timestamp;

use crate::{Outcome, Verdict};

fn time(unix_ms: i64) -> Timestamp {
    Timestamp::from_millisecond(unix_ms).unwrap_or(Timestamp::MAX)
}

impl fmt::Display for Verdict {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Verdict::BeingDeleted => f.write_str("it is being deleted"),
            Verdict::NotFinished => f.write_str("it has not finished"),
            Verdict::Protected => f.write_str("an annotation protects it"),
            Verdict::NoTtl => f.write_str("it has no TTL"),
            Verdict::Invalid(why) | Verdict::NoFinishTime(why) => write!(f, "it stays: {why}"),
            Verdict::DueAt { due_ms, finished_ms } => {
                write!(f, "it finished at {}, and its TTL expires at {}", time(*finished_ms), time(*due_ms))
            }
        }
    }
}

impl fmt::Display for Outcome {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match self {
            Self::Deleted { .. } => f.write_str("deleted"),
            Self::NotDue { again_ms, .. } => {
                write!(f, "not expired; the next check is at {}", time(*again_ms))
            }
            Self::NotWaiting(verdict) => verdict.fmt(f),
            Self::BeingDeleted => Verdict::BeingDeleted.fmt(f),
            Self::Gone(_) => f.write_str("it does not exist any more"),
            Self::NoFinishTime(why)
            | Self::Refused(why)
            | Self::Failed(why)
            | Self::Busy { message: why, .. } => write!(f, "not deleted: {why}"),
        }
    }
}
