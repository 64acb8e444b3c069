//! The next steps if an application has gone on without its rescued disks or workloads.

use std::collections::BTreeSet;

use gc_print::Command;
use gc_restore::{Action, Key, Reason};

use super::mixed::selection;
use super::plan::Plan;
use crate::cluster::Cluster;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::volumes::mounts::{scale_to_zero, upgrade_caution};

/// Whether the restore ends with steps that a sync would take back.
pub(super) fn needs_pause(plan: &Plan<'_>) -> bool {
    !plan.newer_objects().is_empty()
        || !to_stop(plan).is_empty()
        || !plan.restore.held_for_copies().is_empty()
        || plan.restore.mixed().any(|it| !it.is_named)
}

/// Returns whether there is a step.
pub(super) fn advise(cluster: &Cluster, plan: &Plan<'_>, out: &mut Report<'_>) -> bool {
    let is_superseded = advise_naming(plan, out);
    advise_deleting(plan, out) || advise_stopping(cluster, plan, out) || is_superseded
}

/// The steps are the same however far a sync has come, because it can go on until the user has paused it. `--replace`
/// takes care of the claims that appear meanwhile.
fn advise_deleting(plan: &Plan<'_>, out: &mut Report<'_>) -> bool {
    let newer = Vec::from_iter(plan.newer_objects());
    if newer.is_empty() {
        return false;
    }
    let text =
        "Delete what exists again, and lacks the old data. This keeps its volumes, saves it, and asks:";
    for objects in newer.chunk_by(|first, next| first.namespace == next.namespace) {
        out.todo(text, Command::plugin("delete --keep-volumes").words(selection(objects)));
    }
    let restore = plan.arguments.command_to_replace();
    if plan.restore.has_outdated_status() {
        let text = "It has used an old disk. After a failover, the saved status would make the operator erase the newer \
                    data. Only if you know that no database in the files has had one:";
        out.todo(text, restore.word("--include-status"));
    } else {
        out.todo("Then:", restore);
    }
    true
}

/// The applications that keep `--replace` from their claims. The files lack them, or they were never deleted.
fn to_stop<'p>(plan: &'p Plan<'_>) -> BTreeSet<&'p Key> {
    let refused = failed_with(plan, Reason::NotReplaced);
    plan.restore.running_with(refused).into_iter().collect()
}

fn advise_stopping(cluster: &Cluster, plan: &Plan<'_>, out: &mut Report<'_>) -> bool {
    let running = to_stop(plan);
    if running.is_empty() {
        return false;
    }
    let sets = running.iter().filter(|key| key.group == "apps");
    let cautions = sets.clone().filter_map(|set| upgrade_caution(cluster, &set.namespace, &set.name));
    let cautions: String = cautions.map(|caution| caution + " ").collect();
    let commands: Vec<Command> =
        sets.filter_map(|set| scale_to_zero(cluster, &set.namespace, &set.name)).collect();
    let text = "The application has to start anew on all its old disks. Pause its operator, if it has one, \
                and stop all its pods";
    let ending = if commands.is_empty() { ", in a way that deletes no claim." } else { ":" };
    out.conclude(Finding::new(Topic::Todo, format!("{cautions}{text}{ending}")).with(commands));
    out.todo("When the pods are gone:", plan.arguments.command());
    true
}

fn advise_naming(plan: &Plan<'_>, out: &mut Report<'_>) -> bool {
    let mut has_step = false;
    for (reason, text) in [
        (Reason::Superseded, "If its operator has not replaced the workload, name it:"),
        (Reason::HasSuccessor, "If you want it back beside its successor, name it:"),
    ] {
        let held = failed_with(plan, reason);
        if !held.is_empty() {
            out.todo(text, plan.arguments.command_with(&selection(&held)));
            has_step = true;
        }
    }
    has_step
}

fn failed_with<'p>(plan: &'p Plan<'_>, reason: Reason) -> Vec<&'p Key> {
    let failed = plan.entries.iter().filter(|entry| entry.action == Action::Fail);
    failed.filter(|entry| entry.remarks.iter().any(|it| it.kind == reason)).map(|entry| &entry.key).collect()
}
