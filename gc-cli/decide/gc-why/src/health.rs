//! Whether a controller is running, and whether a deletion will finish.

/// A deletion is in progress if an object that blocked it was removed within this many seconds.
const PROGRESS_S: u64 = 2 * 60;

/// Whether a controller is running. Each variant has a human-readable explanation.
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Health {
    /// The controller has changed the object recently, after the deletion began.
    Working(String),
    /// The controller is running, but there is no evidence that it is working on this object.
    Running(String),
    /// The controller is not running.
    Stopped(String),
    /// The controller was not found. It may still be running under another name or outside the cluster.
    Missing(String),
    /// There is no conclusive evidence of whether the controller is running.
    Unknown(String),
}

/// Whether a deletion is likely to finish without intervention.
#[derive(Clone, Copy, Debug, PartialEq, Eq, PartialOrd, Ord)]
pub enum Outlook {
    /// Some of the objects that block the deletion were removed within the last two minutes, or none are left.
    InProgress,
    /// The controller has changed the object within the last ten minutes, or a pod's grace period has not ended.
    Waiting,
    /// There is no evidence of whether a controller is working on the object. A long wait alone proves nothing.
    Unknown,
    /// A user has to act, for example because the controller is not running or a pod still uses a terminating claim.
    Stuck,
}

impl Outlook {
    /// The outlook of a whole deletion: the worst outlook among its causes. If no cause is stuck and a blocking object
    /// was removed recently (`last_gone_seconds` ago), the deletion counts as in progress instead.
    pub(crate) fn of_deletion(
        causes: impl Iterator<Item = Outlook>,
        last_gone_seconds: Option<u64>,
    ) -> Outlook {
        match causes.max() {
            Some(Outlook::Stuck) => Outlook::Stuck,
            Some(_) if last_gone_seconds.is_some_and(|seconds| seconds <= PROGRESS_S) => Outlook::InProgress,
            worst => worst.unwrap_or(Outlook::Unknown),
        }
    }
}

impl Health {
    /// The human-readable explanation.
    pub fn evidence(&self) -> &str {
        match self {
            Health::Working(evidence)
            | Health::Running(evidence)
            | Health::Stopped(evidence)
            | Health::Missing(evidence)
            | Health::Unknown(evidence) => evidence,
        }
    }

    /// The outlook for an object that waits for this controller.
    pub fn outlook(&self) -> Outlook {
        match self {
            Health::Working(_) => Outlook::Waiting,
            Health::Running(_) | Health::Missing(_) | Health::Unknown(_) => Outlook::Unknown,
            Health::Stopped(_) => Outlook::Stuck,
        }
    }
}

#[cfg(test)]
mod tests {
    use super::*;

    #[test]
    fn x1d_progress_counts_for_two_minutes() {
        use Outlook::{InProgress, Stuck, Unknown, Waiting};
        for (causes, last_gone_seconds, expected) in [
            ([Waiting, Unknown], Some(120), InProgress),
            ([Waiting, Unknown], Some(121), Unknown),
            ([Waiting, InProgress], None, Waiting),
            ([Waiting, Stuck], Some(0), Stuck),
        ] {
            assert_eq!(Outlook::of_deletion(causes.into_iter(), last_gone_seconds), expected);
        }
    }
}
