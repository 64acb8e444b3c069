//! What a terminating namespace says about itself.

use gc_core::explain::{NAMESPACE_FINALIZER, Outlook};
use gc_loss::Rule;
use serde_json::Value;

use crate::command::Command;
use crate::context::Context;
use crate::controller::find_controller;
use crate::facts::{Group, Holders, Reason};
use crate::finding::{Finding, LASTING_S, Label, stuck_if};
use crate::json::Json;
use crate::object::ObjectId;
use crate::words::{distinctive, one_line};

/// Whether the namespace controller has yet to empty the namespace.
pub(super) fn waits_for_contents(namespace: &Value) -> bool {
    namespace.has("spec.finalizers", NAMESPACE_FINALIZER)
}

/// The finalizers in the spec that are not Kubernetes' own. `kubectl gc release` does not remove them.
pub(super) fn foreign_finalizers(cx: Context<'_>, namespace: &Value) -> Vec<Finding> {
    let id = ObjectId::of(namespace);
    let finalizers = namespace
        .items("spec.finalizers")
        .iter()
        .map(|it| it.text(""))
        .filter(|it| *it != NAMESPACE_FINALIZER);
    let explain = |finalizer: &str| {
        let mut finding = cx.finding(
            "Finalizer",
            &Group::new(Reason::Finalizer(finalizer.into()), vec![id.clone()], Vec::new()),
        );
        finding.title += ", in its spec";
        finding.row(Label::Finalizer, finalizer);
        add_controller(cx, &mut finding, finalizer, &id);
        finding.row(Label::Fix, "let that program finish; if it is gone for good, remove the finalizer through the subresource finalize");
        finding
    };
    finalizers.map(explain).collect()
}

fn add_controller(cx: Context<'_>, finding: &mut Finding, finalizer: &str, id: &ObjectId) {
    let controller = find_controller(cx.facts, finalizer, id);
    finding.row(Label::Controller, controller.describe());
    finding.outlook = stuck_if(controller.state().is_down() && controller.is_certain());
    finding.row(
        Label::IfRemoved,
        controller.entry.map_or("whatever the controller would have cleaned up stays", |it| it.known.loss),
    );
    controller.standing.fixes.into_iter().for_each(|it| finding.add(it));
}

/// The finalizers that the namespace reports, on objects that the user may not list.
pub(super) fn hidden(cx: Context<'_>, namespace: &Value, holders: &Holders) -> Vec<Finding> {
    // Each message is a sentence, a colon, and a list such as "widgets.example.com has 2 resource instances, …".
    let listed = |name: &str| {
        let condition = Some(namespace.condition(name)).filter(|it| it["status"] == "True");
        let list = condition.and_then(|it| it.text("message").split_once(": ")).map_or("", |it| it.1);
        list.split(", ")
            .filter_map(|it| it.split(' ').next())
            .map(|it| it.trim_end_matches('.'))
            .filter(|it| !it.is_empty())
    };
    let resources: Vec<&str> = listed("NamespaceContentRemaining")
        .filter(|it| holders.forbidden.iter().any(|name| name == it))
        .collect();
    let Some(first) = resources.first() else { return Vec::new() };
    let id = ObjectId::of(namespace);
    let is_visible = |finalizer: &&str| {
        holders.groups.iter().any(|it| it.reason == Reason::Finalizer((*finalizer).into()))
    };
    let objects = format!("objects that you may not list ({})", resources.join(", "));
    let explain = |finalizer: &str| {
        let mut finding =
            Finding::new("Finalizer", Reason::Finalizer(finalizer.into()).title(&objects), Vec::new());
        let related = resources
            .iter()
            .find(|it| distinctive(it).any(|word| finalizer.contains(&word)))
            .unwrap_or(first);
        let kind = cx.facts.kinds().iter().find(|it| it.resource() == *related);
        finding.row(Label::Finalizer, finalizer);
        add_controller(
            cx,
            &mut finding,
            finalizer,
            &kind.map(|it| it.object(&id.name, "")).unwrap_or_default(),
        );
        let rule = kind.and_then(|kind| Rule::of_finalizer(finalizer, &kind.kind, &kind.group));
        if let Some(rule) = rule.filter(|rule| !rule.destroys.is_empty()) {
            finding.row(Label::Destroys, format!("when the controller finishes: perhaps {}", rule.destroys));
        }
        finding
    };
    let mut findings: Vec<Finding> =
        listed("NamespaceFinalizersRemaining").filter(|it| !is_visible(it)).map(explain).collect();
    if findings.is_empty() {
        findings.push(Finding::new("NotDeleted", format!("Remaining: {objects}"), Vec::new()));
    }
    for finding in &mut findings {
        cx.add_holds(finding, std::slice::from_ref(&id));
        finding.row(
            Label::Fix,
            format!("ask somebody who may list them to run {}", Command::on("gc why", &id).line("")),
        );
    }
    findings
}

/// Explains a namespace in which no object was found.
pub(super) fn without_contents(cx: Context<'_>, group: &Group, holders: &Holders) -> Finding {
    let mut finding = cx.finding("Finalizer", group);
    let (sample, id) = (cx.sample(group), group.objects.first().cloned().unwrap_or_default());
    finding.row(Label::Finalizer, NAMESPACE_FINALIZER);
    add_controller(cx, &mut finding, NAMESPACE_FINALIZER, &id);
    cx.add_signs(&mut finding, &sample);
    let conditions = sample.iter().flat_map(|it| it.items("status.conditions"));
    let mut failures = conditions.filter(|it| it["status"] == "True" && it.text("type").ends_with("Failure"));
    if let Some(failure) = failures.next() {
        finding.row(Label::Reason, one_line(failure.text("message")));
        finding.row(Label::Fix, "remove the cause of this error; the namespace controller tries again by itself, within some minutes");
        // If all APIs answer now, the condition is only out of date.
        let is_current = failure["type"] != "NamespaceDeletionDiscoveryFailure" || !holders.broken.is_empty();
        if is_current
            && failure.time_s("lastTransitionTime").is_some_and(|it| LASTING_S <= cx.facts.since(it))
        {
            finding.outlook = Outlook::Stuck;
        }
    } else if !holders.forbidden.is_empty() {
        finding.row(
            Label::Fix,
            format!(
                "you may not list all of its contents; ask somebody who may to run {}",
                Command::on("gc why", &id).line("")
            ),
        );
    } else if !finding.has(Label::Fix) {
        finding.row(
            Label::Fix,
            "wait: no object is left, and the namespace controller tries again within some minutes",
        );
    }
    finding
}
