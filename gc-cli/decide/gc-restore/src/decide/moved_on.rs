//! An application that has gone on without its rescued disks or workloads. A pod that restarts on its old disk follows
//! the running master, even an empty one, and an old primary does not know that it was replaced.

use std::collections::{BTreeMap, BTreeSet};

use gc_api::json::Json;
use gc_api::{ObjectExt, claims_of};
use gc_claims::VolumeClaim;
use serde_json::Value;

use crate::decide::findings::Objection;
use crate::decide::handover;
use crate::decide::status::{self, Status};
use crate::disks::own_snapshots::is_name_taken;
use crate::disks::snapshots::source_key;
use crate::key::{CLAIM, Key, POD, STATEFUL_SET, is_custom, kind_of};
use crate::live::view::View;
use crate::object::is_same;
use crate::saved::archive::Item;
use crate::saved::claims::{own_claims, source_of, volume_of};

/// Why a claim does not get its old disk, or a workload is not created.
pub(crate) fn objection(view: &View<'_>, item: &Item) -> Option<Objection> {
    if let Some(objection) = objection_to_newer_disks(view, item) {
        return Some(objection);
    }
    if item.key.kind() != CLAIM {
        return objection_to_workload(view, item);
    }
    if !view.lacks_disk(&item.key) {
        return None;
    }
    let search = || view.order.receivers.keys().filter(|key| is_newer(view, key)).cloned().collect();
    let mut newer = view.searches.newer_applications.get_or_init(search).iter();
    let application =
        newer.find(|key| view.order.receivers.get(key).is_some_and(|it| it.contains(&item.key)))?;
    Some(Objection::ApplicationIsNewer(application.clone()))
}

/// The claims of a missing application that have newer disks, while their own disks wait.
pub(crate) fn claims_on_newer_disks<'a>(view: &View<'a>, application: &Key) -> impl Iterator<Item = &'a Key> {
    let is_missing = view.restored(application).is_some() && view.staying(application).is_none();
    let claims = view.order.receivers.get(application).filter(|_| is_missing);
    claims.into_iter().flat_map(|claims| {
        let newer = claims.intersection(all_claims_on_newer_disks(view));
        // The application's own key outlives the view's.
        newer.filter_map(|claim| claims.get(claim))
    })
}

fn all_claims_on_newer_disks<'v>(view: &'v View<'_>) -> &'v BTreeSet<Key> {
    view.searches.claims_on_newer_disks.get_or_init(|| {
        view.saved_claims_where(|claim| {
            let is_bound = view.staying(claim).is_some_and(|live| VolumeClaim::new(live).volume.is_some());
            is_bound && is_newer_claim(view, claim) && view.lacks_disk(claim)
        })
    })
}

/// Why such an application is not created. Its other claims are held too, or a sync would start it on mixed disks.
fn objection_to_newer_disks(view: &View<'_>, item: &Item) -> Option<Objection> {
    if view.options.replaces || all_claims_on_newer_disks(view).is_empty() {
        return None;
    }
    let mut applications = view.applications_of(&item.key).map(|(key, _)| key).chain([&item.key]);
    let claim = applications.find_map(|application| claims_on_newer_disks(view, application).next())?;
    Some(Objection::ClaimIsNewer(claim.clone()))
}

/// Why `--replace` leaves a claim alone. A snapshot needs a bound claim, and running pods would be faster.
pub(crate) fn objection_to_replacing(view: &View<'_>, item: &Item) -> Option<Objection> {
    if item.key.kind() != CLAIM {
        return None;
    }
    objection(view, item)
        .or_else(|| running(view, [&item.key]).next().cloned().map(Objection::ApplicationRuns))
}

/// Why a claim is not created from its snapshot.
pub(crate) fn objection_to_going_back(view: &View<'_>, item: &Item) -> Option<Objection> {
    let obstacle = obstacles_to_going_back(view, item).into_iter().next().or_else(|| namesake(view, item))?;
    Some(Objection::InTheWayOfSnapshot(obstacle.clone()))
}

/// A snapshot that has taken the name of the claim's source since the plan. The next run chooses another name.
fn namesake<'a>(view: &View<'a>, claim: &Item) -> Option<&'a Key> {
    let source = view.archive.item(&source_key(claim)?)?;
    let is_missing = claim.is_from_snapshot() && view.staying(&claim.key).is_none();
    (is_missing && is_name_taken(view, source)).then_some(&source.key)
}

fn obstacles_to_going_back<'a>(view: &View<'a>, item: &'a Item) -> Vec<&'a Key> {
    let is_wanted = item.key.kind() == CLAIM && item.is_from_snapshot() && !item.is_spared;
    if !is_wanted || view.staying(&item.key).is_some_and(|live| source_of(live) == source_of(&item.object)) {
        return Vec::new();
    }
    let applications = view.applications_of(&item.key).map(|(key, _)| key);
    // An application that the files lack would not return.
    let saved = applications.filter(|key| view.archive.item(key).is_some_and(|it| !is_bystander(view, it)));
    saved.chain([&item.key]).filter(|key| view.staying(key).is_some()).collect()
}

/// Whether none of a StatefulSet's own claims goes back. Nothing shows that it belongs to the other ones of its namespace.
fn is_bystander(view: &View<'_>, application: &Item) -> bool {
    let claims = own_claims(view.archive, application);
    let mut saved = claims.iter().filter_map(|claim| view.archive.item(claim));
    application.key.kind() == STATEFUL_SET && saved.all(|claim| claim.is_spared || !claim.is_from_snapshot())
}

/// Whether a saved application exists again, although this run has not created it.
fn is_newer(view: &View<'_>, key: &Key) -> bool {
    let (Some(saved), Some(live)) = (view.archive.item(key), view.staying(key)) else { return false };
    let is_manifest = saved.object.uid().is_empty();
    !is_manifest
        && !is_same(&saved.object, live)
        && !is_stopped(live)
        && !view.live.status_writes.contains_key(key)
}

fn is_stopped(application: &Value) -> bool {
    kind_of(application) == STATEFUL_SET
        && application["spec"]["replicas"] == 0
        && application.number("status.replicas") == 0
}

/// The applications with several disks that keep data in one of `claims`, and are not known to be stopped.
pub(crate) fn running<'a, 'c>(
    view: &View<'a>,
    claims: impl IntoIterator<Item = &'c Key>,
) -> impl Iterator<Item = &'a Key> {
    let applications = BTreeMap::from_iter(claims.into_iter().flat_map(|claim| view.applications_of(claim)));
    let running =
        applications.into_iter().filter(|(key, claims)| 1 < claims.len() && runs(view, key, claims));
    running.map(|(key, _)| key)
}

pub(crate) fn runs(view: &View<'_>, application: &Key, claims: &BTreeSet<Key>) -> bool {
    let Some(workloads) = &view.live.workloads else { return view.staying(application).is_some() };
    // Nothing replaces the pods of a deleted application, and their claims go only after them.
    let is_deleted = view.archive.find(application).is_some() && view.staying(application).is_none();
    workloads.iter().any(|object| match kind_of(object) {
        POD if is_deleted && object.is_terminating() => false,
        POD => {
            let has_ended = matches!(object.text("status.phase"), "Succeeded" | "Failed");
            let mut used =
                claims_of(object).into_iter().map(|it| Key::new(CLAIM, object.namespace(), &it.claim));
            !has_ended && used.any(|claim| claims.contains(&claim))
        }
        _ => Key::of(object) == *application && !is_stopped(object),
    })
}

/// Whether a custom resource with surviving disks was applied again, so that its operator has begun without its status.
pub(crate) fn has_started_afresh(view: &View<'_>, item: &Item) -> bool {
    let mut claims = view.order.receivers.get(&item.key).into_iter().flatten();
    view.options.choose_status
        && claims.any(|claim| !view.is_lost(claim))
        && status::of(view, item) == Status::Superseded
}

fn is_unnamed_workload_with_disks(view: &View<'_>, item: &Item) -> bool {
    let has_templates = !item.object.items("spec.volumeClaimTemplates").is_empty();
    item.key.kind() != CLAIM
        && item.controller().is_some_and(is_custom)
        && !view.archive.named.contains(&item.key)
        && (has_templates || !own_claims(view.archive, item).is_empty())
}

/// The controller of a missing workload with disks, if that [has started afresh](has_started_afresh).
fn fresh_controller<'a>(view: &View<'a>, item: &Item) -> Option<&'a Key> {
    let controller = view.archive.item(item.controller()?)?;
    let is_held = view.staying(&item.key).is_none() && is_unnamed_workload_with_disks(view, item);
    (is_held && item.key.kind() != POD && has_started_afresh(view, controller)).then_some(&controller.key)
}

fn objection_to_workload(view: &View<'_>, item: &Item) -> Option<Objection> {
    if !is_unnamed_workload_with_disks(view, item) {
        return None;
    }
    if let Some(controller) = fresh_controller(view, item) {
        return Some(Objection::ControllerStartedAfresh(controller.clone()));
    }
    let controller = view.staying(item.controller()?)?;
    // The time of the deletion is usually unknown, but the object has existed at its last write.
    let writes = item.object.managers().iter().map(|entry| entry.time_s("time"));
    let last_seen_s = writes.chain([item.object.created_s(), item.object.deleted_s()]).max()??;
    let sibling = view.live.workloads.iter().flatten().find(|other| {
        kind_of(other) == item.key.kind()
            && other.controller().is_some_and(|owner| owner["uid"] == controller.uid())
            && view.archive.find(&Key::of(other)).is_none()
            && Some(last_seen_s) <= other.created_s()
    })?;
    Some(Objection::Superseded { sibling: Key::of(sibling) })
}

/// The newer applications and claims that have to go before the saved ones can return.
pub(crate) fn newer_objects<'a>(view: &View<'a>) -> BTreeSet<&'a Key> {
    let mut found = BTreeSet::new();
    for item in &view.archive.items {
        found.extend(obstacles_to_going_back(view, item));
        found.extend(fresh_controller(view, item));
        found.extend(claims_on_newer_disks(view, &item.key));
        let Some(claims) = view.order.receivers.get(&item.key) else { continue };
        let is_obstacle = handover::is_recreated(view, item) || is_newer(view, &item.key);
        if is_obstacle && claims.iter().any(|claim| view.lacks_disk(claim)) {
            found.insert(&item.key);
            found.extend(claims.iter().filter(|claim| is_newer_claim(view, claim)));
        }
    }
    // A dependent goes with its owner, and its operator would make it again until then.
    let uids: BTreeSet<&str> = found.iter().filter_map(|key| view.staying(key)).map(Value::uid).collect();
    found.retain(|key| {
        let mut owners = view.staying(key).into_iter().flat_map(Value::owners);
        !owners.any(|owner| uids.contains(owner.text("uid")))
    });
    found
}

fn is_newer_claim(view: &View<'_>, claim: &Key) -> bool {
    let volume = view.archive.item(claim).and_then(volume_of);
    volume.zip(view.staying(claim)).is_some_and(|(volume, live)| !VolumeClaim::new(live).names(&volume.name))
}
