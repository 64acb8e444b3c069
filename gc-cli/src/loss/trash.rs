//! Finds out which of the destroyed volumes the trash would keep, and why not the others.

use std::collections::{BTreeMap, BTreeSet};

use gc_assess::Assessment;
use gc_graph::Uid;
use gc_loss::matches;
use gc_volumes::has_manifest;
use gc_volumes::{Doubt, Mark, POLICY_NAME, Reclaim, Volume};

use super::Reads;
use crate::cluster::{Cluster, ClusterView};
use crate::volumes::is_release_stopped;

/// The chart names each part of the trash like this, whatever the name of the release.
const PART_NAMES: &str = "*gc-daemon*-trash*";

/// What the trash would do with the volumes of one deletion.
#[derive(Default)]
pub(super) struct Outlook {
    /// Until when each volume would be kept if the deletion began now.
    pub(super) kept_until: BTreeMap<Uid, String>,
    /// Why each other volume is not kept. Empty if the cluster shows no trash.
    pub(super) not_kept: BTreeMap<Uid, String>,
}

/// The deleted objects that the trash needs.
pub(crate) fn parts_of_trash(cluster: &ClusterView, assessment: &Assessment) -> Vec<Uid> {
    let nodes = assessment.deleted.iter().filter_map(|uid| cluster.inventory.graph().get(uid));
    let parts = nodes.filter(|node| matches(PART_NAMES, node.name()));
    parts.filter(|node| !["Event", "PodMonitor"].contains(&node.kind())).map(|node| node.uid()).collect()
}

/// `all` are the volumes that were read, and `targets` the objects that the user has selected.
pub(super) fn outlook(
    cluster: &ClusterView,
    reads: &Reads,
    all: &[Volume<'_>],
    targets: &[Uid],
    assessment: &Assessment,
) -> Outlook {
    let lost_uids: BTreeSet<&Uid> = assessment.losses.iter().map(|loss| &loss.object).collect();
    let lost: Vec<&Volume<'_>> =
        all.iter().filter(|volume| lost_uids.contains(&Uid::new(volume.uid))).collect();
    let mut outlook = Outlook::default();
    let has_marks = all.iter().any(|volume| volume.mark().stops_release());
    if lost.is_empty() || !has_marks && !reads.has_trash_policy.get_or_init(|| has_policy(cluster)) {
        return outlook;
    }

    // One admission policy covers all marked volumes, so the first one answers for all.
    let marked = lost.iter().find(|volume| volume.countdown_if_claim_goes(cluster.now_s()).is_some());
    let obstacle = marked.and_then(|volume| obstacle(cluster, reads, assessment, volume));
    for volume in lost.into_iter().filter(|volume| !volume.is_in_trash) {
        let uid = Uid::new(volume.uid);
        // Without the finalizer, a deleted volume goes with its claim, and undo cannot find its disk.
        let is_deleted = volume.is_terminating() || targets.contains(&uid);
        let can_wait = !is_deleted || volume.has_provisioner_finalizer();
        match (volume.countdown_if_claim_goes(cluster.now_s()), &obstacle) {
            (Some(countdown), None) if can_wait => outlook.kept_until.insert(uid, countdown.until()),
            (Some(_), None) => outlook.not_kept.insert(uid, "the volume itself is deleted".into()),
            (Some(_), Some(obstacle)) => outlook.not_kept.insert(uid, obstacle.clone()),
            (None, _) => outlook.not_kept.insert(uid, why_unmarked(volume)),
        };
    }
    outlook
}

fn has_policy(cluster: &Cluster) -> bool {
    let bindings = cluster.built_in("admissionregistration.k8s.io", "validatingadmissionpolicybindings");
    bindings.is_some_and(|bindings| cluster.get_metadata(bindings, "", POLICY_NAME).for_advice().is_some())
}

/// Why the mark of a volume promises nothing.
fn obstacle(
    cluster: &ClusterView,
    reads: &Reads,
    assessment: &Assessment,
    marked: &Volume<'_>,
) -> Option<String> {
    let parts = cluster.all_names(&parts_of_trash(cluster, assessment), &cluster.namespace);
    if let Some(part) = parts.last() {
        return Some(format!(
            "this deletion includes a part of the trash, {part}; docs/trash.md says how to spare it"
        ));
    }
    let reason =
        "its admission policy is not in force, or you may not patch persistentvolumes/status to check that";
    let is_stopped = reads.is_release_stopped.get_or_init(|| is_release_stopped(cluster, marked));
    (!is_stopped).then(|| reason.into())
}

fn why_unmarked(volume: &Volume<'_>) -> String {
    let class = volume.class_name();
    if volume.mark() == Mark::Exempt {
        return "somebody has exempted the volume".into();
    }
    if volume.policy != Reclaim::Delete || has_manifest(volume.object) {
        return "it keeps only provisioned volumes that have the policy Delete and no manifest".into();
    }
    match volume.doubt() {
        None | Some(Doubt::NeedsClass) => format!(
            "gc-daemon has not marked the volume; it skips scratch data, and its log says whether it keeps the storage \
             class {class}"
        ),
        Some(doubt) => format!("in the storage class {class}, {doubt}"),
    }
}
