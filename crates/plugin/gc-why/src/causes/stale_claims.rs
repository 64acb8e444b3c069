//! Claims that keep a StatefulSet from creating its pods.
//!
//! With `whenScaled: Delete`, a scale-down makes each pod the owner of its claims. The StatefulSet controller creates no
//! pod while its claim names an earlier pod. It reports no error, does not try again, and does not watch claims: it
//! continues when the StatefulSet or one of its pods changes, or at its resync after 12 to 24 hours.

use serde_json::Value;

use super::not_deleted;
use crate::command::Command;
use crate::context::Context;
use crate::facts::{Deletion, Missing};
use crate::finding::{Finding, Label, stuck_if};
use crate::json::Json;
use crate::object::ObjectId;
use crate::selector::as_parameter;
use crate::signs::events;

/// An annotation without a meaning. Changing it makes the controller look at a StatefulSet again, and restarts no pod.
pub const WAKE_ANNOTATION: &str = "kubectl-gc/wake";
/// The name of the cause in JSON.
pub(crate) const CAUSE: &str = "StaleClaim";

/// The name of the StatefulSet, if a claim and a pod are named as its controller names them: `TEMPLATE-SET-N` and `SET-N`.
pub fn stateful_set_of<'a>(claim: &str, pod: &'a str) -> Option<&'a str> {
    let (set, ordinal) = pod.rsplit_once('-')?;
    (ordinal.parse::<u32>().is_ok() && claim.strip_suffix(pod)?.ends_with('-')).then_some(set)
}

/// Whether a whole StatefulSet deletes the claims of the pods that a scale-down removes.
pub fn deletes_scaled_claims(set: &Value) -> bool {
    set.text("spec.persistentVolumeClaimRetentionPolicy.whenScaled") == "Delete" && !set.is_terminating()
}

/// The names of the pods that a whole StatefulSet should have, in the order in which it creates them.
pub fn desired_pods(set: &Value) -> impl Iterator<Item = String> {
    let start = set.number("spec.ordinals.start");
    (start..start.saturating_add(set.number("spec.replicas")))
        .map(|ordinal| format!("{}-{ordinal}", set.name()))
}

/// The claims that go if `set` is a StatefulSet and is scaled to zero. Those that are not read have no UID.
pub(super) fn claims_lost_at_zero(cx: Context<'_>, set: &Value) -> Vec<ObjectId> {
    let templates = set.items("spec.volumeClaimTemplates");
    let names = templates
        .iter()
        .flat_map(|template| desired_pods(set).map(|pod| format!("{}-{pod}", template.name())));
    let claims = names.map(|name| ObjectId::new("v1", "PersistentVolumeClaim", set.namespace(), &name, ""));
    claims
        .filter(|claim| deletes_scaled_claims(set) || cx.facts.read(claim).is_ok_and(Json::is_terminating))
        .collect()
}

/// Explains the pods that a StatefulSet cannot create, if `object` is that StatefulSet or one of its claims. The
/// finding is a cause if a pod is missing now, and otherwise a note.
pub(crate) fn explain(cx: Context<'_>, object: &Value) -> Option<Finding> {
    let id = ObjectId::of(object);
    if id.is("", "PersistentVolumeClaim") {
        let name = stateful_set_of(&id.name, owning_pod(object)?.text("name"))?;
        let set = cx.facts.get("statefulsets.apps", &id.namespace, name).ok()?;
        return (deletes_scaled_claims(set) && is_stale(cx, object)).then(|| blocked(cx, set))?;
    }
    if !id.is("apps", "StatefulSet") || !deletes_scaled_claims(object) {
        return None;
    }
    let blocked = blocked(cx, object);
    if blocked.as_ref().is_some_and(|finding| finding.cause == CAUSE) {
        return blocked;
    }
    overlooked(cx, object).or(blocked)
}

/// The reference of a claim to the pod of a StatefulSet.
fn owning_pod(claim: &Value) -> Option<&Value> {
    claim
        .items("metadata.ownerReferences")
        .iter()
        .find(|owner| owner["kind"] == "Pod" && stateful_set_of(claim.name(), owner.text("name")).is_some())
}

/// The controller does retry while a claim is terminating.
fn is_stale(cx: Context<'_>, claim: &Value) -> bool {
    let is_gone =
        |pod: &Value| cx.facts.get("pods", claim.namespace(), pod.text("name")) == Err(Missing::Absent);
    !claim.is_terminating() && owning_pod(claim).is_some_and(is_gone)
}

fn blocked(cx: Context<'_>, set: &Value) -> Option<Finding> {
    let claims = cx.facts.list("persistentvolumeclaims", set.namespace()).ok()?;
    let mut stale: Vec<(&Value, &str)> =
        claims.iter().filter_map(|claim| Some((claim, owning_pod(claim)?.text("name")))).collect();
    stale
        .retain(|(claim, pod)| stateful_set_of(claim.name(), pod) == Some(set.name()) && is_stale(cx, claim));
    let is_desired = |pod: &str| desired_pods(set).any(|desired| desired == pod);
    let is_missing = stale.iter().any(|(_, pod)| is_desired(pod));
    stale.retain(|(_, pod)| is_desired(pod) || !is_missing);
    stale.first()?;
    let claims: Vec<&Value> = stale.iter().map(|(claim, _)| *claim).collect();
    let ids: Vec<ObjectId> = claims.iter().map(|claim| ObjectId::of(claim)).collect();
    let pods: Vec<ObjectId> =
        stale.iter().map(|(_, pod)| ObjectId::new("v1", "Pod", set.namespace(), pod, "")).collect();
    let (name, pods) = (cx.name(set), cx.names(&pods, 0));
    let mut finding = match is_missing {
        true => Finding::new(CAUSE, format!("{name} cannot create {pods}"), ids.clone()),
        false => {
            Finding::new("Status", format!("If {name} is scaled up, it cannot create {pods}"), ids.clone())
        }
    };
    let reason = "with whenScaled: Delete, it creates no pod whose claim is still owned by an earlier pod";
    finding.row(Label::Reason, format!("{reason}: {}", cx.names(&ids, 0)));
    let obstacles = not_deleted::obstacles(cx, &ids, &claims, true);
    obstacles.iter().for_each(|obstacle| finding.row(Label::Status, &obstacle.title));
    finding.outlook = stuck_if(!obstacles.is_empty());
    for (id, (_, pod)) in ids.iter().zip(&stale) {
        let release = Command::on("gc release", id).word("--owner").word(&format!("pod/{pod}"));
        finding.step(Label::Fix, "to start the pods with their data, release the claims", release);
    }
    let text = "or, to start them without their data, let the claims be deleted; when they are gone, make the \
                controller look again";
    finding.step(Label::Fix, text, wake(set));
    finding.leads_to(
        "if the claims are deleted",
        Deletion::Objects { objects: ids.clone(), unprotected: ids },
        "",
    );
    Some(finding)
}

/// Finds a pod that nothing blocks any more, and that the controller has not tried to create.
fn overlooked(cx: Context<'_>, set: &Value) -> Option<Finding> {
    let id = ObjectId::of(set);
    let has_failed = events::about(cx.facts, &id).last().is_some_and(|event| events::is_warning(event));
    if has_failed || set.number("spec.replicas") <= set.number("status.replicas") {
        return None;
    }
    let labels = as_parameter(set.at("spec.selector.matchLabels"));
    let pods = cx.facts.select("pods", &id.namespace, &labels, "").ok()?;
    let find = |name: &str| pods.iter().find(|pod| pod.name() == name);
    let lets_next_start = |pod: &Value| {
        set.text("spec.podManagementPolicy") == "Parallel"
            || (pod.condition("Ready")["status"] == "True" && !pod.is_terminating())
    };
    let next = desired_pods(set).find(|name| !find(name).is_some_and(lets_next_start))?;
    if find(&next).is_some() {
        return None;
    }
    let mut finding = Finding::new(CAUSE, format!("{} has not created pod/{next}", cx.name(set)), vec![id]);
    let reason = "if the pod had to wait for a claim of an earlier pod, the controller does not notice that this claim \
                  was released or deleted";
    finding.row(Label::Reason, reason);
    finding.step(Label::Fix, "make the controller look again, which restarts no pod", wake(set));
    Some(finding)
}

fn wake(set: &Value) -> Command {
    let annotation = format!("{WAKE_ANNOTATION}={}", set.text("metadata.resourceVersion"));
    Command::on("annotate --overwrite", &ObjectId::of(set)).word(&annotation)
}
