//! Decides whether a custom resource gets its saved status. Operators keep state there, such as which disk has the
//! latest data.

use gc_api::ObjectExt;
use gc_api::json::{items, text};
use gc_loss::{Class, Rule};
use serde_json::Value;

use crate::decide::cleanup;
use crate::decide::field_managers::PATCH_MANAGER;
use crate::decide::findings::{Findings, ObjectFinding, Omission, StatusFinding};
use crate::key::{CLAIM, DEFINITION, Key, SERVICE, VOLUME, is_custom};
use crate::live::cluster::{Live, StatusWrite};
use crate::live::view::View;
use crate::object::{contains, is_empty, is_same, remove};
use crate::saved::archive::Item;
use crate::saved::bookkeeping::{has_bookkeeping, reset_generations};
use crate::saved::progress_mark::is_unfinished;

/// Where a custom resource stands with its saved status.
#[derive(Clone, Copy, PartialEq, Eq)]
pub(crate) enum Status<'a> {
    /// It has none, has never lost it, or has it back.
    Intact,
    /// A request of its own is still to write it.
    Due,
    /// It was just written, and its operator may still be working on the object as it was before.
    Settling,
    /// It is left out, for this reason.
    Unwanted(Omission),
    /// It cannot be written, with the server's message. `None` if the user may not write it.
    Refused(Option<&'a str>),
    /// The object exists again, and its operator has gone on without the saved status.
    Superseded,
}

pub(crate) fn of<'a>(view: &View<'a>, item: &Item) -> Status<'a> {
    let live = view.live.object(&item.key).filter(|_| !view.is_going(&item.key));
    if !has_status(item) || live.is_some_and(|live| is_same(&item.object, live)) {
        return Status::Intact;
    }
    let write = view.live.status_writes.get(&item.key);
    match (write, live) {
        (Some(StatusWrite::Done), _) => return Status::Intact,
        (Some(StatusWrite::Recent(_)), _) => return Status::Settling,
        (Some(_), _) | (_, None) => {}
        (_, Some(live)) if was_written(view, item, live) => return Status::Intact,
        // After an interrupted restore, the operator's status can be hours newer than the saved one.
        (_, Some(live)) => {
            let may_overwrite = is_empty(&live["status"]) || view.options.include_status;
            if !may_overwrite || !is_unfinished(live) {
                return Status::Superseded;
            }
        }
    }
    if is_subresource(view, item) == Some(false) {
        return Status::Intact;
    }
    match (objection(view, item), write) {
        (Some(omission), _) => Status::Unwanted(omission),
        (None, Some(StatusWrite::Forbidden { .. })) => Status::Refused(None),
        (None, Some(StatusWrite::Refused(message))) => Status::Refused(Some(message)),
        (None, _) => Status::Due,
    }
}

/// Whether an earlier run has given `live` the saved status.
fn was_written(view: &View<'_>, item: &Item, live: &Value) -> bool {
    let mut managers = live.managers().iter();
    managers.any(|it| it["manager"] == PATCH_MANAGER && it["subresource"] == "status")
        || contains(&live["status"], &to_write(view, item, true))
}

/// Why the status is left out.
fn objection(view: &View<'_>, item: &Item) -> Option<Omission> {
    if view.options.include_status {
        None
    } else if !view.options.choose_status {
        Some(Omission::Declined)
    } else if view.has_data(&item.key) {
        None
    } else if view.order.disks.contains_key(&item.key) {
        Some(Omission::DisksGone)
    } else if has_lost_data(item) || destroyed(item).any(|class| class == Class::Objects) {
        Some(Omission::DescribesDeleted)
    } else {
        None
    }
}

/// What the finalizers of an item are known to destroy.
fn destroyed(item: &Item) -> impl Iterator<Item = Class> {
    Rule::in_force(&item.object).filter(|rule| !rule.finalizer.is_empty()).map(|rule| rule.class)
}

fn has_finalizer(item: &Item) -> bool {
    item.object.finalizers().next().is_some()
}

/// Kopf adds its finalizer for an operator that has something to clean up.
fn has_lost_data(item: &Item) -> bool {
    destroyed(item).any(Class::is_data) || has_bookkeeping(&item.object) && has_finalizer(item)
}

/// Whether the operator is to take the object for set up. Setting it up again could format its disks.
pub(crate) fn keeps_bookkeeping(view: &View<'_>, item: &Item) -> bool {
    let is_all_saved =
        !has_finalizer(item) && !view.is_exported(item) && !view.order.disks.contains_key(&item.key);
    view.options.include_status || view.options.choose_status && (is_all_saved || view.has_data(&item.key))
}

/// The status for the new object. See [`reset_generations`] for `is_zero_refused`.
pub(crate) fn to_write(view: &View<'_>, item: &Item, is_zero_refused: bool) -> Value {
    let mut status = item.object["status"].clone();
    reset_generations(&mut status, is_zero_refused);
    // With this time, Argo CD would show the saved health for minutes.
    remove(&mut status, "", &["reconciledAt"]);
    if !keeps_bookkeeping(view, item) {
        remove(&mut status, "", &["kopf"]);
    }
    status
}

/// Kubernetes makes the status of its own kinds anew.
pub(crate) fn has_status(item: &Item) -> bool {
    let status = &item.object["status"];
    // Zalando's operator keeps no state there, and makes no pods if another write overtakes its first one.
    let is_only_health = status.as_object().is_some_and(|fields| fields.keys().eq(["PostgresClusterStatus"]));
    is_custom(&item.key) && !is_empty(status) && !is_only_health
}

/// The saved conditions that were true, and that `live` lacks. An operator that has read the object without its status
/// replaces them all, and then repeats what they record, such as loading a first backup.
pub(crate) fn lost_conditions(
    view: &View<'_>,
    item: &Item,
    live: &Value,
    is_zero_refused: bool,
) -> Vec<Value> {
    let saved = to_write(view, item, is_zero_refused);
    let mut lost = items(&saved["conditions"]).to_vec();
    lost.retain(|condition| {
        let name = text(&condition["type"]);
        let is_health = ["Ready", "Available", "Healthy"].contains(&name);
        condition["status"] == "True" && !is_health && live.condition(name).is_null()
    });
    lost
}

/// The finding for an object whose operator has not let the written status stand.
pub(crate) fn overwritten(view: &View<'_>, item: &Item, live: &Value) -> Option<StatusFinding> {
    let is_written = matches!(view.live.status_writes.get(&item.key), Some(StatusWrite::Done));
    if !is_written || !view.order.stateful.contains(&item.key) {
        return None;
    }
    let lost = lost_conditions(view, item, live, true);
    let conditions = Vec::from_iter(lost.iter().map(|condition| text(&condition["type"]).to_owned()));
    (!conditions.is_empty()).then_some(StatusFinding::Overwritten { conditions })
}

/// The finding for an object whose deletion has effects that no restore takes back.
fn outside_loss(view: &View<'_>, item: &Item) -> Option<ObjectFinding> {
    // Other rules look at the volumes themselves, and a manifest was never deleted.
    if matches!(item.key.kind(), CLAIM | VOLUME) || item.object.uid().is_empty() {
        return None;
    }
    let is_on_disks =
        |rule: &Rule| matches!(rule.class, Class::Database | Class::Volume) && view.has_data(&item.key);
    if let Some(rule) = Rule::in_force(&item.object).find(|rule| rule.class.is_data() && !is_on_disks(rule)) {
        return Some(ObjectFinding::DataDestroyed(rule.destroys.into()));
    }
    if let Some(report) = cleanup::report_in_saved(&item.object) {
        return Some(ObjectFinding::CleanupBegun(report));
    }
    // The files of a second `undo` lack the claims that are back.
    let mut claims = view.order.receivers.get(&item.key).into_iter().flatten();
    // The finalizer can also have run on a newer disk that a claim has now.
    let gets_disk = claims.any(|claim| !view.is_lost(claim) || view.staying(claim).is_some());
    if (view.has_data(&item.key) || gets_disk && is_custom(&item.key))
        && let Some(finalizer) = Rule::finalizer_that_may_erase(&item.object)
    {
        return Some(ObjectFinding::FinalizerMayErase(finalizer.into()));
    }
    Some(ObjectFinding::FinalizerUnknown(Rule::unknown_finalizer(&item.object)?.into()))
}

/// The definition in the cluster that says whether the status of `item` is a subresource.
pub(crate) fn definition_of(live: &Live, item: &Item) -> Option<Key> {
    let target = live.target(&item.key, item.api_version()).filter(|_| has_status(item))?;
    Some(Key::new(DEFINITION, "", &format!("{}.{}", target.resource.resource, item.key.group)))
}

/// Whether the server drops the status when it creates the object. `None` if the definition cannot be read.
fn is_subresource(view: &View<'_>, item: &Item) -> Option<bool> {
    let live = definition_of(view.live, item).and_then(|key| view.live.object(&key));
    let definition =
        live.or_else(|| Some(&view.archive.items[view.archive.definition(&item.key)?].object))?;
    let name = item.api_version().rsplit('/').next()?;
    let version = items(&definition["spec"]["versions"]).iter().find(|it| it["name"] == name)?;
    Some(version["subresources"]["status"].is_object())
}

/// The finding for an object whose status cannot be written.
pub(crate) fn refusal(view: &View<'_>, item: &Item) -> Option<StatusFinding> {
    let Status::Refused(cause) = of(view, item) else { return None };
    Some(StatusFinding::Refused(cause.map(String::from)))
}

/// The findings about an object that is created.
pub(crate) fn at_creation(view: &View<'_>, item: &Item) -> Findings {
    let mut findings = Findings::default();
    findings.extend(outside_loss(view, item));
    match of(view, item) {
        Status::Intact | Status::Due if has_status(item) => findings.push(StatusFinding::Restored),
        Status::Unwanted(omission) => {
            let is_certain = is_subresource(view, item).is_some();
            findings.push(StatusFinding::LeftOut { omission, is_certain });
        }
        _ => {}
    }
    if is_custom(&item.key) && has_lost_data(item) && !keeps_bookkeeping(view, item) {
        findings.push(StatusFinding::SetUpAgain);
    } else if has_bookkeeping(&item.object) && keeps_bookkeeping(view, item) {
        findings.push(StatusFinding::BookkeepingRestored);
    } else if has_bookkeeping(&item.object) {
        findings.push(StatusFinding::BookkeepingDropped);
    }
    let ingress = items(&item.object["status"]["loadBalancer"]["ingress"]).first();
    if let Some(ingress) = ingress.filter(|_| item.key.kind() == SERVICE) {
        let old_address = text(ingress.get("hostname").unwrap_or(&ingress["ip"])).into();
        findings.push(ObjectFinding::NewLoadBalancer { old_address });
    }
    findings
}
