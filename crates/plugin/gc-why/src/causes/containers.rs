//! Terminating pods, which only their kubelet removes.

use gc_core::explain::{Outlook, age};
use serde_json::Value;

use super::webhook;
use crate::command::Command;
use crate::context::{Context, heaviest};
use crate::facts::{Group, Missing};
use crate::finding::{Finding, Label, stuck_if};
use crate::json::{Json, format_time};
use crate::object::ObjectId;
use crate::price::with_waiting;
use crate::signs::message::Weight;

/// A kubelet that has been silent for this many seconds is not just restarting.
const SILENT_S: i64 = 2 * 60;

pub(super) fn explain(cx: Context<'_>, group: &Group) -> Vec<Finding> {
    let sample = cx.sample(group);
    let mut finding = cx.finding("Containers", group);
    // The kubelet ends a pod with a second DELETE.
    let refused = webhook::refused_delete(cx, &sample);
    let has_stopped = !sample.is_empty() && sample.iter().all(|it| has_stopped(it));
    if has_stopped {
        finding.title =
            format!("Stopped, but not removed by the kubelet: {}", cx.names(&group.objects, group.count));
        if let Some(mut refused) = refused {
            cx.add_holds(&mut refused, &group.holds);
            return vec![Finding { since_s: finding.since_s, ..refused }];
        }
    }
    let messages = cx.add_signs(&mut finding, &sample);
    let weight = heaviest(&messages, finding.since_s.map_or(0, |it| cx.facts.since(it)));
    let lost = sample.iter().find(|it| lost_node(cx, it).is_some());
    let Some(pod) = lost.or(sample.first()) else { return vec![finding] };
    let (id, node) = (ObjectId::of(pod), pod.text("spec.nodeName"));
    let grace_ends_s = sample.iter().filter_map(|it| it.time_s("metadata.deletionTimestamp")).min();
    if let Some(evidence) = lost_node(cx, pod) {
        finding.row(Label::Controller, format!("the kubelet of its node, which is not running: {evidence}"));
        add_node_fixes(cx, &mut finding, node);
        finding.outlook = Outlook::Stuck;
    } else {
        finding.row(Label::Controller, format!("the kubelet of its node, which {}", kubelet(cx, node)));
        if let Some(end_s) = grace_ends_s.filter(|end_s| cx.facts.since(*end_s) < SILENT_S) {
            add_grace_period(cx, &mut finding, pod, end_s);
            return refused.into_iter().chain([finding]).collect();
        }
        let text = format!(
            "look for the pod in the log of the kubelet and of the container runtime on {node}, and at its events"
        );
        finding.step(
            Label::Fix,
            if node.is_empty() { "look at its events" } else { &text },
            Command::on("describe", &id),
        );
        finding.outlook = stuck_if(weight == Weight::LastingFailure);
    }
    if finding.outlook == Outlook::Stuck {
        let text = "or, if you are sure that its containers no longer run, force the deletion";
        let force = Command::on("delete --force --grace-period=0", &id);
        // kubectl would wait for the finalizers, which forcing does not remove.
        let has_finalizers = !pod.items("metadata.finalizers").is_empty();
        finding.step(Label::Fix, text, if has_finalizers { force.word("--wait=false") } else { force });
        finding.deletes("when the pod is gone", with_waiting(cx.facts, pod));
    }
    let loss = match has_stopped {
        true => "its volumes may stay mounted, and its address in use",
        false => "the containers may keep running, and may write to the same volume as new ones",
    };
    finding.row(Label::IfForced, loss);
    refused.into_iter().chain([finding]).collect()
}

fn add_grace_period(cx: Context<'_>, finding: &mut Finding, pod: &Value, end_s: i64) {
    /// Databases ask for days, and then wait for something that may never happen.
    const LONG_S: i64 = 60 * 60;
    finding.outlook = Outlook::Waiting;
    if end_s <= cx.facts.now_s() {
        return finding.row(Label::Fix, "wait; the grace period has just ended");
    }
    finding.row(Label::Fix, format!("wait until the end of the grace period at {}", format_time(end_s)));
    if pod.deleted_s().is_none_or(|it| cx.facts.since(it) < LONG_S) {
        return;
    }
    let hooked = pod.items("spec.containers").iter().find(|it| it.at("lifecycle.preStop").is_object());
    let hook = hooked
        .map(|it| format!(", and its container {} has a preStop hook", it.text("name")))
        .unwrap_or_default();
    finding.row(
        Label::Reason,
        format!("the pod has {} to stop{hook}", age(pod.number("metadata.deletionGracePeriodSeconds"))),
    );
    let text =
        "or shorten the period; the program is then killed, and loses what it has not handed over or saved";
    finding.step(Label::Fix, text, Command::on("delete --grace-period=30", &ObjectId::of(pod)));
    finding.deletes("when the pod is gone", with_waiting(cx.facts, pod));
    finding.outlook = Outlook::Unknown;
}

pub(super) fn has_stopped(pod: &Value) -> bool {
    ["Succeeded", "Failed"].contains(&pod.text("status.phase"))
}

/// Whether the grace period is 0, so that the API server no longer waits for the kubelet.
pub(super) fn is_shut_down(pod: &Value) -> bool {
    pod.at("metadata.deletionGracePeriodSeconds") == 0
}

/// The evidence that the node of a pod or a VolumeAttachment is gone or not ready.
pub(super) fn lost_node(cx: Context<'_>, object: &Value) -> Option<String> {
    let name = object.text("spec.nodeName");
    let ready = match cx.facts.get("nodes", "", name) {
        Ok(node) => node.condition("Ready"),
        Err(missing) => return (missing == Missing::Absent).then(|| format!("there is no node {name}")),
    };
    let is_new = ready.time_s("lastTransitionTime").is_some_and(|it| cx.facts.since(it) < SILENT_S);
    (["False", "Unknown"].contains(&ready.text("status")) && !is_new)
        .then(|| format!("node {name} is not ready"))
}

fn kubelet(cx: Context<'_>, name: &str) -> String {
    match cx.facts.get("nodes", "", name).map(|it| it.condition("Ready").text("status")) {
        _ if name.is_empty() => "may or may not run: the pod has no node".into(),
        Ok("True") => format!("runs: node {name} is ready"),
        Ok("") => format!("may or may not run: node {name} does not say whether it is ready"),
        Ok(_) => format!("may be restarting: node {name} has just stopped being ready"),
        Err(missing) => format!("may or may not run: {}", missing.of(&format!("node {name}"))),
    }
}

pub(super) fn add_node_fixes(cx: Context<'_>, finding: &mut Finding, node: &str) {
    if cx.facts.get("nodes", "", node).is_err() {
        return finding.row(
            Label::Fix,
            "kube-controller-manager cleans up after a deleted node within minutes; check that it runs",
        );
    }
    finding.step(Label::Fix, "bring the node back", Command::new("describe node").word(node));
    let taint = Command::new("taint node")
        .word(node)
        .word("node.kubernetes.io/out-of-service=nodeshutdown:NoExecute");
    finding.step(Label::Fix, "or, only if the machine is switched off, let Kubernetes remove all its pods and detach their volumes", taint);
    let pods = cx.facts.select("pods", "", "", &format!("spec.nodeName={node}")).unwrap_or_default();
    let going = pods.iter().flat_map(|pod| with_waiting(cx.facts, pod));
    finding.deletes("when all pods of the node are gone", going.collect());
}
