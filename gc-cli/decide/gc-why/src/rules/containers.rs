//! Terminating pods, which only their kubelet removes.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use serde_json::Value;

use super::pod::{SILENT_S, advise_on_node, has_stopped, is_shut_down, kubelet, lost_node};
use super::{in_use, webhooks};
use crate::Outlook;
use crate::case::End;
use crate::facts::{Facts, Group, Reason};
use crate::finding::{Cause, Containers, Evidence, Finding, Kubelet, Operation, Step, ids, stuck_if};
use crate::signs::message::{Weight, heaviest};
use crate::time::{LASTING_S, STALLED_S};

pub(super) fn not_stopped(end: &End<'_>) -> Vec<Finding> {
    if end.group.reason != Reason::Containers {
        return Vec::new();
    }
    let mut rest = end.group.clone();
    for pod in end.sample.iter().filter(|pod| !in_use::awaited_claims(end.facts, pod).is_empty()) {
        rest.objects.retain(|it| *it != ObjectId::of(pod));
        rest.count = rest.count.saturating_sub(1);
    }
    if rest.objects.is_empty() { Vec::new() } else { explain(end.facts, &rest) }
}

/// Controllers keep their finalizer on a pod until its containers have stopped.
pub(super) fn on_lost_node(end: &End<'_>) -> Vec<Finding> {
    let is_running = |it: &&&Value| {
        it["kind"] == "Pod" && !has_stopped(it) && !is_shut_down(it) && lost_node(end.facts, it).is_some()
    };
    let lost = ids(end
        .sample
        .iter()
        .filter(|_| matches!(end.group.reason, Reason::Finalizer(_)))
        .filter(is_running));
    if lost.is_empty() { Vec::new() } else { explain(end.facts, &end.group.part(lost)) }
}

fn explain(facts: &Facts, group: &Group) -> Vec<Finding> {
    let sample = facts.sample(group);
    let have_stopped = !sample.is_empty() && sample.iter().all(|it| has_stopped(it) || have_exited(it));
    let mut finding = Finding::of_group(facts, Cause::Containers { have_stopped }, group);
    // The kubelet ends a pod with a second DELETE.
    let refused = webhooks::with_broken_webhook(facts, &sample, Operation::Delete);
    if let Some(refused) = refused.clone().filter(|_| have_stopped) {
        return vec![Finding { holds: finding.holds, since_s: finding.since_s, ..refused }];
    }
    finding.quote_signs(facts, &sample);
    let lost = sample.iter().find(|it| lost_node(facts, it).is_some());
    let Some(pod) = lost.or(sample.iter().min_by_key(|it| it.grace_end_s())) else {
        return vec![finding];
    };
    let (node, state) = (pod.text("spec.nodeName"), kubelet(facts, pod));
    finding.note(Evidence::Kubelet { node: node.into(), state });
    let end_s = pod.grace_end_s().unwrap_or(facts.now_s());
    finding.outlook = match state {
        Kubelet::Lost(lost) => {
            advise_on_node(&mut finding, node, lost);
            Outlook::Stuck
        }
        Kubelet::Restarting => {
            finding.advise(Step::BringNodeBack(node.into()));
            Outlook::Unknown
        }
        _ if facts.now_s() < end_s && !have_stopped => in_grace_period(facts, &mut finding, pod, end_s),
        _ => overdue(facts, &mut finding, pod, state, have_stopped),
    };
    let is_impatient =
        finding.steps.iter().any(|it| matches!(it, Step::EndPreStop { .. } | Step::KillContainers(_)));
    let may_force = is_impatient || finding.outlook == Outlook::Stuck || LASTING_S <= facts.since(end_s);
    if may_force {
        let containers = match (have_stopped && lost.is_none(), is_impatient) {
            (true, _) => Containers::Stopped,
            (false, true) => Containers::Running,
            (false, false) => Containers::Unknown,
        };
        let has_finalizers = pod.finalizers().next().is_some();
        finding.advise(Step::Force { pod: ObjectId::of(pod), has_finalizers, containers });
    }
    if may_force || SILENT_S <= facts.since(end_s) {
        finding.note(Evidence::IfForced { has_stopped: have_stopped });
    }
    refused.into_iter().chain([finding]).collect()
}

/// The phase can lag behind the containers.
fn have_exited(pod: &Value) -> bool {
    let statuses = pod.items("status.containerStatuses");
    !statuses.is_empty() && statuses.iter().all(|it| it.at("state.terminated").is_object())
}

/// The first container that has a preStop hook, and has not exited.
fn hooked_container(pod: &Value) -> Option<&str> {
    let has_exited = |name: &&str| {
        pod.items("status.containerStatuses")
            .iter()
            .any(|it| it["name"] == *name && it.at("state.terminated").is_object())
    };
    let hooked = pod.items("spec.containers").iter().filter(|it| it.at("lifecycle.preStop").is_object());
    hooked.map(|it| it.text("name")).find(|it| !has_exited(it))
}

/// Does not advise a shorter grace period, because the kubelet ignores it while a preStop hook runs.
fn in_grace_period(facts: &Facts, finding: &mut Finding, pod: &Value, end_s: i64) -> Outlook {
    /// The default grace period, in which nearly all programs stop.
    const USUAL_S: i64 = 30;
    let hooked = hooked_container(pod).filter(|_| facts.is_older(pod.deleted_s(), USUAL_S));
    // Databases ask for days, and then wait for something that may never happen.
    let is_long = facts.is_older(pod.deleted_s(), if hooked.is_some() { LASTING_S } else { STALLED_S });
    finding.advise(Step::WaitForGracePeriod(end_s));
    if is_long || hooked.is_some() {
        finding.note(Evidence::GracePeriod(pod.grace_period_s().unwrap_or(0)));
    }
    hooked.into_iter().for_each(|container| add_hook(finding, pod, container, is_long));
    if !is_long {
        return Outlook::Waiting;
    }
    finding.steps.extend(hooked.is_none().then(|| Step::KillContainers(pod.text("spec.nodeName").into())));
    Outlook::Unknown
}

fn add_hook(finding: &mut Finding, pod: &Value, container: &str, may_end: bool) {
    let (pod, container) = (ObjectId::of(pod), container.to_owned());
    finding.note(Evidence::PreStop(container.clone()));
    finding.advise(Step::CheckPreStop { pod: pod.clone(), container: container.clone() });
    finding.steps.extend(may_end.then_some(Step::EndPreStop { pod, container }));
}

/// A kubelet that works removes a pod within seconds after its containers have stopped, or have been killed.
fn overdue(facts: &Facts, finding: &mut Finding, pod: &Value, state: Kubelet, has_stopped: bool) -> Outlook {
    /// The kubelet looks at its pods at least this often.
    const SYNC_S: i64 = 30;
    let end_s = pod.grace_end_s().unwrap_or(facts.now_s());
    let exits = pod
        .items("status.containerStatuses")
        .iter()
        .filter_map(|it| it.time_s("state.terminated.finishedAt"));
    let stopped_s = exits.max().max(pod.deleted_s()).filter(|_| has_stopped);
    let late_s = facts.since(stopped_s.unwrap_or(end_s).min(end_s));
    if late_s < SYNC_S {
        finding.advise(Step::WaitForKubelet);
        return Outlook::Waiting;
    }
    if end_s <= facts.now_s() {
        finding.note(Evidence::Overdue(end_s));
    }
    if let Some(container) = hooked_container(pod).filter(|_| state == Kubelet::Ready && !has_stopped) {
        add_hook(finding, pod, container, SILENT_S <= late_s);
    }
    let (id, node) = (ObjectId::of(pod), pod.text("spec.nodeName").to_owned());
    let is_unmounting = state == Kubelet::Ready
        && !pod.items("spec.volumes").is_empty()
        && (has_stopped || has_no_ready_container(pod));
    let weight = heaviest(finding.messages(), finding.since_s.map_or(0, |it| facts.since(it)));
    if has_stopped && state == Kubelet::Ready {
        webhooks::name_webhooks_of_deletion(facts, finding, pod);
    }
    finding.advise(Step::ReadKubeletLog { pod: id.clone(), node: node.clone() });
    if is_unmounting && weight == Weight::None {
        finding.note(Evidence::Unmounting);
        finding.advise(Step::FreeMount { node, uid: id.uid });
    }
    stuck_if(weight == Weight::LastingFailure || (state == Kubelet::Ready && LASTING_S <= late_s))
}

/// A kubelet can report the end of the containers only after it has unmounted their volumes.
fn has_no_ready_container(pod: &Value) -> bool {
    pod.items("status.containerStatuses").iter().all(|it| it["ready"] != true)
}
