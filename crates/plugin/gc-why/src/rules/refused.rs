//! Garbage that gc-daemon may not delete. It reports the API server's answer in an event. A dry run by the user would
//! not show this, because a policy or a role can treat gc-daemon differently.

use gc_core::explain::Outlook;
use serde_json::Value;

use super::admission;
use crate::case::Undeleted;
use crate::facts::Facts;
use crate::finding::{Cause, Finding, Price, Step, When, ids};
use crate::json::Json;
use crate::marks::PROTECTION_POLICY;
use crate::object::ObjectId;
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

/// The newest refusal, unless it comes from the policy that `protection` explains.
fn refusal<'a>(facts: &'a Facts, object: &Value) -> Option<&'a Value> {
    let is_refusal = |event: &&Value| {
        event["reason"] == "DeleteRefused" && events::source(event) == "garbage-collector-controller"
    };
    let event = events::about(facts, &ObjectId::of(object)).into_iter().rfind(is_refusal)?;
    (facts.since(events::last_s(event)) < CURRENT_S && !event.text("message").contains(PROTECTION_POLICY))
        .then_some(event)
}
