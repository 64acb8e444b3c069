//! Released volumes whose disk cannot be deleted. They are not terminating, because the disk has to go first.

use std::collections::BTreeSet;

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId};
use gc_volumes::{Phase, Reclaim, Volume};
use serde_json::Value;

use super::faults;
use crate::case::Living;
use crate::controller::find_controller;
use crate::facts::Facts;
use crate::finding::{Cause, Evidence, Finding, Price, State, Step, When, stuck_if};
use crate::marks::VOLUME_CONTROLLER;
use crate::signs::events;
use crate::signs::fault::Fault;
use crate::time::{REACTION_S, STALLED_S};
use crate::words::one_line;

const FAILED: &str = "VolumeFailedDelete";
/// Its error for a volume with the policy Delete that no provisioner has made.
const NO_PLUGIN: &str = "no deletable volume plugin";
/// The table of finalizers knows the provisioner of a CSI driver by this one.
const OF_PROVISIONER: &str = "external-provisioner.volume.kubernetes.io/finalizer";

pub(super) fn undeleted_disk(Living { facts, object, .. }: &Living<'_>) -> Vec<Finding> {
    Vec::from_iter(explain(facts, object))
}

/// All volumes with the event, for `stuck`.
pub(crate) fn all(facts: &Facts) -> Vec<Finding> {
    let events =
        facts.select("events", "default", "", "involvedObject.kind=PersistentVolume").unwrap_or_default();
    let names: BTreeSet<&str> =
        events.iter().filter(|it| it["reason"] == FAILED).map(|it| it.text("involvedObject.name")).collect();
    names
        .into_iter()
        .filter_map(|name| explain(facts, facts.get("persistentvolumes", "", name).ok()?))
        .collect()
}

fn explain(facts: &Facts, volume: &Value) -> Option<Finding> {
    let (id, phase) = (ObjectId::of(volume), volume.text("status.phase"));
    let parsed = Volume::new(volume);
    let is_due = parsed.phase == Phase::Released && parsed.policy == Reclaim::Delete;
    if !id.is("", "PersistentVolume") || !is_due || volume.is_terminating() {
        return None;
    }
    let event = events::about(facts, &id).into_iter().rfind(|it| it["reason"] == FAILED);
    // Only Kubernetes writes the status, whose message is the error if the event has expired.
    let is_of_kubernetes = event.map_or(phase == "Failed", |it| events::source(it) == VOLUME_CONTROLLER);
    let failure = event.map(events::quote);
    let has_failed = failure.is_some() || phase == "Failed";
    // A provisioner deletes only the disks that it has created.
    if !has_failed && volume.annotation("pv.kubernetes.io/provisioned-by").unwrap_or_default().is_empty() {
        return None;
    }
    let mut finding = Finding::new(Cause::Unreclaimed { has_failed }, vec![id.clone()]);
    let times = [volume.time_s("status.lastPhaseTransitionTime"), failure.as_ref().and_then(|it| it.since_s)];
    finding.since_s = times.into_iter().flatten().min();
    let mut is_down = false;
    let is_of_driver = volume.at("spec.csi").is_object() && !is_of_kubernetes;
    let controller = is_of_driver.then(|| find_controller(facts, OF_PROVISIONER, &id));
    if let Some(controller) = controller.filter(|it| it.state() != State::Unknown) {
        is_down = controller.state().is_down();
        finding.note(Evidence::Controller(controller.identity().into()));
        controller.standing.container.iter().for_each(|it| finding.quote_log(facts, it, &[volume]));
        finding.advise_all(&controller.standing.steps);
    }
    let error =
        failure.as_ref().map_or_else(|| one_line(volume.text("status.message")), |it| it.text.clone());
    finding.evidence.extend(failure.is_none().then(|| Evidence::Error(error.clone())));
    finding.quote(failure);
    if is_of_kubernetes {
        let text = "this error is from the volume controller of Kubernetes, and not from a provisioner";
        finding.note(Evidence::VolumeProblem(id.clone(), text.into()));
    }
    if is_of_kubernetes && error.contains(NO_PLUGIN) {
        finding.advise(Step::Hint(
            "Kubernetes cannot delete this kind of disk, so no retry helps; if you do not need the data, remove it in \
             the storage system, and then delete the volume",
        ));
        return Some(Finding { outlook: stuck_if(true), ..finding });
    }
    // The first attempts often fail, until the disk is detached.
    let is_lasting = finding.since_s.is_none_or(|it| REACTION_S <= facts.since(it));
    faults::advise(facts, &mut finding, volume, [error.as_str()].into_iter());
    if finding.steps.is_empty() {
        finding.advise(match (has_failed, is_down) {
            (_, true) => Step::Start,
            (true, _) => Step::CorrectError { is_lasting },
            (false, _) => Step::WaitOrReadLog,
        });
    }
    finding.prices.push(Price::deleting(When::ControllerFinishes, vec![id]));
    finding.prices.extend(is_down.then(|| Price::unblocking(When::ControllerWorks)));
    let recent_s = finding.since_s.filter(|it| facts.since(*it) < STALLED_S);
    // The phase Failed is final, but a provisioner tries again.
    let passing_s =
        recent_s.filter(|_| has_failed && phase != "Failed" && !is_down && Fault::may_pass(&error));
    finding.evidence.extend(passing_s.map(Evidence::MayPass));
    Some(Finding {
        outlook: stuck_if((has_failed || is_down) && is_lasting && passing_s.is_none()),
        ..finding
    })
}
