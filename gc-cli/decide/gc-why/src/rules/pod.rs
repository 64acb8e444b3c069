//! The state of a terminating pod and of its node, which several rules need.

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::Value;

use crate::facts::{Facts, Missing};
use crate::finding::{Finding, Kubelet, LostNode, Step};

/// A kubelet that has been silent for this many seconds is not just restarting.
pub(super) const SILENT_S: i64 = 2 * 60;

pub(super) fn has_stopped(pod: &Value) -> bool {
    ["Succeeded", "Failed"].contains(&pod.text("status.phase"))
}

/// Whether the grace period is 0, so that the API server no longer waits for the kubelet.
pub(super) fn is_shut_down(pod: &Value) -> bool {
    pod.grace_period_s() == Some(0)
}

/// The state of the kubelet of a pod or a VolumeAttachment.
pub(super) fn kubelet(facts: &Facts, object: &Value) -> Kubelet {
    let name = object.text("spec.nodeName");
    let ready = match facts.get("nodes", "", name) {
        _ if name.is_empty() => return Kubelet::NoNode,
        Ok(node) => node.condition("Ready"),
        Err(Missing::Absent) => return Kubelet::Lost(LostNode::Gone),
        Err(missing) => return Kubelet::Unread(missing),
    };
    match ready.text("status") {
        "True" => Kubelet::Ready,
        "" => Kubelet::Silent,
        _ if ready.time_s("lastTransitionTime").is_some_and(|it| facts.since(it) < SILENT_S) => {
            Kubelet::Restarting
        }
        _ => Kubelet::Lost(LostNode::NotReady),
    }
}

pub(super) fn lost_node(facts: &Facts, object: &Value) -> Option<LostNode> {
    if let Kubelet::Lost(lost) = kubelet(facts, object) { Some(lost) } else { None }
}

pub(super) fn advise_on_node(finding: &mut Finding, node: &str, lost: LostNode) {
    if lost == LostNode::Gone {
        return finding.advise(Step::CheckNodeCleanUp);
    }
    finding.advise(Step::BringNodeBack(node.into()));
    finding.advise(Step::TaintNode(node.into()));
}
