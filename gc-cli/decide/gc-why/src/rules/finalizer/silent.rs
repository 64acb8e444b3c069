//! The controller says nothing, or nothing new.

use gc_api::json::Json;
use gc_api::{
    CLAIM_FINALIZER, FOREGROUND_FINALIZER, ORPHAN_FINALIZER, ObjectExt, ObjectId, VOLUME_FINALIZER,
    is_built_in,
};
use gc_volumes::{ClaimRef, Phase, Volume};
use serde_json::Value;

use crate::Outlook;
use crate::case::{Case, End};
use crate::facts::{Answer, Missing, Question};
use crate::finding::{Evidence, Finding, Resort, State, Step, stuck_if};
use crate::rules::faults;
use crate::signs::message::Message;
use crate::signs::references::{self, is_remote};
use crate::signs::writers;
use crate::time::{LASTING_S, SLOW_S, STALLED_S};
use crate::words::{is_failure, organization};

/// A claim or a volume that nothing uses still has its protection finalizer.
pub(crate) fn unused_volume(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    if !is_unused(case) {
        return None;
    }
    // gc-daemon does not change the phase, and releases a bound volume only if it can look for the claim.
    let is_bound = |it: &&Value| {
        let volume = Volume::new(it);
        volume.phase == Phase::Bound && volume.claim.is_none_or(|claim| claim.name.is_empty())
    };
    let (evidence, alternative) = match (case.finalizer, case.end.sample.iter().any(is_bound)) {
        (CLAIM_FINALIZER, _) => (Evidence::UnusedClaim, Some("pvc-protection")),
        (_, is_bound) => (Evidence::UnusedVolume { is_bound }, (!is_bound).then_some("pv-protection")),
    };
    finding.note(evidence);
    match case.controller.state() {
        State::Healthy if case.age_s < LASTING_S => finding.advise(Step::WaitOrReadLog),
        State::Healthy => {
            finding.doubt_lease();
            touch(case, finding);
        }
        _ => finding.advise(Step::CheckControllerManager { alternative }),
    }
    if LASTING_S <= case.age_s {
        finding.advise_all(&case.release(Resort::Unused));
    }
    Some(Outlook::Unknown)
}

/// Whether it is certain that nothing uses the claims or the volumes.
pub(super) fn is_unused(case: &Case<'_>) -> bool {
    let End { holders, sample, .. } = case.end;
    let is_unused = |object: &&Value| match (case.finalizer, object.text("kind")) {
        (CLAIM_FINALIZER, "PersistentVolumeClaim") => {
            !holders.forbidden.iter().chain(holders.broken.keys()).any(|it| it == "pods")
        }
        (VOLUME_FINALIZER, "PersistentVolume") => {
            let Some(ClaimRef { namespace, name, uid }) = Volume::new(object).claim else { return true };
            let claim =
                ObjectId::new("v1", "PersistentVolumeClaim", namespace, name, uid.unwrap_or_default());
            name.is_empty() || case.facts.read(&claim) == Err(Missing::Absent)
        }
        _ => false,
    };
    !sample.is_empty() && sample.iter().all(is_unused)
}

/// Whether it is certain that a foreground deletion has nothing to delete.
pub(super) fn has_no_dependents(case: &Case<'_>) -> bool {
    let End { holders, sample, group, .. } = case.end;
    let is_alone = |object: &&Value| {
        let question = Question::Dependents(ObjectId::of(object));
        case.facts.can_answer(&question)
            && matches!(case.facts.ask_last(question), Some(Answer::Dependents(all)) if all.is_empty())
    };
    case.finalizer == FOREGROUND_FINALIZER
        && holders.is_complete
        && sample.len() == group.count
        && sample.iter().all(is_alone)
}

/// The last rule. Once nothing has changed for long, it says what to check, and gives the last resort.
pub(crate) fn unchanged(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    let Case { facts, controller, .. } = case;
    let (workload, since_s) = (controller.proven.as_ref(), case.changed_s());
    let said: Vec<&Message> = case.messages().filter(|it| it.is_current).collect();
    let has_reacted = case.active_s().is_some() || said.iter().any(|it| it.is_pending());
    let is_long = if has_reacted { has_stalled(case, &said) } else { LASTING_S <= case.age_s };
    if controller.broken_copy.is_some() {
        finding.advise(Step::FindCopy);
        return Some(Outlook::Unknown);
    }
    if case.finalizer == FOREGROUND_FINALIZER && !case.end.holders.forbidden.is_empty() {
        finding.note(Evidence::HiddenDependents);
    }
    let is_alone = has_no_dependents(case);
    if is_alone {
        finding.note(Evidence::NoDependents);
    }
    if controller.standing.steps.contains(&Step::CheckDaemon) {
        finding.advise(Step::CheckDaemon);
    }
    if !is_long {
        let is_known = workload.is_some() || controller.entry.is_some();
        finding.advise(if is_known { Step::WaitOrReadLog } else { Step::FindProgram });
        return Some(Outlook::Unknown);
    }
    let is_waiting = said.iter().any(|it| it.is_pending() || it.is_about_others());
    match has_reacted {
        true if STALLED_S <= facts.since(since_s) => {
            // A controller that has fallen silent may have said something new at the end.
            let last_s = case.active_s().filter(|it| STALLED_S <= facts.since(*it));
            finding.note(Evidence::Unchanged(since_s.max(last_s.unwrap_or(since_s))));
        }
        false if workload.is_some() => finding.note(Evidence::NoReaction),
        false if [FOREGROUND_FINALIZER, ORPHAN_FINALIZER].contains(&case.finalizer) => {
            finding.doubt_collector();
        }
        false => finding.doubt_lease(),
        true => {}
    }
    let adder = case.end.sample.first().and_then(|it| writers::adder(it, case.finalizer));
    finding.evidence.extend(
        adder
            .filter(|it| workload.is_some() && !has_reacted && writers::is_tool(it))
            .map(Evidence::FromManifest),
    );
    faults::advise_in_case(case, finding, said.iter().copied().filter(|it| is_failure(&it.text)));
    add_dangling(case, finding);
    add_namers(case, finding);
    if is_waiting {
        finding.advise(Step::CheckAwaited);
    }
    // The table knows the usual cause, which is only a guess, and no use once the controller names another.
    if is_alone {
        if !finding.steps.contains(&Step::CheckCollectorFlag) {
            finding.advise(Step::CheckCollector);
        }
    } else if !said.iter().any(|it| is_failure(&it.text) || it.is_about_others()) {
        finding.advise_all(controller.entry.and_then(|it| it.check()).map(Step::Hint).as_slice());
    }
    let resort = match workload {
        Some(workload) => {
            match controller.candidates[..] {
                [] => finding.advise(Step::RestartToLookAgain(workload.clone())),
                _ => touch(case, finding),
            }
            if has_reacted { Resort::Stalled } else { Resort::NoLongerUsed }
        }
        None if controller.entry.is_some() => {
            touch(case, finding);
            Resort::Stalled
        }
        None => {
            finding.advise(Step::FindProgram);
            Resort::GoneForGood
        }
    };
    finding.advise_all(&case.release(resort));
    if let Some(first) = case.end.sample.first().filter(|_| case.finalizer == FOREGROUND_FINALIZER) {
        finding.advise(Step::StopWaiting(ObjectId::of(first)));
    }
    // Without a time, the message may be much newer than the deletion. What waits for a lost node waits for ever.
    let is_timed = said.iter().any(|it| it.since_s.is_some());
    let is_on_lost_node = finding.evidence.iter().any(|it| matches!(it, Evidence::OnLostNode { .. }));
    let patience_s = if is_timed || is_on_lost_node { SLOW_S } else { 4 * SLOW_S };
    Some(stuck_if(is_waiting && patience_s <= facts.since(since_s)))
}

/// Whether a controller that has reacted to the deletion has said nothing new for long. `said` are its current messages.
fn has_stalled(case: &Case<'_>, said: &[&Message]) -> bool {
    let only_repeats = !said.is_empty() && said.iter().all(|it| it.is_repeated());
    let slow_s = if only_repeats { STALLED_S } else { SLOW_S };
    STALLED_S <= case.facts.since(case.changed_s()) || slow_s <= case.age_s
}

/// A change of the object makes a controller without a known workload look at it again.
fn touch(case: &Case<'_>, finding: &mut Finding) {
    if let Some(first) = case.end.sample.first() {
        finding.advise(Step::Touch(ObjectId::of(first), first.resource_version().into()));
    }
}

fn add_namers(case: &Case<'_>, finding: &mut Finding) {
    let namers: Vec<ObjectId> = case.trails.iter().flat_map(|(_, it)| it.namers.clone()).collect();
    if !namers.is_empty() {
        finding.advise(Step::CheckNamers(namers));
    }
}

/// Names the custom resources that the spec refers to, and that have gone first.
pub(super) fn add_dangling(case: &Case<'_>, finding: &mut Finding) {
    let Some(object) = case.end.sample.first().filter(|it| !is_remote(it)) else { return };
    let (facts, id) = (case.facts, ObjectId::of(object));
    let related = facts
        .kinds()
        .iter()
        .filter(|it| !is_built_in(&it.group) && organization(&it.group) == organization(id.group()));
    let is_waiting =
        |other: &ObjectId| *other == id || case.end.group.holds.iter().any(|it| it.uid == other.uid);
    for reference in references::of(object).iter().filter(|it| it.is_explicit) {
        let targets: Vec<ObjectId> =
            related.clone().filter(|it| reference.fits(&it.kind)).map(|it| reference.target(it)).collect();
        // A reference that fits several kinds may be to any of them.
        let [target] = &targets[..] else { continue };
        let is_terminating = match facts.read(target) {
            Ok(found) if found.is_terminating() && !is_waiting(&ObjectId::of(found)) => true,
            Err(Missing::Absent) => false,
            _ => continue,
        };
        finding.note(Evidence::Dangling {
            field: reference.field.clone(),
            target: target.clone(),
            is_terminating,
        });
        if !is_terminating && facts.closed_namespace(&target.namespace).is_none() {
            finding.advise(Step::Restore(target.clone()));
        }
    }
}
