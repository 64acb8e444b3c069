//! The expected state of the Jobs, from the server's history of writes.

use std::collections::BTreeMap;
use std::sync::Arc;

use jiff::Timestamp;
use serde_json::Value;

use super::checks::{Check, Violation};
use super::kinds::JOB;
use crate::sim::Write;

/// All versions of all Jobs that ever existed, by UID and resourceVersion.
#[derive(Clone, Debug, Default)]
pub(super) struct Jobs {
    versions: BTreeMap<String, BTreeMap<String, Arc<Value>>>,
    /// How many Jobs the TTL controller has deleted.
    pub expired: u64,
}

impl Jobs {
    pub(super) fn take(&mut self, write: &Write) {
        let Some(after) = &write.after else { return };
        let text =
            |pointer: &str| after.pointer(pointer).and_then(Value::as_str).unwrap_or_default().to_owned();
        let versions = self.versions.entry(text("/metadata/uid")).or_default();
        versions.insert(text("/metadata/resourceVersion"), after.clone());
    }

    pub(super) fn version(&self, uid: &str, resource_version: &str) -> Option<&Value> {
        self.versions.get(uid)?.get(resource_version).map(|job| &**job)
    }

    /// After a restore, copies the Job versions of `before_restore` into `self`, which comes from the backup. Watches
    /// may still have pending events for the versions that the restore has undone.
    pub(super) fn go_back_from(&mut self, before_restore: Jobs) {
        self.expired = before_restore.expired;
        for (uid, versions) in before_restore.versions {
            let known = self.versions.entry(uid).or_default();
            for (version, job) in versions {
                known.entry(version).or_insert(job);
            }
        }
    }
}

/// When the TTL of a Job expires, in Unix milliseconds. `None` if the Job has not finished, or has no finish time or
/// valid TTL. This function does not use gc-core, so that the checks cannot share a bug with the code that they check.
pub(super) fn due_ms(job: &Value) -> Option<i64> {
    let ttl = job.pointer("/spec/ttlSecondsAfterFinished")?.as_i64().filter(|ttl| 0 <= *ttl)?;
    let conditions = job.pointer("/status/conditions")?.as_array()?;
    let ended = conditions.iter().find(|condition| {
        condition["status"] == "True" && (condition["type"] == "Complete" || condition["type"] == "Failed")
    })?;
    let finished: Timestamp = ended["lastTransitionTime"].as_str()?.parse().ok()?;
    Some(finished.as_millisecond() + ttl * 1_000)
}

/// Checks a write of the TTL controller. The only allowed write starts the deletion of a Job whose TTL has expired,
/// according to the server's clock and the current version of the Job.
pub(super) fn judge(write: &Write, now_ms: i64) -> Result<(), Violation> {
    let what = format!("{} of {}", write.resource, write.key);
    let is_deleting = |job: &Option<Arc<Value>>| {
        job.as_ref().is_some_and(|job| job.pointer("/metadata/deletionTimestamp").is_some())
    };
    let Some(before) = &write.before else { return Check::OtherWrite.fail(what) };
    let begins = !is_deleting(&write.before) && (write.after.is_none() || is_deleting(&write.after));
    if write.resource != JOB.store() || !begins {
        return Check::OtherWrite.fail(what);
    }
    match due_ms(before) {
        Some(due_ms) if due_ms <= now_ms => Ok(()),
        Some(due_ms) => {
            let early = due_ms - now_ms;
            Check::ExpiredTooEarly.fail(format!("{what}: it is due {early} ms later"))
        }
        None => Check::ExpiredTooEarly.fail(format!("{what}: it is never due")),
    }
}
