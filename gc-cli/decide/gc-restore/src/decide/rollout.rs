//! Brings back a workload that was in a rollout, and leaves the pods to its controller.
//!
//! The restore writes no strategy that the saved workload lacks, and waits for no pod to start. Otherwise an interrupted
//! command would leave a setting that holds up the user's next rollout.

use gc_api::json::Json;
use serde_json::Value;

use crate::decide::findings::{Failure, ObjectFinding, Wait};
use crate::decide::write::Method;
use crate::decide::{Action, Decision, Next};
use crate::key::{Key, REVISION, STATEFUL_SET};
use crate::live::cluster::Seen;
use crate::live::view::View;
use crate::object::{contains, is_same, merge_patch, patch_for, set};
use crate::saved::archive::Item;
use crate::saved::claims::has_claims;
use crate::saved::order::Order;
use crate::saved::postponed::{self, POSTPONED};
use crate::saved::rollouts::{Rollout, counts_outdated_pods, partition, pods_of, replicas};

/// The pods on which the creation of an item depends.
pub(crate) fn to_read(order: &Order, index: usize, item: &Item) -> Vec<Key> {
    let is_concerned = item.key.kind() == STATEFUL_SET && order.rollouts.of(index).is_some();
    if is_concerned { pods_of(&item.key, &item.object).collect() } else { Vec::new() }
}

/// How a missing workload is created.
enum Start<'a> {
    AsSaved,
    /// With this earlier template, until the second write.
    HeldByStrategy(&'a Value),
    /// With this earlier template, for good.
    RolledBack(&'a Value),
    /// As saved, although some pods then start on a later revision than they ran.
    Upgraded,
    /// Not before it is known whether this pod outlives the deleted StatefulSet.
    After(Key),
}

fn start<'a>(view: &View<'a>, index: usize) -> Start<'a> {
    let item = &view.archive.items[index];
    let Some(rollout) = view.order.rollouts.of(index) else { return Start::AsSaved };
    let pods = to_read(view.order, index, item);
    let is_undecided = |pod: &&Key| match view.live.get(pod) {
        Seen::Unknown(error) => error.is_temporary(),
        _ => view.is_at_risk(pod) && !view.is_going(pod),
    };
    if let Some(pod) = pods.iter().find(is_undecided) {
        return Start::After(pod.clone());
    }
    // The StatefulSet adopts the pods that have outlived it, and their rollout goes on.
    let all_stay = !pods.is_empty() && pods.iter().all(|pod| view.staying(pod).is_some());
    if all_stay && partition(&item.object) == 0 {
        return Start::AsSaved;
    }
    let is_gone =
        |pod: &Key| view.is_going(pod) || matches!(view.live.get(pod), Seen::Absent | Seen::Unserved);
    match rollout {
        Rollout::ByReplicaSets => Start::AsSaved,
        // With 0 replicas, the StatefulSet would delete a pod that it adopts, and with `whenScaled: Delete` its PVCs.
        Rollout::HeldByStrategy(template) if pods.iter().all(is_gone) => Start::HeldByStrategy(template),
        Rollout::RolledBack(template) => Start::RolledBack(template),
        Rollout::HeldByStrategy(_) | Rollout::Inexact => Start::Upgraded,
    }
}

/// The decision with which the creation of an item begins.
pub(super) fn decide_creation<'a>(view: &View<'a>, index: usize) -> Decision<'a> {
    let item = &view.archive.items[index];
    match start(view, index) {
        Start::AsSaved | Start::HeldByStrategy(_) => Decision::new(Action::Create),
        Start::RolledBack(_) => Decision::because(Action::Create, ObjectFinding::RolledBack),
        // A later revision can upgrade a disk for good, so it takes a user who has named the workload.
        Start::Upgraded if has_claims(view.archive, item) && !view.archive.named.contains(&item.key) => {
            Decision::failed(Failure::WouldUpgrade(item.key.clone()))
        }
        Start::Upgraded => Decision::because(Action::Create, ObjectFinding::RevisionsMissing),
        Start::After(pod) => {
            let wait = match view.live.get(&pod) {
                Seen::Unknown(error) => Wait::Unreadable(Some(pod), error.clone()),
                _ => Wait::OldPod(pod),
            };
            Decision { wait: Some(wait.into()), ..Decision::new(Action::Create) }
        }
    }
}

/// Changes the `body` that creates a workload in a rollout, or one of its ReplicaSets.
pub(super) fn adjust_body(view: &View<'_>, index: usize, body: &mut Value) {
    match start(view, index) {
        Start::HeldByStrategy(template) => postponed::begin_with(body, template),
        Start::RolledBack(template) => set(body, &["spec", "template"], template.clone()),
        Start::AsSaved | Start::Upgraded | Start::After(_) => {}
    }
    if body.number("spec.replicas") > 0 && is_only_history(view, index) {
        set(body, &["spec", "replicas"], 0);
    }
}

/// Whether a revision must start no pod, because its workload is rolled back, or has ready pods without it.
fn is_only_history(view: &View<'_>, revision: usize) -> bool {
    let Some(workload) = view.order.rollouts.workload_of(revision) else { return false };
    match view.order.rollouts.of(workload) {
        Some(Rollout::ByReplicaSets) => {
            let live = view.staying(&view.archive.items[workload].key);
            live.is_some_and(|live| live["spec"]["paused"] != true && live.number("status.readyReplicas") > 0)
        }
        Some(_) => true,
        None => false,
    }
}

/// The earlier template, if a restore has given it to this `live` workload for good.
pub(super) fn rolled_back_template<'a>(view: &View<'a>, item: &Item, live: &Value) -> Option<&'a Value> {
    let Rollout::RolledBack(template) = rollout_of(view, item)? else { return None };
    let has_template = contains(&live["spec"]["template"], template)
        && !contains(&live["spec"]["template"], &item.object["spec"]["template"]);
    (has_template && !is_same(&item.object, live)).then_some(template)
}

/// Whether somebody else has made a workload again that was in a rollout, and none of its pods is on an earlier revision.
pub(super) fn was_upgraded(view: &View<'_>, item: &Item, live: &Value) -> bool {
    // The restore can still give a Deployment its ReplicaSets.
    let was_in_rollout = !matches!(rollout_of(view, item), None | Some(Rollout::ByReplicaSets));
    let is_new = live["status"]["observedGeneration"].is_null();
    let has_one_revision =
        !counts_outdated_pods(live) && live["status"]["currentRevision"] == live["status"]["updateRevision"];
    was_in_rollout
        && counts_outdated_pods(&item.object)
        && !is_same(&item.object, live)
        && contains(&live["spec"]["template"], &item.object["spec"]["template"])
        && has_one_revision
        && (is_new || is_observed(live))
}

fn rollout_of<'a>(view: &View<'a>, item: &Item) -> Option<&'a Rollout> {
    view.order.rollouts.of(view.archive.find(&item.key)?)
}

/// Whether the status is about the present `spec`.
fn is_observed(live: &Value) -> bool {
    live.number("status.observedGeneration") >= live.number("metadata.generation").max(1)
}

/// Gives a ControllerRevision its saved number, if the controller has created it first. The controller begins with 1, so
/// `kubectl rollout undo` would take an older revision for the previous one.
pub(super) fn renumber<'a>(view: &View<'_>, item: &Item, live: &Value) -> Option<Decision<'a>> {
    let number = item.object.number("revision");
    if item.key.kind() != REVISION
        || live.number("revision") >= number
        || view.live.refused.contains_key(&item.key)
    {
        return None;
    }
    let mut patch = patch_for(live);
    set(&mut patch, &["revision"], number);
    let decision = Decision::because(Action::Update, ObjectFinding::Renumbered);
    Some(Decision { next: Some(Next::Patch(Method::Patch, patch)), ..decision })
}

/// The second write, which gives a workload its postponed fields. `None` if it has none.
pub(super) fn resume<'a>(view: &View<'_>, item: &Item, live: &Value) -> Option<Decision<'a>> {
    let mut fields = postponed::fields(live)?;
    let mut decision = Decision::because(Action::Update, ObjectFinding::Continued);
    if fields.contains_key("template") {
        // The controller of a DaemonSet creates at most 250 pods at a time.
        let has_all_pods =
            live.number("status.currentNumberScheduled") >= live.number("status.desiredNumberScheduled");
        if !is_observed(live) || !has_all_pods {
            decision.wait = Some(Wait::FirstRevision.into());
            return Some(decision);
        }
        // A template that the user has applied meanwhile stays, and the review names it.
        if live.number("metadata.generation") > 1 && !view.has_saved_template(item, live) {
            fields.remove("template");
        }
    }
    if was_upgraded(view, item, live) {
        // A sync between the two writes has started the latest revision.
        decision.findings.push(ObjectFinding::Upgraded);
    } else if !matches!(rollout_of(view, item), Some(Rollout::HeldByStrategy(_))) {
        decision.findings.push(ObjectFinding::RolloutResumed);
    }

    let mut spec = live["spec"].clone();
    for (field, value) in fields {
        set(&mut spec, &[&field], value);
    }
    // Fewer replicas could delete PVCs.
    if replicas(live) > spec["replicas"].as_i64().unwrap_or(1) {
        set(&mut spec, &["replicas"], replicas(live));
    }
    let mut patch = patch_for(live);
    set(&mut patch, &["metadata", "annotations", POSTPONED], Value::Null);
    set(&mut patch, &["spec"], merge_patch(&live["spec"], &spec));
    decision.next = Some(Next::Patch(Method::Patch, patch));
    Some(decision)
}
