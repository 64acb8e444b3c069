//! Who creates an object again if it is deleted.

use serde_json::Value;

use crate::command::Command;
use crate::context::Context;
use crate::facts::Facts;
use crate::finding::{Finding, LASTING_S, Label};
use crate::json::Json;
use crate::object::ObjectId;
use crate::signs::writers::is_tool;

/// The topmost of the controlling owners above `object` that is not being deleted. A finished Job creates no pods.
pub(crate) fn recreator<'a>(facts: &'a Facts, object: &Value) -> Option<&'a Value> {
    const DEPTH_MAX: usize = 5;
    let is_active = |owner: &&Value| {
        let is_finished = owner["kind"] == "Job"
            && ["Complete", "Failed"].iter().any(|it| owner.condition(it)["status"] == "True");
        // An earlier ReplicaSet of a Deployment has no replicas.
        !owner.is_terminating() && !is_finished && owner.at("spec.replicas") != 0
    };
    // A CronJob does not create an earlier Job again.
    let above = |object: &Value| {
        facts.controlling_owner(object).filter(is_active).filter(|it| it["kind"] != "CronJob")
    };
    let is_old = object["kind"] == "ReplicaSet" && object.at("spec.replicas") == 0;
    std::iter::successors(above(object).filter(|_| !is_old), |it| above(it)).take(DEPTH_MAX).last()
}

/// Says why `object` comes back after a deletion, and what to do instead.
pub(crate) fn add_comeback(cx: Context<'_>, finding: &mut Finding, object: &Value) {
    let owner = recreator(cx.facts, object).map(|it| (it, "controls"));
    if let Some((owner, verb)) = owner.or_else(|| Some((subscription(cx.facts, object)?, "installs"))) {
        let name = cx.name(owner);
        if object.is_terminating() {
            return finding.row(Label::ComesBack, format!("probably, because {name} {verb} it"));
        }
        if !object.annotation("kubernetes.io/config.mirror").is_empty() {
            return finding.row(
                Label::ComesBack,
                format!("yes, because it is a static pod; remove its file from {name} instead"),
            );
        }
        let text = format!(
            "probably, because {name} {verb} it; change or delete that instead, but first see what goes with it"
        );
        return finding.step(Label::ComesBack, text, Command::on("gc preview delete", &ObjectId::of(owner)));
    }
    if object.controller_reference().is_none() {
        finding.row(
            Label::ComesBack,
            deployer(object).or_else(|| creator(cx.facts, object)).unwrap_or_default(),
        );
    }
}

/// The Subscription of OLM that has installed a ClusterServiceVersion. No owner reference connects the two.
fn subscription<'a>(facts: &'a Facts, object: &Value) -> Option<&'a Value> {
    let is_version = ObjectId::of(object).is("operators.coreos.com", "ClusterServiceVersion");
    let all =
        is_version.then(|| facts.list("subscriptions.operators.coreos.com", object.namespace()))?.ok()?;
    all.iter().find(|it| !it.is_terminating() && it.text("status.currentCSV") == object.name())
}

fn deployer(object: &Value) -> Option<String> {
    let application =
        object.annotation("argocd.argoproj.io/tracking-id").split(':').next().unwrap_or_default();
    let deployers = [
        ("Argo CD Application", application, "heals itself"),
        ("Argo CD Application", object.label("argocd.argoproj.io/instance"), "heals itself"),
        ("Flux Kustomization", object.label("kustomize.toolkit.fluxcd.io/name"), "is not suspended"),
        ("HelmRelease", object.label("helm.toolkit.fluxcd.io/name"), "is upgraded or corrects drift"),
    ];
    if let Some((kind, name, condition)) = deployers.into_iter().find(|(_, name, _)| !name.is_empty()) {
        return Some(format!("if the {kind} {name} still deploys it and {condition}"));
    }
    let is_addon = ["Reconcile", "EnsureExists"].contains(&object.label("addonmanager.kubernetes.io/mode"));
    is_addon.then(|| "probably, because it is an add-on of the cluster; turn the add-on off instead".into())
}

/// An object that seems to survive its deletion is often a new one.
fn creator(facts: &Facts, object: &Value) -> Option<String> {
    let created_s = object.time_s("metadata.creationTimestamp").filter(|it| facts.since(*it) < LASTING_S)?;
    // The times have whole seconds, and a controller often writes in the second in which a user has created the object.
    let managers = object.items("metadata.managedFields").iter();
    let first = managers.min_by_key(|it| (it.time_s("time"), !is_tool(it.text("manager"))))?;
    let manager = Some(first.text("manager")).filter(|it| !is_tool(it) && !object.is_terminating())?;
    Some(format!(
        "perhaps: it is only {} old, and the program {manager} has written it",
        facts.age(created_s)
    ))
}
