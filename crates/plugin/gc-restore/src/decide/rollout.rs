//! Brings a workload back in the middle of its rollout. Its members come first, and its controller adopts them.

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::Value;

use crate::decide::findings::{ObjectFinding, Wait};
use crate::decide::write::Method;
use crate::decide::{Action, Decision, Next};
use crate::key::{DAEMON_SET, Key};
use crate::live::view::View;
use crate::object::{merge_patch, patch_for, set};
use crate::saved::rollouts::{self, POSTPONED};

/// A member starts pods, so it is created only when nothing else keeps its workload from being created.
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

/// The outdated pods of a DaemonSet that were ready get time to start before it is created.
pub(super) fn starting_daemon(view: &View<'_>, index: usize) -> Option<Wait> {
    if view.archive.items[index].key.kind() != DAEMON_SET {
        return None;
    }
    starting_pod(view, index).map(Wait::OldPod)
}

/// An outdated pod that was ready, and is not available yet. The controller would replace all such pods at once, which
/// would finish a stalled rollout.
fn starting_pod(view: &View<'_>, index: usize) -> Option<Key> {
    let set = &view.archive.items[index];
    if !rollouts::replaces_unavailable_pods(set) {
        return None;
    }
    let ready_s = set.object["spec"]["minReadySeconds"].as_i64().unwrap_or(0);
    let now_s = view.options.now_s.saturating_add_unsigned(view.live.elapsed.as_secs());
    let is_available = |pod: &Value| {
        let since_s = pod.condition("Ready").time_s("lastTransitionTime").unwrap_or(0);
        is_ready(pod) && (ready_s == 0 || since_s.saturating_add(ready_s) < now_s)
    };
    let pods = view.order.rollouts.members_of(index).map(|member| &view.archive.items[member]);
    let mut old = pods.filter(|pod| is_ready(&pod.object) && rollouts::is_due_for_update(pod, set));
    let starting = old.find(|pod| view.staying(&pod.key).is_some_and(|live| !is_available(live)))?;
    Some(starting.key.clone())
}

fn is_ready(pod: &Value) -> bool {
    pod.condition("Ready")["status"] == "True"
}

/// Gives a StatefulSet its saved template, once the controller has recorded the first one, and would leave the old pods
/// alone. `None` if it has that template.
pub(super) fn resume<'a>(view: &View<'_>, key: &Key, live: &Value) -> Option<Decision<'a>> {
    let resumed = rollouts::resumed(live)?;
    let mut decision = Decision::because(Action::Update, ObjectFinding::Continued);
    if live.text("status.currentRevision").is_empty() {
        decision.wait = Some(Wait::FirstRevision.into());
        return Some(decision);
    }
    if let Some(pod) = view.archive.find(key).and_then(|index| starting_pod(view, index)) {
        decision.wait = Some(Wait::OldReplica(pod).into());
        return Some(decision);
    }
    let mut patch = patch_for(live);
    set(&mut patch, &["metadata", "annotations", POSTPONED], Value::Null);
    // What somebody has changed meanwhile stays, and the review names the difference.
    let untouched = [
        ("template", live["metadata"]["generation"] == 1),
        ("updateStrategy", live.text("spec.updateStrategy.type") == "OnDelete"),
    ];
    for (field, _) in untouched.into_iter().filter(|(_, is_untouched)| *is_untouched) {
        set(&mut patch, &["spec", field], merge_patch(&live["spec"][field], &resumed["spec"][field]));
    }
    decision.next = Some(Next::Patch(Method::Patch, patch));
    Some(decision)
}
