//! Volumes whose reclaim policy comes from Git or a chart. Retain lasts only until that is applied again.

use gc_graph::Node;
use gc_volumes::managed_reason;

use super::Walk;
use super::volumes::volume_loss;
use crate::assessment::Loss;

impl Walk<'_> {
    /// Counts a volume as lost instead of kept if its source outlives the deletion.
    pub(super) fn doubt_managed_volumes(&mut self) {
        let deleted: Vec<Node<'_>> =
            self.result.deleted.iter().filter_map(|uid| self.cluster.graph().get(uid)).collect();
        let mut volumes = std::mem::take(&mut self.result.to_retain);
        volumes.sort_unstable();
        volumes.dedup();
        for uid in volumes {
            let volume = self.volumes_by_uid.get(&uid).copied();
            match volume.and_then(|volume| Some((volume, managed_reason(volume, &deleted)?))) {
                Some((volume, doubt)) => {
                    self.result.losses.push(Loss { doubt: Some(doubt), ..volume_loss(volume) });
                }
                None => self.result.to_retain.push(uid),
            }
        }
    }
}
