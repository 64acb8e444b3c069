//! Which revisions a saved workload ran. From the template alone, a controller would start every pod on the latest one:
//! a database that was held back would upgrade its disks, and a paused Deployment would get no pod.

use std::collections::BTreeMap;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_undo::has_never_started;
use serde_json::Value;

use crate::key::{DAEMON_SET, DEPLOYMENT, Key, POD, REVISION, STATEFUL_SET, is_made_by};
use crate::object::remove;
use crate::saved::archive::{Archive, Item};

const HASH: &str = "controller-revision-hash";
/// The pods of a larger StatefulSet are not looked at, so its revisions are unknown.
const REPLICAS_MAX: i64 = 10_000;

/// How a workload comes back that was paused, or had pods on an earlier revision.
pub(crate) enum Rollout {
    /// A Deployment adopts its saved ReplicaSets.
    ByReplicaSets,
    /// It begins with this earlier template. In a StatefulSet, the first `old` replicas ran that.
    ByTemplate { template: Value, old: i64 },
    /// No controller makes this mix of revisions again, or the files do not show it.
    Inexact,
}

/// The *members* of a workload are the ReplicaSets, ControllerRevisions and pods that it controls.
pub(crate) struct Rollouts {
    /// The workload of each member.
    workloads: BTreeMap<usize, usize>,
    rollouts: BTreeMap<usize, Rollout>,
}

impl Rollouts {
    pub(crate) fn new(archive: &Archive) -> Rollouts {
        let mut workloads = BTreeMap::new();
        let mut members: BTreeMap<usize, Vec<&Item>> = BTreeMap::new();
        for (index, item) in archive.items.iter().enumerate() {
            if let Some(workload) = saved_workload(archive, item) {
                workloads.insert(index, workload);
                members.entry(workload).or_default().push(item);
            }
        }
        let rollouts = archive.items.iter().enumerate().filter_map(|(index, workload)| {
            let members = members.get(&index).map_or(&[][..], Vec::as_slice);
            let rollout = match workload.key.kind() {
                DEPLOYMENT => of_deployment(&workload.object, members),
                STATEFUL_SET => of_stateful_set(workload, members),
                DAEMON_SET => of_daemon_set(&workload.object, members),
                _ => None,
            };
            Some((index, rollout?))
        });
        Rollouts { workloads, rollouts: rollouts.collect() }
    }

    /// `None` if the saved template is all that it takes.
    pub(crate) fn of(&self, workload: usize) -> Option<&Rollout> {
        self.rollouts.get(&workload)
    }

    /// Each member with its workload.
    pub(crate) fn members(&self) -> impl Iterator<Item = (usize, usize)> {
        self.workloads.iter().map(|(member, workload)| (*member, *workload))
    }

    /// The workload that starts with the creation of this item. That is the item itself, unless it is a member.
    pub(crate) fn started_by(&self, index: usize) -> usize {
        self.workloads.get(&index).copied().unwrap_or(index)
    }
}

/// The files can have members of an earlier workload of the same name, so the UID counts.
fn saved_workload(archive: &Archive, member: &Item) -> Option<usize> {
    let key = member.controller()?;
    let index = archive.find(key)?;
    let is_member = matches!(key.kind(), DEPLOYMENT | STATEFUL_SET | DAEMON_SET)
        && is_made_by(member.key.kind(), key.kind());
    (is_member && member.object.controller()?["uid"] == archive.items[index].object.uid()).then_some(index)
}

fn of_deployment(deployment: &Value, sets: &[&Item]) -> Option<Rollout> {
    let is_paused = deployment["spec"]["paused"] == true;
    if sets.is_empty() {
        let had_pods = deployment.number("status.replicas") > 0;
        return (has_outdated_pods(deployment) || is_paused && had_pods).then_some(Rollout::Inexact);
    }
    let is_outdated = |set: &&Item| {
        let mut template = set.object["spec"]["template"].clone();
        remove(&mut template, "/metadata/labels", &["pod-template-hash"]);
        set.object["spec"]["replicas"] != 0 && template != deployment["spec"]["template"]
    };
    (is_paused || sets.iter().any(is_outdated)).then_some(Rollout::ByReplicaSets)
}

fn of_stateful_set(set: &Item, members: &[&Item]) -> Option<Rollout> {
    let object = &set.object;
    let current = object.text("status.currentRevision");
    let latest = object.text("status.updateRevision");
    let replicas = replicas(object);
    // With `OnDelete`, the current revision can stay behind for ever.
    let has_finished =
        ["status.updatedReplicas", "status.readyReplicas"].map(|it| object.number(it)) == [replicas; 2];
    if replicas == 0 || has_finished || current == latest && !has_outdated_pods(object) {
        return None;
    }
    let pods = BTreeMap::from_iter(members.iter().map(|member| (&member.key, &member.object)));
    let mut revisions = Vec::new();
    let mut has_run = false;
    for (position, key) in (0..).zip(pods_of(&set.key, object)) {
        let pod = pods.get(&key);
        has_run |= pod.is_some_and(|pod| !has_never_started(pod));
        // Below the partition, the controller would have made a missing pod from the current revision.
        let held = (position < partition(object)).then_some(current);
        revisions.push(pod.and_then(|pod| pod.label(HASH)).or(held));
    }
    let first = revisions.first().copied().flatten().filter(|first| *first != latest);
    let old = revisions.iter().take_while(|revision| first.is_some() && **revision == first).count();
    let is_rest_latest = revisions[old..].iter().all(|revision| *revision == Some(latest));
    let old = i64::try_from(old).unwrap_or(i64::MAX);
    // Pods that never started can be the replacements of those that were deleted before their StatefulSet. Below a
    // partition they have the earlier revision, also if the later one has used their disks.
    let may_be_downgraded = !has_run && !object.items("spec.volumeClaimTemplates").is_empty();
    if !is_rest_latest || may_be_downgraded || replicas > REPLICAS_MAX {
        return Some(Rollout::Inexact);
    }
    let Some(first) = first else { return (!has_run).then_some(Rollout::Inexact) };
    let revision = members.iter().find(|member| member.key.kind() == REVISION && member.key.name == first);
    let can_be_made = old >= partition(object).min(replicas);
    Some(by_template(revision.copied(), old).filter(|_| can_be_made).unwrap_or(Rollout::Inexact))
}

fn of_daemon_set(set: &Value, members: &[&Item]) -> Option<Rollout> {
    let revisions = members.iter().filter(|member| member.key.kind() == REVISION);
    let pods = members.iter().filter(|member| member.key.kind() == POD).map(|pod| &pod.object);
    if !has_outdated_pods(set) {
        // The status can count the replacements of pods that were deleted before their DaemonSet.
        let has_only_new_pods = pods.clone().next().is_some() && pods.clone().all(has_never_started);
        return (has_only_new_pods && revisions.count() > 1).then_some(Rollout::Inexact);
    }
    let latest = revisions.clone().max_by_key(|revision| revision.object.number("revision"));
    let latest = latest.and_then(|revision| revision.object.label(HASH));
    let (updated, outdated): (Vec<&Value>, Vec<&Value>) = pods.partition(|pod| pod.label(HASH) == latest);
    let hash = outdated.first().and_then(|pod| pod.label(HASH));
    // All nodes begin with one template, and none that has worked with the latest may go back.
    if hash.is_none()
        || outdated.iter().any(|pod| pod.label(HASH) != hash)
        || updated.into_iter().any(is_ready)
    {
        return Some(Rollout::Inexact);
    }
    let revision = revisions.copied().find(|revision| revision.object.label(HASH) == hash);
    Some(by_template(revision, 0).unwrap_or(Rollout::Inexact))
}

fn by_template(revision: Option<&Item>, old: i64) -> Option<Rollout> {
    Some(Rollout::ByTemplate { template: template_of(&revision?.object)?, old })
}

/// The template in a ControllerRevision.
pub(crate) fn template_of(revision: &Value) -> Option<Value> {
    let mut template = revision.pointer("/data/spec/template")?.clone();
    remove(&mut template, "", &["$patch"]);
    Some(template)
}

/// Whether the status of a workload counts pods on an earlier revision.
pub(crate) fn has_outdated_pods(workload: &Value) -> bool {
    let is_behind = workload.number("status.updatedReplicas") < workload.number("status.replicas")
        || workload.number("status.updatedNumberScheduled")
            < workload.number("status.currentNumberScheduled");
    is_behind && !workload["status"]["observedGeneration"].is_null()
}

pub(crate) fn is_ready(pod: &Value) -> bool {
    pod.condition("Ready")["status"] == "True"
}

pub(crate) fn replicas(set: &Value) -> i64 {
    set["spec"]["replicas"].as_i64().unwrap_or(1)
}

pub(crate) fn partition(set: &Value) -> i64 {
    set.number("spec.updateStrategy.rollingUpdate.partition")
}

/// The pods of the StatefulSet `key`, in the order of its replicas.
pub(crate) fn pods_of(key: &Key, set: &Value) -> impl Iterator<Item = Key> {
    let first = set.number("spec.ordinals.start");
    let ordinals = first..first.saturating_add(replicas(set).min(REPLICAS_MAX));
    ordinals.map(|ordinal| Key::new(POD, &key.namespace, &format!("{}-{ordinal}", key.name)))
}
