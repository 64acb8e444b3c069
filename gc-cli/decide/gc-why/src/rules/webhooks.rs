//! Which webhook a request or an error concerns, and how to repair it.

use gc_api::ObjectId;
use gc_api::json::Json;
use serde_json::Value;

use super::api;
use crate::case::Undeleted;
use crate::controller::service;
use crate::facts::Facts;
use crate::finding::{Cause, Evidence, Finding, Operation, Program, Standing, State, Step, ids, stuck_if};
use crate::selector::selects;

/// The webhook that an error names, with its configuration. Several configurations can have webhooks of one name, so
/// the address in the error must fit, and so must the rules if the `refused` object is known. `None` if that
/// does not decide it.
pub(super) fn find_webhook<'a>(
    facts: &'a Facts,
    name: &str,
    error: &str,
    refused: Option<&Value>,
) -> Option<(&'a Value, &'a Value)> {
    let mut named = service::webhooks(facts);
    named.retain(|(_, webhook)| webhook["name"] == name);
    if error.contains("failed calling webhook") && error.contains("https://") {
        named.retain(|(_, webhook)| error.contains(&host(webhook)));
        // A mutating and a validating webhook often share their name and their Service.
        if 1 < named.len() {
            named.retain(|(_, webhook)| {
                error.contains(&format!("{}?", webhook.text("clientConfig.service.path")))
            });
        }
    }
    if let Some(refused) = refused.filter(|_| 1 < named.len()) {
        named.retain(|(_, webhook)| applies(facts, webhook, refused, Operation::Update));
    }
    match named[..] {
        [only] => Some(only),
        // If their common Service is down, all of them fail.
        [first, ..]
            if named.iter().all(|(_, other)| host(other) == host(first.1)) && is_down(facts, first.1) =>
        {
            Some(first)
        }
        _ => None,
    }
}

/// The beginning of the URL that the API server calls.
fn host(webhook: &Value) -> String {
    let service = webhook.at("clientConfig.service");
    if service.is_object() {
        format!("https://{}.{}.svc", service.text("name"), service.text("namespace"))
    } else {
        format!("{}/", webhook.text("clientConfig.url"))
    }
}

fn is_down(facts: &Facts, webhook: &Value) -> bool {
    let service = webhook.at("clientConfig.service");
    service.is_object() && service::standing(facts, service).state.is_down()
}

/// Deleting a configuration ends its checks for all objects. That is advised only if the dry run has just failed, or
/// the Service is down now.
pub(super) fn advise_on_failure(
    facts: &Facts,
    finding: &mut Finding,
    found: Option<(&Value, &Value)>,
    has_just_failed: bool,
) {
    let Some((configuration, webhook)) = found else {
        if has_just_failed {
            finding.advise(Step::FindWebhook);
        } else {
            finding.note(Evidence::WebhookNotRetried);
            finding.advise(Step::WaitForRetry);
        }
        return;
    };
    let service = Some(webhook.at("clientConfig.service")).filter(|it| it.is_object());
    let standing = service.map(|it| service::standing(facts, it));
    if has_just_failed || is_down(facts, webhook) {
        return add_repair(facts, finding, configuration, webhook, standing);
    }
    finding.evidence.extend(standing.map(|it| Evidence::ServedBy(it.proof)));
    finding.note(Evidence::WebhookNotRetried);
    finding.advise(Step::WaitForRetry);
    finding.advise(Step::CheckWebhook(ObjectId::of(configuration)));
}

/// The Service of a webhook for the deletion is down.
pub(super) fn refused_delete(objects: &Undeleted<'_>) -> Vec<Finding> {
    Vec::from_iter(with_broken_webhook(objects.facts, objects.sample, Operation::Delete))
}

/// A webhook that runs can refuse the kubelet's DELETE too, and only the kubelet's log says so.
pub(super) fn name_webhooks_of_deletion(facts: &Facts, finding: &mut Finding, pod: &Value) {
    for (configuration, webhook) in service::webhooks(facts) {
        if applies(facts, webhook, pod, Operation::Delete) {
            let webhook = webhook.text("name").into();
            finding.note(Evidence::MayRefuseKubelet { webhook, configuration: ObjectId::of(configuration) });
            finding.advise(Step::RehearseDeletion(ObjectId::of(pod)));
        }
    }
}

pub(super) fn with_broken_webhook(
    facts: &Facts,
    objects: &[&Value],
    operation: Operation,
) -> Option<Finding> {
    service::webhooks(facts).into_iter().find_map(|(configuration, webhook)| {
        let service = Some(webhook.at("clientConfig.service"))
            .filter(|it| it.is_object() && webhook["failurePolicy"] != "Ignore")?;
        let objects = Some(ids(objects.iter().filter(|it| applies(facts, webhook, it, operation))))
            .filter(|it| !it.is_empty())?;
        let standing = Some(service::standing(facts, service)).filter(|it| it.state.is_down())?;
        let is_conditional = !webhook.items("matchConditions").is_empty();
        let mut finding =
            Finding::new(Cause::WebhookDown { operation, is_certain: !is_conditional }, objects);
        let name = webhook.text("name").into();
        finding.note(Evidence::MustApprove {
            webhook: name,
            configuration: ObjectId::of(configuration),
            operation,
            is_conditional,
        });
        add_repair(facts, &mut finding, configuration, webhook, Some(standing));
        Some(Finding { outlook: stuck_if(!is_conditional), ..finding })
    })
}

fn add_repair(
    facts: &Facts,
    finding: &mut Finding,
    configuration: &Value,
    webhook: &Value,
    standing: Option<Standing>,
) {
    let id = ObjectId::of(configuration);
    let is_gone = standing.as_ref().is_some_and(|it| it.state == State::Gone);
    if !api::add_if_down(finding, standing, Program::Webhook) {
        finding.advise(Step::CheckWebhook(id.clone()));
    }
    // The next webhook of the same Service would refuse the next attempt.
    let place =
        |it: &Value| ["namespace", "name"].map(|key| it.at("clientConfig.service").text(key).to_owned());
    let is_same = |it: &Value| is_gone && place(it) == place(webhook);
    let others =
        service::webhooks(facts).into_iter().filter(|(it, _)| it.items("webhooks").iter().all(is_same));
    let mut configurations: Vec<ObjectId> = others.map(|(it, _)| ObjectId::of(it)).chain([id]).collect();
    configurations.sort_unstable();
    configurations.dedup();
    finding.advise(Step::DeleteWebhooks { configurations, is_gone });
}

/// Whether the rules and selectors of a webhook match. False if that depends on a namespace that cannot be read.
pub(super) fn applies(facts: &Facts, webhook: &Value, object: &Value, operation: Operation) -> bool {
    let id = ObjectId::of(object);
    let Some(kind) = facts.kind_of(&id).filter(|it| it.group != "admissionregistration.k8s.io") else {
        return false;
    };
    let matches = |rule: &Value| {
        let scope = if kind.namespaced { "Namespaced" } else { "Cluster" };
        rule.allows("operations", operation.name())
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
