//! Which revisions a saved workload ran. From the template alone, a controller would start every pod on the latest one:
//! a database that was held back would upgrade its disks, and a paused Deployment would get no pod.

use std::cmp::Reverse;
use std::collections::{BTreeMap, BTreeSet};

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_undo::has_never_started;
use serde_json::Value;

use crate::key::{DAEMON_SET, DEPLOYMENT, Key, POD, REPLICA_SET, REVISION, STATEFUL_SET, is_made_by};
use crate::object::remove;
use crate::saved::archive::{Archive, Item};
use crate::saved::claims::has_claims;

const HASH: &str = "controller-revision-hash";
/// The pods of a larger StatefulSet are not looked at, so its revisions are unknown.
const REPLICAS_MAX: i64 = 10_000;

/// How a workload comes back that was paused, or had pods on an earlier revision.
pub(crate) enum Rollout {
    /// The ReplicaSets of a Deployment get their saved replicas.
    ByReplicaSets,
    /// The saved strategy keeps the old pods on this earlier template, so the workload is created with it, and then
    /// gets its saved spec.
    HeldByStrategy(Value),
    /// No new pod became ready, so the workload gets this earlier template, as from `kubectl rollout undo`.
    RolledBack(Value),
    /// No controller makes this mix of revisions again, or the files do not show it.
    Inexact,
}

pub(crate) struct Rollouts {
    /// The ReplicaSets or ControllerRevisions of each workload. The one with the most replicas comes first.
    revisions: BTreeMap<usize, Vec<usize>>,
    /// The workload of each of these revisions.
    workloads: BTreeMap<usize, usize>,
    rollouts: BTreeMap<usize, Rollout>,
}

/// A workload, with its saved revisions and pods. The pods of a Deployment are those of its ReplicaSets.
struct Workload<'a> {
    item: &'a Item,
    revisions: Vec<&'a Item>,
    pods: Vec<&'a Item>,
    has_claims: bool,
}

impl Workload<'_> {
    /// The template in the revision with this name.
    fn template_named(&self, name: &str) -> Option<Value> {
        let revision = self.revisions.iter().find(|revision| revision.key.name == name)?;
        Some(template_of(&revision.object))
    }
}

impl Rollouts {
    pub(crate) fn new(archive: &Archive) -> Rollouts {
        let mut workloads = BTreeMap::new();
        let mut revisions: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        let mut pods: BTreeMap<usize, Vec<&Item>> = BTreeMap::new();
        for (index, item) in archive.items.iter().enumerate() {
            let Some(controller) = saved_controller(archive, item) else { continue };
            if item.key.kind() == POD {
                let deployment = saved_controller(archive, &archive.items[controller]);
                pods.entry(deployment.unwrap_or(controller)).or_default().push(item);
            } else {
                workloads.insert(index, controller);
                revisions.entry(controller).or_default().push(index);
            }
        }
        for indexes in revisions.values_mut() {
            indexes.sort_by_key(|index| Reverse(archive.items[*index].object.number("spec.replicas")));
        }

        let mut rollouts = BTreeMap::new();
        for (index, item) in archive.items.iter().enumerate() {
            let classify = match item.key.kind() {
                DEPLOYMENT => of_deployment,
                STATEFUL_SET => of_stateful_set,
                DAEMON_SET => of_daemon_set,
                _ => continue,
            };
            let own_revisions = revisions.get(&index).into_iter().flatten();
            let workload = Workload {
                item,
                revisions: own_revisions.map(|revision| &archive.items[*revision]).collect(),
                pods: pods.remove(&index).unwrap_or_default(),
                has_claims: has_claims(archive, item),
            };
            if let Some(rollout) = classify(&workload) {
                rollouts.insert(index, rollout);
            }
        }
        Rollouts { revisions, workloads, rollouts }
    }

    /// `None` if the saved template is all that it takes.
    pub(crate) fn of(&self, workload: usize) -> Option<&Rollout> {
        self.rollouts.get(&workload)
    }

    /// Each revision with its workload.
    pub(crate) fn revisions(&self) -> impl Iterator<Item = (usize, usize)> {
        self.workloads.iter().map(|(revision, workload)| (*revision, *workload))
    }

    /// The revision with the most replicas comes first.
    pub(crate) fn revisions_of(&self, workload: usize) -> &[usize] {
        self.revisions.get(&workload).map_or(&[], Vec::as_slice)
    }

    /// `None` if the item is no revision of a saved workload.
    pub(crate) fn workload_of(&self, revision: usize) -> Option<usize> {
        self.workloads.get(&revision).copied()
    }
}

/// The saved workload or ReplicaSet that has made an item. The files can have dependents of an earlier workload of the same
/// name, so the UID counts.
fn saved_controller(archive: &Archive, dependent: &Item) -> Option<usize> {
    let key = dependent.controller()?;
    let index = archive.find(key)?;
    let is_workload = matches!(key.kind(), DEPLOYMENT | REPLICA_SET | STATEFUL_SET | DAEMON_SET)
        && is_made_by(dependent.key.kind(), key.kind());
    (is_workload && dependent.object.controller()?["uid"] == archive.items[index].object.uid())
        .then_some(index)
}

fn of_deployment(workload: &Workload<'_>) -> Option<Rollout> {
    let deployment = &workload.item.object;
    let is_paused = deployment["spec"]["paused"] == true;
    if workload.revisions.is_empty() {
        let had_pods = deployment.number("status.replicas") > 0;
        return (counts_outdated_pods(deployment) || is_paused && had_pods).then_some(Rollout::Inexact);
    }
    if is_paused {
        return Some(Rollout::ByReplicaSets);
    }
    let active = workload.revisions.iter().map(|set| &set.object).filter(|set| set["spec"]["replicas"] != 0);
    let (latest, earlier): (Vec<&Value>, Vec<&Value>) =
        active.partition(|set| template_of(set) == deployment["spec"]["template"]);
    if earlier.is_empty() {
        return None;
    }
    // The controller starts the latest revision at once, which would then get a PVC that the old pods have kept from it.
    let has_ready_pod = |set: &&Value| set.number("status.readyReplicas") > 0;
    if workload.has_claims && !latest.iter().any(has_ready_pod) {
        let is_untouched = latest.iter().all(|set| has_started_no_pod(set, &workload.pods));
        return Some(match earlier.into_iter().find(has_ready_pod) {
            Some(working) if is_untouched => Rollout::RolledBack(template_of(working)),
            _ => Rollout::Inexact,
        });
    }
    Some(Rollout::ByReplicaSets)
}

/// Whether the files have all pods of a ReplicaSet, and none of them has started.
fn has_started_no_pod(set: &Value, pods: &[&Item]) -> bool {
    let is_own = |pod: &&Value| pod.controller().is_some_and(|owner| owner["uid"] == set.uid());
    let own = Vec::from_iter(pods.iter().map(|pod| &pod.object).filter(is_own));
    let are_all_saved = usize::try_from(set.number("status.replicas")).is_ok_and(|count| own.len() >= count);
    are_all_saved && own.into_iter().all(has_never_started)
}

fn of_stateful_set(workload: &Workload<'_>) -> Option<Rollout> {
    let set = &workload.item.object;
    let current = set.text("status.currentRevision");
    let latest = set.text("status.updateRevision");
    let replicas = replicas(set);
    // With `OnDelete`, the current revision can stay behind for ever.
    let has_finished =
        set.number("status.updatedReplicas") == replicas && set.number("status.readyReplicas") == replicas;
    // Counts prove no rollout, because `updatedReplicas` leaves out terminating pods, and `replicas` does not.
    let has_two_revisions =
        current != latest || workload.pods.iter().any(|pod| pod.object.label(HASH) != Some(latest));
    if replicas == 0 || latest.is_empty() || has_finished || !has_two_revisions {
        return None;
    }
    let rollout = by_replicas(workload, current, latest)?;
    // Without PVCs, no image can do harm. The replicas below a partition still need the current revision, because no
    // later apply reaches them.
    if matches!(rollout, Rollout::Inexact)
        && !workload.has_claims
        && partition(set) > 0
        && current != latest
        && let Some(template) = workload.template_named(current)
    {
        return Some(Rollout::HeldByStrategy(template));
    }
    Some(rollout)
}

/// Decides by the revision of each replica of a StatefulSet.
fn by_replicas(workload: &Workload<'_>, current: &str, latest: &str) -> Option<Rollout> {
    let set = &workload.item.object;
    if replicas(set) > REPLICAS_MAX {
        return Some(Rollout::Inexact);
    }
    let pods = BTreeMap::from_iter(workload.pods.iter().map(|pod| (&pod.key, &pod.object)));
    let mut earlier = BTreeSet::new();
    let mut is_held = true;
    for (position, key) in (0..).zip(pods_of(&workload.item.key, set)) {
        let is_below_partition = position < partition(set);
        let revision = match pods.get(&key).and_then(|pod| pod.label(HASH)) {
            Some(revision) => revision,
            // The controller would have made the missing pod from the current revision.
            None if is_below_partition => current,
            None => return Some(Rollout::Inexact),
        };
        if revision != latest {
            earlier.insert(revision);
        }
        is_held &= is_below_partition == (revision != latest);
    }

    // Pods that never started can be the replacements of those that were deleted before their StatefulSet. They can
    // have another revision than the one that has used their disks.
    let has_run = pods.values().any(|pod| !has_never_started(pod));
    if !has_run && (earlier.is_empty() || workload.has_claims) {
        return Some(Rollout::Inexact);
    }
    let name = earlier.pop_first()?;
    Some(match workload.template_named(name) {
        Some(template) if earlier.is_empty() && is_held => Rollout::HeldByStrategy(template),
        Some(template) if earlier.is_empty() && may_roll_back(workload, name) => {
            Rollout::RolledBack(template)
        }
        _ => Rollout::Inexact,
    })
}

fn of_daemon_set(workload: &Workload<'_>) -> Option<Rollout> {
    let set = &workload.item.object;
    let is_on_delete = set.text("spec.updateStrategy.type") == "OnDelete";
    if !counts_outdated_pods(set) {
        // The status can count the replacements of pods that were deleted before their DaemonSet. The revision of those
        // pods matters if it has used a PVC, or if the user updates the nodes by hand.
        let has_only_new_pods =
            !workload.pods.is_empty() && workload.pods.iter().all(|pod| has_never_started(&pod.object));
        let is_unknown = has_only_new_pods && workload.revisions.len() > 1;
        return (is_unknown && (workload.has_claims || is_on_delete)).then_some(Rollout::Inexact);
    }
    let revisions = workload.revisions.iter().map(|revision| &revision.object);
    let latest = revisions.clone().max_by_key(|revision| revision.number("revision"));
    let latest = latest.and_then(|revision| revision.label(HASH));
    let hashes = workload.pods.iter().filter_map(|pod| pod.object.label(HASH));
    let earlier = BTreeSet::from_iter(hashes.filter(|hash| Some(*hash) != latest));

    // All nodes begin with one template.
    let [hash] = Vec::from_iter(earlier)[..] else { return Some(Rollout::Inexact) };
    let revision = revisions.into_iter().find(|revision| revision.label(HASH) == Some(hash));
    let is_held = is_on_delete && workload.pods.iter().all(|pod| pod.object.label(HASH) == Some(hash));
    Some(match revision.map(template_of) {
        Some(template) if is_held => Rollout::HeldByStrategy(template),
        Some(template) if may_roll_back(workload, hash) => Rollout::RolledBack(template),
        _ => Rollout::Inexact,
    })
}

/// Whether the revision `earlier` has worked, and the other pods have neither become ready nor touched a PVC.
fn may_roll_back(workload: &Workload<'_>, earlier: &str) -> bool {
    let pods = workload.pods.iter().map(|pod| &pod.object);
    let (old, new): (Vec<&Value>, Vec<&Value>) = pods.partition(|pod| pod.label(HASH) == Some(earlier));
    let may_have_changed_data = workload.has_claims && !new.iter().all(|pod| has_never_started(pod));
    old.into_iter().any(is_ready) && !new.into_iter().any(is_ready) && !may_have_changed_data
}

/// The template that a ReplicaSet or ControllerRevision has from its workload.
pub(crate) fn template_of(revision: &Value) -> Value {
    let path = if revision.kind() == REVISION.1 { "data.spec.template" } else { "spec.template" };
    let mut template = revision.at(path).clone();
    remove(&mut template, "", &["$patch"]);
    remove(&mut template, "/metadata/labels", &["pod-template-hash"]);
    template
}

/// Whether the status of a workload counts fewer updated pods than pods. For a Deployment and a DaemonSet, both numbers
/// are about the same pods, so the others have a second revision.
pub(crate) fn counts_outdated_pods(workload: &Value) -> bool {
    let is_behind = workload.number("status.updatedReplicas") < workload.number("status.replicas")
        || workload.number("status.updatedNumberScheduled")
            < workload.number("status.currentNumberScheduled");
    is_behind && !workload["status"]["observedGeneration"].is_null()
}

fn is_ready(pod: &Value) -> bool {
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
