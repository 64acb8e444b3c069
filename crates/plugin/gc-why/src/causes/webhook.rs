//! Admission webhooks that keep an object from being changed or deleted.
//!
//! An update is tried as a dry run. A deletion is never tried: it is compared with the rules of the webhooks.

use serde_json::Value;

use super::{api, missing};
use crate::command::Command;
use crate::context::Context;
use crate::controller::service;
use crate::controller::state::{Standing, State};
use crate::facts::{Answer, Facts, Question};
use crate::finding::{Finding, Label, REACTION_S, stuck_if};
use crate::json::Json;
use crate::object::ObjectId;
use crate::selector::selects;
use crate::words::one_line;

/// Explains why no finalizer can be removed from `object`, if that is so.
pub(super) fn refused_update(cx: Context<'_>, object: &Value) -> Option<Finding> {
    let id = ObjectId::of(object);
    let resource = cx.facts.kind_of(&id)?.resource();
    let title =
        format!("No finalizer can be removed from {}, because every change is refused", cx.name(object));
    let mut finding = Finding::new("UpdateRefused", title, vec![id.clone()]);
    let (code, message) = match cx.facts.ask(Question::Update {
        resource,
        namespace: id.namespace.clone(),
        name: id.name.clone(),
    })? {
        Answer::Failed(code, message) => (*code, message),
        _ => return None,
    };
    if message.contains("conversion webhook") {
        return Some(api::conversion(cx, &id, message));
    }
    if !is_refusal(code, message) {
        return with_broken_webhook(cx, finding, &[object], "UPDATE");
    }
    finding.row(Label::Reason, one_line(message));
    finding.outlook = stuck_if(true);
    let named = service::webhooks(cx.facts)
        .into_iter()
        .filter(|(_, it)| message.contains(&format!("webhook {:?}", it.text("name"))));
    // Several configurations can have webhooks of one name.
    let named = named.max_by_key(|(_, it)| applies(cx.facts, it, object, "UPDATE"));
    match (named, message.contains("failed calling webhook")) {
        (Some((configuration, webhook)), true) => {
            let service = webhook.at("clientConfig.service");
            let standing = service.is_object().then(|| service::standing(cx.facts, service));
            add_repair(cx, &mut finding, (configuration, webhook), standing);
        }
        (None, true) => finding.step(
            Label::Fix,
            "repair the program behind the webhook; if it was uninstalled, delete its configuration, which is one of these",
            Command::new("get validatingwebhookconfigurations,mutatingwebhookconfigurations"),
        ),
        (_, false) if message.contains("webhook ") || message.contains("ValidatingAdmissionPolicy") => {
            match missing::advice(cx, object, message) {
                Some(advice) => finding.row(Label::Fix, advice),
                // Most fields of a pod cannot be changed.
                None if id.is("", "Pod") => finding.row(Label::Fix, "exempt the pod from the policy that the reason names"),
                None => finding.step(Label::Fix, "correct what the reason names", Command::on("edit", &id)),
            }
            if let Some((configuration, _)) = named {
                let text = "or keep the webhook from checking this object, for example with an objectSelector";
                finding.step(Label::Fix, text, Command::on("edit", &ObjectId::of(configuration)));
            }
            // The webhook may refuse only this user, and not the controller.
            finding.outlook = stuck_if(object.deleted_s().is_some_and(|it| REACTION_S <= cx.facts.since(it)));
        }
        _ => add_invalid(cx, &mut finding, object),
    }
    Some(finding)
}

/// Whether an error concerns every change of the object, and not only this request or user. The space in "webhook "
/// avoids matching a 403 about a resource such as `validatingwebhookconfigurations`.
pub fn is_refusal(code: u16, message: &str) -> bool {
    code == 422 || (message.contains("webhook ") && !message.ends_with("does not support dry run"))
}

fn add_invalid(cx: Context<'_>, finding: &mut Finding, object: &Value) {
    let is_mutating = |(configuration, webhook): &(&Value, &Value)| {
        configuration.text("kind").starts_with("Mutating") && applies(cx.facts, webhook, object, "UPDATE")
    };
    finding.step(
        Label::Fix,
        "correct the fields that the reason names",
        Command::on("edit", &ObjectId::of(object)),
    );
    for (configuration, webhook) in service::webhooks(cx.facts).into_iter().filter(is_mutating) {
        let text =
            format!("or, if the webhook {} changes them, remove UPDATE from its rules", webhook.text("name"));
        finding.step(Label::Fix, text, Command::on("edit", &ObjectId::of(configuration)));
    }
}

/// Explains why one of `objects` cannot be deleted, if the Service of a webhook for its deletion is down.
pub(super) fn refused_delete(cx: Context<'_>, objects: &[&Value]) -> Option<Finding> {
    with_broken_webhook(cx, Finding::new("DeleteRefused", String::new(), Vec::new()), objects, "DELETE")
}

fn with_broken_webhook(
    cx: Context<'_>,
    mut finding: Finding,
    objects: &[&Value],
    operation: &str,
) -> Option<Finding> {
    let (configuration, webhook, standing, objects) =
        service::webhooks(cx.facts).into_iter().find_map(|(configuration, webhook)| {
            let service = Some(webhook.at("clientConfig.service"))
                .filter(|it| it.is_object() && webhook["failurePolicy"] != "Ignore")?;
            let objects: Vec<ObjectId> = objects
                .iter()
                .filter(|it| applies(cx.facts, webhook, it, operation))
                .map(|it| ObjectId::of(it))
                .collect();
            let standing = (!objects.is_empty()).then(|| service::standing(cx.facts, service))?;
            standing.state.is_down().then_some((configuration, webhook, standing, objects))
        })?;
    let is_conditional = !webhook.items("matchConditions").is_empty();
    let probably = if is_conditional { "probably " } else { "" };
    let names = cx.names(&objects, 0);
    finding.title = match operation {
        "DELETE" => format!("A webhook that is down {probably}refuses the deletion of {names}"),
        _ => format!("A webhook that is down {probably}refuses to remove finalizers from {names}"),
    };
    let unless = if is_conditional { ", unless its matchConditions exclude it" } else { "" };
    let (name, parent) = (webhook.text("name"), ObjectId::of(configuration).shown(""));
    finding
        .row(Label::Reason, format!("the webhook {name} of {parent} must approve each {operation}{unless}"));
    finding.objects = objects;
    finding.outlook = stuck_if(!is_conditional);
    add_repair(cx, &mut finding, (configuration, webhook), Some(standing));
    Some(finding)
}

fn add_repair(
    cx: Context<'_>,
    finding: &mut Finding,
    (configuration, webhook): (&Value, &Value),
    standing: Option<Standing>,
) {
    let id = ObjectId::of(configuration);
    let is_gone = standing.as_ref().is_some_and(|it| it.state == State::Gone);
    match standing {
        Some(standing) if standing.state.is_down() => {
            api::add_service(finding, standing, "the program behind the webhook");
        }
        standing => {
            finding.row(Label::ServedBy, standing.map(|it| it.evidence).unwrap_or_default());
            let text =
                "check the webhook's certificate and caBundle, and that the API server can reach its port";
            finding.step(Label::Fix, text, Command::on("describe", &id));
        }
    }
    let when = if is_gone { "if it was uninstalled on purpose" } else { "if you no longer need the webhook" };
    let text =
        format!("{when}, delete its configuration; nothing checks or changes these objects any more then");
    // The next webhook of the same Service would refuse the next attempt.
    let place =
        |it: &Value| ["namespace", "name"].map(|key| it.at("clientConfig.service").text(key).to_owned());
    let is_same = |it: &Value| is_gone && place(it) == place(webhook);
    let others =
        service::webhooks(cx.facts).into_iter().filter(|(it, _)| it.items("webhooks").iter().all(is_same));
    let mut ids: Vec<ObjectId> = others.map(|(it, _)| ObjectId::of(it)).chain([id]).collect();
    ids.sort_unstable();
    ids.dedup();
    finding.step(Label::Fix, text, Command::on_each("delete", &ids.iter().collect::<Vec<_>>()));
    finding.unblocks_others("this webhook");
}

/// Whether the rules and selectors of a webhook match. False if that depends on a namespace that cannot be read.
fn applies(facts: &Facts, webhook: &Value, object: &Value, operation: &str) -> bool {
    let id = ObjectId::of(object);
    let Some(kind) = facts.kind_of(&id).filter(|it| it.group != "admissionregistration.k8s.io") else {
        return false;
    };
    let matches = |rule: &Value| {
        let scope = if kind.namespaced { "Namespaced" } else { "Cluster" };
        rule.allows("operations", operation)
            && rule.allows("apiGroups", &kind.group)
            && (webhook["matchPolicy"] != "Exact" || rule.allows("apiVersions", &kind.version))
            && (rule.allows("resources", &kind.plural)
                || rule.has("resources", "*/*")
                || rule.has("resources", &format!("{}/*", kind.plural)))
            && ["", "*", scope].contains(&rule.text("scope"))
    };
    if !webhook.items("rules").iter().any(matches) || !selects(&webhook["objectSelector"], object) {
        return false;
    }
    let selector = &webhook["namespaceSelector"];
    match id.namespace.as_str() {
        _ if selector.entries("").next().is_none() => true,
        "" => !id.is("", "Namespace") || selects(selector, object),
        namespace => facts.get("namespaces", "", namespace).is_ok_and(|it| selects(selector, it)),
    }
}
