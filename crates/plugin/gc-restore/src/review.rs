//! Says where the cluster is not as the file describes it. A restore ends with this, after it has read every object
//! again.

use gc_api::ObjectExt;
use gc_api::json::text;
use gc_loss::volume::Volume;
use serde_json::Value;

use crate::archive::Item;
use crate::body;
use crate::compare::{Differences, absent_fields, changed_ids, compare};
use crate::decide::{Decision, History};
use crate::embedded;
use crate::key::{CLAIM, Key, POD, SECRET, SERVICE, is_custom};
use crate::live::Seen;
use crate::object::{contains, is_same, remove};
use crate::plan::{Action, Remark};
use crate::reason::Reason;
use crate::status::Status;
use crate::view::{Owner, View};
use crate::volumes::{volume_of, was_bound};
use crate::{bookkeeping, handover, kept, moved_on, needs, old_uids, path, status, threat};

/// Names the differences, old UIDs and missing configuration of one object, or of the one that is about to be created.
pub(crate) fn review(
    view: &View<'_>,
    item: &Item,
    decision: &Decision<'_>,
    history: &History,
) -> Vec<Remark> {
    let mut remarks = Vec::from_iter(history.volume_warning.iter().chain(&history.snapshot_remark).cloned());
    if !matches!(decision.action, Action::Skip | Action::Fail) {
        remarks.extend(status::refusal(view, item));
        remarks.extend(threat::remark(view, item));
        remarks.extend(unknown_disk(view, item, decision, history));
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
            remarks.extend(old_uids::remarks(view, item, &body));
            remarks.extend(needs::missing(view, item));
        }
        (Action::Keep | Action::Update, Some(live)) if !item.is_implied => {
            // An operator makes and relabels its pods as it sees fit.
            let is_operators_pod = item.key.kind() == POD && item.controller().is_some_and(is_custom);
            let is_complete = decision.action == Action::Keep || decision.waits_for_binding();
            if is_complete && !is_operators_pod {
                remarks.extend(differences(view, item, live, decision, history));
            }
            remarks.extend(old_uids::remarks(view, item, live));
            remarks.extend(status::overwritten(view, item, live));
            if !is_same(&item.object, live) {
                remarks.extend(needs::missing(view, item));
            }
        }
        (Action::Fail, Some(live)) => remarks.extend(waits_in_vain(view, item, live)),
        _ => {}
    }
    remarks
}

/// The remark for a claim that this run gives a volume which had to be created again, or offers to.
fn unknown_disk(view: &View<'_>, claim: &Item, decision: &Decision<'_>, history: &History) -> Option<Remark> {
    let volume = view.archive.item(&volume_of(claim)?)?;
    let is_offered = decision.remarks.iter().any(|remark| remark.kind == Reason::VolumeDetached);
    if !view.is_made_again(volume) || !(decision.is_pending() || history.done.is_some() || is_offered) {
        return None;
    }
    // Nothing was to delete a volume that is saved as a precaution, so somebody has probably freed it.
    let is_warning = kept::is_precaution(volume);
    let message = if is_warning || Volume::new(&volume.object).policy.destroys_data() {
        "the old volume had gone, and is only created again from the file, so its disk may be gone too"
    } else {
        "its volume was retained, and is created again; it has the old data unless somebody has freed the disk since"
    };
    Some(Remark { is_warning, ..Remark::note(Reason::DiskUnknown, message) })
}

fn differences(
    view: &View<'_>,
    item: &Item,
    live: &Value,
    decision: &Decision<'_>,
    history: &History,
) -> Vec<Remark> {
    let is_named = |reason| history.remarks.iter().chain(&decision.remarks).any(|it| it.kind == reason);
    let mut saved = item.object.clone();
    embedded::replace(&mut saved, &history.replacements);
    let mut live_body = live.clone();
    for object in [&mut saved, &mut live_body] {
        history.refused.iter().for_each(|allocation| allocation.remove_from(object));
        if is_named(Reason::VolumeLost) || is_named(Reason::VolumeDetached) {
            remove(object, "/spec", &["volumeName"]);
        }
        kept::remove_own_changes(item, live, object);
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
    let is_created = history.done == Some(Action::Create);
    // Admission and controllers often add to a new object. In one that somebody else has made, that is a real difference.
    if !is_created {
        lost.append(&mut amended);
    }
    amended.extend(added_metadata);
    let mut remarks = Vec::new();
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
                let message = "was made again without its saved status, so its operator may serve an older disk; check \
                               the data before clients write";
                remarks.push(Remark::warning(Reason::OtherStatus, message));
                lost.extend(fields);
            } else if is_expected && !fields.is_empty() {
                lost.extend(fields);
            } else if !is_created && !contains(&live["status"], status) {
                remarks.push(Remark::note(Reason::OtherStatus, "does not have the saved status"));
            }
        }
    }
    if let Some(volume) = volume_of(item)
        .filter(|key| matches!(view.live.get(key), Seen::Absent) && view.restored(key).is_none())
        && live["spec"]["volumeName"] != volume.name
        && !is_named(Reason::VolumeLost)
    {
        remarks.push(
            Remark::warning(Reason::VolumeLost, format!("does not have the old data: {volume} is gone"))
                .in_short("does not have the old data: the old volume is gone"),
        );
    }
    remarks.extend(waits_in_vain(view, item, live));
    let is_hidden = |key: &Key| matches!(view.live.get(key), Seen::Unknown(error) if !error.is_temporary());
    if let Some(volume) = volume_of(item).filter(is_hidden)
        && live["spec"]["volumeName"] != volume.name
    {
        lost.retain(|field| !matches!(field.as_str(), "spec" | "spec.volumeName"));
        let message =
            format!("was made again without the old data, which is lost unless {volume} was retained");
        remarks.push(Remark::warning(Reason::VolumeLost, message));
    }
    if !lost.is_empty() {
        let fields = path::list(&lost);
        remarks.push(match is_created {
            true => Remark::warning(
                Reason::Changed,
                format!("created, but the cluster has changed or dropped {fields}"),
            ),
            false => Remark {
                is_warning: !is_expected_difference(view, item, live, &lost),
                ..Remark::note(
                    Reason::Differs,
                    format!("differs from the saved object in {fields}, and is not overwritten"),
                )
            },
        });
    }
    if !amended.is_empty() {
        let verb = if is_created { "added or updated" } else { "added" };
        remarks.push(Remark::routine(
            Reason::Amended,
            format!("the cluster has {verb} {}", path::list(&amended)),
        ));
    }
    remarks
}

/// The warning for a claim that was restored by somebody who could not see that its volume is gone.
fn waits_in_vain(view: &View<'_>, item: &Item, live: &Value) -> Option<Remark> {
    let volume = volume_of(item)?;
    let is_waiting = live["spec"]["volumeName"] == volume.name && !was_bound(live);
    let message = format!(
        "waits for {volume}, which is gone; for an empty volume, delete the claim and restore it again"
    );
    (is_waiting && view.is_lost(&item.key)).then(|| Remark::warning(Reason::VolumeLost, message))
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
