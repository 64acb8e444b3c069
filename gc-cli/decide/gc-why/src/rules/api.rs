//! APIs that are not available, and resources that cannot be listed. A namespace or a definition cannot be deleted
//! while nobody knows whether objects are left.

use gc_api::json::Json;
use gc_api::{NAMESPACE_FINALIZER, ObjectExt, ObjectId};
use serde_json::Value;

use crate::Outlook;
use crate::controller::service;
use crate::facts::{Facts, Holders, Kind};
use crate::finding::{Cause, Evidence, Finding, Program, Standing, State, Step};
use crate::words::one_line;

/// A namespace waits for all APIs, and a definition for its own.
pub(super) fn unavailable(facts: &Facts, id: &ObjectId, holders: &Holders) -> Vec<Finding> {
    let is_emptying = id.is("", "Namespace")
        && facts.read(id).is_ok_and(|it| it.has("spec.finalizers", NAMESPACE_FINALIZER));
    let broken = holders.broken.iter().filter(|(name, _)| is_emptying || **name == id.name);
    broken.map(|(name, error)| explain(facts, name, error)).collect()
}

/// `name` is an API version such as `metrics.k8s.io/v1beta1`, or a resource such as `widgets.example.com`.
pub(crate) fn explain(facts: &Facts, name: &str, error: &str) -> Finding {
    if let Some((group, version)) = name.split_once('/') {
        let mut finding = Finding::new(Cause::ApiUnavailable(name.into()), Vec::new());
        let name = format!("{version}.{group}");
        let api = facts.get("apiservices.apiregistration.k8s.io", "", &name).unwrap_or(&Value::Null);
        let message = Some(api.condition("Available").text("message")).filter(|it| !it.is_empty());
        finding.note(Evidence::Error(one_line(message.unwrap_or(error))));
        if !add_if_down(&mut finding, standing(facts, api.at("spec.service")), Program::Api) {
            finding.advise(Step::RepairApi(name.clone()));
        }
        finding.advise(Step::DeleteApi(name));
        return Finding { outlook: Outlook::Stuck, ..finding };
    }
    let kind = facts.kinds().iter().find(|it| it.resource() == name);
    let cause = Cause::Unlistable(name.into());
    if let Some(kind) = kind.filter(|_| error.contains("conversion webhook")) {
        return Finding { cause, ..conversion(facts, &kind.object("", ""), error) };
    }
    if let Some(object) = kind.and_then(|kind| corrupt_object(kind, error)) {
        let evidence = vec![Evidence::Corrupt(object), Evidence::Error(one_line(error))];
        let steps = vec![Step::RepairStorage];
        return Finding { evidence, steps, outlook: Outlook::Stuck, ..Finding::new(cause, Vec::new()) };
    }
    // Other errors, such as a timeout, may be temporary.
    Finding {
        evidence: vec![Evidence::Error(one_line(error))],
        steps: vec![Step::TryAgain],
        ..Finding::new(cause, Vec::new())
    }
}

/// The object in an error such as "StorageError: corrupt object, Code: 7, Key: /registry/secrets/shop/tls, …".
fn corrupt_object(kind: &Kind, error: &str) -> Option<ObjectId> {
    let (_, rest) = error.split_once("corrupt object")?;
    let (_, rest) = rest.split_once("Key: ")?;
    let (key, _) = rest.split_once(", ")?;
    let mut parts = key.rsplit('/');
    let name = parts.next()?;
    let namespace = if kind.namespaced { parts.next()? } else { "" };
    Some(kind.object(namespace, name))
}

/// Explains a failed conversion of the kind of `object`.
pub(crate) fn conversion(facts: &Facts, object: &ObjectId, error: &str) -> Finding {
    let resource = facts.kind_of(object).map(|it| it.resource()).unwrap_or_default();
    let objects = [object].into_iter().filter(|it| !it.name.is_empty()).cloned().collect();
    let mut finding = Finding::new(Cause::Unconvertible(resource.clone()), objects);
    finding.note(Evidence::Error(one_line(error)));
    let definition =
        facts.get("customresourcedefinitions.apiextensions.k8s.io", "", &resource).unwrap_or(&Value::Null);
    let standing = standing(facts, definition.at("spec.conversion.webhook.clientConfig.service"));
    if !add_if_down(&mut finding, standing, Program::Conversion) {
        finding.advise(Step::RepairConversion);
    }
    finding.advise(Step::EndConversion(resource));
    Finding { outlook: Outlook::Stuck, ..finding }
}

fn standing(facts: &Facts, reference: &Value) -> Option<Standing> {
    reference.is_object().then(|| service::standing(facts, reference))
}

/// Adds the state of the Service of `program`. If it is down, also adds how to bring it back, and returns true.
pub(super) fn add_if_down(finding: &mut Finding, standing: Option<Standing>, program: Program) -> bool {
    let Some(Standing { state, proof, steps, .. }) = standing else { return false };
    finding.note(Evidence::ServedBy(proof));
    match steps[..] {
        _ if !state.is_down() => return false,
        [] if state == State::Gone => finding.advise(Step::Reinstall(program)),
        [] => finding.advise(Step::Repair(program)),
        _ => finding.advise_all(&steps),
    }
    true
}
