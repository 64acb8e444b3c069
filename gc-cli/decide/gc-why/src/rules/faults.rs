//! The step for each kind of error that a controller, a Job or the API server reports.

use gc_api::ObjectId;
use serde_json::{Value, json};

use super::api::add_if_down;
use super::{admission, grant};
use crate::case::Case;
use crate::controller::service;
use crate::facts::Facts;
use crate::finding::{Finding, Program, Step};
use crate::signs::fault::Fault;
use crate::signs::message::Message;
use crate::signs::references::is_remote;

/// Advises on the first of `errors` whose kind is known, and returns that kind. The errors are about `object`.
pub(super) fn advise<'a>(
    facts: &Facts,
    finding: &mut Finding,
    object: &Value,
    errors: impl Iterator<Item = &'a str>,
) -> Option<Fault> {
    advise_on_first(facts, finding, errors.map(|text| Error { object, text }))
}

/// Like [`advise`], for messages that can each be about another object of the case.
pub(super) fn advise_in_case<'a>(
    case: &Case<'_>,
    finding: &mut Finding,
    messages: impl Iterator<Item = &'a Message>,
) -> Option<Fault> {
    let errors =
        messages.filter_map(|message| Some(Error { object: case.subject(message)?, text: &message.text }));
    advise_on_first(case.facts, finding, errors)
}

#[derive(Clone, Copy)]
struct Error<'a> {
    object: &'a Value,
    text: &'a str,
}

fn advise_on_first<'a>(
    facts: &Facts,
    finding: &mut Finding,
    errors: impl Iterator<Item = Error<'a>>,
) -> Option<Fault> {
    let mut faults: Vec<(Fault, Error<'_>)> =
        errors.flat_map(|error| Fault::all(error.text).into_iter().map(move |it| (it, error))).collect();
    // What the API server says is more exact than what words suggest.
    faults.sort_by_key(|(fault, _)| (!fault.is_exact(), *fault == Fault::Absent));
    faults
        .into_iter()
        .find(|(fault, error)| add_steps(facts, finding, error.object, fault, error.text))
        .map(|(fault, _)| fault)
}

/// Whether an error has a cause of its own, whatever else the controller waits for.
pub(super) fn is_own(error: &str) -> bool {
    Fault::read(error).is_some_and(|it| {
        matches!(it, Fault::Forbidden(_) | Fault::NotServed(_) | Fault::WebhookFailed(_) | Fault::Panic)
    })
}

/// Returns false if the fault does not apply to this cluster.
fn add_steps(facts: &Facts, finding: &mut Finding, object: &Value, fault: &Fault, error: &str) -> bool {
    let step = match fault {
        // The error of another cluster's API server cannot be corrected here.
        Fault::Forbidden(_)
        | Fault::NotServed(_)
        | Fault::WebhookFailed(_)
        | Fault::WebhookDenied(_)
        | Fault::PolicyDenied { .. }
            if is_remote(object) =>
        {
            None
        }
        Fault::NamespaceClosed => None,
        Fault::WebhookFailed(_) | Fault::WebhookDenied(_) | Fault::PolicyDenied { .. } => {
            return admission::advise(facts, finding, object, error);
        }
        Fault::Forbidden(access) => {
            return grant::advise(
                facts,
                finding,
                object,
                access,
                admission::target(facts, error, &access.namespace),
            );
        }
        Fault::NotServed(kind) => Some(Step::InstallKind(kind.clone())),
        Fault::NotFound { .. } => admission::recreation(facts, object, fault),
        Fault::AddsFinalizer => Some(Step::UpgradeAfterNewFinalizer),
        Fault::Kept(setting) => Some(Step::ChangeSetting(ObjectId::of(object), setting.clone())),
        Fault::Panic => Some(Step::UpgradeAfterPanic),
        Fault::DeletionProtection => Some(Step::EndDeletionProtection),
        Fault::Occupied => Some(Step::Vacate),
        Fault::Credentials => Some(Step::CorrectCredentials),
        Fault::Unreachable(host) => {
            let reference = host
                .as_ref()
                .filter(|_| !is_remote(object))
                .map(|(namespace, name)| json!({"namespace": namespace, "name": name}));
            if add_if_down(finding, reference.map(|it| service::standing(facts, &it)), Program::Peer) {
                return true;
            }
            Some(Step::Connect)
        }
        Fault::Absent => return true,
    };
    step.map(|step| finding.advise(step)).is_some()
}
