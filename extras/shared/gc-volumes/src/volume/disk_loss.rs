//! The cases in which a volume and its disk do not share their fate.

use std::fmt;

use gc_api::ObjectExt;
use gc_api::json::Json;
use serde_json::Value;

use super::{DriverObject, Phase, Reclaim, Volume, keys};

/// A volume's disk is destroyed, or may be. It is displayed as a clause about the volume.
#[derive(Clone, Debug, PartialEq, Eq)]
pub struct DiskLoss {
    /// False if the disk may also exist.
    pub is_certain: bool,
    cause: Cause,
}

#[derive(Clone, Debug, PartialEq, Eq)]
enum Cause {
    Driver(DriverObject),
    RetainedLate,
    CreatedAgain,
    DeletedAfterLateRetain,
    /// With the name of the disk.
    DeletedFirst(String),
}

impl DriverObject {
    /// `listed` has the objects of this kind and name, or is `None` if they cannot be listed.
    pub fn loss(self, listed: Option<&[Value]>) -> Option<DiskLoss> {
        let is_lost = match listed {
            Some(objects) => {
                !objects.iter().any(|object| object.name() == self.name && !object.is_terminating())
            }
            None => self.is_suspect,
        };
        is_lost.then(|| DiskLoss { is_certain: listed.is_some(), cause: Cause::Driver(self) })
    }
}

impl Volume<'_> {
    /// What the volume itself shows of a loss. That is never certain.
    pub fn possible_loss(&self) -> Option<DiskLoss> {
        let cause = match self.was_retained_late() {
            true if self.annotation(keys::RETAINED_LATE) == Some(keys::CREATED_AGAIN) => Cause::CreatedAgain,
            true if self.is_terminating() => Cause::DeletedAfterLateRetain,
            true => Cause::RetainedLate,
            false if self.may_leave_disk() => Cause::DeletedFirst(self.disk()?.to_string()),
            false => return None,
        };
        Some(DiskLoss { is_certain: false, cause })
    }

    /// Whether it got the policy Retain only after its release. A provisioner that has begun to destroy the disk ignores
    /// that, and a driver can go on after the provisioner's call has timed out. So no object shows that the disk is safe.
    pub fn was_retained_late(&self) -> bool {
        if self.policy != Reclaim::Retain {
            return false;
        }
        if self.retained_from().is_some() && self.annotation(keys::RETAINED_LATE).is_some() {
            return true;
        }
        let Some(released_s) = self.object.time_s("status.lastPhaseTransitionTime") else { return false };
        let mut patches = self.object.managers().iter().filter(|entry| is_patch_of_policy(entry));
        self.phase == Phase::Released
            && self.provisioner().is_some()
            && patches.any(|entry| Some(released_s) < entry.time_s("time"))
    }

    /// Whether it was deleted before its release, and no finalizer makes its provisioner destroy the disk all the same.
    pub fn may_leave_disk(&self) -> bool {
        let is_deleted_first = self.is_terminating() && self.phase != Phase::Released;
        self.policy.destroys_data()
            && !self.has_provisioner_finalizer()
            && (is_deleted_first || self.annotation(keys::DELETED_FIRST).is_some())
    }
}

/// Whether this entry of `managedFields` has changed the policy of an existing volume. The plugin marks its own late
/// patches, and the creator of a volume also has its capacity.
fn is_patch_of_policy(entry: &Value) -> bool {
    let manager = entry.text("manager");
    let fields = &entry["fieldsV1"]["f:spec"];
    fields["f:persistentVolumeReclaimPolicy"].is_object()
        && fields["f:capacity"].is_null()
        && (manager == keys::ADMINISTRATOR_MANAGER || !manager.starts_with("kubectl-gc"))
}

impl fmt::Display for DiskLoss {
    fn fmt(&self, f: &mut fmt::Formatter<'_>) -> fmt::Result {
        match &self.cause {
            Cause::Driver(DriverObject { group, kind, name, .. }) => {
                let object = format!("{}.{group}/{name}", kind.to_lowercase());
                if self.is_certain {
                    write!(f, "its data is destroyed, because {object} was deleted")
                } else {
                    write!(f, "its data is destroyed unless {object} still exists")
                }
            }
            Cause::RetainedLate => f.write_str(
                "its disk may be destroyed, because the volume was retained only after the claim had gone",
            ),
            Cause::CreatedAgain => f.write_str("its volume was created again, and nothing shows whether the disk still exists"),
            Cause::DeletedAfterLateRetain => f.write_str(
                "its disk is probably destroyed, because the volume was retained only after the claim had gone, and \
                 has been deleted since",
            ),
            Cause::DeletedFirst(disk) => {
                write!(f, "the volume is deleted too, and goes with its claim; the disk {disk} may stay behind")
            }
        }
    }
}
