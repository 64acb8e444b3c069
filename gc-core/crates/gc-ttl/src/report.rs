//! Warnings for the user, as plain data. The caller turns them into Kubernetes Events and log lines.

use std::hash::BuildHasher as _;

use hashbrown::{DefaultHashBuilder, HashSet};

use crate::Job;

/// The maximum number of reports that are remembered for deduplication. At the limit the history is cleared, so reports
/// may repeat.
const REMEMBERED_MAX: usize = 10_000;

/// A message about one object.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct Report {
    /// The object. Its due time may be missing.
    pub job: Job,
    /// The `reason` of the Kubernetes Event for this report.
    pub reason: Reason,
    /// The message, in one line.
    pub message: String,
}

/// Why a [`Report`] is sent. Each report is logged, and most also become Kubernetes Events of type Warning.
#[derive(Clone, Copy, Debug, PartialEq, Eq, Hash)]
pub enum Reason {
    /// The TTL is negative or not a whole number of seconds, or a field cannot be read. The object is not deleted.
    InvalidTtl,
    /// The object has finished, but has no valid finish time.
    NoFinishTime,
    /// The finish time is in the future, because of clock skew. The object waits.
    FinishedInFuture,
    /// The finish time has moved to a later time, which postpones the deletion (volcano-sh/volcano#3715).
    FinishTimeMoved,
    /// The server does not allow the deletion.
    DeleteRefused,
    /// Our clock is ahead of the server's. An object is deleted only when it is due by both clocks.
    ClockSkew,
    /// The engine already holds the maximum number of jobs, so it ignores this object. The object is checked again at
    /// the next relist.
    TooManyJobs,
}

impl Reason {
    /// The reason as it appears in Kubernetes Events and in the log.
    pub fn as_str(self) -> &'static str {
        match self {
            Reason::InvalidTtl => "InvalidTTL",
            Reason::NoFinishTime => "NoFinishTime",
            Reason::FinishedInFuture => "FinishedInFuture",
            Reason::FinishTimeMoved => "FinishTimeMoved",
            Reason::DeleteRefused => "TTLDeleteRefused",
            Reason::ClockSkew => "ClockSkew",
            Reason::TooManyJobs => "TooManyJobs",
        }
    }

    fn is_cluster_wide(self) -> bool {
        matches!(self, Reason::ClockSkew | Reason::TooManyJobs)
    }
}

/// Hashes of earlier reports, for deduplication.
#[derive(Clone, Debug, Default)]
pub(crate) struct ReportHistory {
    known: HashSet<u64>,
    hasher: DefaultHashBuilder,
}

impl ReportHistory {
    /// Records a report, and returns true unless it is a duplicate. Reports are compared by reason and, unless the
    /// reason is cluster-wide, by job. Messages are compared only for `InvalidTtl`, because other messages, such as a
    /// server's refusal, can vary although the problem stays the same.
    pub(crate) fn add(&mut self, Report { job, reason, message }: &Report) -> bool {
        if REMEMBERED_MAX <= self.known.len() {
            self.known.clear();
        }
        let detail = (*reason == Reason::InvalidTtl).then_some(message);
        let uid = (!reason.is_cluster_wide()).then_some(&job.uid);
        self.known.insert(self.hasher.hash_one((uid, reason, detail)))
    }
}
