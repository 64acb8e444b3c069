//! Garbage that gc-daemon may not delete. It reports the API server's answer in an event. A dry run by the user would
//! not show this, because a policy or a role can treat gc-daemon differently, and because kubectl sends no
//! precondition.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId, Propagation, policy_of_finalizers};
use serde_json::Value;

use super::admission;
use crate::Outlook;
use crate::case::Undeleted;
use crate::facts::Facts;
use crate::finding::{Cause, Finding, Price, Step, When, ids};
use crate::marks::PROTECTION_POLICY;
use crate::signs::events;

/// gc-daemon repeats the event within this time for as long as it is refused.
const CURRENT_S: i64 = 30 * 60;

pub(super) fn for_daemon(Undeleted { facts, sample, is_garbage, .. }: &Undeleted<'_>) -> Vec<Finding> {
    let garbage = sample.iter().filter(|_| *is_garbage);
    let (objects, refusals): (Vec<&Value>, Vec<&Value>) =
        garbage.filter_map(|object| Some((*object, refusal(facts, object)?))).unzip();
    let (Some(object), Some(event)) = (objects.first(), refusals.first()) else { return Vec::new() };
    let mut finding = Finding::new(Cause::DeleteRefused, ids(&objects));
    finding.quote([events::quote(event)]);
    admission::advise(facts, &mut finding, object, event.text("message"));
    finding.advise(Step::AwaitRetry);
    // The answer of a webhook does not name the object, and the refusal may be all that keeps its data.
    finding.prices = vec![Price::deleting(When::Allowed, ids(&objects))];
    vec![Finding { outlook: Outlook::Stuck, ..finding }]
}

/// Garbage that another client changes before each DELETE arrives.
pub(super) fn after_conflicts(Undeleted { facts, sample, is_garbage, .. }: &Undeleted<'_>) -> Vec<Finding> {
    let mut findings = Vec::new();
    for object in sample.iter().filter(|_| *is_garbage) {
        let Some(event) = current_event(facts, object, "DeleteConflicts") else { continue };
        let policy = match policy_of_finalizers(|finalizer| object.has_finalizer(finalizer)) {
            // An owner in foreground deletion must also wait for the dependents of this object.
            Propagation::Background if event.text("message").contains("--cascade=foreground") => {
                Propagation::Foreground
            }
            policy => policy,
        };
        let mut finding = Finding::new(Cause::DeleteConflicts, vec![ObjectId::of(object)]);
        finding.quote([events::quote(event)]);
        finding.advise(Step::DeleteChanging(ObjectId::of(object), policy));
        findings.push(Finding { outlook: Outlook::Stuck, ..finding });
    }
    findings
}

/// The newest refusal, unless it comes from the policy that `protection` explains.
fn refusal<'a>(facts: &'a Facts, object: &Value) -> Option<&'a Value> {
    current_event(facts, object, "DeleteRefused").filter(|it| !it.text("message").contains(PROTECTION_POLICY))
}

/// The newest event of gc-daemon with this reason, if gc-daemon still repeats it.
fn current_event<'a>(facts: &'a Facts, object: &Value, reason: &str) -> Option<&'a Value> {
    let has_reason =
        |event: &&Value| event["reason"] == reason && events::source(event) == "garbage-collector-controller";
    let event = events::about(facts, &ObjectId::of(object)).into_iter().rfind(has_reason)?;
    (facts.since(events::last_s(event)) < CURRENT_S).then_some(event)
}
