//! The writes that end the rescue of one disk.

use gc_api::{ObjectExt, Propagation};
use gc_client::Error;
use gc_fence::rescue::ClaimState;
use gc_restore::finish::{Disk, release_patch};
use gc_restore::unmarking;
use serde_json::Value;

use crate::cluster::Cluster;
use crate::driver::{DeleteOptions, Sender};
use crate::volumes::{PatchError, patch_volume, retain};

pub(super) struct Writes<'a> {
    pub(super) cluster: &'a Cluster,
    pub(super) sender: &'a Sender,
    pub(super) allows_data_loss: bool,
}

impl Writes<'_> {
    pub(super) fn put_policy_back(&self, disk: &Disk, claim: ClaimState) -> Result<(), PatchError> {
        let (Some(volume), Some(patch)) = (&disk.volume, disk.volume_patch(claim, self.allows_data_loss))
        else {
            return Ok(());
        };
        patch_volume(
            self.sender,
            &self.cluster.locate(&volume.reference()).map_err(PatchError::Failed)?,
            &patch,
        )
        .map(drop)
    }

    pub(super) fn retain_again(&self, disk: &Disk) -> Result<(), PatchError> {
        let Some(volume) = &disk.volume else { return Ok(()) };
        let target = self.cluster.locate(&volume.reference()).map_err(PatchError::Failed)?;
        let mut live = self.cluster.get(&target.resource, "", &target.name).needed().map_err(classify)?;
        retain(self.cluster, self.sender, &target, &mut live)
    }

    pub(super) fn unmark(&self, claim: &Value) -> Result<(), PatchError> {
        let Some(patch) = unmarking(claim) else { return Ok(()) };
        self.sender
            .patch(&self.cluster.locate(&claim.reference()).map_err(PatchError::Failed)?, &patch)
            .map(drop)
            .map_err(classify)
    }

    pub(super) fn remove_snapshots(&self, disk: &Disk) -> Result<(), PatchError> {
        for object in &disk.snapshots {
            if let Some(patch) = release_patch(object) {
                self.sender
                    .patch(&self.cluster.locate(&object.reference()).map_err(PatchError::Failed)?, &patch)
                    .map_err(classify)?;
            }
        }
        // The UID is enough: the data of a snapshot never changes, and each deletion makes the snapshot controller
        // change the other object of the pair.
        let options = DeleteOptions { policy: Propagation::Background, grace_period_s: None, version: None };
        for object in &disk.snapshots {
            let target = self.cluster.locate(&object.reference()).map_err(PatchError::Failed)?;
            match self.sender.delete(&target, &object.graph_uid(), options) {
                Err(error) if self.cluster.proves_absent(&target.resource, &target.name, &error) => {}
                sent => sent.map_err(classify)?,
            }
        }
        Ok(())
    }
}

fn classify(error: Error) -> PatchError {
    match &error {
        Error::Status(status) if matches!(status.code, 404 | 409) => PatchError::Stale(error),
        _ => PatchError::Failed(error),
    }
}
