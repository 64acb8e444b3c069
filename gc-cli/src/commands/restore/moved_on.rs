//! The next steps if an application has gone on without its rescued disks or workloads.

use std::collections::BTreeSet;

use gc_print::Command;
use gc_restore::{Action, Key, Reason};

use super::mixed::selection;
use super::plan::Plan;
use crate::cluster::Cluster;
use crate::commands::shared::mounts::scale_to_zero;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;

/// Returns whether there is a step.
pub(super) fn advise(cluster: &Cluster, plan: &Plan<'_>, out: &mut Report<'_>) -> bool {
    let is_superseded = advise_naming(plan, out);
    advise_deleting(plan, out) || advise_stopping(cluster, plan, out) || is_superseded
}

fn advise_deleting(plan: &Plan<'_>, out: &mut Report<'_>) -> bool {
    let newer = Vec::from_iter(plan.restore.newer_objects());
    if newer.is_empty() {
        return false;
    }
    let text = "The application exists again, and lacks the old data. Pause whatever makes it, such as the sync from \
                Git, and delete it. This keeps its volumes, saves it, and asks:";
    for objects in newer.chunk_by(|first, next| first.namespace == next.namespace) {
        out.todo(text, Command::plugin("delete --keep-volumes").words(selection(objects)));
    }
    out.todo("Then:", plan.arguments.command_for_all());
    true
}

/// For an application that the files lack, or that was never deleted.
fn advise_stopping(cluster: &Cluster, plan: &Plan<'_>, out: &mut Report<'_>) -> bool {
    let refused = failed_with(plan, Reason::NotReplaced);
    let running: BTreeSet<&Key> = refused.iter().flat_map(|claim| plan.restore.running_with(claim)).collect();
    if running.is_empty() || plan.settings.no_snapshot {
        return false;
    }
    let sets = running.iter().filter(|key| key.group == "apps");
    let commands: Vec<Command> =
        sets.filter_map(|set| scale_to_zero(cluster, &set.namespace, &set.name)).collect();
    let text = "The application has to start anew on all its old disks. Pause whatever manages it, such as \
                its operator, and stop all its pods";
    let ending = if commands.is_empty() { ", in a way that deletes no claim." } else { ":" };
    out.conclude(Finding::new(Topic::Todo, format!("{text}{ending}")).with(commands));
    out.todo("When the pods are gone:", plan.arguments.command());
    true
}

fn advise_naming(plan: &Plan<'_>, out: &mut Report<'_>) -> bool {
    let held = failed_with(plan, Reason::Superseded);
    if !held.is_empty() {
        let text = "If its operator has not replaced the workload, name it:";
        out.todo(text, plan.arguments.command_with(&selection(&held)));
    }
    !held.is_empty()
}

fn failed_with<'p>(plan: &'p Plan<'_>, reason: Reason) -> Vec<&'p Key> {
    let failed = plan.entries.iter().filter(|entry| entry.action == Action::Fail);
    failed.filter(|entry| entry.remarks.iter().any(|it| it.kind == reason)).map(|entry| &entry.key).collect()
}
