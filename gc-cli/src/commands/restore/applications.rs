//! The applications that have to stop before their claims can return, and to start afterwards.

use std::collections::BTreeSet;

use gc_api::ObjectExt;
use gc_api::json::Json;
use gc_claims::VolumeClaim;
use gc_print::Command;
use gc_restore::unmount::Mounted;
use gc_restore::{Action, Entry, Key, Restore};
use gc_undo::disks;
use serde_json::Value;

use super::plan::Plan;
use super::print::is_storage;
use crate::cluster::{Cluster, Lookup, map_in_parallel};
use crate::output::finding::{Finding, Topic};
use crate::output::report::Report;
use crate::safe_point::State;
use crate::volumes::MountingPods;

pub(super) fn is_missing_storage(entry: &Entry) -> bool {
    entry.action == Action::Fail && is_storage(entry)
}

impl Plan<'_> {
    fn new_claims(&self) -> impl Iterator<Item = &Entry> {
        self.entries
            .iter()
            .filter(|it| it.action == Action::Create && is_storage(it) && !it.key.namespace.is_empty())
    }

    pub(super) fn has_reached_safe_point(&self) -> bool {
        self.disks.iter().any(|disk| disk.state != State::Planned)
    }

    /// The terminating claims whose pods may stop, because their volumes are seen to be safe.
    pub(super) fn mounted_claims(&self, cluster: &Cluster) -> Vec<Mounted> {
        let mounting_pods = MountingPods::new(cluster);
        let restore = &self.restore;
        let claims = self.new_claims().filter(|claim| !claim.uid.is_empty()).map(|claim| &claim.key);
        let mounted =
            map_in_parallel(claims.collect(), |key| mounted_claim(cluster, restore, key, &mounting_pods));
        mounted.into_iter().flatten().collect()
    }

    /// Whoever has stopped an application on our advice needs the command that starts it. If the claims are not back,
    /// that would give it empty ones, so the steps before it come again.
    pub(super) fn advise_restart(&self, cluster: &Cluster, result: Option<&[Entry]>, out: &mut Report<'_>) {
        // Deleting the newer application stops its pods too.
        if !self.has_asked_to_stop && !self.newer_objects().is_empty() {
            return;
        }
        let mut steps = Vec::new();
        if result.is_some_and(|entries| !entries.iter().any(is_missing_storage)) {
            steps.extend(
                self.unmounting.restart("Start the application again:").filter(|_| self.has_asked_to_stop),
            );
            self.name_stopped_sets(cluster, out);
        } else if let Some(stop) = self.unmounting.stop("To go on, run:") {
            let restore = self.arguments.command();
            // Once a claim is back, `stop` would delete it again, with a volume that is no longer retained.
            let has_begun =
                result.into_iter().flatten().any(|it| it.action == Action::Create && is_storage(it));
            // A user who declines at the safe point leaves no result, although claims are back.
            steps.extend((!has_begun && !self.has_reached_safe_point()).then_some(stop));
            steps.push(Finding::new(Topic::Todo, "When the pods have stopped:").with([restore]));
            steps.extend(self.unmounting.restart("When the claims are restored:"));
        }
        for step in steps {
            out.conclude(step);
        }
    }

    /// The StatefulSets that were scaled down on the advice of an earlier run, or of `why`.
    fn name_stopped_sets(&self, cluster: &Cluster, out: &mut Report<'_>) {
        let handed_over = self.handovers.iter().map(|handover| &handover.claim);
        // Before `--replace`, the user has stopped all StatefulSets of the application.
        let peers = self.newcomers.iter().flat_map(|newcomer| self.restore.peers_of(&newcomer.key));
        let claims: Vec<&Key> =
            self.new_claims().map(|claim| &claim.key).chain(handed_over).chain(peers).collect();
        let namespaces = BTreeSet::from_iter(claims.iter().map(|claim| claim.namespace.clone()));
        // The restore is complete without this advice, but one failed list must not hide that for other namespaces.
        let lists = map_in_parallel(Vec::from_iter(namespaces), |namespace| {
            cluster.list_in("apps", "statefulsets", &[namespace].into()).for_advice().unwrap_or_default()
        });
        let mut stopped = lists.concat();
        stopped.retain(|set| {
            let is_told = self.has_asked_to_stop && self.unmounting.restarts(set);
            let is_as_saved = self.newcomers.is_empty() && self.restore.is_saved(&set.reference());
            set["spec"]["replicas"] == 0 && !is_told && !is_as_saved
        });
        let counts = map_in_parallel(stopped.iter().collect(), |set| {
            let is_restored = |prefix: &String| {
                claims.iter().any(|key| {
                    key.namespace == set.namespace() && key.name.trim_end_matches(char::is_numeric) == prefix
                })
            };
            let templates = set.items("spec.volumeClaimTemplates").iter();
            let prefix = templates.map(|it| format!("{}-{}-", it.name(), set.name())).find(is_restored)?;
            count_claims(cluster, set, &prefix)
        });
        for (set, count) in stopped.iter().zip(counts) {
            let scale = Command::kubectl("scale statefulset").mergeable(set.name());
            if let Some(claims @ 1..) = count {
                out.todo(
                    "The application has 0 replicas. To start one for each of its claims:",
                    scale.flag("replicas", &claims.to_string()).namespace(set.namespace()),
                );
            }
        }
    }
}

/// `None` unless the claim is terminating and its volume is safe. After a failed read, no pod is known to be safe to stop.
fn mounted_claim(
    cluster: &Cluster,
    restore: &Restore,
    key: &Key,
    mounting_pods: &MountingPods<'_>,
) -> Option<Mounted> {
    let Key { namespace, name, .. } = key;
    let Lookup::Found(claim) = cluster.look_up("", "persistentvolumeclaims", namespace, name) else {
        return None;
    };
    let volume_name = VolumeClaim::new(&claim).volume.filter(|_| claim.is_terminating())?;
    let Lookup::Found(volume) = cluster.look_up("", "persistentvolumes", "", volume_name) else {
        return None;
    };
    let stays_named = !volume.is_terminating() || restore.is_saved(&volume.reference());
    if !stays_named || disks::danger(&volume, cluster.now_s()).is_some() {
        return None;
    }
    let mut pods = mounting_pods.of(namespace, name).unwrap_or_default();
    // Leaves out two sorts of pods. A saved pod with a controller is being deleted anyway. A pod that is
    // not saved and has no controller would never come back.
    pods.retain(|pod| pod.controller().is_some() != restore.is_saved(&pod.reference()));
    Some(Mounted {
        namespace: namespace.clone(),
        claim: name.clone(),
        pods: Some(pods),
        volume: Some(volume),
        needs_deletion: false,
    })
}

/// The number of replicas that have a claim. `None` after a failed read: too few replicas can let claims go.
fn count_claims(cluster: &Cluster, set: &Value, prefix: &str) -> Option<u64> {
    let first = set["spec"]["ordinals"]["start"].as_u64().unwrap_or(0);
    for ordinal in first..u64::MAX {
        match cluster.look_up("", "persistentvolumeclaims", set.namespace(), &format!("{prefix}{ordinal}")) {
            Lookup::Found(_) => {}
            Lookup::Absent => return Some(ordinal - first),
            Lookup::Unknown => break,
        }
    }
    None
}
