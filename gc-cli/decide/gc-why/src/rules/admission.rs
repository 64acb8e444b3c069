//! Webhooks and policies that keep an object from being changed or deleted.
//!
//! An update is tried as a dry run. A deletion is never tried: it is compared with the rules of the webhooks.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::{Value, json};

use super::api;
use super::webhooks::{advise_on_failure, applies, find_webhook, with_broken_webhook};
use crate::Outlook;
use crate::controller::service;
use crate::facts::{Answer, Facts, Missing, Question};
use crate::finding::{Cause, Evidence, Finding, Operation, Price, Step, When, stuck_if};
use crate::marks::PROTECTION_POLICY;
use crate::signs::fault::{self, Fault};
use crate::signs::references::is_remote;
use crate::time::REACTION_S;
use crate::words::one_line;

/// Explains why no finalizer can be removed from `object`, if that is so.
pub(super) fn refused_update(facts: &Facts, object: &Value) -> Option<Finding> {
    let id = ObjectId::of(object);
    let (resource, namespace, name) = (facts.kind_of(&id)?.resource(), id.namespace.clone(), id.name.clone());
    let Answer::Failed(code, error) = facts.ask(Question::Update { resource, namespace, name })? else {
        return None;
    };
    if error.contains("conversion webhook") {
        return Some(api::conversion(facts, &id, error));
    }
    if !is_refusal(*code, error) {
        return without_namespace(facts, &id, *code, error)
            .or_else(|| with_broken_webhook(facts, &[object], Operation::Update))
            .or_else(|| other_failure(&id, *code, error));
    }
    let mut finding = Finding::new(Cause::UpdateRefused, vec![id.clone()]);
    finding.note(Evidence::Error(one_line(error)));
    let is_denied = matches!(Fault::read(error), Some(Fault::WebhookDenied(_) | Fault::PolicyDenied { .. }));
    // Most fields of a pod cannot be changed.
    let is_editable = !id.is("", "Pod");
    if !advise(facts, &mut finding, object, error) {
        if is_editable {
            finding.advise(Step::EditObject { object: id, is_second: false });
        }
        advise_on_mutation(facts, &mut finding, object, is_editable);
    } else if is_denied
        && is_editable
        && !Fault::all(error).iter().any(|it| matches!(it, Fault::NotFound { .. }))
    {
        finding.advise(Step::EditObject { object: id, is_second: true });
    }
    // A webhook may refuse only this user, and not the controller.
    Some(Finding {
        outlook: stuck_if(!is_denied || facts.is_older(object.deleted_s(), REACTION_S)),
        ..finding
    })
}

/// A namespace that was finalized by force leaves its objects in etcd. Up to 1.36, the API server refuses to change them.
fn without_namespace(facts: &Facts, id: &ObjectId, code: u16, error: &str) -> Option<Finding> {
    let is_reported = code == 404 && error == format!("namespaces {:?} not found", id.namespace);
    // A user who may not patch the object gets that error first.
    if !is_reported && facts.get("namespaces", "", &id.namespace) != Err(Missing::Absent) {
        return None;
    }
    let mut finding = Finding::new(Cause::UpdateRefused, vec![id.clone()]);
    finding.note(Evidence::NamespaceGone(id.namespace.clone()));
    finding.advise(Step::CreateNamespace(id.namespace.clone()));
    Some(Finding { outlook: Outlook::Stuck, ..finding })
}

/// No rule knows this error, but the command that removes a finalizer would probably get it too.
fn other_failure(id: &ObjectId, code: u16, error: &str) -> Option<Finding> {
    let says_nothing = match code {
        // No answer, or one that the next attempt need not get.
        0 | 401 | 408 | 409 | 429 => true,
        // The steps that the user may not take are marked anyway.
        403 => !error.contains(" is forbidden: ") || matches!(Fault::read(error), Some(Fault::Forbidden(_))),
        // The object has just gone.
        404 => error.ends_with(&format!("{:?} not found", id.name)),
        _ => error.ends_with("does not support dry run"),
    };
    if says_nothing {
        return None;
    }
    let mut finding = Finding::new(Cause::UpdateFailed, vec![id.clone()]);
    finding.note(Evidence::Error(one_line(error)));
    finding.advise(Step::CorrectUpdateError);
    Some(finding)
}

/// Whether an error concerns every change of the object, and not only this request or user. The space in "webhook "
/// avoids matching a 403 about a resource such as `validatingwebhookconfigurations`.
pub fn is_refusal(code: u16, message: &str) -> bool {
    code == 422
        || message.contains("ValidatingAdmissionPolicy '")
        || (message.contains("webhook ") && !message.ends_with("does not support dry run"))
}

/// Advises on an error of a webhook or a policy, in a request for `object` or of its controller. Returns false if it
/// is none.
pub(super) fn advise(facts: &Facts, finding: &mut Finding, object: &Value, error: &str) -> bool {
    let faults = Fault::all(error);
    // Only the error of the dry run is about this very object, and was seen just now.
    let is_own = finding.cause == Cause::UpdateRefused;
    let find = |name: &str| find_webhook(facts, name, error, is_own.then_some(object));
    let refused = if is_own { Some(ObjectId::of(object)) } else { target(facts, error, object.namespace()) };
    let exemption = match faults.first() {
        Some(Fault::WebhookFailed(name)) => {
            advise_on_failure(facts, finding, find(name), is_own);
            return true;
        }
        Some(Fault::WebhookDenied(name)) => find(name).map_or_else(
            || Step::FindDenyingWebhook(name.clone()),
            |(configuration, _)| Step::Exempt { configuration: ObjectId::of(configuration), is_own },
        ),
        // Its label is the way to end the protection of one object.
        Some(Fault::PolicyDenied { policy, .. }) if policy.starts_with(PROTECTION_POLICY) => {
            finding.advise(Step::AskAboutProtected(refused));
            return true;
        }
        Some(Fault::PolicyDenied { binding, .. }) => exclusion(facts, binding, refused.as_ref()),
        _ => return false,
    };
    // A request of a controller is often refused for a good reason, such as data that would be lost.
    let obey = (!is_own).then_some(Step::Obey);
    finding.advise_all(faults.iter().find_map(|it| recreation(facts, object, it)).or(obey).as_slice());
    finding.advise(exemption);
    let other = refused.filter(|_| !is_own).and_then(|it| facts.read(&it).ok()).map(ObjectId::of);
    finding.prices.extend(other.map(|it| Price::deleting(When::Deletes(it.clone()), vec![it])));
    true
}

/// The object that an error of the API server is about, if it is in `namespace`.
pub(super) fn target(facts: &Facts, error: &str, namespace: &str) -> Option<ObjectId> {
    let (resource, name) = fault::subject(error)?;
    let kind = facts
        .kinds()
        .iter()
        .find(|it| it.resource() == resource && !(it.namespaced && namespace.is_empty()))?;
    Some(kind.object(namespace, &name))
}

/// Turning a policy off would let all deletions finish that it holds back, so only one name is excluded.
fn exclusion(facts: &Facts, binding: &str, object: Option<&ObjectId>) -> Step {
    let found = facts.get("validatingadmissionpolicybindings.admissionregistration.k8s.io", "", binding).ok();
    let Some((found, (object, kind))) = found.zip(object.and_then(|it| Some((it, facts.kind_of(it)?))))
    else {
        return Step::EditBinding(binding.into());
    };
    let mut rules = found.items("spec.matchResources.excludeResourceRules").to_vec();
    rules.push(json!({
        "apiGroups": [kind.group], "apiVersions": ["*"], "operations": ["*"], "resources": [kind.plural],
        "resourceNames": [object.name],
    }));
    Step::Exclude { binding: binding.into(), object: object.clone(), rules }
}

/// Says what to do about an object of the cluster that an error about `object` names as not found.
pub(super) fn recreation(facts: &Facts, object: &Value, fault: &Fault) -> Option<Step> {
    let Fault::NotFound { resource, name } = fault.clone() else { return None };
    let word = resource.split('.').next()?;
    let kind = facts.kinds().iter().find(|it| it.is_called(word))?;
    // A controller calls what it manages outside of the cluster by the name of its kind, too.
    if object["kind"] == kind.kind.as_str() && (name == object.name() || word == resource) {
        return None;
    }
    // An error outlasts its cause. Secrets are never read.
    if facts.covers_each_object && kind.kind != "Secret" && !is_remote(object) {
        let missed = facts.read(&kind.object(object.namespace(), &name));
        if missed.is_ok_and(|it| !it.is_terminating() && object.deleted_s() <= it.created_s()) {
            return Some(Step::WaitForRetry);
        }
    }
    let is_closed = kind.namespaced && facts.closed_namespace(object.namespace()).is_some();
    Some(if is_closed { Step::CannotCreate { resource, name } } else { Step::Create { resource, name } })
}

/// An update is also invalid if a webhook changes a field that cannot be changed.
fn advise_on_mutation(facts: &Facts, finding: &mut Finding, object: &Value, is_second: bool) {
    for (configuration, webhook) in service::webhooks(facts) {
        if configuration.text("kind").starts_with("Mutating")
            && applies(facts, webhook, object, Operation::Update)
        {
            let (webhook, configuration) = (webhook.text("name").into(), ObjectId::of(configuration));
            finding.advise(Step::StopMutating { webhook, configuration, is_second });
        }
    }
    if finding.steps.is_empty() {
        finding.advise(Step::EditObject { object: ObjectId::of(object), is_second: false });
    }
}
