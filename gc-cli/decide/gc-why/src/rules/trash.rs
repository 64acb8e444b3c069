//! Volumes that the trash keeps, and claims that wait for one.

use gc_api::json::Json;
use gc_api::{ObjectExt, ObjectId, VOLUME_FINALIZER};
use gc_claims::{ClaimPhase, VolumeClaim};
use gc_volumes::{
    Advice, Disk, DiskLoss, DriverObject, Fate, PROVISIONER_FINALIZERS, Phase, Problem, RETAIN_WARNING,
    Reclaim, Volume,
};
use serde::Deserialize;
use serde_json::Value;

use crate::Outlook;
use crate::case::{Case, Living};
use crate::facts::{CLAIMS, DISK_FIELD, DRIVER_OBJECT_FIELD, EXPOSED_FIELD, Facts, Missing, REUSE_FIELD};
use crate::finding::{Cause, Evidence, Finding, Step, TrashState};

const VOLUMES: &str = "persistentvolumes";
/// A volume that is still there this long after its time waits in vain. A restart of gc-daemon can add 15 minutes.
const OVERDUE_S: i64 = 1_800;

/// Whether another volume names the same disk.
enum Sharing {
    Alone,
    With(String),
    Unknown,
}

/// For a volume, or a claim that lacks one.
pub(super) fn living(Living { facts, object, .. }: &Living<'_>) -> Vec<Finding> {
    if lacks_its_volume(object) && VolumeClaim::new(object).volume.is_none() {
        return Vec::from_iter(in_the_way(facts, object));
    }
    if lacks_its_volume(object) {
        return Vec::from_iter(of_waiting_claim(facts, object));
    }
    Vec::from_iter(explain(facts, object))
}

/// A disk stays only if all of its volumes are retained.
fn advise_retaining_others(facts: &Facts, volume: &Volume<'_>, finding: &mut Finding) {
    for other in
        on_same_disk(facts, volume).unwrap_or_default().iter().filter(|other| other.goes_with_claim())
    {
        let text = format!(
            "its data can go with the claim of persistentvolume/{}, unless that is retained too",
            other.name
        );
        finding.note(Evidence::VolumeProblem(id_of(volume), text));
        finding.advise(Step::ChangeVolume(id_of(other), Advice::retain(other)));
    }
}

/// A deleted volume keeps its finalizers while the trash keeps it, and their controllers are not at fault.
pub(super) fn terminating(case: &Case<'_>, finding: &mut Finding) -> Option<Outlook> {
    if case.finalizer != VOLUME_FINALIZER && !PROVISIONER_FINALIZERS.contains(&case.finalizer) {
        return None;
    }
    let is_kept =
        |own: &Finding| !matches!(own.cause, Cause::Trash(TrashState::Legacy | TrashState::Reserved));
    let sample = &case.end.sample;
    let own: Vec<Finding> = sample.iter().filter_map(|it| explain(case.facts, it)).filter(is_kept).collect();
    let explains_all = !own.is_empty() && own.len() == sample.len();
    if explains_all {
        finding.evidence.retain(|it| matches!(it, Evidence::Sampled(_)));
    }
    for own in &own {
        own.evidence.iter().for_each(|evidence| finding.note(evidence.clone()));
        finding.advise_all(&own.steps);
    }
    let is_stuck = own.iter().any(|own| own.outlook == Outlook::Stuck);
    explains_all.then_some(if is_stuck { Outlook::Stuck } else { Outlook::Waiting })
}

fn explain(facts: &Facts, object: &Value) -> Option<Finding> {
    let mut finding = explain_state(facts, object)?;
    let volume = Volume::new(object);
    advise_retaining_others(facts, &volume, &mut finding);
    Some(correct_for_lost_disk(facts, &volume, finding))
}

/// Takes back what a finding promises, if the driver has destroyed the disk by itself.
fn correct_for_lost_disk(facts: &Facts, volume: &Volume<'_>, mut finding: Finding) -> Finding {
    let Some(loss) = disk_loss(facts, volume) else { return finding };
    finding.evidence = vec![Evidence::VolumeProblem(id_of(volume), loss.to_string())];
    if loss.is_certain {
        finding.cause = Cause::Trash(TrashState::WithoutDisk);
        finding.steps.retain(|step| matches!(step, Step::ChangeVolume(_, advice) if advice.destroys_data()));
    }
    finding
}

pub(crate) fn disk_loss(facts: &Facts, volume: &Volume<'_>) -> Option<DiskLoss> {
    let wanted = DriverObject::deserialize(&volume.object[DRIVER_OBJECT_FIELD]).ok()?;
    let kind = facts.kinds().iter().find(|it| it.group == wanted.group && it.kind == wanted.kind);
    let by_name = format!("metadata.name={}", wanted.name);
    wanted.loss(kind.and_then(|kind| facts.select(&kind.resource(), "", "", &by_name).ok()))
}

fn explain_state(facts: &Facts, object: &Value) -> Option<Finding> {
    if !ObjectId::of(object).is("", "PersistentVolume") {
        return None;
    }
    let volume = Volume::new(object);
    if volume.is_legacy() {
        return Some(legacy(facts, &volume));
    }
    if let Some(since) = volume.describe_rescue() {
        return Some(retained_for_rescue(facts, &volume, since));
    }
    let is_retained =
        volume.policy == Reclaim::Retain && volume.phase == Phase::Released && !volume.is_terminating();
    if is_retained {
        return Some(retained(facts, &volume));
    }
    if volume.policy != Reclaim::Delete {
        return None;
    }
    if volume.is_in_trash {
        return Some(in_trash(facts, &volume, waiting_claim(facts, &volume)));
    }
    if !volume.mark().stops_release() || volume.phase == Phase::Released || volume.claim.is_none() {
        return None;
    }
    let Some(claim) = claim_of(&volume) else {
        let mut finding = new_finding(TrashState::Reserved, &volume);
        add_problem(&mut finding, &volume, &Problem::NeverRestored);
        return Some(finding);
    };
    (facts.read(&claim) == Err(Missing::Absent)).then(|| unreleased(facts, &volume))
}

fn of_waiting_claim(facts: &Facts, claim: &Value) -> Option<Finding> {
    let volume =
        Volume::new(facts.get(VOLUMES, "", VolumeClaim::new(claim).volume.unwrap_or_default()).ok()?);
    let is_kept = volume.is_in_trash && volume.policy == Reclaim::Delete;
    is_kept.then(|| correct_for_lost_disk(facts, &volume, in_trash(facts, &volume, Some(claim))))
}

/// The kept volumes of a pending claim's class.
fn in_the_way(facts: &Facts, claim: &Value) -> Option<Finding> {
    let class = VolumeClaim::new(claim).storage_class().unwrap_or_default();
    let volumes = facts.list(VOLUMES, "").ok()?.iter().map(Volume::new);
    let kept = volumes.filter(|volume| volume.class_name() == class && is_kept_without_claim(facts, volume));
    let kept: Vec<ObjectId> = kept.map(|volume| id_of(&volume)).collect();
    if kept.is_empty() {
        return None;
    }
    let mut finding = Finding::new(Cause::Trash(TrashState::InTheWay), kept.clone());
    finding.note(Evidence::KeptInClass(class.into()));
    finding.advise(Step::AskAboutVolumes(kept));
    Some(finding)
}

/// Whether only gc-daemon or the plugin keeps Kubernetes from destroying the volume.
fn is_kept_without_claim(facts: &Facts, volume: &Volume<'_>) -> bool {
    if volume.is_in_trash {
        return true;
    }
    if volume.phase == Phase::Released {
        return volume.is_legacy() || volume.earlier_policy().is_some();
    }
    // While gc-daemon is down, the volume of a deleted claim stays bound.
    let Some(claim_uid) = volume.claim_uid().filter(|_| volume.mark().stops_release()) else { return false };
    facts.list(CLAIMS, "").is_ok_and(|claims| claims.iter().all(|claim| claim.uid() != claim_uid))
}

fn in_trash(facts: &Facts, volume: &Volume<'_>, waiting_claim: Option<&Value>) -> Finding {
    let sharing = sharing(facts, volume);
    // These keep the volume from being freed by anybody who has not looked closer.
    let obstacle = match &sharing {
        _ if volume.record.is_none() => Some(Problem::Unrecorded),
        _ if volume.is_protected() => Some(Problem::Protected),
        Sharing::With(other) => Some(Problem::SharedDisk(other.clone())),
        Sharing::Alone | Sharing::Unknown => None,
    };
    let waiting = waiting_claim.map(ObjectId::of);
    let waiting = waiting.map(|claim| Problem::WaitingClaim { namespace: claim.namespace, name: claim.name });
    let lacks_evidence = volume.has_recorded(gc_volumes::Evidence::None);
    let is_blocked = obstacle.is_some() || waiting.is_some() || lacks_evidence;
    let fate = volume.fate(facts.now_s());
    let mut finding =
        new_finding(if is_blocked { TrashState::Blocked } else { TrashState::Kept(fate) }, volume);
    for problem in waiting.iter().chain(&obstacle) {
        add_problem(&mut finding, volume, problem);
    }
    let lost_claim = waiting_claim
        .filter(|claim| VolumeClaim::new(claim).phase == Some(ClaimPhase::Lost) && !volume.is_terminating());
    if let Some(claim) = lost_claim {
        finding.advise(Step::BindAgain(ObjectId::of(claim)));
    }
    if obstacle.is_none() {
        if lacks_evidence {
            finding.note(Evidence::VolumeProblem(id_of(volume), Problem::NoEvidence.describe(volume)));
        } else if waiting.is_none() {
            finding.note(Evidence::InTrash(id_of(volume), fate));
        }
        if waiting.is_none() {
            finding.steps.extend(claim_of(volume).map(Step::Undo));
        }
        finding.advise(Step::ChangeVolume(id_of(volume), Advice::retain(volume)));
        advise_freeing(&mut finding, volume, &sharing, Advice::free(volume));
    }
    let is_overdue = matches!(fate, Fate::KeptUntil(until_s) if OVERDUE_S < facts.since(until_s));
    finding.outlook = if is_blocked || is_overdue { Outlook::Stuck } else { Outlook::Waiting };
    finding
}

fn retained_for_rescue(facts: &Facts, volume: &Volume<'_>, since: String) -> Finding {
    let mut finding = new_finding(TrashState::Reserved, volume);
    finding.note(Evidence::RetainedForRescue(id_of(volume), since));
    if volume.phase == Phase::Bound {
        finding.advise(Step::FinishRescue(id_of(volume)));
    } else if volume.claim.is_some() && waiting_claim(facts, volume).is_none() {
        match other_user(facts, volume) {
            Some(user) => finding.note(user),
            None => {
                finding
                    .advise_all(&[Step::RestoreClaimOf(id_of(volume)), Step::AbandonRescue(id_of(volume))]);
            }
        }
    }
    finding
}

fn retained(facts: &Facts, volume: &Volume<'_>) -> Finding {
    let mut finding = new_finding(TrashState::Retained, volume);
    if let Some(user) = other_user(facts, volume) {
        finding.note(user);
    } else if volume.claim.is_some() {
        finding.advise(Step::RestoreClaimOf(id_of(volume)));
    }
    if volume.is_protected() || waiting_claim(facts, volume).is_some() {
        return finding;
    }
    // A provisioner deletes only the disks that it has created.
    if volume.object.annotation("pv.kubernetes.io/provisioned-by").is_some() {
        advise_freeing(&mut finding, volume, &sharing(facts, volume), Advice::FreeReleased(Reclaim::Delete));
    } else {
        finding.advise(Step::Hint(
            "to free it, delete the volume; its disk then stays in the storage system, because no provisioner has made it",
        ));
    }
    finding
}

/// Names the claim that has the disk through another volume. `restore` refuses to give such a disk to a second claim.
fn other_user(facts: &Facts, volume: &Volume<'_>) -> Option<Evidence> {
    if volume.object.has("spec.accessModes", "ReadWriteMany") {
        return None;
    }
    let is_user = |other: &Volume<'_>| {
        other.phase == Phase::Bound && other.object[DISK_FIELD] == volume.object[DISK_FIELD]
    };
    let other = on_same_disk(facts, volume)?.into_iter().find(is_user)?;
    let text =
        format!("the claim {} has this disk now, through persistentvolume/{}", other.claim?, other.name);
    Some(Evidence::VolumeProblem(id_of(volume), text))
}

fn unreleased(facts: &Facts, volume: &Volume<'_>) -> Finding {
    let mut finding = new_finding(TrashState::Unreleased, volume);
    finding.note(Evidence::ReleaseStopped(id_of(volume)));
    finding.advise(Step::Hint("start the gc-daemon that has --keep-volumes-for, if it does not run"));
    finding.advise(Step::ChangeVolume(id_of(volume), Advice::retain(volume)));
    advise_freeing(&mut finding, volume, &sharing(facts, volume), Advice::Unmark);
    finding
}

fn legacy(facts: &Facts, volume: &Volume<'_>) -> Finding {
    let mut finding = new_finding(TrashState::Legacy, volume);
    let sharing = sharing(facts, volume);
    let shares_disk_with = if let Sharing::With(other) = &sharing { Some(other.clone()) } else { None };
    add_problem(&mut finding, volume, &Problem::Legacy { shares_disk_with });
    if matches!(sharing, Sharing::Unknown) {
        finding.steps.retain(|step| matches!(step, Step::ChangeVolume(_, Advice::AcceptRetain)));
    }
    finding
}

/// Gives a command that destroys the disk only if no other volume is seen to name it.
fn advise_freeing(finding: &mut Finding, volume: &Volume<'_>, sharing: &Sharing, advice: Advice) {
    match sharing {
        Sharing::Alone => finding.advise(step(volume, advice)),
        Sharing::With(other) => add_problem(finding, volume, &Problem::SharedDisk(other.clone())),
        Sharing::Unknown => {
            finding
                .advise(Step::Hint("for the command that frees it, ask somebody who may list all volumes"));
        }
    }
}

fn add_problem(finding: &mut Finding, volume: &Volume<'_>, problem: &Problem) {
    finding.note(Evidence::VolumeProblem(id_of(volume), problem.describe(volume)));
    for advice in problem.advice(volume) {
        finding.advise(step(volume, advice));
    }
}

fn step(volume: &Volume<'_>, advice: Advice) -> Step {
    // A snapshot can lack the field.
    let may_be_used_again = volume.object[REUSE_FIELD] != false;
    if advice.destroys_data() && may_be_used_again {
        return Step::FreeAtRisk(id_of(volume), advice);
    }
    Step::ChangeVolume(id_of(volume), advice)
}

fn new_finding(state: TrashState, volume: &Volume<'_>) -> Finding {
    let mut finding = Finding::new(Cause::Trash(state), vec![id_of(volume)]);
    if let Some(claim) = volume.claim {
        finding.note(Evidence::DataOf(id_of(volume), claim.to_string()));
    }
    if volume.object[EXPOSED_FIELD] == true {
        finding.note(Evidence::VolumeProblem(id_of(volume), RETAIN_WARNING.into()));
    }
    finding
}

fn sharing(facts: &Facts, volume: &Volume<'_>) -> Sharing {
    match on_same_disk(facts, volume).as_deref() {
        None => Sharing::Unknown,
        Some([]) => Sharing::Alone,
        Some([other, ..]) => Sharing::With(other.name.into()),
    }
}

/// The other volumes that may name its disk. `None` if volumes cannot be listed.
fn on_same_disk<'a>(facts: &'a Facts, volume: &Volume<'_>) -> Option<Vec<Volume<'a>>> {
    let all = facts.list(VOLUMES, "").ok()?;
    let disk_of = |object: &Value| Disk::deserialize(&object[DISK_FIELD]).ok();
    let Some(disk) = disk_of(volume.object) else { return Some(Vec::new()) };
    let others = all.iter().filter(|other| other.name() != volume.name);
    Some(
        others
            .filter(|other| disk_of(other).is_some_and(|other| other.may_be(&disk)))
            .map(Volume::new)
            .collect(),
    )
}

/// A restore from a backup can create the claim in another namespace, so all are searched.
fn waiting_claim<'a>(facts: &'a Facts, volume: &Volume<'_>) -> Option<&'a Value> {
    let claims = facts.list(CLAIMS, "").ok()?;
    claims.iter().find(|claim| lacks_its_volume(claim) && VolumeClaim::new(claim).names(volume.name))
}

/// A claim that is created from the output of `kubectl get` counts as bound already, and so becomes Lost.
fn lacks_its_volume(object: &Value) -> bool {
    ObjectId::of(object).is("", "PersistentVolumeClaim")
        && matches!(VolumeClaim::new(object).phase, Some(ClaimPhase::Pending | ClaimPhase::Lost))
        && !object.is_terminating()
}

/// The claim to which the volume is, or was, bound.
fn claim_of(volume: &Volume<'_>) -> Option<ObjectId> {
    let claim = volume.claim?;
    Some(ObjectId::new("v1", "PersistentVolumeClaim", claim.namespace, claim.name, claim.uid?))
}

fn id_of(volume: &Volume<'_>) -> ObjectId {
    ObjectId::of(volume.object)
}
