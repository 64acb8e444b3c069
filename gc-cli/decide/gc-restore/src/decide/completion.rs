//! Decides for a saved object whose name exists in the cluster.

use gc_api::ObjectExt;
use gc_api::json::items;
use serde_json::Value;

use crate::decide::field_managers::{expects_apply, managers};
use crate::decide::findings::{ObjectFinding, Wait};
use crate::decide::reuse;
use crate::decide::status::{self, Status};
use crate::decide::write::Method;
use crate::decide::{Action, Decision, History, Next, handover, moved_on, rollout};
use crate::disks::binding::{detached, rebinds};
use crate::disks::findings::{DiskFinding, PolicyFinding};
use crate::disks::policy;
use crate::key::{Key, STATEFUL_SET};
use crate::live::claim_state::{LastStep, last_step};
use crate::live::doomed::is_stale;
use crate::live::endpoints;
use crate::live::findings::OwnerFinding;
use crate::live::view::{Owner, View};
use crate::object::{add_reference, conflict, is_same, patch_for, set};
use crate::saved::archive::Item;
use crate::saved::body::{account_settings, is_plain_default_account};
use crate::saved::claims::volume_of;
use crate::saved::progress_mark;

/// How often the status of one object is written. An operator that keeps removing a condition means it.
const STATUS_WRITES_MAX: u32 = 4;

/// Decides for an object that exists. It gets only what a restore has left undone, and new UIDs in its references.
pub(super) fn decide<'a>(view: &View<'a>, index: usize, live: &Value, history: &History) -> Decision<'a> {
    let item = &view.archive.items[index];
    let mut decision = Decision::new(Action::Update);
    // This comes first, because the other steps can wait for the application, which waits for the disk.
    if view.awaits_reservation(&item.key) {
        complete_volume(view, item, live, &mut decision);
        return decision;
    }
    if let Some(next) = free_content(view, item, live) {
        decision.findings.push(DiskFinding::Imported);
        return Decision { next: Some(next), ..decision };
    }
    if let Some(decision) = rollout::resume(view, item, live).or_else(|| rollout::renumber(view, item, live))
    {
        return decision;
    }
    let mut patch = patch_for(live);
    let mut wanted = repaired_references(view, item, live, &mut decision);
    add_lost_references(view, item, live, &mut wanted, &mut decision);
    let is_unfinished = progress_mark::is_unfinished(live);
    let is_bare = !is_same(&item.object, live) && is_plain_default_account(&item.key, live);
    if is_unfinished {
        add_saved_references(view, item, &mut wanted, &mut decision);
        decision.needs.extend(view.missing_receivers_of(&item.key).map(|receiver| receiver.index));
        decision.findings.push(ObjectFinding::Continued);
        if status::of(view, item) == Status::Due {
            set(&mut patch, &["status"], status::to_write(view, item, history.is_zero_refused));
            return Decision { next: Some(Next::Patch(Method::PatchStatus, patch)), ..decision };
        }
        if status::of(view, item) == Status::Settling && history.status_writes < STATUS_WRITES_MAX {
            let lost = status::lost_conditions(view, item, live, history.is_zero_refused);
            if !lost.is_empty() {
                set(
                    &mut patch,
                    &["status", "conditions"],
                    [items(&live["status"]["conditions"]), &lost].concat(),
                );
                return Decision { next: Some(Next::Patch(Method::PatchStatus, patch)), ..decision };
            }
        }
    } else if is_bare && !account_settings(&item.object).is_empty() {
        account_settings(&item.object)
            .into_iter()
            .for_each(|(path, value)| set(&mut patch, path, value.clone()));
        decision.findings.push(ObjectFinding::DefaultAccount);
    } else if lacks_notes(view, item, live) {
        for (key, value) in endpoints::notes(&item.object) {
            set(&mut patch, &["metadata", "annotations", key], value.clone());
        }
        decision.findings.push(ObjectFinding::BareEndpoints);
    }
    if view.live.is_settling(&item.key) {
        decision.wait = Some(Wait::StatusSettling.into());
    }
    // The controller of a StatefulSet does not watch its revisions. The patch of the field managers comes after them,
    // and makes it number them for `kubectl rollout undo`.
    if item.key.kind() == STATEFUL_SET && managers(&item.object, live).is_some() {
        let revisions = view.order.rollouts.revisions_of(index).iter();
        decision.needs.extend(revisions.filter(|revision| !view.is_settled(**revision)));
    }
    let is_complete = decision.needs.is_empty() && decision.wait.is_none();
    if wanted != live.owners() {
        set(&mut patch, &["metadata", "ownerReferences"], wanted);
    }
    let is_last = is_complete && patch == patch_for(live) && history.managers_refusal.is_none();
    if is_unfinished && is_complete && view.postponed_receiver_of(&item.key).is_none() {
        progress_mark::unmark(&mut patch, live);
    }
    // Each write can conflict with one of the operator, so the managers alone are worth one only for an apply.
    let is_worth_a_write =
        is_unfinished || !view.order.stateful.contains(&item.key) || expects_apply(&item.object);
    if let Some(managers) = managers(&item.object, live).filter(|_| is_last && is_worth_a_write) {
        set(&mut patch, &["metadata", "managedFields"], managers);
        // After `--replace`, this only completes a change that was shown.
        if history.done != Some(Action::Update) && !is_unfinished {
            decision.findings.push(ObjectFinding::ManagersReturned);
        }
    }
    if patch != patch_for(live) {
        decision.next = Some(Next::Patch(Method::Patch, patch));
    } else if is_complete && !complete_volume(view, item, live, &mut decision) {
        return Decision::new(Action::Keep);
    }
    decision
}

/// Whether the controller has made these Endpoints again, and no program has written to them since.
fn lacks_notes(view: &View<'_>, item: &Item, live: &Value) -> bool {
    endpoints::are_filled(view.archive, view.live, item)
        && !is_same(&item.object, live)
        && endpoints::notes(live).is_empty()
}

/// A sync has applied a user's imported snapshot again, and its content still belongs to the deleted one.
fn free_content<'a>(view: &View<'a>, item: &Item, live: &Value) -> Option<Next<'a>> {
    let key = Key::of(&item.import.as_ref()?.content);
    let content = view.live.object(&key).filter(|it| it["spec"]["volumeSnapshotRef"]["uid"] != live.uid())?;
    reuse::next(view, content)
}

/// Adds the last step for a claim whose saved volume exists. Returns whether there is one.
fn complete_volume<'a>(view: &View<'a>, item: &Item, live: &Value, decision: &mut Decision<'a>) -> bool {
    let Some(key) = volume_of(item).filter(|_| !view.is_at_risk(&item.key)) else { return false };
    let Some(volume) = view.live.object(&key) else { return false };
    match last_step(item, live, &key, volume) {
        Some(LastStep::Reserve) => {
            if let Some(objection) = moved_on::objection(view, item) {
                *decision = Decision::failed(objection);
                return true;
            }
            decision.findings.push(rebinds(&key, volume));
            decision.findings.extend(policy::announce(view, item, &key, volume));
            decision.next = Some(Next::Reserve(key, volume));
        }
        Some(LastStep::Bound) => {
            let step = policy::of_bound(view, Some(item), &key, volume);
            *decision = Decision::for_policy(key, step);
        }
        Some(LastStep::Wait) => decision.wait = Some(PolicyFinding::Unbound(key).into()),
        Some(LastStep::Detached(used)) => {
            *decision = Decision::because(Action::Keep, detached(used, &key, volume, view.options.now_s));
        }
        None => return false,
    }
    true
}

/// The references of a live object, with the new UID for each owner that was deleted and is restored.
fn repaired_references(
    view: &View<'_>,
    item: &Item,
    live: &Value,
    decision: &mut Decision<'_>,
) -> Vec<Value> {
    let mut repaired = Vec::new();
    for reference in live.owners() {
        let key = view.archive.owner_key(&item.key, reference);
        let key = key
            .filter(|key| view.restored(key).is_some() && is_stale(view.archive, view.live, key, reference));
        let mut reference = reference.clone();
        if let Some(key) = &key {
            match view.owner(&reference, Some(key)) {
                Owner::Ready(new) => reference = new,
                Owner::Saved(owner) => decision.needs.push(owner),
                Owner::Undecided(_) | Owner::Dropped(_) => {}
            }
            decision.findings.push(OwnerFinding::Replaced(key.clone()));
        }
        add_reference(&mut repaired, reference);
    }
    repaired
}

/// Adds the references that the garbage collector has removed from an object that outlived these owners, and those to
/// finished owners, which an earlier run has left out.
fn add_lost_references(
    view: &View<'_>,
    item: &Item,
    live: &Value,
    wanted: &mut Vec<Value>,
    decision: &mut Decision<'_>,
) {
    let present: Vec<Key> =
        live.owners().iter().filter_map(|it| view.archive.owner_key(&item.key, it)).collect();
    for (reference, key) in item.references().filter_map(|(reference, key)| Some((reference, key?))) {
        let has_had_it = is_same(&item.object, live) || view.archive.finished.contains(key);
        let is_lost =
            has_had_it && !present.contains(key) && is_stale(view.archive, view.live, key, reference);
        if !is_lost || view.restored(key).is_none() || wanted.iter().any(|it| conflict(it, reference)) {
            continue;
        }
        match handover::owner(view, item, reference, Some(key)) {
            Owner::Ready(reference) => add_reference(wanted, reference),
            Owner::Saved(owner) => decision.needs.push(owner),
            Owner::Undecided(_) | Owner::Dropped(_) => continue,
        }
        decision.findings.push(OwnerFinding::Returned(key.clone()));
    }
}

fn add_saved_references(view: &View<'_>, item: &Item, wanted: &mut Vec<Value>, decision: &mut Decision<'_>) {
    for (reference, key) in item.references() {
        match handover::owner(view, item, reference, key) {
            Owner::Ready(reference) => add_reference(wanted, reference),
            Owner::Saved(owner) => decision.needs.push(owner),
            Owner::Undecided(finding) => decision.wait = Some(finding.into()),
            Owner::Dropped(finding) => decision.findings.push(finding),
        }
    }
}
