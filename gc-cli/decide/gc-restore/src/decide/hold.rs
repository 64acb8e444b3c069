//! Keeps a restore from finishing the accident. An object can be terminating only because its controller, or an object
//! that it names, was deleted with it. If that returned, the finalizer would delete what the object stands for.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::{items, text};
use gc_assess::pruned_by;
use gc_loss::{Class, Rule};
use serde_json::Value;

use crate::decide::access::{Grant, pod_of};
use crate::decide::cleanup;
use crate::decide::findings::{Blocker, HoldFinding, Stake};
use crate::decide::mentions::mentions;
use crate::decide::terminating::{is_deletion_refused, waits_for_controller};
use crate::key::{Key, NAMESPACE, is_custom};
use crate::live::cluster::Live;
use crate::live::deployers::{is_pruning, pruner_of};
use crate::object::contains;
use crate::saved::archive::{Archive, Item};
use crate::saved::claims::with_owners;
use crate::saved::order::webhook_services;

/// A more recent deletion can be part of the accident: somebody may have deleted its controller to stop it.
const STUCK_AFTER_S: i64 = 3_600;

/// A terminating object whose deletion the restore could finish, or would wait for in vain.
#[derive(Clone, Debug)]
pub struct Hold {
    /// The terminating object.
    pub object: Key,
    /// Whether the files have it.
    pub is_saved: bool,
    /// Its finalizers that wait for a controller.
    pub finalizers: Vec<String>,
    /// What these destroy, as far as that is known.
    pub stake: Option<String>,
    /// What its controller has written into the status since the deletion began.
    pub cleanup: Option<String>,
    /// The workloads, bindings and needed objects that are not restored because of it.
    pub held: BTreeSet<Key>,
    /// Those that are restored all the same, because the user has named them.
    pub started: BTreeSet<Key>,
    /// A clause that says why the deletion cannot finish, whatever is restored.
    pub obstacle: Option<String>,
}

pub(crate) fn holds(
    archive: &Archive,
    live: &Live,
    created: &BTreeSet<usize>,
    grants: &[Grant],
    terminating: &[(String, Value)],
    intact_at_s: i64,
) -> Vec<Hold> {
    let mut holds = Vec::new();
    for (resource, json) in terminating {
        let finalizers: Vec<String> =
            json.finalizers().filter(|it| waits_for_controller(it)).map(String::from).collect();
        if !json.is_terminating() || finalizers.is_empty() {
            continue;
        }
        let key = Key::of(json);
        // Nothing can be created in a terminating namespace, and that stays until this object is gone.
        let is_closed =
            live.object(&Key::new(NAMESPACE, "", json.namespace())).is_some_and(Value::is_terminating);
        let is_shut_out = |other: &Key| is_closed && other.namespace == key.namespace;

        let able: Vec<&Grant> = grants.iter().filter(|grant| grant.covers_object(resource, json)).collect();
        let absent =
            created.iter().map(|index| &archive.items[*index]).filter(|it| live.object(&it.key).is_none());
        let needed = absent.filter(|item| is_needed(item, &key, json)).map(|item| &item.key);
        let enablers = able.iter().map(|grant| &grant.controller).chain(needed);
        let mut enablers: BTreeSet<Key> = enablers.filter(|it| !is_shut_out(it)).cloned().collect();
        // An object that was stuck while all of these still existed is not waiting for them.
        if json.deleted_s().is_some_and(|deleted_s| deleted_s.saturating_add(STUCK_AFTER_S) < intact_at_s) {
            enablers.clear();
        }

        let has_lost_controller = is_custom(&key)
            && able.iter().any(|it| is_shut_out(&it.controller) && it.is_only_one_for(&key.group, resource));
        let obstacle = if has_lost_controller {
            Some(Blocker::ControllerShutOut)
        } else {
            deletion_error(json).filter(|_| enablers.is_empty() && is_awaited(archive, live, &key))
        };
        if enablers.is_empty() && obstacle.is_none() {
            continue;
        }
        let (started, held) = enablers.into_iter().partition(|key| archive.named.contains(key));
        let is_saved = archive.find(&key).is_some() || archive.unselected.contains(&key);
        let stake = stake(json).map(|stake| stake.to_string());
        let obstacle = obstacle.map(|obstacle| obstacle.to_string());
        let cleanup = cleanup::report(json, archive.item(&key).map(|item| &item.object));
        holds.push(Hold { object: key, is_saved, finalizers, stake, cleanup, held, started, obstacle });
    }
    holds
}

/// Whether the finalizer of a terminating object may need `item`. What the object has made itself goes with it anyway.
fn is_needed(item: &Item, key: &Key, terminating: &Value) -> bool {
    let is_own = item.owners.iter().flatten().any(|owner| owner == key);
    // The project of an Application is in the namespace of Argo CD, wherever the Application is.
    let is_setting = is_pruning(terminating) && item.key.group == key.group;
    let namespace = if is_setting { &item.key.namespace } else { &key.namespace };
    is_custom(key)
        && can_be_needed(&item.key)
        && !is_own
        && mentions(&terminating["spec"], namespace, &item.key)
}

/// Whether an object of this kind can have the settings or the credentials for a finalizer.
pub(crate) fn can_be_needed(key: &Key) -> bool {
    is_custom(key) || matches!(key.kind(), ("", "Secret" | "ConfigMap" | "ServiceAccount"))
}

fn is_awaited(archive: &Archive, live: &Live, key: &Key) -> bool {
    archive.find(key).is_some()
        || archive.items.iter().any(|item| pruner_of(archive, live, item) == Some(key))
}

/// The items for which a restore would wait in vain, because their operator refuses a deletion.
fn refused(archive: &Archive, live: &Live) -> Vec<(usize, HoldFinding)> {
    let is_refused = |key: &Key| live.object(key).is_some_and(is_deletion_refused);
    let mut failures = Vec::new();
    // A refusal is rare, and the walk through the owners of every item takes quadratic time for a chain.
    if !archive.items.iter().any(|item| is_refused(&item.key)) {
        return failures;
    }
    for (index, item) in archive.items.iter().enumerate() {
        if is_refused(&item.key) {
            failures.push((index, HoldFinding::DeletionRefused));
        } else if let Some(owner) = with_owners(archive, item).into_iter().find(|key| is_refused(key)) {
            failures.push((index, HoldFinding::OwnerTerminating(owner.clone())));
        }
    }
    failures
}

fn deletion_error(json: &Value) -> Option<Blocker> {
    let mut conditions = items(&json["status"]["conditions"]).iter();
    let error = conditions.find(|it| it["type"] == "DeletionError" && it["status"] != "False")?;
    Some(Blocker::DeletionError(text(&error["message"]).into()))
}

/// What the object's finalizers destroy, according to the table of known finalizers. Only the message depends on this:
/// an unknown finalizer holds a controller back too.
fn stake(json: &Value) -> Option<Stake> {
    let rule = Rule::in_force(json).find(|it| it.class.is_data() || it.class == Class::Objects)?;
    Some(Stake { destroys: rule.destroys.into(), listed: pruned_by(json).0.len() })
}

/// The items that cannot be created because of the holds, with the reason. This does not concern an item that exists
/// and stays.
pub(crate) fn failures(archive: &Archive, live: &Live, holds: &[Hold]) -> Vec<(usize, HoldFinding)> {
    let held: BTreeSet<usize> =
        holds.iter().flat_map(|hold| &hold.held).filter_map(|it| archive.find(it)).collect();
    let mut failures = refused(archive, live);
    for &index in &held {
        failures.push((index, HoldFinding::MayFinishDeletion));
    }
    // Nothing will remove their finalizers, so waiting for them would be in vain.
    for hold in holds.iter().filter(|hold| hold.started.is_empty()) {
        let index = archive.find(&hold.object);
        failures.extend(index.map(|index| (index, HoldFinding::Finalizers(hold.finalizers.clone()))));
        for (index, item) in archive.items.iter().enumerate() {
            let is_owned = item.owners.iter().flatten().any(|owner| *owner == hold.object);
            let is_pruned = pruner_of(archive, live, item) == Some(&hold.object);
            if (is_owned || is_pruned) && !held.contains(&index) {
                failures.push((index, HoldFinding::CouldBeDeletedBy(hold.object.clone())));
            }
        }
        for container in archive.containers(&hold.object) {
            failures.push((container, HoldFinding::ContentsTerminating));
        }
    }
    // Without its pods, a webhook would refuse requests, even the one that removes the finalizer.
    for (index, item) in archive.items.iter().enumerate() {
        let mut services = webhook_services(archive, item).into_iter().map(|it| &archive.items[it]);
        if services.any(|service| held.iter().any(|it| selects(service, &archive.items[*it]))) {
            failures.push((index, HoldFinding::WebhookWithoutWorkload));
        }
    }
    failures
}

fn selects(service: &Item, workload: &Item) -> bool {
    let labels = pod_of(workload).map(|pod| &pod["metadata"]["labels"]);
    service.key.namespace == workload.key.namespace
        && labels.is_some_and(|labels| contains(labels, &service.object["spec"]["selector"]))
}
