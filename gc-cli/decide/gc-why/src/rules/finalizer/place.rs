//! Where the objects are, or what they are, keeps their controller from finishing.

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_volumes::{Phase, Reclaim, Volume};
use serde_json::Value;

use crate::Outlook;
use crate::case::Case;
use crate::finding::{Evidence, Finding, Resort, stuck_if};
use crate::rules::pod::{has_stopped, is_shut_down, lost_node};
use crate::time::{LASTING_S, REACTION_S};

/// Controllers wait for a pod to end, or for a volume to be detached, which a lost node never reports. This only adds
/// evidence. For a pod that still waits for its kubelet, the node is a cause of its own.
pub(crate) fn on_lost_node(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    let is_left = |it: &&&Value| {
        it["kind"] == "VolumeAttachment" || (it["kind"] == "Pod" && is_shut_down(it) && !has_stopped(it))
    };
    let mut objects = case.end.sample.iter().filter(is_left);
    let (object, lost) = objects.find_map(|it| Some((it, lost_node(case.facts, it)?)))?;
    finding.note(Evidence::OnLostNode { node: object.text("spec.nodeName").into(), lost });
    None
}

/// A StatefulSet creates no pod while the earlier one exists.
pub(crate) fn own_pod(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    let workload = case.controller.proven.as_ref().filter(|it| it.kind == "StatefulSet")?;
    let is_own = |it: &&Value| it.controller().is_some_and(|it| it["uid"] == workload.uid.as_str());
    let sample = &case.end.sample;
    (case.controller.state().is_down() && !sample.is_empty() && sample.iter().all(is_own)).then(|| {
        finding.advise_all(&case.release(Resort::OwnPod));
        stuck_if(REACTION_S <= case.age_s)
    })
}

/// The finalizer of a provisioner is there for the disk, which a retained volume keeps anyway.
pub(crate) fn retained_volume(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    let is_of_provisioner = case.finalizer.starts_with("external-provisioner.")
        || case.finalizer == "kubernetes.io/pv-controller";
    let is_retained = |it: &&Value| {
        let volume = Volume::new(it);
        volume.policy == Reclaim::Retain && volume.phase != Phase::Bound
    };
    let sample = &case.end.sample;
    (is_of_provisioner && LASTING_S <= case.age_s && !sample.is_empty() && sample.iter().all(is_retained))
        .then(|| {
            finding.note(Evidence::Retained);
            finding.advise_all(&case.release(Resort::Retained));
            Outlook::Stuck
        })
}
