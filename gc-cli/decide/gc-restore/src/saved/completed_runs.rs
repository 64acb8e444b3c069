//! Recognizes what has run to its end. Created again, it would run again: an old Restore would overwrite the rescued
//! disk with its backup.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_api::json::{items, text};
use serde_json::Value;

use crate::key::{CLAIM, DAEMON_SET, JOB, Key, POD, STATEFUL_SET, is_custom};
use crate::saved::archive::{Archive, Item};
use crate::saved::claims::with_owners;
use crate::saved::order::{Stage, stage};

/// The fields at the top of a status that have the time of the end, or are true after it.
const END_FIELDS: [&str; 12] = [
    "complete",
    "completed",
    "completedAt",
    "completionTime",
    "completionTimestamp",
    "endTime",
    "finishTime",
    "finished",
    "finishedAt",
    "restoreComplete",
    "stoppedAt",
    "timeCompleted",
];

/// The values of `status.phase` or `status.state` after which an operator does nothing more, in lower case.
const FINAL_PHASES: [&str; 12] = [
    "aborted",
    "canceled",
    "cancelled",
    "complete",
    "completed",
    "done",
    "failed",
    "finished",
    "partiallyfailed",
    "succeeded",
    "success",
    "successful",
];

/// The finished Jobs and Pods, and the custom resources that are finished *orders*: they ask for something to be done
/// once.
pub(crate) fn find(archive: &Archive) -> BTreeSet<Key> {
    let mut workloads: BTreeMap<&Key, Vec<&Item>> = BTreeMap::new();
    for item in archive.items.iter().filter(|item| stage(item) == Stage::OwnedWorkloads) {
        // A Job speaks for its pods.
        if item.controller().is_none_or(|controller| controller.kind() != JOB) {
            for owner in with_owners(archive, item) {
                workloads.entry(owner).or_default().push(item);
            }
        }
    }
    let claims = archive.items.iter().filter(|item| item.key.kind() == CLAIM);
    let with_claims = BTreeSet::from_iter(claims.flat_map(|claim| with_owners(archive, claim)));
    let finished = archive.items.iter().filter(|item| {
        let workloads = workloads.get(&item.key).map_or(&[][..], Vec::as_slice);
        has_ended(item) || is_finished_order(item, workloads, with_claims.contains(&item.key))
    });
    finished.map(|item| item.key.clone()).collect()
}

/// The final phase or state of a custom resource that has no time of its end.
pub(crate) fn final_phase(item: &Item) -> Option<&str> {
    if !is_custom(&item.key) || has_end_field(&item.object) {
        return None;
    }
    let phases = ["phase", "state"].map(|field| text(&item.object["status"][field]));
    phases.into_iter().find(|phase| FINAL_PHASES.contains(&&*phase.to_lowercase()))
}

fn is_finished_order(item: &Item, workloads: &[&Item], owns_claim: bool) -> bool {
    let object = &item.object;
    // The status of a schedule is about its last run.
    if !is_custom(&item.key) || !object["spec"]["schedule"].is_null() {
        return false;
    }
    if has_end_field(object) {
        return true;
    }
    // A DataVolume and a ClusterServiceVersion have the phase Succeeded for as long as they are healthy.
    let is_in_use = owns_claim || !workloads.iter().all(|workload| has_ended(workload));
    if final_phase(item).is_some() && !is_in_use {
        return true;
    }
    // A Rollout has such a condition too, and an export can lack its ReplicaSets. A Restore can lose its Job to a TTL.
    let has_only_run = match workloads {
        [] => ["Restore", "Job"].iter().any(|word| item.key.kind.ends_with(word)),
        _ => workloads.iter().all(|workload| has_ended(workload)),
    };
    has_only_run && ["Complete", "Completed"].iter().any(|name| object.condition(name)["status"] == "True")
}

fn has_end_field(object: &Value) -> bool {
    END_FIELDS.iter().any(|field| is_end(&object["status"][field]))
}

/// Go writes a time that is not set as the year 1.
fn is_end(field: &Value) -> bool {
    *field == true || text(field).starts_with("20") && text(field).contains(':')
}

fn has_ended(item: &Item) -> bool {
    let status = &item.object["status"];
    match item.key.kind() {
        // Their pods end only when they are stopped.
        POD if item.controller().is_some_and(|it| matches!(it.kind(), STATEFUL_SET | DAEMON_SET)) => false,
        POD => matches!(text(&status["phase"]), "Succeeded" | "Failed"),
        JOB => items(&status["conditions"]).iter().any(|condition| {
            matches!(text(&condition["type"]), "Complete" | "Failed" | "SuccessCriteriaMet" | "FailureTarget")
                && condition["status"] == "True"
        }),
        _ => false,
    }
}
