//! The way on if an operator does not let its deleted object go, as Rook does while a pool exists. The order of the
//! steps is that of Rook's guide to disaster recovery.

use gc_api::{ObjectExt, is_built_in};
use gc_assess::pruning_finalizer;
use gc_print::Command;
use gc_restore::{Action, Entry, Reason, waits_for_controller};
use serde_json::Value;

use super::plan::Plan;
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;

/// Returns whether there is such an object.
pub(super) fn advise(plan: &Plan<'_>, result: &[Entry], out: &mut Report<'_>) -> bool {
    let mut going = plan.restore.going();
    // These delete the dependents too, with or without an owner.
    if going.iter().any(|object| matches!(object.kind(), "Namespace" | "CustomResourceDefinition")) {
        return false;
    }
    going.retain(|object| {
        let reference = object.reference();
        object.is_terminating()
            && !is_built_in(object.group())
            && object.finalizers().any(waits_for_controller)
            && pruning_finalizer(object).is_none()
            && !plan.holds.has(&reference)
            && result.iter().any(|entry| entry.action == Action::Fail && entry.key.reference() == reference)
    });
    if going.is_empty() {
        return false;
    }
    let mut commands = Vec::new();
    for object in &going {
        // kubectl cannot name a UID, so it asks: after the restore, this would delete the new object.
        commands.push(
            Command::kubectl("delete --interactive --cascade=orphan --wait=false")
                .object(&object.reference()),
        );
        for finalizer in object.finalizers().filter(|name| waits_for_controller(name)) {
            commands.push(Command::plugin("release --finalizer").word(finalizer).object(&object.reference()));
        }
    }
    let status_flag = needs_status_flag(plan, &going).then_some("--include-status");
    commands.push(plan.arguments.command_for_all().words(status_flag));
    let names = Vec::from_iter(going.iter().map(|object| object.reference().type_and_name()));
    let text = format!(
        "The operator has not let {} go. If it waits for data, do not delete that. Scale the operator down, run these \
         commands, which keep the dependents and skip its clean-up, and start it again:",
        out.style.list(&names)
    );
    out.conclude(Finding::new(Topic::Todo, text).with(commands));
    true
}

/// These steps skip the finalizers, so the saved status of `going` still holds. But the flag applies to all objects.
fn needs_status_flag(plan: &Plan<'_>, going: &[Value]) -> bool {
    let depends_on_flag = |entry: &&Entry| {
        entry.remarks.iter().any(|remark| matches!(remark.kind, Reason::StatusDropped | Reason::StatusStale))
    };
    let affected =
        Vec::from_iter(plan.entries.iter().filter(depends_on_flag).map(|entry| entry.key.reference()));
    plan.settings.include_status.is_none()
        && !affected.is_empty()
        && affected.iter().all(|reference| going.iter().any(|object| object.reference() == *reference))
}
