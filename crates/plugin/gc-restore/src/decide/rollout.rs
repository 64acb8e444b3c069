//! Brings a workload back in the middle of its rollout, and leaves the pods to its controller.
//!
//! A StatefulSet or DaemonSet takes up to three writes:
//!
//! 1. It is created with its earlier template, and a StatefulSet with only the replicas that ran that.
//! 2. When the controller has acted on that, it gets the saved template and replicas, with a strategy that replaces no
//!    old pod.
//! 3. When the old pods are ready, it gets the saved strategy. Earlier, the controller would replace them all at once.

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::{Value, json};

use crate::decide::findings::{Failure, ObjectFinding, Wait};
use crate::decide::write::Method;
use crate::decide::{Action, Decision, Next};
use crate::key::{Key, STATEFUL_SET};
use crate::live::cluster::{Live, Seen};
use crate::live::view::View;
use crate::object::{contains, is_same, merge_patch, patch_for, set};
use crate::saved::archive::Item;
use crate::saved::claims::own_claims;
use crate::saved::order::Order;
use crate::saved::postponed::{self, POSTPONED, on_delete};
use crate::saved::rollouts::{
    Rollout, has_outdated_pods, is_ready, partition, pods_of, replicas, template_of,
};

/// The pods on which the next write for an item depends.
pub(crate) fn to_read(order: &Order, live: &Live, index: usize, item: &Item) -> Vec<Key> {
    let is_postponed = live.object(&item.key).and_then(postponed::fields).is_some();
    let is_concerned =
        item.key.kind() == STATEFUL_SET && (is_postponed || order.rollouts.of(index).is_some());
    if is_concerned { pods_of(&item.key, &item.object).collect() } else { Vec::new() }
}

/// A member can start pods, so it is created only when nothing else keeps its workload from being created.
pub(crate) fn hold_members(view: &View<'_>, decisions: &mut [Decision<'_>]) {
    let rollouts = &view.order.rollouts;
    for (member, index) in rollouts.members() {
        if decisions[member].action != Action::Create || view.is_settled(index) {
            continue;
        }
        let workload = &mut decisions[index];
        let is_other = |needed: &usize| rollouts.started_by(*needed) != index;
        if workload.action != Action::Create || workload.wait.is_some() || workload.needs.iter().any(is_other)
        {
            // The first need is named as the cause of a timeout.
            workload.needs.sort_by_key(|needed| !is_other(needed));
            decisions[member].needs.push(index);
            decisions[member].next = None;
        }
    }
}

/// How a missing workload is created.
pub(crate) enum Start<'a> {
    AsSaved,
    Earlier {
        template: &'a Value,
        replicas: i64,
    },
    /// As saved, although some pods then start on a later revision than they ran.
    Upgraded,
}

pub(crate) fn start<'a>(view: &View<'a>, index: usize) -> Start<'a> {
    let item = &view.archive.items[index];
    let Some(rollout) = view.order.rollouts.of(index) else { return Start::AsSaved };
    let pods = to_read(view.order, view.live, index, item);
    match rollout {
        Rollout::ByReplicaSets => Start::AsSaved,
        Rollout::ByTemplate { template, old } => {
            // The StatefulSet adopts a pod that has outlived it. With fewer replicas, it would delete that pod.
            let others = pods.get(usize::try_from(*old).unwrap_or(0)..).unwrap_or_default();
            let is_gone =
                |pod: &Key| view.is_going(pod) || matches!(view.live.get(pod), Seen::Absent | Seen::Unserved);
            if others.iter().all(is_gone) {
                Start::Earlier { template, replicas: *old }
            } else if all_stay(view, others) {
                Start::Earlier { template, replicas: replicas(&item.object) }
            } else {
                Start::Upgraded
            }
        }
        Rollout::Inexact if all_stay(view, &pods) && partition(&item.object) == 0 => Start::AsSaved,
        Rollout::Inexact => Start::Upgraded,
    }
}

fn all_stay(view: &View<'_>, pods: &[Key]) -> bool {
    !pods.is_empty() && pods.iter().all(|pod| view.staying(pod).is_some())
}

/// A later revision can upgrade a disk for good, so a workload with claims starts on it only if the user has named it.
pub(super) fn may_be_upgraded(view: &View<'_>, item: &Item) -> bool {
    let has_claims = !item.object.items("spec.volumeClaimTemplates").is_empty()
        || !own_claims(view.archive, item).is_empty();
    !has_claims || view.archive.named.contains(&item.key)
}

/// Whether somebody else has made a workload again that was in a rollout, and none of its pods is on an earlier revision.
pub(super) fn was_upgraded(view: &View<'_>, item: &Item, live: &Value) -> bool {
    let was_in_rollout = view.archive.find(&item.key).and_then(|it| view.order.rollouts.of(it)).is_some();
    let is_new = live["status"]["observedGeneration"].is_null();
    was_in_rollout
        && has_outdated_pods(&item.object)
        && !is_same(&item.object, live)
        && contains(&live["spec"]["template"], &item.object["spec"]["template"])
        && !has_outdated_pods(live)
        && (is_new || is_observed(live))
}

/// Whether the status is about the present `spec`.
fn is_observed(live: &Value) -> bool {
    live.number("status.observedGeneration") >= live.number("metadata.generation").max(1)
}

/// The second or third write. `None` if nothing is postponed.
pub(super) fn resume<'a>(view: &View<'_>, item: &Item, live: &Value) -> Option<Decision<'a>> {
    let has_first_template = postponed::fields(live)?.contains_key("template");
    let saved = postponed::resumed(live);
    let mut decision = Decision::because(Action::Update, ObjectFinding::Continued);
    let has_all_pods =
        live.number("status.currentNumberScheduled") >= live.number("status.desiredNumberScheduled");
    if !is_observed(live) || has_first_template && !has_all_pods {
        decision.wait = Some(Wait::FirstRevision.into());
        return Some(decision);
    }
    let mut spec = live["spec"].clone();
    let mut later = Value::Null;
    let holding = holding_strategy(view, item, live);
    let is_held = !has_first_template && contains(&spec["updateStrategy"], &holding);
    // A sync between two steps can have started the latest revision.
    decision.findings.extend((!is_held && was_upgraded(view, item, live)).then_some(ObjectFinding::Upgraded));
    if has_first_template {
        if !has_saved_template(view, item, live, &saved) {
            return Some(Decision::failed(Failure::TemplateChanged(item.key.clone())));
        }
        spec = saved["spec"].clone();
        // Fewer replicas could delete claims.
        if replicas(live) > replicas(&saved) {
            set(&mut spec, &["replicas"], replicas(live));
        }
        if !holds_as_much(&saved, &holding) {
            later = json!({"updateStrategy": spec["updateStrategy"]}).to_string().into();
            set(&mut spec, &["updateStrategy"], holding);
        }
    } else if is_held {
        // A strategy that somebody else has set stays, and the review names it.
        set(&mut spec, &["updateStrategy"], saved["spec"]["updateStrategy"].clone());
        if !are_old_pods_ready(view, item, live, &saved) {
            let strategy = merge_patch(&live["spec"], &spec);
            let patch = json!({"metadata": {"annotations": {POSTPONED: null}}, "spec": strategy});
            decision.wait =
                Some(Wait::OldPods { workload: item.key.clone(), patch: patch.to_string() }.into());
            return Some(decision);
        }
    }
    let mut patch = patch_for(live);
    set(&mut patch, &["metadata", "annotations", POSTPONED], later);
    set(&mut patch, &["spec"], merge_patch(&live["spec"], &spec));
    decision.next = Some(Next::Patch(Method::Patch, patch));
    Some(decision)
}

/// Whether the live template is one that the saved workload has had. The API server can add defaults.
fn has_saved_template(view: &View<'_>, item: &Item, live: &Value, saved: &Value) -> bool {
    let members = view.archive.items.iter().filter(|member| member.controller() == Some(&item.key));
    let earlier = members.filter_map(|member| template_of(&member.object));
    let mut templates = earlier.chain([saved["spec"]["template"].clone()]);
    templates.any(|template| contains(&live["spec"]["template"], &template))
}

/// The strategy with which the controller makes the old pods from the first template, and replaces none.
fn holding_strategy(view: &View<'_>, item: &Item, live: &Value) -> Value {
    if item.key.kind() != STATEFUL_SET {
        return on_delete();
    }
    let old = match view.archive.find(&item.key).and_then(|index| view.order.rollouts.of(index)) {
        Some(Rollout::ByTemplate { old, .. }) => *old,
        _ => replicas(live),
    };
    json!({"type": "RollingUpdate", "rollingUpdate": {"partition": old}})
}

fn holds_as_much(saved: &Value, holding: &Value) -> bool {
    match holding["rollingUpdate"]["partition"].as_i64() {
        Some(old) => partition(saved) >= old,
        None => saved.text("spec.updateStrategy.type") == "OnDelete",
    }
}

fn are_old_pods_ready(view: &View<'_>, item: &Item, live: &Value, saved: &Value) -> bool {
    if item.key.kind() != STATEFUL_SET {
        return live.number("status.numberAvailable") >= live.number("status.desiredNumberScheduled");
    }
    let ready_s = live.number("spec.minReadySeconds");
    let now_s = view.options.now_s.saturating_add_unsigned(view.live.elapsed.as_secs());
    let is_safe = |pod: &Value| {
        let since_s = pod.condition("Ready").time_s("lastTransitionTime").unwrap_or(0);
        let is_available = is_ready(pod) && (ready_s == 0 || since_s.saturating_add(ready_s) < now_s);
        is_available || saved.text("spec.updateStrategy.type") == "OnDelete"
    };
    let unprotected = partition(saved)..partition(live);
    let mut pods = (0..).zip(pods_of(&item.key, live)).filter(|(position, _)| unprotected.contains(position));
    pods.all(|(_, pod)| view.staying(&pod).is_some_and(is_safe))
}
