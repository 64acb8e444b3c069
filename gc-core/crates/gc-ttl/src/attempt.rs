//! Deletes a job whose TTL has expired. An attempt first checks that the job is due according to the watch. It then
//! reads the job, checks again, and deletes exactly the version that it read (T2).

use std::sync::Arc;
use std::time::Duration;

use gc_api::{
    ApiResource, ObjectFields, ObjectMeta, Propagation, Reply, Request, Step, Target, policy_of_finalizers,
};
use gc_graph::Uid;

use crate::{Job, Profile, Verdict};

/// An attempt reads the job again if the DELETE gets a 409 or a 404, or if a read took too long. After this many reads,
/// the attempt fails and the engine retries the job after a back-off.
const READS_MAX: u32 = 4;
/// A read that took longer than this is repeated, because the server may have been restored from a backup during the
/// read. A restored server can reuse a resourceVersion for a different state of the object (S7).
const READ_AGE_MAX_MS: i64 = gc_api::PROOF_AGE_MAX.as_secs().cast_signed() * 1_000;
/// The maximum delay before rereading a job that is due by our clock but not by the server's (T6). The server's clock
/// may have been wrong only briefly: for example, it can show 1970 during a boot.
const SKEWED_CLOCK_RECHECK_MS: i64 = 60_000;

/// One attempt to delete a job. Call [`Attempt::step`] first with `None`, then with the reply to each request, until it
/// is done. Answer a read request with [`Reply::Fields`]: the metadata and the fields of [`Profile::paths`].
///
/// The documentation of the [crate] has a complete example.
#[derive(Clone, Debug)]
pub struct Attempt {
    profile: Arc<Profile>,
    target: Target,
    job: Job,
    stage: Stage,
    reads: u32,
    /// When the request in flight was created, in Unix milliseconds.
    requested_ms: i64,
}

#[derive(Clone, Debug)]
enum Stage {
    Start,
    Read,
    /// The DELETE is in flight. The value is the due time in Unix milliseconds.
    Delete(i64),
    Done(Outcome),
}

/// The result of an attempt. Pass it to [`Engine::finish`](crate::Engine::finish).
#[derive(Clone, Debug, PartialEq, Eq)]
pub enum Outcome {
    /// The server accepted the deletion.
    Deleted {
        /// When the job was due according to the last read, in Unix milliseconds.
        due_ms: i64,
        /// The delay between the due time and the deletion. kube-controller-manager has the same metric
        /// (kubernetes/enhancements#2246).
        lateness_ms: i64,
    },
    /// The job is not due, for example because its TTL was raised, a clock was set back, or our clock is ahead of the
    /// server's.
    NotDue {
        /// When the job is due, in Unix milliseconds.
        due_ms: i64,
        /// When to read the job again: `due_ms` plus `ahead_ms`. The server's clock may be wrong, so this is at most a
        /// minute from now, unless `due_ms` itself is later.
        again_ms: i64,
        /// How far our clock is ahead of the server's; `None` if it is not known to be ahead.
        ahead_ms: Option<i64>,
    },
    /// The job will not be deleted for now: it no longer has a valid TTL, is running again, or is protected by an
    /// annotation.
    NotWaiting(Verdict),
    /// The job is already being deleted.
    BeingDeleted,
    /// The job does not exist any more, which counts as success.
    Gone(Gone),
    /// The job has finished, but has no valid finish time. The value says why.
    NoFinishTime(String),
    /// The server refused the request. The value is its message.
    Refused(String),
    /// The attempt failed, and is repeated after a back-off. The value says why it failed.
    Failed(String),
    /// The server is overloaded.
    Busy {
        /// How long to wait before the next request.
        retry_after: Duration,
        /// The server's message.
        message: String,
    },
}

/// Why an object does not exist any more.
#[derive(Clone, Copy, Debug, PartialEq, Eq)]
pub enum Gone {
    /// The server says that it does not exist.
    NotFound,
    /// The object was recreated with a different UID. The new object is handled separately.
    Replaced,
}

impl Outcome {
    /// The outcome's name as a metric label value.
    pub fn as_str(&self) -> &'static str {
        match self {
            Outcome::Deleted { .. } => "deleted",
            Outcome::NotDue { .. } => "not_due",
            Outcome::NotWaiting(_) => "not_waiting",
            Outcome::BeingDeleted => "being_deleted",
            Outcome::Gone(_) => "gone",
            Outcome::NoFinishTime(_) => "no_finish_time",
            Outcome::Refused(_) => "refused",
            Outcome::Failed(_) => "failed",
            Outcome::Busy { .. } => "busy",
        }
    }
}

impl Attempt {
    /// Creates an attempt for a job that is due. `resource` is the resource that serves the profile's kind.
    pub fn new(profile: Arc<Profile>, resource: Arc<ApiResource>, job: Job) -> Attempt {
        let target = Target { resource, namespace: job.namespace.clone(), name: job.name.clone() };
        Attempt { profile, target, job, stage: Stage::Start, reads: 0, requested_ms: 0 }
    }

    /// The job of this attempt.
    pub fn job(&self) -> &Job {
        &self.job
    }

    /// Processes the reply to the last request, and returns the next request or the outcome. `now_ms` is the wall clock
    /// in Unix milliseconds.
    pub fn step(&mut self, now_ms: i64, reply: Option<Reply>) -> Step<Outcome> {
        let stage = std::mem::replace(&mut self.stage, Stage::Start);
        let step = match (stage, reply) {
            (Stage::Done(outcome), _) => Step::Done(outcome),
            (Stage::Start, _) => self.start(now_ms),
            (Stage::Read, Some(Reply::Fields(read))) => self.read(now_ms, read),
            (Stage::Delete(due_ms), Some(Reply::Deleted)) => {
                let lateness_ms = now_ms.saturating_sub(due_ms).max(0);
                Step::Done(Outcome::Deleted { due_ms, lateness_ms })
            }
            // A webhook can refuse a deletion with 404, so only a read shows that the job is gone (D16).
            (Stage::Delete(_), Some(Reply::Conflict | Reply::NotFound { .. })) => self.read_object(),
            (Stage::Read | Stage::Delete(_), reply) => Step::Done(failure(reply)),
        };
        match &step {
            Step::Done(outcome) => self.stage = Stage::Done(outcome.clone()),
            Step::Call(_) => self.requested_ms = now_ms,
        }
        step
    }

    /// First stage: checks the due time again, because the clock may have been set back since the engine returned the
    /// job.
    fn start(&mut self, now_ms: i64) -> Step<Outcome> {
        match self.job.due_ms {
            Some(due_ms) if now_ms < due_ms => {
                Step::Done(Outcome::NotDue { due_ms, again_ms: due_ms, ahead_ms: None })
            }
            _ => self.read_object(),
        }
    }

    fn read_object(&mut self) -> Step<Outcome> {
        self.reads += 1;
        if READS_MAX < self.reads {
            let why = "another client keeps changing it, or answers take too long";
            return Step::Done(Outcome::Failed(why.into()));
        }
        self.stage = Stage::Read;
        Step::Call(Request::Read(self.target.clone()))
    }

    /// Second stage: checks the object that was just read.
    fn read(&mut self, now_ms: i64, read: ObjectFields) -> Step<Outcome> {
        let ObjectFields { meta, values, server_time_ms } = read;
        if let Some(why) = meta.malformed {
            return Step::Done(Outcome::Failed(format!("it is malformed: {why}")));
        }
        if meta.uid.is_empty() || meta.name != self.job.name || meta.namespace != self.job.namespace {
            // For example, a proxy has answered with JSON of its own.
            return Step::Done(Outcome::Failed("the answer is not the object that was asked for".into()));
        }
        if Uid::new(&meta.uid) != self.job.uid {
            return Step::Done(Outcome::Gone(Gone::Replaced));
        }
        let due_ms = match meta.lend(&values, |meta| self.profile.verdict(meta)) {
            Verdict::DueAt { due_ms, .. } => due_ms,
            Verdict::BeingDeleted => return Step::Done(Outcome::BeingDeleted),
            Verdict::NoFinishTime(why) => return Step::Done(Outcome::NoFinishTime(why)),
            other @ (Verdict::NotFinished | Verdict::Protected | Verdict::NoTtl | Verdict::Invalid(_)) => {
                return Step::Done(Outcome::NotWaiting(other));
            }
        };
        // The job must be due by both our clock and the server's.
        let by_ms = server_time_ms.map_or(now_ms, |server_ms| server_ms.min(now_ms));
        if by_ms < due_ms {
            let ahead_ms = now_ms.saturating_sub(by_ms);
            let latest_ms = now_ms.saturating_add(SKEWED_CLOCK_RECHECK_MS).max(due_ms);
            let again_ms = due_ms.saturating_add(ahead_ms).min(latest_ms);
            let ahead_ms = (0 < ahead_ms).then_some(ahead_ms);
            return Step::Done(Outcome::NotDue { due_ms, again_ms, ahead_ms });
        }
        // Repeat the read if it took too long, or if the clock has jumped.
        if !(0..=READ_AGE_MAX_MS).contains(&now_ms.saturating_sub(self.requested_ms)) {
            return self.read_object();
        }
        self.delete(due_ms, &meta)
    }

    /// Third stage: deletes exactly the version that was read. No other code creates delete requests for TTLs.
    fn delete(&mut self, due_ms: i64, live: &ObjectMeta) -> Step<Outcome> {
        if live.resource_version.is_empty() {
            return Step::Done(Outcome::Failed(
                "it was read without a resourceVersion, so it is not deleted".into(),
            ));
        }
        // The server may refuse a Background deletion for ever if the job has the finalizer `orphan` or
        // `foregroundDeletion`. So use the policy that matches the finalizer.
        let policy = match self.profile.propagation() {
            Propagation::Background => policy_of_finalizers(|finalizer| live.has_finalizer(finalizer)),
            policy => policy,
        };
        self.stage = Stage::Delete(due_ms);
        Step::Call(Request::Delete {
            target: self.target.clone(),
            uid: self.job.uid.clone(),
            resource_version: live.resource_version.clone(),
            policy,
        })
    }
}

/// The outcome after a reply that is not the expected one, in any stage.
fn failure(reply: Option<Reply>) -> Outcome {
    match reply {
        Some(Reply::NotFound { proof: true }) => Outcome::Gone(Gone::NotFound),
        Some(Reply::TooManyRequests { retry_after, message }) => Outcome::Busy { retry_after, message },
        Some(Reply::Invalid(message) | Reply::Refused(message)) => Outcome::Refused(message),
        reply => Outcome::Failed(Reply::describe(reply)),
    }
}
