//! Says where the cluster is not as the file describes it. A restore ends with this, after it has read every object
//! again.

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_claims::VolumeClaim;
use gc_volumes::Volume;
use serde_json::Value;

use crate::decide::compare::{Differences, absent_fields, changed_ids, compare};
use crate::decide::findings::{Finding, Findings, ObjectFinding, StatusFinding};
use crate::decide::status::{self, Status};
use crate::decide::{Action, Decision, History, handover, moved_on, old_uids, prerequisites, rollout};
use crate::disks::findings::{DiskFinding, Loss};
use crate::key::{CLAIM, Key, POD, SECRET, SERVICE, is_custom};
use crate::live::cluster::Seen;
use crate::live::view::{Owner, View};
use crate::live::{endpoints, kept_volumes, threat};
use crate::object::{contains, is_same, remove, set};
use crate::saved::archive::Item;
use crate::saved::claims::volume_of;
use crate::saved::{body, bookkeeping, embedded};

/// Names the differences, old UIDs and missing configuration of one object, or of the one that is about to be created.
pub(crate) fn review(view: &View<'_>, item: &Item, decision: &Decision<'_>, history: &History) -> Findings {
    let mut findings = Findings::default();
    findings.extend(history.volume_finding.iter().chain(&history.snapshot_finding).cloned());
    if !matches!(decision.action, Action::Skip | Action::Fail) {
        findings.extend(status::refusal(view, item));
        findings.extend(threat::to_object(view, item));
        findings.extend(unknown_disk(view, item, decision, history));
    }
    match (decision.action, view.live.object(&item.key)) {
        (Action::Create, _) => {
            let mut body = body::fresh(&item.key, &item.object);
            let replaced = item.embedded.iter().map(|it| (text(&it.reference["uid"]).to_owned(), None));
            embedded::replace(&mut body, &replaced.collect());
            bookkeeping::remove_bookkeeping(&mut body);
            if !view.options.include_status {
                remove(&mut body, "", &["status"]);
            }
            findings.extend(old_uids::find(view, item, &body));
            findings.extend(prerequisites::missing(view, item));
        }
        (Action::Keep | Action::Update, Some(live)) if !item.is_implied => {
            // An operator makes and relabels its pods as it sees fit.
            let is_operators_pod = item.key.kind() == POD && item.controller().is_some_and(is_custom);
            // A workload's controller scales and numbers its revisions, and may have created them first.
            let index = view.archive.find(&item.key);
            let is_revision = index.is_some_and(|index| view.order.rollouts.workload_of(index).is_some());
            let is_complete = decision.action == Action::Keep || decision.waits_for_binding();
            if is_complete && !is_operators_pod && !is_revision {
                findings.extend(differences(view, item, live, decision, history));
            }
            if is_complete && history.done.is_none() && rollout::was_upgraded(view, item, live) {
                findings.push(ObjectFinding::Upgraded);
            }
            findings.extend(old_uids::find(view, item, live));
            findings.extend(status::overwritten(view, item, live));
            if !is_same(&item.object, live) {
                findings.extend(prerequisites::missing(view, item));
            }
        }
        (Action::Fail, Some(live)) => findings.extend(waits_in_vain(view, item, live)),
        _ => {}
    }
    findings
}

/// The finding for a claim that this run gives a volume which had to be created again, or offers to.
fn unknown_disk(
    view: &View<'_>,
    claim: &Item,
    decision: &Decision<'_>,
    history: &History,
) -> Option<DiskFinding> {
    let volume = view.archive.item(&volume_of(claim)?)?;
    let is_offered = decision.findings.iter().any(Finding::is_detached_volume);
    if !view.is_made_again(volume) || !(decision.is_pending() || history.done.is_some() || is_offered) {
        return None;
    }
    Some(DiskFinding::MadeAgain {
        // Nothing was to delete a volume that is saved as a precaution, so somebody has probably freed it.
        is_probably_freed: kept_volumes::is_precaution(volume),
        was_retained: !Volume::new(&volume.object).policy.destroys_data(),
    })
}

fn differences(
    view: &View<'_>,
    item: &Item,
    live: &Value,
    decision: &Decision<'_>,
    history: &History,
) -> Findings {
    let known = Vec::from_iter(history.findings.iter().chain(decision.findings.iter()));
    let is_loss_known = known.iter().any(|finding| finding.is_lost_volume());
    let has_other_volume = is_loss_known || known.iter().any(|finding| finding.is_detached_volume());
    let mut findings = Findings::default();
    let mut saved = item.object.clone();
    if let Some(template) = rollout::rolled_back_template(view, item, live) {
        set(&mut saved, &["spec", "template"], template.clone());
        if !history.findings.contains(&ObjectFinding::RolledBack.into()) {
            findings.push(ObjectFinding::RolledBack);
        }
    }
    embedded::replace(&mut saved, &history.replacements);
    let mut live_body = live.clone();
    for object in [&mut saved, &mut live_body] {
        history.refused.iter().for_each(|allocation| allocation.remove_from(object));
        if has_other_volume {
            remove(object, "/spec", &["volumeName"]);
        }
        if endpoints::are_filled(view.archive, view.live, item) {
            endpoints::remove_filled(object);
        }
        kept_volumes::remove_own_changes(item, live, object);
        // An object that was never deleted has had a life of its own since it was saved.
        if is_same(&item.object, live) {
            remove(object, "/metadata", &["labels", "annotations", "finalizers"]);
            // Helm records a failed uninstallation there.
            if live["type"] == "helm.sh/release.v1" {
                remove(object, "", &["data"]);
            }
        }
    }
    forget_restart(&mut saved);
    forget_restart(&mut live_body);
    let Differences { mut lost, mut amended, added_metadata } =
        compare(&item.key, &saved, &live_body, !item.object.uid().is_empty());
    let has_got_notes = history.findings.contains(&ObjectFinding::BareEndpoints.into());
    let is_created = history.done == Some(Action::Create) || has_got_notes;
    // Admission and controllers often add to a new object. In one that somebody else has made, that is a real difference.
    if !is_created {
        lost.append(&mut amended);
    }
    amended.extend(added_metadata);
    if !is_same(&item.object, live) {
        if lacks_owner(view, item, live) {
            lost.push("metadata.ownerReferences".into());
        }
        bookkeeping::remove_bookkeeping(&mut saved);
        if let Some(status) = saved.get_mut("status").filter(|_| status::has_status(item)) {
            *status = status::to_write(view, item, true);
            let is_expected = matches!(status::of(view, item), Status::Intact | Status::Superseded);
            let mut fields = changed_ids("status", status, &live["status"]);
            if view.options.include_status {
                fields.extend(absent_fields("status", status, &live["status"]));
            }
            if moved_on::has_started_afresh(view, item) {
                findings.push(StatusFinding::StartedAfresh);
                lost.extend(fields);
            } else if is_expected && !fields.is_empty() {
                lost.extend(fields);
            } else if !is_created && !contains(&live["status"], status) {
                findings.push(StatusFinding::Other);
            }
        }
    }
    if let Some(volume) = volume_of(item)
        .filter(|key| matches!(view.live.get(key), Seen::Absent) && view.restored(key).is_none())
        && !VolumeClaim::new(live).names(&volume.name)
        && !is_loss_known
    {
        findings.push(Loss::HasOtherVolume(volume));
    }
    findings.extend(waits_in_vain(view, item, live));
    let is_hidden = |key: &Key| matches!(view.live.get(key), Seen::Unknown(error) if !error.is_temporary());
    if let Some(volume) = volume_of(item).filter(is_hidden)
        && !VolumeClaim::new(live).names(&volume.name)
    {
        lost.retain(|field| !matches!(field.as_str(), "spec" | "spec.volumeName"));
        findings.push(Loss::MayHaveOtherVolume(volume));
    }
    if !lost.is_empty() && is_created {
        findings.push(ObjectFinding::Changed(lost));
    } else if !lost.is_empty() {
        let is_expected = is_expected_difference(view, item, live, &lost);
        findings.push(ObjectFinding::Differs { fields: lost, is_expected });
    }
    if !amended.is_empty() {
        findings.push(ObjectFinding::Amended { fields: amended, is_created });
    }
    findings
}

/// The finding for a claim that was restored by somebody who could not see that its volume is gone.
fn waits_in_vain(view: &View<'_>, item: &Item, live: &Value) -> Option<Loss> {
    let volume = volume_of(item)?;
    let claim = VolumeClaim::new(live);
    let is_waiting = claim.names(&volume.name) && !claim.was_bound();
    (is_waiting && view.is_lost(&item.key)).then_some(Loss::WaitsInVain(volume))
}

/// Whether an object that somebody has made again differs in these `fields` after any installation.
fn is_expected_difference(view: &View<'_>, item: &Item, live: &Value, fields: &[String]) -> bool {
    let is_address =
        |field: &String| field.starts_with("spec.clusterIP") || field.to_lowercase().ends_with("nodeport");
    let has_data = matches!(item.key.kind(), SECRET | CLAIM) || view.order.disks.contains_key(&item.key);
    let is_generated = item.controller().is_some() && live.controller().is_some() && !has_data;
    !is_same(&item.object, live)
        && (is_generated
            || live.label("owner") == Some("helm")
            || item.key.kind() == SERVICE && fields.iter().all(is_address))
}

/// Removes what `kubectl rollout restart` writes, which is no difference that anybody wants back.
fn forget_restart(body: &mut Value) {
    remove(body, "/spec/template/metadata/annotations", &["kubectl.kubernetes.io/restartedAt"]);
    if body["spec"]["template"]["metadata"]["annotations"].as_object().is_some_and(serde_json::Map::is_empty)
    {
        remove(body, "/spec/template/metadata", &["annotations"]);
    }
}

/// Whether a saved owner exists, and `live` does not name it.
fn lacks_owner(view: &View<'_>, item: &Item, live: &Value) -> bool {
    item.references().any(|(reference, key)| match handover::owner(view, item, reference, key) {
        Owner::Ready(wanted) => !live.owners().iter().any(|it| it["uid"] == wanted["uid"]),
        Owner::Saved(_) | Owner::Undecided(_) | Owner::Dropped(_) => false,
    })
}
