//! Workloads in the middle of a rollout. From the template alone, a controller would start every pod on the latest
//! revision: a database that was held back would upgrade its disks, and a paused Deployment would get no pod.

use std::collections::BTreeMap;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_undo::has_never_started;
use serde_json::{Value, json};

use crate::key::{DAEMON_SET, DEPLOYMENT, Key, POD, REPLICA_SET, REVISION, STATEFUL_SET};
use crate::object::{remove, set};
use crate::saved::archive::{Archive, Item};

/// On a StatefulSet that has its earlier template for now: the saved `template` and `updateStrategy`, as JSON.
pub(crate) const POSTPONED: &str = "kubectl-gc/restore-rollout";

const TEMPLATE_GENERATION: &str = "deprecated.daemonset.template.generation";

/// The *members* of a workload are the ReplicaSets of a Deployment, or the pods of a StatefulSet or DaemonSet.
pub(crate) struct Rollouts {
    /// The members of the workloads that are in a rollout, each with its workload.
    workloads: BTreeMap<usize, usize>,
    /// The members of each workload that has some.
    members: BTreeMap<usize, Vec<usize>>,
}

impl Rollouts {
    pub(crate) fn new(archive: &Archive) -> Rollouts {
        let mut members: BTreeMap<usize, Vec<usize>> = BTreeMap::new();
        for (index, item) in archive.items.iter().enumerate() {
            if let Some(workload) = saved_workload(archive, item) {
                members.entry(workload).or_default().push(index);
            }
        }
        let mut workloads = BTreeMap::new();
        for (index, members) in &members {
            let workload = &archive.items[*index];
            let has_outdated = members.iter().any(|member| is_outdated(&archive.items[*member], workload));
            if has_outdated || is_held(workload) {
                workloads.extend(members.iter().map(|member| (*member, *index)));
            }
        }
        Rollouts { workloads, members }
    }

    /// The members that have to exist before their workload, each with that workload.
    pub(crate) fn members(&self) -> impl Iterator<Item = (usize, usize)> {
        self.workloads.iter().map(|(member, workload)| (*member, *workload))
    }

    /// The saved members of a workload, whether or not it is in a rollout.
    pub(crate) fn members_of(&self, workload: usize) -> impl Iterator<Item = usize> {
        self.members.get(&workload).into_iter().flatten().copied()
    }

    /// The workload that starts with the creation of this item. That is the item itself, unless it is such a member.
    pub(crate) fn started_by(&self, index: usize) -> usize {
        self.workloads.get(&index).copied().unwrap_or(index)
    }

    /// Whether the files lack something without which this item comes back on other revisions.
    pub(crate) fn is_incomplete(&self, archive: &Archive, index: usize) -> bool {
        let workload = &archive.items[index];
        let lacks_members = !self.members.contains_key(&index) && reports_rollout(workload);
        let lacks_template = has_held_replicas(workload) && current_template(archive, workload).is_none();
        lacks_members || lacks_template || self.has_lost_its_pods(archive, index)
    }

    /// Whether the pods that ran were gone before their StatefulSet, so that nothing shows their revisions. Its
    /// controller has replaced them with pods of the latest revision, if at all.
    fn has_lost_its_pods(&self, archive: &Archive, index: usize) -> bool {
        let set = &archive.items[index];
        let object = &set.object;
        let has_two_revisions = set.key.kind() == STATEFUL_SET
            && object.text("status.currentRevision") != object.text("status.updateRevision");
        if !has_two_revisions || has_held_replicas(set) || object["spec"]["replicas"] == 0 {
            return false;
        }
        if !self.members.contains_key(&index) {
            return object["status"]["replicas"] == 0;
        }
        let mut pods = self.members_of(index).map(|member| &archive.items[member]);
        pods.all(|pod| has_never_started(&pod.object) && !is_outdated(pod, set))
    }

    /// The template with which a StatefulSet has to begin. Its controller takes the first template that it sees for the
    /// current revision, and makes the replicas below the partition from that. Writing `status.currentRevision` instead
    /// would race with the controller, and the role `edit` may write neither that nor a ControllerRevision.
    pub(crate) fn first_template(&self, archive: &Archive, index: usize) -> Option<Value> {
        let workload = &archive.items[index];
        let has_pods = self.members.contains_key(&index);
        let is_needed = has_held_replicas(workload) || is_between_revisions(workload) && has_pods;
        is_needed.then(|| current_template(archive, workload))?
    }
}

/// The files can have members of an earlier workload of the same name, so the UID counts.
fn saved_workload(archive: &Archive, member: &Item) -> Option<usize> {
    let key = member.controller()?;
    let index = archive.find(key)?;
    let is_member = matches!(
        (member.key.kind(), key.kind()),
        (REPLICA_SET, DEPLOYMENT) | (POD, STATEFUL_SET | DAEMON_SET)
    );
    (is_member && member.object.controller()?["uid"] == archive.items[index].object.uid()).then_some(index)
}

/// Whether a member runs another revision than the latest.
pub(crate) fn is_outdated(member: &Item, workload: &Item) -> bool {
    let differs = |label: &str, latest: Option<&str>| {
        member.object.label(label).zip(latest).is_some_and(|(own, latest)| own != latest)
    };
    match workload.key.kind() {
        STATEFUL_SET => {
            differs("controller-revision-hash", workload.object["status"]["updateRevision"].as_str())
        }
        DAEMON_SET => differs("pod-template-generation", workload.object.annotation(TEMPLATE_GENERATION)),
        _ => {
            let mut template = member.object["spec"]["template"].clone();
            remove(&mut template, "/metadata/labels", &["pod-template-hash"]);
            member.object["spec"]["replicas"] != 0 && template != workload.object["spec"]["template"]
        }
    }
}

/// Whether the controller replaces outdated pods that are not available, however many others are missing. From
/// Kubernetes 1.37, that of a StatefulSet with `Parallel` does.
pub(crate) fn replaces_unavailable_pods(set: &Item) -> bool {
    let is_parallel =
        set.key.kind() == DAEMON_SET || set.object.text("spec.podManagementPolicy") == "Parallel";
    is_parallel && set.object.text("spec.updateStrategy.type") != "OnDelete"
}

/// Whether a pod is outdated, and no partition holds it back.
pub(crate) fn is_due_for_update(pod: &Item, set: &Item) -> bool {
    let spec = &set.object["spec"];
    let partition = spec["updateStrategy"]["rollingUpdate"]["partition"].as_u64().unwrap_or(0);
    let first = spec["ordinals"]["start"].as_u64().unwrap_or(0);
    let ordinal = pod.key.name.rsplit('-').next().and_then(|it| it.parse::<u64>().ok());
    let is_held_back = ordinal.is_some_and(|ordinal| ordinal.saturating_sub(first) < partition);
    is_outdated(pod, set) && !is_held_back
}

/// Whether the controller would not begin with the latest revision, whatever the members run.
fn is_held(workload: &Item) -> bool {
    let is_paused = workload.object["spec"]["paused"] == true;
    is_paused || is_between_revisions(workload) || is_postponed(&workload.object)
}

/// Whether a StatefulSet still has its first template.
pub(crate) fn is_postponed(set: &Value) -> bool {
    set.annotation(POSTPONED).is_some()
}

/// With `OnDelete`, the current revision has no effect, and can stay behind for ever.
pub(crate) fn is_between_revisions(workload: &Item) -> bool {
    let object = &workload.object;
    workload.key.kind() == STATEFUL_SET
        && object.text("spec.updateStrategy.type") != "OnDelete"
        && object.text("status.currentRevision") != object.text("status.updateRevision")
}

fn has_held_replicas(workload: &Item) -> bool {
    let partition = &workload.object["spec"]["updateStrategy"]["rollingUpdate"]["partition"];
    is_between_revisions(workload) && Some(0) < partition.as_u64()
}

/// Whether the status counts pods that a new controller would not make again.
fn reports_rollout(workload: &Item) -> bool {
    let status = &workload.object["status"];
    let count = |field: &str| status[field].as_u64().unwrap_or(0);
    let is_observed = !status["observedGeneration"].is_null();
    let is_behind = match workload.key.kind() {
        DEPLOYMENT if workload.object["spec"]["paused"] == true => 0 < count("replicas"),
        DEPLOYMENT | STATEFUL_SET => count("updatedReplicas") < count("replicas"),
        DAEMON_SET => count("updatedNumberScheduled") < count("currentNumberScheduled"),
        _ => false,
    };
    is_observed && is_behind
}

fn current_template(archive: &Archive, set: &Item) -> Option<Value> {
    let key = Key::new(REVISION, &set.key.namespace, set.object.text("status.currentRevision"));
    let mut template = archive.item(&key)?.object.pointer("/data/spec/template")?.clone();
    remove(&mut template, "", &["$patch"]);
    Some(template)
}

/// Gives the body of a StatefulSet its first template. With `OnDelete`, the pods that are ahead of it stay.
pub(crate) fn postpone(body: &mut Value, first_template: Value) {
    let spec = &body["spec"];
    let saved = json!({"template": spec["template"], "updateStrategy": spec["updateStrategy"]});
    set(body, &["metadata", "annotations", POSTPONED], saved.to_string());
    set(body, &["spec", "template"], first_template);
    set(body, &["spec", "updateStrategy"], json!({"type": "OnDelete"}));
}

/// The StatefulSet as it was before [`postpone`]. `None` if nothing is postponed.
pub(crate) fn resumed(object: &Value) -> Option<Value> {
    // The controller copies the annotation to its ControllerRevision.
    let annotation = object.annotation(POSTPONED).filter(|_| object.is(STATEFUL_SET.0, STATEFUL_SET.1))?;
    let saved: Value = serde_json::from_str(annotation).ok()?;
    let mut resumed = object.clone();
    remove(&mut resumed, "/metadata/annotations", &[POSTPONED]);
    for field in ["template", "updateStrategy"] {
        set(&mut resumed, &["spec", field], saved.get(field)?.clone());
    }
    Some(resumed)
}
