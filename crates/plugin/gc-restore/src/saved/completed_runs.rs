//! Recognizes what has run to its end. Created again, it would run again: an old Restore would overwrite the rescued
//! disk with its backup.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_api::json::{items, text};
use serde_json::Value;

use crate::key::{JOB, Key, POD, is_custom};
use crate::saved::archive::{Archive, Item};
use crate::saved::claims::with_owners;
use crate::saved::order::{Stage, stage};

/// The fields at the top of a status that have the time of the end, or are true after it. A phase is no such sign: a
/// DataVolume has "Succeeded" for as long as it is used.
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
    let finished = archive.items.iter().filter(|item| {
        has_ended(item) || is_finished_order(item, workloads.get(&item.key).map_or(&[], Vec::as_slice))
    });
    finished.map(|item| item.key.clone()).collect()
}

fn is_finished_order(item: &Item, workloads: &[&Item]) -> bool {
    let object = &item.object;
    // The status of a schedule is about its last run.
    if !is_custom(&item.key) || !object["spec"]["schedule"].is_null() {
        return false;
    }
    if END_FIELDS.iter().any(|field| is_end(&object["status"][field])) {
        return true;
    }
    // A Rollout has such a condition too, and an export can lack its ReplicaSets. A Restore can lose its Job to a TTL.
    let has_only_run = match workloads {
        [] => ["Restore", "Job"].iter().any(|word| item.key.kind.ends_with(word)),
        _ => workloads.iter().all(|workload| has_ended(workload)),
    };
    has_only_run && ["Complete", "Completed"].iter().any(|name| object.condition(name)["status"] == "True")
}

/// Go writes a time that is not set as the year 1.
fn is_end(field: &Value) -> bool {
    *field == true || text(field).starts_with("20") && text(field).contains(':')
}

fn has_ended(item: &Item) -> bool {
    let status = &item.object["status"];
    match item.key.kind() {
        POD => matches!(text(&status["phase"]), "Succeeded" | "Failed"),
        JOB => items(&status["conditions"]).iter().any(|condition| {
            matches!(text(&condition["type"]), "Complete" | "Failed" | "SuccessCriteriaMet" | "FailureTarget")
                && condition["status"] == "True"
        }),
        _ => false,
    }
}
