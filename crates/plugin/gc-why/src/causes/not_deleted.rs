//! Objects that should have been deleted with their owner, namespace or definition, but are not terminating.

use gc_core::FOREGROUND_FINALIZER;
use gc_core::explain::{NAMESPACE_FINALIZER, Outlook};
use serde_json::Value;

use super::{protection, unserved, webhook};
use crate::command::Command;
use crate::context::Context;
use crate::controller::find_controller;
use crate::facts::Group;
use crate::finding::{Finding, LASTING_S, Label, REACTION_S, stuck_if};
use crate::hold;
use crate::json::Json;
use crate::object::ObjectId;
use crate::signs::writers::is_tool;
use crate::words::one_line;

/// `finalizer` is that of the parent, whose controller has to delete the objects.
pub(super) fn explain(cx: Context<'_>, group: &Group, finalizer: &str) -> Vec<Finding> {
    let sample = cx.sample(group);
    let mut finding = cx.finding("NotDeleted", group);
    let mut causes = obstacles(cx, &group.objects, &sample, finalizer == FOREGROUND_FINALIZER);
    let Some(parent) = group.holds.first() else { return vec![finding] };
    let controller = find_controller(cx.facts, finalizer, parent);
    if !controller.state().is_down() {
        // A hold for a deleted definition has its own advice.
        if finalizer == FOREGROUND_FINALIZER && causes.is_empty() {
            causes = unserved::blocking(cx, &sample, parent);
        }
        causes.extend(recreated(cx, group, &sample));
    }
    if !causes.is_empty() {
        for cause in &mut causes {
            cx.add_holds(cause, &group.holds);
            cause.since_s = finding.since_s;
            if cause.cause == "Protected" {
                cause.row(Label::Reason, "without the label, the pending deletion deletes it at once");
            }
        }
        causes.extend(next_obstacle(cx, &sample));
        return causes;
    }
    finding.row(Label::Controller, controller.describe());
    let namespace = cx.facts.read(parent).ok().filter(|_| finalizer == NAMESPACE_FINALIZER);
    let failure = namespace
        .map(|it| it.condition("NamespaceDeletionContentFailure"))
        .filter(|it| it["status"] == "True");
    if controller.state().is_down() {
        controller.standing.fixes.into_iter().for_each(|it| finding.add(it));
        finding.starts_controller(finalizer, parent);
        finding.outlook = Outlook::Stuck;
    } else if let Some(failure) = failure {
        finding.row(Label::Reason, one_line(failure.text("message")));
        finding.row(
            Label::Fix,
            "remove the cause of this error; the namespace controller tries again by itself",
        );
        let since_s = failure.time_s("lastTransitionTime").or(finding.since_s);
        // The controller reports pods in their grace period as this error, too.
        let is_waiting = failure.text("message").contains("unexpected items still remain");
        finding.outlook = stuck_if(!is_waiting && since_s.is_some_and(|it| LASTING_S <= cx.facts.since(it)));
    } else if let Some(first) = sample.first() {
        let text = "wait; if nothing changes, see whether the API server refuses the deletion";
        finding.step(Label::Fix, text, Command::on("delete --dry-run=server", &ObjectId::of(first)));
    }
    vec![finding]
}

/// A finalizer that will hold the objects once they can be deleted, because its controller is down.
fn next_obstacle(cx: Context<'_>, sample: &[&Value]) -> Option<Finding> {
    let (object, finalizer) =
        sample.iter().find_map(|it| Some((it, it.items("metadata.finalizers").first()?.text(""))))?;
    let controller = find_controller(cx.facts, finalizer, &ObjectId::of(object));
    let ids: Vec<ObjectId> = sample
        .iter()
        .filter(|it| it.has("metadata.finalizers", finalizer))
        .map(|it| ObjectId::of(it))
        .collect();
    let mut finding =
        Finding::new("Finalizer", format!("Afterwards: finalizer {finalizer} on {}", cx.names(&ids, 0)), ids);
    finding.row(Label::Finalizer, finalizer);
    finding.row(Label::Controller, controller.describe());
    finding.row(Label::Fix, "ask again when they are terminating");
    controller.state().is_down().then_some(finding)
}

/// What keeps anybody from deleting objects that are not terminating. `sample` are those that were read.
pub(crate) fn obstacles(
    cx: Context<'_>,
    objects: &[ObjectId],
    sample: &[&Value],
    is_garbage: bool,
) -> Vec<Finding> {
    let holds = if is_garbage { hold::of(cx, sample) } else { Vec::new() };
    holds
        .into_iter()
        .chain(protection::explain(cx, objects, sample))
        .chain(webhook::refused_delete(cx, sample))
        .collect()
}

/// Finds dependents that are younger than the foreground deletion of their owner.
pub(super) fn recreated(cx: Context<'_>, group: &Group, sample: &[&Value]) -> Option<Finding> {
    let owner = cx
        .facts
        .read(group.holds.first()?)
        .ok()
        .filter(|it| it.has("metadata.finalizers", FOREGROUND_FINALIZER))?;
    let deleted_s = owner.deleted_s()?;
    let is_younger = |it: &&Value| {
        // A controller that has not seen the deletion yet can create one last dependent.
        let margin_s = if it.is_terminating() { REACTION_S } else { 0 };
        let is_dependent =
            it.items("metadata.ownerReferences").iter().any(|it| it["uid"] == *owner.at("metadata.uid"));
        is_dependent
            && it
                .time_s("metadata.creationTimestamp")
                .is_some_and(|it| deleted_s.saturating_add(margin_s) < it)
    };
    let younger: Vec<&Value> = sample.iter().copied().filter(is_younger).collect();
    let first = younger.first()?;
    let ids: Vec<ObjectId> = younger.iter().map(|it| ObjectId::of(it)).collect();
    let name = cx.name(owner);
    let mut finding = Finding::new(
        "Recreated",
        format!("Created again after the deletion of {name}: {}", cx.names(&ids, 0)),
        ids,
    );
    let creator =
        first.items("metadata.managedFields").iter().map(|it| it.text("manager")).find(|it| !is_tool(it));
    let creator = creator.map(|it| format!(" (field manager {it})")).unwrap_or_default();
    let reason = format!(
        "a controller{creator} recreates the dependents that the garbage collector deletes, and a foreground deletion \
         waits until none is left"
    );
    finding.row(Label::Reason, reason);
    let text = "let the owner go first; its dependents are then deleted for good";
    finding.step(Label::Fix, text, Command::on("delete --cascade=background", &ObjectId::of(owner)));
    finding.outlook = stuck_if(REACTION_S <= cx.facts.since(deleted_s));
    finding.since_s = Some(deleted_s);
    Some(finding)
}
