//! What a deletion destroys, and what of it the user has to accept.

use std::collections::{BTreeMap, BTreeSet};

use gc_assess::{Assessment, Loss, Pruning};
use gc_graph::Uid;

use crate::cluster::ClusterView;

pub(crate) struct Consequences {
    /// What happens if the API server deletes everything that it is asked to.
    pub(crate) assessment: Assessment,
    /// The objects of the assessment that stay as long as protected objects keep their label.
    pub(crate) spared: BTreeSet<Uid>,
    /// For each volume or Secret that the trash keeps for a while, until when it would if the deletion began now.
    pub(crate) kept_until: BTreeMap<Uid, String>,
    /// For each other volume, why the trash does not keep it. Empty if the cluster shows no trash.
    pub(crate) not_kept: BTreeMap<Uid, String>,
    /// The names of the lost or retained volumes whose storage a new claim may get, also with the policy Retain.
    pub(crate) exposed: BTreeSet<String>,
    /// For each retained volume that only a rescue keeps, a clause that says since when.
    pub(crate) rescued: BTreeMap<Uid, String>,
    /// Why the volumes cannot be listed, if they were needed.
    pub(crate) volume_error: Option<String>,
}

impl Consequences {
    /// The losses and prunings that the user has not asked for.
    pub(crate) fn unexpected(&self, is_saved: bool) -> (Vec<&Loss>, Vec<&Pruning>) {
        let Assessment { losses, prunings, .. } = &self.assessment;
        let losses = losses.iter().filter(|loss| loss.needs_consent(is_saved));
        (losses.collect(), prunings.iter().filter(|pruning| !pruning.is_expected).collect())
    }

    /// The losses of the data in PersistentVolumes.
    pub(crate) fn of_volumes(&self, cluster: &ClusterView) -> Vec<&Loss> {
        let losses = self.assessment.losses.iter();
        losses.filter(|loss| !loss.claims.is_empty() || is_volume_or_claim(cluster, &loss.object)).collect()
    }

    /// The objects whose deletion destroys more than the object itself.
    pub(crate) fn destructive(&self) -> BTreeSet<Uid> {
        self.assessment
            .losses
            .iter()
            .filter(|loss| !loss.is_in_object)
            .map(|loss| loss.object.clone())
            .collect()
    }
}

pub(super) fn is_volume_or_claim(cluster: &ClusterView, uid: &Uid) -> bool {
    let node = cluster.inventory.graph().get(uid);
    node.is_some_and(|node| node.api_version() == "v1" && node.kind().starts_with("PersistentVolume"))
}
