//! Jobs that have to succeed before a deletion can finish: the hooks of Helm and Argo CD, and Jobs that clean up.

use gc_core::explain::Outlook;
use serde_json::Value;

use crate::command::Command;
use crate::context::Context;
use crate::controller::state::State;
use crate::controller::{logs, pods};
use crate::facts::Deletion;
use crate::finding::{Finding, LASTING_S, Label, stuck_if};
use crate::json::Json;
use crate::object::{ObjectId, is_built_in};
use crate::signs::events;
use crate::words::one_line;

/// The hooks that the deletion of `object` waits for. The object belongs to a Helm release, represents one,
/// or is an Argo CD Application.
pub(crate) fn explain(cx: Context<'_>, object: &Value) -> Vec<Finding> {
    let is_hooked =
        object.items("metadata.finalizers").iter().any(|it| it.text("").contains("delete-finalizer.argocd"));
    if is_hooked && object.is_terminating() {
        let hooks = hooks_in(cx, object.text("spec.destination.namespace")).into_iter();
        let is_own = |job: &&Value| job.time_s("metadata.creationTimestamp") >= object.deleted_s();
        return hooks.filter(is_own).filter_map(|it| of_job(cx, it, "The hook")).collect();
    }
    let Some(release) = uninstalling(cx, object) else { return Vec::new() };
    let name = release.label("name");
    let namespaces = [release.namespace(), object.text("spec.targetNamespace")];
    let hooks = namespaces.into_iter().filter(|it| !it.is_empty()).flat_map(|it| hooks_in(cx, it));
    let is_own = |job: &&Value| {
        let releases = [job.label("app.kubernetes.io/instance"), job.label("release")];
        releases.contains(&name) || releases == ["", ""]
    };
    let mut findings: Vec<Finding> =
        hooks.filter(is_own).filter_map(|it| of_job(cx, it, "The hook")).collect();
    findings.dedup_by(|a, b| a.objects == b.objects);
    for finding in &mut findings {
        finding.title += &format!(", and the Helm release {name} is uninstalling");
        if finding.outlook != Outlook::Waiting {
            let command = Command::helm("uninstall --no-hooks").word(name).namespace(release.namespace());
            finding.step(Label::Fix, "or skip the hooks; what they would clean up stays", command);
            let release = Deletion::Release { namespace: release.namespace().into(), name: name.into() };
            finding.leads_to("when Helm has uninstalled the release", release, "");
        }
    }
    findings
}

/// The Secret of the Helm release of `object`, if that release is being uninstalled.
fn uninstalling<'a>(cx: Context<'a>, object: &'a Value) -> Option<&'a Value> {
    if object["kind"] == "Secret" && object.label("owner") == "helm" {
        return Some(object).filter(|it| it.label("status") == "uninstalling");
    }
    let part_of =
        (object.annotation("meta.helm.sh/release-namespace"), object.annotation("meta.helm.sh/release-name"));
    let mut names = vec![part_of];
    // Operators name a release after their object, and store it beside the object or in its target.
    if object.is_terminating() && !is_built_in(ObjectId::of(object).group()) {
        let last = object.items("status.history").first().map_or("", |it| it.text("name"));
        let namespaces =
            [object.text("spec.storageNamespace"), object.namespace(), object.text("spec.targetNamespace")];
        let releases = [object.text("spec.releaseName"), last, object.name()];
        names = namespaces.into_iter().flat_map(|namespace| releases.map(|it| (namespace, it))).collect();
    }
    names.into_iter().filter(|(namespace, name)| !namespace.is_empty() && !name.is_empty()).find_map(
        |(namespace, name)| {
            let releases =
                cx.facts.select("secrets", namespace, "owner=helm,status=uninstalling", "").ok()?;
            releases.iter().find(|it| it.label("name") == name)
        },
    )
}

fn hooks_in<'a>(cx: Context<'a>, namespace: &str) -> Vec<&'a Value> {
    let is_hook = |job: &&Value| {
        let hooks = [job.annotation("helm.sh/hook"), job.annotation("argocd.argoproj.io/hook")];
        hooks.iter().any(|it| it.to_lowercase().contains("delete"))
    };
    if namespace.is_empty() {
        return Vec::new();
    }
    cx.facts.list("jobs.batch", namespace).unwrap_or_default().iter().filter(is_hook).collect()
}

/// Describes a Job that has not succeeded. `role` begins the title.
pub(super) fn of_job(cx: Context<'_>, job: &Value, role: &str) -> Option<Finding> {
    if job.condition("Complete")["status"] == "True" {
        return None;
    }
    let id = ObjectId::of(job);
    let failed = Some(job.condition("Failed")).filter(|it| it["status"] == "True");
    let named =
        cx.facts.select("pods", &id.namespace, &format!("job-name={}", id.name), "").unwrap_or_default();
    let own =
        named.iter().filter(|it| it.controller_reference().is_some_and(|it| it["uid"] == id.uid.as_str()));
    let pod = own.max_by_key(|it| it.time_s("metadata.creationTimestamp"));
    let standing = pod.map(|it| pods::of_pod(cx.facts, it, ""));
    let warnings: Vec<&Value> =
        events::about(cx.facts, &id).into_iter().filter(|it| events::is_warning(it)).collect();
    let is_failing = standing.as_ref().map_or(!warnings.is_empty(), |it| {
        it.state.is_down() && it.state != State::NotRunning || it.evidence.contains("cannot start")
    });
    let state = if failed.is_some() {
        "has failed"
    } else if is_failing {
        "is failing"
    } else {
        "has not finished"
    };
    let mut finding =
        Finding::new("Hook", format!("{role} {} {state}", id.shown(cx.namespace)), vec![id.clone()]);
    finding.row(
        Label::Status,
        failed
            .map(|it| format!("{}: {}", it.text("reason"), one_line(it.text("message"))))
            .unwrap_or_default(),
    );
    events::newest(&warnings)
        .into_iter()
        .for_each(|it| finding.row(Label::Event, events::describe(cx.facts, it)));
    if let Some(standing) = standing {
        finding.row(Label::Reason, standing.evidence);
        if let Some(container) = &standing.container {
            logs::quote(cx.facts, container, &[], &mut finding);
        }
    }
    let began_s = job.time_s("status.startTime").or(job.time_s("metadata.creationTimestamp"));
    let is_lasting = began_s.is_some_and(|it| LASTING_S <= cx.facts.since(it));
    if failed.is_none() && !is_failing {
        finding.step(Label::Fix, "wait for it, or look at what it does", Command::on("describe", &id));
        finding.outlook = if is_lasting { Outlook::Unknown } else { Outlook::Waiting };
        return Some(finding);
    }
    finding.step(Label::Fix, "remove the cause of its failure", Command::on("describe", &id));
    if failed.is_some() {
        finding.step(
            Label::Fix,
            "then delete the Job, so that the next attempt can create it again",
            Command::on("delete", &id),
        );
        finding.deletes("if you delete the Job", vec![id]);
    }
    finding.outlook = stuck_if(failed.is_some() || is_lasting);
    Some(finding)
}
