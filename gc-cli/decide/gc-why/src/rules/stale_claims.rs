//! Claims that keep a StatefulSet from creating its pods.
//!
//! With `whenScaled: Delete`, a scale-down makes each pod the owner of its claims. The StatefulSet controller creates no
//! pod while its claim names an earlier pod. It reports no error, does not try again, and does not watch claims: it
//! continues when the StatefulSet or one of its pods changes, or at its resync after 12 to 24 hours.

use gc_api::json::Json;
use gc_api::stateful_set::{deletes_scaled_claims, desired_pods, stateful_set_of};
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use super::{hold, protection, webhooks};
use crate::case::{Living, Undeleted};
use crate::facts::{Facts, Missing};
use crate::finding::{Cause, Evidence, Finding, Step, ids, stuck_if};
use crate::selector::as_parameter;
use crate::signs::events;

/// The claims that go if `set` is a StatefulSet and is scaled to zero. Those that are not read have no UID.
pub(super) fn claims_lost_at_zero(facts: &Facts, set: &Value) -> Vec<ObjectId> {
    let templates = set.items("spec.volumeClaimTemplates");
    let names = templates
        .iter()
        .flat_map(|template| desired_pods(set).map(|pod| format!("{}-{pod}", template.name())));
    let claims = names.map(|name| ObjectId::new("v1", "PersistentVolumeClaim", set.namespace(), &name, ""));
    claims
        .filter(|claim| deletes_scaled_claims(set) || facts.read(claim).is_ok_and(Value::is_terminating))
        .collect()
}

/// The pods that a StatefulSet cannot create, if the object is that StatefulSet or one of its claims. The finding is a
/// cause if a pod is missing now, and otherwise a note.
pub(super) fn missing_pods(Living { facts, object, is_doomed, .. }: &Living<'_>) -> Vec<Finding> {
    Vec::from_iter(explain(facts, object).filter(|_| !is_doomed))
}

fn explain(facts: &Facts, object: &Value) -> Option<Finding> {
    let id = ObjectId::of(object);
    if id.is("", "PersistentVolumeClaim") {
        let name = stateful_set_of(&id.name, owning_pod(object)?.text("name"))?;
        let set = facts.get("statefulsets.apps", &id.namespace, name).ok()?;
        return (deletes_scaled_claims(set) && is_stale(facts, object)).then(|| blocked(facts, set))?;
    }
    if !id.is("apps", "StatefulSet") || !deletes_scaled_claims(object) {
        return None;
    }
    let blocked = blocked(facts, object);
    if blocked.as_ref().is_some_and(|finding| !finding.cause.is_note()) {
        return blocked;
    }
    overlooked(facts, object).or(blocked)
}

/// The reference of a claim to the pod of a StatefulSet.
fn owning_pod(claim: &Value) -> Option<&Value> {
    claim
        .owners()
        .iter()
        .find(|owner| owner["kind"] == "Pod" && stateful_set_of(claim.name(), owner.text("name")).is_some())
}

/// The controller does retry while a claim is terminating.
fn is_stale(facts: &Facts, claim: &Value) -> bool {
    let is_gone =
        |pod: &Value| facts.get("pods", claim.namespace(), pod.text("name")) == Err(Missing::Absent);
    !claim.is_terminating() && owning_pod(claim).is_some_and(is_gone)
}

fn blocked(facts: &Facts, set: &Value) -> Option<Finding> {
    let claims = facts.list("persistentvolumeclaims", set.namespace()).ok()?;
    let mut stale: Vec<(&Value, &str)> =
        claims.iter().filter_map(|claim| Some((claim, owning_pod(claim)?.text("name")))).collect();
    stale.retain(|(claim, pod)| {
        stateful_set_of(claim.name(), pod) == Some(set.name()) && is_stale(facts, claim)
    });
    let is_desired = |pod: &str| desired_pods(set).any(|desired| desired == pod);
    let is_missing = stale.iter().any(|(_, pod)| is_desired(pod));
    stale.retain(|(_, pod)| is_desired(pod) || !is_missing);
    stale.first()?;
    let claims: Vec<&Value> = stale.iter().map(|(claim, _)| *claim).collect();
    let ids = ids(&claims);
    let pods: Vec<ObjectId> =
        stale.iter().map(|(_, pod)| ObjectId::new("v1", "Pod", set.namespace(), pod, "")).collect();
    let mut finding =
        Finding::new(Cause::StaleClaims { set: ObjectId::of(set), pods, is_now: is_missing }, ids.clone());
    finding.note(Evidence::OwnedByEarlierPod(ids.clone()));
    for (claim, (_, pod)) in ids.iter().zip(&stale) {
        finding.advise(Step::ReleaseClaim { claim: claim.clone(), pod: (*pod).into() });
    }
    let undeleted = Undeleted { facts, objects: &ids, sample: &claims, is_garbage: true };
    let checks = [hold::held, protection::by_own_label, protection::by_volume, webhooks::refused_delete];
    let obstacles: Vec<Finding> = checks.iter().flat_map(|check| check(&undeleted)).collect();
    finding.outlook = stuck_if(!obstacles.is_empty());
    for obstacle in obstacles {
        for step in obstacle.steps {
            if let Step::ConfirmHeld(hold, price) = step {
                finding.advise(Step::ConfirmClaims(hold, price));
            }
        }
        finding.note(Evidence::Obstacle(obstacle.cause, obstacle.objects));
    }
    finding.advise(wake(set, true));
    Some(finding)
}

/// Finds a pod that nothing blocks any more, and that the controller has not tried to create.
fn overlooked(facts: &Facts, set: &Value) -> Option<Finding> {
    let id = ObjectId::of(set);
    let has_failed = events::about(facts, &id).last().is_some_and(|event| events::is_warning(event));
    if has_failed || set.number("spec.replicas") <= set.number("status.replicas") {
        return None;
    }
    let labels = as_parameter(set.at("spec.selector.matchLabels"));
    let pods = facts.select("pods", &id.namespace, &labels, "").ok()?;
    let find = |name: &str| pods.iter().find(|pod| pod.name() == name);
    let lets_next_start = |pod: &Value| {
        set.text("spec.podManagementPolicy") == "Parallel"
            || (pod.condition("Ready")["status"] == "True" && !pod.is_terminating())
    };
    let next = desired_pods(set).find(|name| !find(name).is_some_and(lets_next_start))?;
    if find(&next).is_some() {
        return None;
    }
    let mut finding = Finding::new(Cause::OverlookedPod(next), vec![id]);
    finding.note(Evidence::ClaimsNotWatched);
    finding.advise(wake(set, false));
    Some(finding)
}

fn wake(set: &Value, after_deletion: bool) -> Step {
    Step::Wake { set: ObjectId::of(set), version: set.resource_version().into(), after_deletion }
}
