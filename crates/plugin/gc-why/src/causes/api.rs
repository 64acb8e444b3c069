//! APIs that are not available, and resources that cannot be listed. A namespace or a definition cannot be deleted
//! while nobody knows whether objects are left.

use gc_core::explain::Outlook;
use serde_json::json;

use crate::command::Command;
use crate::context::Context;
use crate::controller::service;
use crate::controller::state::{Standing, State};
use crate::finding::{Finding, Label};
use crate::json::Json;
use crate::object::ObjectId;
use crate::words::one_line;

/// `name` is an API version such as `metrics.k8s.io/v1beta1`, or a resource such as `widgets.example.com`.
pub(super) fn explain(cx: Context<'_>, name: &str, reason: &str) -> Finding {
    if let Some((group, version)) = name.split_once('/') {
        return unavailable(cx, (group, version), reason);
    }
    let title = format!("{name} cannot be listed, so nobody knows whether any are left");
    let kind = cx.facts.kinds().iter().find(|it| it.resource() == name);
    if let Some(kind) = kind.filter(|_| reason.contains("conversion webhook")) {
        return Finding {
            title,
            objects: Vec::new(),
            cause: "MissingApi",
            ..conversion(cx, &kind.object("", ""), reason)
        };
    }
    // Other errors, such as a timeout, may be temporary.
    let mut finding = Finding::new("MissingApi", title, Vec::new());
    finding.row(Label::Reason, one_line(reason));
    finding.row(Label::Fix, "try again; if the error stays, repair the program that serves them");
    finding
}

fn unavailable(cx: Context<'_>, (group, version): (&str, &str), reason: &str) -> Finding {
    let title =
        format!("API {group}/{version} is not available, so nobody knows whether it has objects here");
    let mut finding = Finding::new("MissingApi", title, Vec::new());
    let name = format!("{version}.{group}");
    let api = cx.facts.get("apiservices.apiregistration.k8s.io", "", &name).ok();
    let message = api.map(|it| it.condition("Available").text("message")).filter(|it| !it.is_empty());
    finding.row(Label::Reason, one_line(message.unwrap_or(reason)));
    match api
        .map(|it| it.at("spec.service"))
        .filter(|it| it.is_object())
        .map(|it| service::standing(cx.facts, it))
    {
        Some(standing) if standing.state.is_down() => {
            add_service(&mut finding, standing, "the program that serves the API");
        }
        standing => {
            finding.row(Label::ServedBy, standing.map(|it| it.evidence).unwrap_or_default());
            let text = "repair the program that serves the API, or the API server's connection to it";
            finding.step(Label::Fix, text, Command::new("describe apiservice").word(&name));
        }
    }
    let text = "if it was uninstalled on purpose, remove the API; whatever uses it stops working";
    finding.step(Label::Fix, text, Command::new("delete apiservice").word(&name));
    finding.outlook = Outlook::Stuck;
    finding
}

/// Explains a failed conversion of the kind of `object`.
pub(crate) fn conversion(cx: Context<'_>, object: &ObjectId, reason: &str) -> Finding {
    let resource = cx.facts.kind_of(object).map(|it| it.resource()).unwrap_or_default();
    let title =
        format!("The conversion webhook of {resource} fails, so the API server cannot read or change them");
    let objects = [object].into_iter().filter(|it| !it.name.is_empty()).cloned().collect();
    let mut finding = Finding::new("UpdateRefused", title, objects);
    finding.row(Label::Reason, one_line(reason));
    let definition = cx.facts.get("customresourcedefinitions.apiextensions.k8s.io", "", &resource).ok();
    let reference = definition
        .map(|it| it.at("spec.conversion.webhook.clientConfig.service"))
        .filter(|it| it.is_object());
    match reference.map(|it| service::standing(cx.facts, it)) {
        Some(standing) if standing.state.is_down() => {
            add_service(&mut finding, standing, "the program that converts them");
        }
        standing => {
            finding.row(Label::ServedBy, standing.map(|it| it.evidence).unwrap_or_default());
            finding
                .row(Label::Fix, "repair the program that converts them, or the caBundle in the definition");
        }
    }
    let text = "only if all objects of this kind in the cluster should go, turn the conversion off; a change can then \
                lose fields that differ between versions";
    let patch = json!({"spec": {"conversion": {"strategy": "None", "webhook": null}}});
    finding.step(
        Label::Fix,
        text,
        Command::new("patch customresourcedefinition").word(&resource).merging(&patch),
    );
    finding.outlook = Outlook::Stuck;
    finding
}

/// Adds the state of a Service that is down, and how to bring back `program`.
pub(super) fn add_service(finding: &mut Finding, standing: Standing, program: &str) {
    finding.row(Label::ServedBy, standing.evidence);
    if standing.fixes.is_empty() {
        let fix = if standing.state == State::Gone {
            format!("install {program} again")
        } else {
            format!("repair {program}")
        };
        finding.row(Label::Fix, fix);
    }
    standing.fixes.into_iter().for_each(|fix| finding.add(fix));
}
